/**
 * The manager records valid definitions, which protects resources across node failures, restarts
 * and power cuts.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { instant } from "../../../mod/base/time.ts";
import { RecordTurns } from "../../../mod/ha/files/record_turns.ts";
import { Desk, TIMING } from "../desk.ts";

const WEB = resourceId("exec:web");
const FILE = "ha/resources.cfg";
/** Longer than it takes to prove that a silent node is dead. */
const DEATH_MS = TIMING.deadMs + TIMING.fenceWaitMs + 2000;

function running(): Desk {
  const desk = new Desk(3);
  desk.run(2000);
  desk.define();
  desk.run(1000);
  assert.deepEqual(placesOf(desk), ["nodeA"]);
  return desk;
}

function placesOf(desk: Desk, id = WEB): string[] {
  return desk.nodes.filter((node) => node.running.has(id)).map(({ name }) => name);
}

const MISTAKES = [
  ["a garbled section", "exec: web\n\tcommand 'x\n"],
  ["garbage", "?"],
  ["a mistyped header", "exce: web\n\tcommand x\n"],
  ["nothing at all", ""],
] as const;
for (const [what, text] of MISTAKES) {
  Deno.test(`${what} in ha/resources.cfg: the resource fails over when its node dies`, () => {
    const desk = running();
    desk.write(FILE, text);
    desk.run(1000);
    assert.deepEqual(placesOf(desk), ["nodeA"]);
    desk.node(0).joined = false;
    desk.node(0).running.clear();
    desk.leader = desk.node(1).id;
    desk.run(DEATH_MS);
    assert.equal(placesOf(desk).length, 1);
    assert.deepEqual(desk.broken, []);
  });

  Deno.test(`${what} in ha/resources.cfg: the resource starts again after a power cut of all nodes`, () => {
    const desk = running();
    desk.write(FILE, text);
    for (const node of desk.nodes) node.running.clear();
    for (const at of desk.nodes.keys()) desk.restart(at);
    desk.run(3000);
    assert.equal(placesOf(desk).length, 1);
    // Once the file is repaired, it applies again.
    desk.write(FILE, "# nothing\n");
    desk.run(2000);
    assert.deepEqual(placesOf(desk), []);
  });
}

Deno.test("a resource in a restricted Proxmox VE 8 group runs only on the group's nodes", () => {
  const desk = new Desk(3);
  desk.write("ha/groups.cfg", "group: licensed\n\tnodes nodeB:2,nodeC\n\trestricted 1\n");
  desk.write(FILE, "exec: web\n\tcommand x\n\tgroup licensed\n\tstate enabled\n");
  desk.run(3000);
  assert.deepEqual(placesOf(desk), ["nodeB"]);
  desk.write("ha/groups.cfg", "group: licensed\n\tnodes nodeC\n\trestricted perhaps\n");
  desk.run(2000);
  assert.deepEqual(placesOf(desk), ["nodeB"], "what cannot be read moves nothing");
  desk.write("ha/groups.cfg", "group: licensed\n\tnodes nodeC\n\trestricted 1\n");
  desk.run(2000);
  assert.deepEqual(placesOf(desk), ["nodeC"]);
});

Deno.test("while the rules are unknown, nothing new is placed, and running resources stay protected", () => {
  const desk = running();
  desk.write("ha/rules.cfg", "no rule\n");
  desk.write("ha/rules.good", null);
  desk.run(1000);
  desk.write(FILE, "exec: web\n\tcommand x\nexec: new\n\tcommand y\n");
  desk.run(1000);
  const fresh = resourceId("exec:new");
  assert.deepEqual([placesOf(desk).length, placesOf(desk, fresh).length], [1, 0]);
  const shown = desk.node(0).core.view().resources.find(({ id }) => id === fresh);
  assert.match(shown?.reason ?? "", /ha\/rules.cfg cannot be read/);
  desk.node(0).joined = false;
  desk.node(0).running.clear();
  desk.leader = desk.node(1).id;
  desk.run(DEATH_MS);
  assert.deepEqual([placesOf(desk).length, placesOf(desk, fresh).length], [1, 0]);
  desk.write("ha/rules.cfg", "");
  desk.run(1000);
  assert.equal(placesOf(desk, fresh).length, 1);
});

Deno.test("an invalid line does not bring back a resource that was removed while no records were kept", () => {
  const desk = running();
  const record = "exec: web\n\tcommand x\nexec: old\n\tcommand y\n";
  // The file hides something, so the record from before the removal counts: no manager has updated
  // it.
  desk.write(FILE, "exec: web\n\tcommand x\n\n<<<<\n");
  desk.write("ha/resources.good", record);
  desk.run(2000);
  assert.deepEqual(placesOf(desk), ["nodeA"]);
  assert.deepEqual(placesOf(desk, resourceId("exec:old")), []);
});

Deno.test("RecordTurns: a record never delays a decision, and is always written eventually", () => {
  const turns = new RecordTurns();
  const record = (size: number) => ({ path: "ha/x.good", text: "x".repeat(size), version: 0 });
  const [small, large] = [record(1000), record(600_000)];
  const now = instant(1);
  assert.deepEqual(turns.next([small, large], 100, now), [small, large]);
  assert.deepEqual(turns.next([small, large], 600_000, now), [small]);
  assert.equal(turns.isOwed, true);
  assert.deepEqual(turns.next([large], 0, now), [large]);
  assert.equal(turns.isOwed, false);
  turns.refused(now);
  assert.deepEqual(turns.next([small], 100, now), [], "the tree may be full");
  assert.deepEqual([turns.isOwed, turns.next([small], 100, instant(60_000))], [false, [small]]);
});
