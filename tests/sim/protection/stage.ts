/** A simulated cluster on which a verdict is read, and then put to the test. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { FENCE_FILE } from "../../../mod/ha/mod.ts";
import { SWEEP_MS } from "../../../mod/ha/readiness/readiness.ts";
import type { StatusDocument } from "../../../mod/node/mod.ts";
import { statusOf } from "../harness/status.ts";
import { Admin } from "../../../mod/sim/admin.ts";
import { RULES_FILE } from "../../../mod/ha/rules/rules.ts";
import { SHARED_DISK } from "../../../mod/sim/cluster.ts";
import { switchSection } from "../../../mod/sim/host/power.ts";
import { Checks, SimCluster, type SimNode } from "../harness/mod.ts";
import { CALM } from "../../../mod/sim/options.ts";

export interface Setup {
  readonly nodes: number;
  readonly witness?: "disk" | "remote" | undefined;
  readonly withoutWatchdog?: readonly string[];
  readonly fenceDevices?: readonly string[];
  readonly resources: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly rules?: string;
}

const { deadMs, fenceWaitMs } = timingOf("fast");
/** Longer than a proof of death, and than it takes to notice that a remote witness is gone. */
export const SETTLE_MS = 3 * (deadMs + fenceWaitMs);

export class Stage {
  readonly cluster: SimCluster;
  readonly admin: Admin;
  readonly #checks: Checks;

  constructor(seed: number, setup: Setup) {
    const { nodes, witness, withoutWatchdog = [], fenceDevices = [], resources, rules } = setup;
    this.cluster = new SimCluster(seed, {
      shape: { nodes, witness: witness !== undefined, home: witness === "remote", profile: "fast" },
      options: CALM,
      events: {
        onFact: (node, fact) => this.#checks.onFact(node, fact),
        onSaying() {},
        onLife() {},
      },
    });
    this.#checks = new Checks(this.cluster);
    this.admin = new Admin(this.cluster);
    for (const name of withoutWatchdog) this.node(name).host.watchdog.isThere = false;
    this.cluster.bootAll();
    this.run(3000);
    if (rules !== undefined) this.admin.write(RULES_FILE, rules);
    this.run(500);
    const devices = fenceDevices.map((name) => switchSection(name));
    if (devices.length > 0) this.admin.write(FENCE_FILE, devices.join("\n"));
    for (const [id, properties] of Object.entries(resources)) {
      this.admin.set(resourceId(id), properties);
    }
    this.admin.apply();
    this.run(5000);
  }

  get violations() {
    return this.#checks.violations;
  }

  node(name: string): SimNode {
    return this.cluster.nodes.find((node) => node.name === name) ?? assert.fail(name);
  }

  run(ms: number): void {
    this.cluster.world.runUntil(this.cluster.world.now + ms);
  }

  /** Makes a resource fail on a node, now and at every start. */
  breakOn(name: string, id: string): void {
    const { processes } = this.node(name).host;
    processes.refuse(resourceId(id), true);
    processes.crash(resourceId(id));
  }

  /** Takes away what a resource needs on a node, and waits until the node has noticed. */
  takeProgram(name: string, id: string): void {
    const obstacle = { cause: "program-missing", what: "its program is missing", remedy: "add it" };
    this.node(name).host.spoil(resourceId(id), obstacle);
    this.run(SWEEP_MS);
  }

  cutWitness(name: string): void {
    const { nodes, site } = this.cluster;
    site.disks.setPath(nodes.indexOf(this.node(name)), SHARED_DISK, "failing");
  }

  /** The status that the daemon of this node would give. */
  status(name: string): StatusDocument {
    const { runtime } = this.node(name);
    assert.ok(runtime, `${name} is running`);
    return statusOf(runtime);
  }

  /** Whether a host really has a process of the resource, whatever the cluster believes. */
  runs(id: string): boolean {
    return this.cluster.nodes.some(({ host }) =>
      host.powered && host.processes.all().some((process) => process.id === id)
    );
  }

  /** Cuts a host's power for good, and returns after how many seconds each of `ids` ran again. */
  powerOff(name: string, ids: readonly string[]): ReadonlyMap<string, number> {
    const { world } = this.cluster;
    const { host } = this.node(name);
    // A fence device would otherwise switch the host on again, and so hide a failed takeover.
    host.onUp = () => {};
    host.powerCut(null);
    const begun = world.now;
    const back = new Map<string, number>();
    while (world.now - begun < SETTLE_MS) {
      this.run(100);
      for (const id of ids) {
        if (!this.runs(id)) back.delete(id);
        else if (!back.has(id)) back.set(id, (world.now - begun) / 1000);
      }
    }
    assert.deepEqual(this.#checks.violations, []);
    return back;
  }
}

/** The text of a rule. */
export function rule(head: string, properties: Readonly<Record<string, string>>): string {
  const lines = Object.entries(properties).map(([key, value]) => `\t${key} ${value}\n`);
  return `${head}\n${lines.join("")}\n`;
}

/** The two rules of a group. */
export function group(name: string, resources: string): string {
  return rule(`resource-affinity: group-${name}`, { resources, affinity: "positive" }) +
    rule(`ordering: group-${name}-order`, { resources, strict: "1" });
}
