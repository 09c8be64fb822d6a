/** The log of a resource, reconstructed from what real managers wrote. */
import { COMMANDS_FILE } from "../../mod/base/tree_paths.ts";
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { resourceId } from "../../mod/base/id.ts";
import { RESOURCES_FILE } from "../../mod/ha/files/resources.ts";
import { RULES_FILE } from "../../mod/ha/rules/rules.ts";
import { STATUS_FILE } from "../../mod/ha/files/manager_status.ts";
import {
  type FileChange,
  type StoryLine,
  storyOf,
  StoryReader,
  type WrittenStep,
} from "../../mod/ha/resource_log.ts";
import { Desk, TIMING } from "./desk.ts";
import { WEB } from "./scene.ts";

/** The log of the simulated cluster, in the form of a history. */
function written(desk: Desk): WrittenStep[] {
  const now = new Map<string, Uint8Array | null>();
  return desk.log.map((changes, at) => {
    const of = (path: string): FileChange | null => {
      const change = changes.find((each) => each.path === path);
      if (change === undefined) return null;
      const before = now.get(path) ?? null;
      const after = change.kind === "file" ? change.data : null;
      now.set(path, after);
      return { before, after };
    };
    return {
      ...{ txn_id: at + 1, time: 1000 + at, author: "somebody", reason: desk.reasons[at] ?? "" },
      ...{ status: of(STATUS_FILE), commands: of(COMMANDS_FILE), resources: of(RESOURCES_FILE) },
    };
  });
}

function tell(desk: Desk, id = WEB): readonly StoryLine[] {
  const reader = new StoryReader(id);
  // Reads the newest step first, as the daemon does.
  const steps = written(desk).reverse().map((step) => reader.read(step)).reverse();
  return storyOf(id, steps, (node) => desk.spec.members[node - 1]?.name ?? "?");
}

/** The chain from the resource's latest line to its first cause. */
function chain(lines: readonly StoryLine[]): string[] {
  const all: string[] = [];
  let at: number | null = lines.findLastIndex(({ about }) => about === "resource");
  while (at !== null) {
    const line: StoryLine | undefined = lines[at];
    all.push(`${line?.text} [${line?.code ?? line?.about}]`);
    at = line?.cause ?? null;
  }
  return all;
}

function formed(): Desk {
  const desk = new Desk(3);
  desk.run(2000);
  desk.define();
  desk.run(2000);
  return desk;
}

function ownerOf(desk: Desk): number {
  return desk.nodes.findIndex(({ running }) => running.has(WEB));
}

Deno.test("storyOf() traces a failover back to the node's silence", () => {
  const desk = formed();
  const from = ownerOf(desk);
  const { name } = desk.node(from);
  if (from === 0) desk.leader = desk.node(1).id;
  desk.node(from).joined = false;
  desk.run(TIMING.deadMs + TIMING.fenceWaitMs + 3000);
  const to = desk.node(ownerOf(desk)).name;
  assert.notEqual(to, name);
  assert.deepEqual(chain(tell(desk)), [
    `fence on ${name} → started on ${to} [ha.placed]`,
    `${name}: fence → dead, proof=wait [ha.fence-wait]`,
    `${name}: online → fence [heartbeat.silent]`,
  ]);
  const lines = tell(desk);
  const fence = lines.find(({ code }) => code === "ha.node-fail");
  assert.equal(lines[fence?.cause ?? -1]?.code, "heartbeat.silent");
  assert.match(fence?.why ?? "", /is down; exec:web is waiting for proof/);
});

Deno.test("storyOf() names the command, maintenance or requested state that caused a change", () => {
  const desk = formed();
  const from = desk.node(ownerOf(desk)).name;
  const to = desk.nodes.find(({ name }) => name !== from)?.name ?? "";
  desk.write(COMMANDS_FILE, `migrate exec:web ${to}\n`);
  desk.run(2000);
  assert.deepEqual(chain(tell(desk)), [
    `relocate on ${from} → started on ${to} [ha.placed]`,
    `started on ${from} → relocate on ${from} [ha.migrated]`,
    `migrate exec:web ${to} [order]`,
  ]);
  desk.write(COMMANDS_FILE, `maintenance ${to} on\n`);
  desk.run(2000);
  const away = chain(tell(desk));
  assert.deepEqual(away.slice(1), [
    `started on ${to} → relocate on ${to} [ha.drained]`,
    `${to}: maintenance on [node]`,
    `maintenance ${to} on [order]`,
  ]);
  desk.define("state stopped");
  desk.run(2000);
  assert.deepEqual(chain(tell(desk)).slice(1), [
    "changed: command /bin/web, state stopped [definition]",
  ]);
});

