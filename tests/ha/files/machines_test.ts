/**
 * A machine is owned by the node whose directory has its definition. When that definition moves.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { nodeId, resourceId } from "../../../mod/base/id.ts";
import { ownershipFailure } from "../../../mod/ha/agents/vm/vm.ts";
import { MACHINE_MOVES_MAX, Machines } from "../../../mod/ha/files/vm_definitions.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import type { ServiceEntry } from "../../../mod/ha/files/manager_status.ts";
import { formatReason } from "../../../mod/base/reason.ts";
import { machinesOf, type Scene, sceneOf } from "../scene.ts";

const ID = resourceId("vm:100");
const VM = "vm: 100\n";

/** The manager's decision about the machine, and which definition moves where. */
function next(scene: Scene, id = ID) {
  const situation = sceneOf({ resources: VM, ...scene });
  const { status } = plan(situation);
  const { operations } = situation.machines.moves(situation.spec, situation.status, status);
  const entry = status.services.get(id);
  const why = entry?.why ? formatReason(entry.why) : "";
  const moved = operations.flatMap((each) =>
    each.op === "rename" ? [`${each.path} ${each.to}`] : []
  );
  return { state: entry?.state, node: entry?.node, why, moved };
}

const [A, B] = [nodeId(1), nodeId(2)];

Deno.test("a new machine starts on the node that has its definition, even if another node is better", () => {
  const { state, node, moved } = next({
    machines: { 100: "nodeB" },
    vitals: { 2: { load: 0.9 } },
  });
  assert.deepEqual([state, node, moved], ["started", B, []]);
});

Deno.test("a machine with no definition, or one in a non-member's directory, waits and reports why", () => {
  const missing = next({});
  assert.equal(missing.state, "stopped");
  assert.match(missing.why, /there is no nodes\/\*\/qemu-server\/100\.conf/);
  const foreign = next({ machines: { 100: "stranger" } });
  assert.equal(foreign.state, "stopped");
  assert.match(
    foreign.why,
    /"nodes\/stranger\/qemu-server\/100\.conf" is not in any member's directory/,
  );
});

Deno.test("a stopped machine starts on its owner, even if it last ran elsewhere", () => {
  const { state, node, moved } = next({
    machines: { 100: "nodeB" },
    services: { "vm:100": { state: "stopped", node: A } },
  });
  assert.deepEqual([state, node, moved], ["started", B, []]);
});

Deno.test("proof of the owner's death moves the definition together with the decision", () => {
  const { state, node, moved } = next({
    machines: { 100: "nodeC" },
    nodes: { 3: { state: "dead", proof: "wait" } },
    health: { 3: "down" },
    services: { "vm:100": { state: "fence", node: nodeId(3) } },
  });
  assert.equal(state, "started");
  assert.notEqual(node, nodeId(3));
  const to = node === A ? "nodeA" : "nodeB";
  assert.deepEqual(moved, [
    `nodes/nodeC/qemu-server/100.conf nodes/${to}/qemu-server/100.conf`,
  ]);
});

Deno.test("a Proxmox VE container is owned and moved like a machine", () => {
  const id = resourceId("ct:101");
  const scene = { resources: "ct: 101\n", machines: { "ct:101": "nodeC", 101: "nodeA" } };
  const { state, node } = next(scene, id);
  assert.deepEqual([state, node], ["started", nodeId(3)]);
  const { moved } = next({
    ...scene,
    nodes: { 3: { state: "dead", proof: "wait" } },
    health: { 3: "down" },
    services: { "ct:101": { state: "fence", node: nodeId(3) } },
  }, id);
  assert.match(moved.join(), /^nodes\/nodeC\/lxc\/101.conf nodes\/node[AB]\/lxc\/101.conf$/);
  assert.match(next({ resources: "ct: 101\n" }, id).why, /no nodes\/\*\/lxc\/101\.conf/);
});

Deno.test("proof of a former owner's death moves nothing if the definition has moved in the meantime", () => {
  const { state, node, moved } = next({
    machines: { 100: "nodeB" },
    nodes: { 3: { state: "dead", proof: "wait" } },
    health: { 3: "down" },
    services: { "vm:100": { state: "fence", node: nodeId(3) } },
  });
  assert.deepEqual([state, node, moved], ["started", B, []]);
});

Deno.test("a definition that vanished leaves the machine in recovery", () => {
  const { state, why } = next({
    nodes: { 3: { state: "dead", proof: "wait" } },
    health: { 3: "down" },
    services: { "vm:100": { state: "fence", node: nodeId(3) } },
  });
  assert.equal(state, "recovery");
  assert.match(why, /there is no/);
});

Deno.test("a relocated machine takes its definition along once it has stopped", () => {
  const scene = {
    machines: { 100: "nodeA" },
    services: { "vm:100": { state: "relocate", node: A, target: B } },
  } as const;
  assert.deepEqual(next({ ...scene, reports: { 1: { "vm:100": "stopping" } } }).moved, []);
  const { node, moved } = next({ ...scene, reports: { 1: {} } });
  assert.equal(node, B);
  assert.deepEqual(moved, ["nodes/nodeA/qemu-server/100.conf nodes/nodeB/qemu-server/100.conf"]);
});

