/** Programs on one node close several files at the same moment. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import type { Operation } from "../../../mod/streams.ts";
import { SimProgram } from "../../sim/harness/fuse/program.ts";
import type { OpenFile } from "../../sim/harness/fuse/program.ts";
import { decodeEntry } from "../../../mod/config/wire/messages.ts";
import { World } from "./world.ts";

/** Collects what a node appends to its log from now on: an array for each step. */
function logOf(world: World, id: number): string[][] {
  const { core } = world.desk.node(id);
  assert.ok(core !== null);
  const steps: string[][] = [];
  const step = core.step.bind(core);
  core.step = (event, now) => {
    const effects = step(event, now);
    for (const effect of effects) {
      const entries = effect.kind === "persist" ? effect.batch.entries ?? [] : [];
      if (entries.length > 0) steps.push(entries.map(({ body }) => textOf(body)));
    }
    return effects;
  };
  return steps;
}

function textOf(body: Uint8Array): string {
  const entry = decodeEntry(body);
  if (entry?.kind !== "transaction") return entry?.kind ?? "?";
  const [first] = entry.transaction.operations as readonly Operation[];
  return `${first?.op} ${first?.path}`;
}

/** A program that has written to a file, and not closed it yet. */
function writer(world: World, id: number, { path, pid }: { path: string; pid: number }) {
  const program = new SimProgram(world.kernel(id), { uid: 0, gid: 0, pid });
  const opened = world.wait<OpenFile>((done) =>
    program.open(path, { write: true, create: true }, done)
  );
  assert.ok(opened.ok);
  const bytes = encodeText("new");
  assert.ok(world.wait<number>((done) => program.write(opened.value, 0, bytes, done)).ok);
  return { program, file: opened.value };
}

Deno.test("when many files are closed at once, one goes to the log first and the rest in one batch", () => {
  const world = new World(3);
  const leader = world.desk.leader()?.id ?? 0;
  const steps = logOf(world, leader);
  let closed = 0;
  for (let at = 0; at < 8; at++) {
    world.put(leader, {}, { path: `f${at}`, text: "x" }, (outcome) => {
      assert.ok(outcome.ok);
      closed++;
    });
  }
  world.desk.until(() => closed === 8);
  assert.deepEqual(steps.map(({ length }) => length), [1, 7]);
});

Deno.test("the writes of a program that is killed while others write are committed", () => {
  const world = new World(3);
  const leader = world.desk.leader()?.id ?? 0;
  for (const id of [leader, (leader % 3) + 1]) {
    const names = [2, 3, 4].map((pid) => `${id}-${pid}`);
    const writers = names.map((path, at) => writer(world, id, { path, pid: 2 + at }));
    for (const { program } of writers) program.die();
    world.desk.run(500);
    assert.deepEqual(names.map((name) => world.text(id, name)), ["new", "new", "new"]);
  }
});

Deno.test("a closed file's writes go to the log before a later unlock", () => {
  const world = new World(3);
  const leader = world.desk.leader()?.id ?? 0;
  const { program, file } = writer(world, leader, { path: "lock", pid: 2 });
  const range = { flock: true, wait: true } as const;
  assert.ok(world.wait<null>((done) => program.fsync(file, done)).ok);
  assert.ok(world.wait<null>((done) => program.lock(file, { kind: "write", ...range }, done)).ok);
  const others = [3, 4].map((pid) => writer(world, leader, { path: `f${pid}`, pid }));
  assert.ok(world.wait<null>((done) => program.writeFile("state", encodeText("old"), done)).ok);
  const emptied = world.wait<OpenFile>((done) =>
    program.open("state", { write: true, truncate: true }, done)
  );
  assert.ok(emptied.ok);
  const steps = logOf(world, leader);
  let isFree = false;
  for (const other of others) other.program.close(other.file, () => {});
  // This close is answered immediately, and committed when the last descriptor is closed.
  program.close(emptied.value, () => {
    program.lock(file, { kind: "unlock", ...range }, () => isFree = true);
  });
  world.desk.until(() => isFree);
  world.desk.run(200);
  const order = steps.flat().filter((each) => each === "locks" || each.endsWith(" state"));
  assert.deepEqual(order, ["truncate state", "locks"]);
});