Deno.test("storyOf() includes cluster-wide commands only from after the resource was added", () => {
  const desk = new Desk(3);
  desk.run(2000);
  desk.write(COMMANDS_FILE, "disarm\n");
  desk.run(1000);
  desk.write(COMMANDS_FILE, "arm\n");
  desk.run(2000);
  assert.deepEqual(tell(desk), []);
  desk.define();
  desk.run(1000);
  const orders = () => tell(desk).filter(({ about }) => about === "order").map(({ text }) => text);
  assert.deepEqual(orders(), []);
  desk.write(COMMANDS_FILE, "disarm\n");
  desk.run(1000);
  assert.deepEqual(orders(), ["disarm"]);
});

Deno.test("storyOf() shows that a command was refused, and attributes no later change to it", () => {
  const desk = formed();
  const from = desk.node(ownerOf(desk)).name;
  const [to, other] = desk.nodes.map(({ name }) => name).filter((name) => name !== from);
  desk.write(
    RULES_FILE,
    `node-affinity: home\n\tresources ${WEB}\n\tnodes ${from},${other}\n\tstrict 1\n`,
  );
  desk.write(COMMANDS_FILE, `migrate exec:web ${to}\n`);
  desk.run(2000);
  const [order, answer] = tell(desk).slice(-2);
  assert.equal(order?.text, `migrate exec:web ${to}`);
  assert.match(
    answer?.text ?? "",
    /^refused: exec:web is not moved to node.: rule "home": it may run on/,
  );
  assert.equal(answer?.cause, tell(desk).length - 2);
  desk.write(RULES_FILE, "");
  desk.write(COMMANDS_FILE, `migrate exec:other ${to}\n`);
  desk.run(2000);
  assert.equal(tell(desk).at(-1)?.text, answer?.text, "what others are refused is not its story");
});

Deno.test("storyOf() resolves a node confirmed dead by number, as former members are", () => {
  const node = (state: string) =>
    `"2": {"state":"${state}","maintenance":false,"armed":true,"confirmed":true,"proof":"confirmed"}`;
  const web = (at: number, state: string) =>
    `"${WEB}": {"state":"${state}","node":${at},"target":null,"tried":[],"why":null}`;
  const status = (nodes: string, services: string) =>
    encodeText(`{"form":1,"nodes":{${nodes}},"services":{${services}}}`);
  const [fenced, dead, moved] = [
    status(node("fence"), web(2, "fence")),
    status(node("dead"), web(2, "fence")),
    status(node("dead"), web(1, "started")),
  ];
  for (const word of ["2", "#2"]) {
    const steps: WrittenStep[] = [
      { commands: { before: null, after: encodeText(`confirm-dead ${word}\n`) }, status: null },
      { commands: null, status: { before: fenced, after: dead } },
      { commands: null, status: { before: dead, after: moved } },
    ].map((step, at) => ({
      ...{ txn_id: at + 1, time: at, author: "root", reason: "", resources: null },
      ...step,
    }));
    const reader = new StoryReader(WEB);
    const lines = storyOf(WEB, steps.map((step) => reader.read(step)), (id) => `node ${id}`);
    assert.deepEqual(chain(lines), [
      "fence on node 2 → started on node 1 [resource]",
      "node 2: fence → dead, proof=confirmed [node]",
      `confirm-dead ${word} [order]`,
    ]);
  }
});

Deno.test("storyOf() omits other resources, and nodes that the resource never ran on", () => {
  const desk = formed();
  desk.write(COMMANDS_FILE, "migrate exec:other nodeB\nmaintenance nodeC on\n");
  desk.run(2000);
  const at = desk.node(ownerOf(desk)).name;
  if (at !== "nodeC") assert.ok(!tell(desk).some(({ text }) => text.includes("nodeC: maint")));
  assert.ok(!tell(desk).some(({ text }) => text.includes("exec:other")));
  assert.deepEqual(tell(desk, resourceId("exec:we")), []);
});

Deno.test("StoryReader and storyOf() accept arbitrary file contents", async () => {
  const bytes = fc.option(fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc.constantFrom(
      '{"form":1,"nodes":{},"services":{"exec:web":{"state":"started","node":1,"target":null,"tried":[]}}}',
      '{"form":1,"nodes":{"1":{"state":"fence"}},"services":{}}',
      '{"form":1,"nodes":{"1":{"state":"dead","proof":"wait"}},"services":{}}',
      "exec: web\n\tcommand x\n",
      "migrate exec:web nodeA\nmaintenance nodeA on\ndisarm\n",
    ).map((text) => new TextEncoder().encode(text)),
  ));
  const change = fc.option(fc.record({ before: bytes, after: bytes }));
  const step = fc.record({
    ...{ txn_id: fc.nat(), time: fc.nat(), author: fc.string() },
    reason: fc.oneof(fc.string(), fc.constant("refused: exec:web is not moved to nodeB: so")),
    ...{ status: change, commands: change, resources: change },
  });
  await fc.assert(fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
    const reader = new StoryReader(WEB);
    const lines = storyOf(WEB, steps.map((each) => reader.read(each)), String);
    for (const [at, { cause }] of lines.entries()) {
      assert.ok(
        cause === null || (cause >= 0 && cause < at),
        "a cause stands before what it led to",
      );
    }
  }));
});