Deno.test("with very many machines, only as many move at once as fit into one transaction", () => {
  const vmids = Array.from({ length: 600 }, (_, at) => 100 + at);
  const dead = { state: "fence", node: nodeId(3) } as const;
  const situation = sceneOf({
    resources: vmids.map((vmid) => `vm: ${vmid}\n`).join("\n"),
    machines: Object.fromEntries(vmids.map((vmid) => [vmid, "nodeC"])),
    nodes: { 3: { state: "dead", proof: "wait" } },
    health: { 3: "down" },
    services: Object.fromEntries(vmids.map((vmid) => [`vm:${vmid}`, dead])),
  });
  const { status } = plan(situation);
  const { expect, operations } = situation.machines.moves(situation.spec, situation.status, status);
  const renames = operations.filter(({ op }) => op === "rename");
  assert.equal(renames.length, MACHINE_MOVES_MAX);
  assert.ok(operations.length <= 1000 && expect.length <= 1000);
  const states = [...status.services.values()].map(({ state }) => state);
  assert.equal(states.filter((state) => state === "fence").length, 600 - MACHINE_MOVES_MAX);
});

Deno.test("no decision starts a machine on a node that will not own it", async () => {
  const node = fc.constantFrom(null, A, B, nodeId(3));
  const entry: fc.Arbitrary<Partial<ServiceEntry>> = fc.record({
    state: fc.constantFrom(
      ...["stopped", "request_stop", "relocate", "fence", "recovery", "freeze", "error"] as const,
    ),
    node,
    target: node,
  });
  const place = fc.constantFrom("nodeA", "nodeB", "nodeC", "stranger");
  const decided = fc.constantFrom("online", "fence", "dead" as const);
  await fc.assert(
    fc.property(entry, place, decided, fc.boolean(), (service, file, state, reports) => {
      const situation = sceneOf({
        resources: VM,
        machines: { 100: file },
        nodes: { 3: { state, proof: state === "dead" ? "wait" : null } },
        health: { 3: state === "online" ? "online" : "down" },
        services: { "vm:100": service },
        reports: { 1: reports ? { "vm:100": "running" } : {} },
      });
      const { status } = plan(situation);
      const after = status.services.get(ID);
      if (after?.state !== "started") return;
      const { operations } = situation.machines.moves(situation.spec, situation.status, status);
      const [move] = operations.filter(({ op }) => op === "rename");
      const owner = move?.op === "rename" ? move.to.split("/")[1] : file;
      const name = situation.spec.members.find(({ id }) => id === after.node)?.name;
      // If the machine stays where it was, that node checks who owns it before it starts anything.
      if (after.node !== service.node) assert.equal(owner, name);
      // The definition moves only away from the node that the decision is based on.
      if (move !== undefined) {
        const from = situation.spec.members.find(({ name }) => name === file)?.id;
        assert.equal(from, service.node);
      }
    }),
  );
});

Deno.test("a frozen machine that was reassigned in the meantime is not taken from its new owner", () => {
  const { state, node, moved } = next({
    machines: { 100: "nodeB" },
    services: { "vm:100": { state: "freeze", node: A } },
  });
  assert.deepEqual([state, node, moved], ["started", A, []]);
});

Deno.test("a decision moves a definition only from the node that it takes the machine from", () => {
  const at = (node: typeof A) => sceneOf({ services: { "vm:100": { state: "started", node } } });
  const { spec, status: before } = at(A);
  const moved = (folder: string) =>
    machinesOf({ 100: folder }).moves(spec, before, at(B).status).operations
      .flatMap((each) => each.op === "rename" ? [each.to] : []);
  assert.deepEqual(moved("nodeA"), ["nodes/nodeB/qemu-server/100.conf"]);
  assert.deepEqual(moved("nodeC"), []);
  assert.deepEqual(moved("nodeB"), []);
});

Deno.test("a node starts no machine whose definition is elsewhere or missing", () => {
  const action = { kind: "vm", vmid: 100, by: null, remarks: [] } as const;
  const file = { node: "nodeA", text: "" };
  assert.equal(ownershipFailure({ ...action, file }, "nodeA"), null);
  assert.equal(ownershipFailure({ ...action, file }, "nodeB")?.scope, "node");
  assert.equal(ownershipFailure({ ...action, file: null }, "nodeA")?.scope, "everywhere");
});

Deno.test("changes to the tree may arrive in any order", () => {
  const machines = new Machines();
  const data = new Uint8Array();
  const file = (node: string, kind: "file" | "gone") => ({
    path: `nodes/${node}/qemu-server/100.conf`,
    ...{ kind, version: 5, data: kind === "file" ? data : null, writer: A },
  });
  machines.apply(file("nodeA", "file"));
  machines.apply(file("nodeB", "file"));
  machines.apply(file("nodeA", "gone"));
  assert.equal(machines.of("vm:100")?.node, "nodeB");
  machines.apply(file("nodeB", "gone"));
  assert.equal(machines.of("vm:100"), null);
});
