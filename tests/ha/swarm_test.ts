/**
 * The HA part with events in any order: nodes are cut off, restart and fail to stop, and the
 * manager's proposals are delayed and arrive at any time. Nothing may ever run twice, and in the
 * end everything must run where it should.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { nodeId, resourceId } from "../../mod/base/id.ts";
import { EPOCH, NEVER } from "../../mod/base/time.ts";
import { runsOf } from "../support/runs.ts";
import { Desk, type Letter, TIMING } from "./desk.ts";

const WEB = resourceId("exec:web");
const NODES = 3;
/** A node by index, or `null` for the one that runs the resource. */
const node = fc.oneof(fc.nat(NODES - 1), fc.constant(null));

const happening = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant("run" as const),
      beats: fc.oneof(
        fc.integer({ min: 1, max: 3 }),
        // Roughly how long it takes for a node to be DOWN, and to count as dead.
        fc.integer({ min: 6, max: 8 }),
        fc.integer({ min: 19, max: 24 }),
      ),
      // If false, proposals are not committed: they pile up, to be held back or to arrive during
      // the next run.
      post: fc.integer({ min: 0, max: 3 }).map((one) => one > 0),
    }),
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("toggle" as const), node }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("restart" as const), node }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("reboot" as const), node }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("fail" as const), node }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("stick" as const), node }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("hold" as const), node }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("deliver" as const) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("define" as const),
      what: fc.constantFrom("state started", "state stopped", "state ignored", "removed"),
    }),
  },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("migrate" as const), node }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant("maintenance" as const), node, on: fc.boolean() }),
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("confirm" as const), node }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("shutdown" as const), node }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("forget" as const) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("disarm" as const) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("arm" as const) }) },
  // A manual edit of the tree.
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant("mode" as const),
      text: fc.constantFrom("disarmed\n", "arming\n", "odd", null),
    }),
  },
);
type Happening = typeof happening extends fc.Arbitrary<infer T> ? T : never;

const NAMES = ["nodeA", "nodeB", "nodeC"];

class Swarm {
  readonly desk = new Desk(NODES);
  readonly #held: Letter[] = [];

  constructor() {
    this.desk.run(2000);
    this.desk.define("max_restart 1");
    this.desk.run(1000);
  }

  happen(what: Happening): void {
    const { desk } = this;
    const owner = desk.nodes.findIndex((each) => each.running.has(WEB));
    const at = "node" in what ? what.node ?? Math.max(0, owner) : 0;
    switch (what.do) {
      case "run":
        return desk.run(what.beats * TIMING.beatMs, what.post);
      case "toggle":
        desk.node(at).joined = !desk.node(at).joined;
        return this.#lead();
      case "restart":
        return void desk.restart(at);
      case "reboot":
        desk.node(at).running.clear();
        // The keeper stops together with its host.
        desk.node(at).keeper.until = EPOCH;
        return void desk.restart(at);
      case "fail": {
        const node = desk.node(at);
        if (!node.running.delete(WEB)) return;
        return desk.feed(node, { kind: "exited", id: WEB, how: "exit status 1" });
      }
      case "stick":
        return this.#stick(at);
      case "hold":
        for (const letter of desk.letters.splice(0)) this.#held.push(letter);
        return;
      case "deliver": {
        const letter = this.#held.shift();
        if (letter !== undefined) desk.commit(letter);
        return;
      }
      case "define":
        return what.what === "removed"
          ? desk.write("ha/resources.cfg", "# none\n")
          : desk.define(what.what);
      case "migrate":
        return desk.write("ha/crm_commands", `migrate exec:web ${NAMES[at]}\n`);
      case "maintenance": {
        const state = what.on ? "on" : "off";
        return desk.write("ha/crm_commands", `maintenance ${NAMES[at]} ${state}\n`);
      }
      case "confirm":
        // An administrator checks first: without a lease, nothing stops the resources that are
        // still running there.
        if (desk.node(at).keeper.until === NEVER && desk.node(at).running.size > 0) return;
        return desk.write("ha/crm_commands", `confirm-dead ${NAMES[at]}\n`);
      case "shutdown": {
        const request = { request: "ha.shutdown", tag: "api:1" } as const;
        return desk.feed(desk.node(at), { kind: "request", request });
      }
      case "forget":
        return this.#mayRemoveBeside("ha/disarmed") ? desk.forget() : undefined;
      case "arm":
      case "disarm":
        return desk.write("ha/crm_commands", `${what.do}\n`);
      case "mode":
        if (what.text === null && !this.#mayRemoveBeside("ha/manager_status")) return;
        // A file that does not exist cannot be removed.
        if (what.text !== null || desk.has("ha/disarmed")) desk.write("ha/disarmed", what.text);
        return;
    }
  }

  /**
   * An administrator who removes both `ha/disarmed` and the status vouches that no node runs
   * without a lease, and checks that first.
   */
  #mayRemoveBeside(other: string): boolean {
    return this.desk.has(other) || this.desk.nodes.every(({ keeper }) => keeper.until !== NEVER);
  }

  /** Repairs everything; returns anything that fails to stabilize. */
  heal(): string {
    const { desk } = this;
    for (const letter of this.#held.splice(0)) desk.commit(letter);
    for (let at = 0; at < NODES; at++) {
      desk.node(at).joined = true;
      if (desk.node(at).holdStops) this.#stick(at);
      desk.restart(at);
    }
    this.#lead();
    desk.write("ha/crm_commands", "arm\n");
    desk.run(2000);
    desk.write("ha/crm_commands", NAMES.map((name) => `maintenance ${name} off\n`).join(""));
    desk.define("state stopped");
    desk.run(12_000);
    desk.define("state started");
    desk.run(12_000);
    const running = desk.nodes.filter((each) => each.running.has(WEB)).length;
    return running === 1 ? "" : `it runs on ${running} nodes`;
  }

  /** Makes stops on a node hang; if they are already hanging, completes them. */
  #stick(at: number): void {
    const stuck = this.desk.node(at);
    stuck.holdStops = !stuck.holdStops;
    if (!stuck.holdStops) this.desk.endStops(stuck);
  }

  /** Makes a connected node the leader of the log. */
  #lead(): void {
    const { desk } = this;
    if (desk.nodes.some((each) => each.id === desk.leader && each.joined)) return;
    const next = desk.nodes.find((each) => each.joined);
    desk.leader = next?.id ?? nodeId(1);
  }
}

Deno.test("under any node and message failures, a resource never runs twice and ends up running", async () => {
  await fc.assert(
    fc.property(fc.array(happening, { maxLength: 40, size: "max" }), (happenings) => {
      const swarm = new Swarm();
      for (const each of happenings) {
        swarm.happen(each);
        assert.deepEqual(swarm.desk.broken, []);
      }
      const unrest = swarm.heal();
      assert.deepEqual(swarm.desk.broken, []);
      assert.equal(unrest, "");
    }),
    { numRuns: runsOf(150) },
  );
});
