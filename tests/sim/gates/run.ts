/** Plays failures of a gated server's host, and trials in which no packet may be dropped. @module */
import { Prng } from "../../../mod/base/prng.ts";
import type { Millis } from "../../../mod/base/time.ts";
import type { ClusterShape, SimNode } from "../../../mod/sim/cluster.ts";
import { pick } from "../harness/pick.ts";
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { GateStage, SERVER } from "./stage.ts";

const TRIALS = ["restart", "crash", "stall", "disarmed", "peer", "rollback", "off"] as const;
const PRELUDES = [
  "none",
  "none",
  "upgrade",
  "rearm",
  "sole",
  "toggle",
  "refusal",
  "older",
] as const;
/** `daemon` leaves DRBD connected, and `switch` cuts everything. */
const CUTS = ["both", "both", "outgoing", "incoming", "daemon", "switch"] as const;
/** `stall` stops the daemon just before it writes a deadline. After `replace`, the keeper hangs. */
const BLOWS = ["none", "hang", "hang", "stall", "replace", "crash", "power"] as const;

export interface Storm {
  readonly prelude: typeof PRELUDES[number];
  /** The time from the prelude until the cut. */
  readonly afterMs: Millis;
  readonly cut: typeof CUTS[number];
  readonly cutMs: Millis;
  readonly blow: typeof BLOWS[number];
  /** The time from the cut until the blow. */
  readonly gapMs: Millis;
  readonly blowMs: Millis;
}

export interface GatePlan {
  readonly seed: number;
  readonly shape: Omit<ClusterShape, "profile">;
  readonly episodes: readonly (Storm | typeof TRIALS[number])[];
  readonly diskProperties?: Readonly<Record<string, string>>;
}

export const PAIR = { nodes: 2, witness: true, home: true } as const;
export const THREE = { nodes: 3, witness: false } as const;

export function drawGates(seed: number): GatePlan {
  const prng = new Prng(seed);
  const drawStorm = (): Storm => ({
    prelude: pick(prng, PRELUDES),
    afterMs: prng.between(0, prng.chance(0.5) ? 3000 : 25_000),
    cut: pick(prng, CUTS),
    cutMs: prng.between(5000, 25_000),
    blow: pick(prng, BLOWS),
    gapMs: prng.between(prng.chance(0.7) ? 6000 : 0, 10_000),
    blowMs: prng.between(1000, 15_000),
  });
  const trials = prng.chance(0.3) ? [pick(prng, TRIALS)] : [];
  return {
    seed,
    shape: seed % 3 === 0 ? THREE : PAIR,
    episodes: [...trials, drawStorm(), drawStorm()],
  };
}

export function playGates(
  { seed, shape, episodes, diskProperties }: GatePlan,
  hear?: (line: string) => void,
): GateStage {
  const stage = new GateStage(seed, shape, hear);
  stage.begin(diskProperties);
  for (const episode of episodes) {
    if (stage.settle() === null) break;
    stage.wait(stage.timing.leaseMs + stage.timing.haRoundMs);
    const holder = stage.settle();
    if (holder === null) break;

    stage.tell(`> ${holder.name}: ${JSON.stringify(episode)}`);
    if (typeof episode === "string") playTrial(stage, episode, holder);
    else playStorm(stage, episode, holder);
    heal(stage);
  }
  stage.settle();
  return stage;
}

function playTrial(stage: GateStage, trial: typeof TRIALS[number], holder: SimNode): void {
  const { cluster, timing: { leaseMs, deadMs, beatMs } } = stage;
  const gates = stage.gatesOf(holder);
  stage.mustPass = { node: holder, why: trial };
  gates.isReleased = trial === "rollback";
  if (trial === "restart" || trial === "rollback") restartDaemon(cluster, holder, 2 * leaseMs);
  else if (trial === "crash") replaceDaemon(stage, holder);
  else if (trial === "stall") holder.host.hang(deadMs - beatMs);
  else if (trial === "peer") peerOf(stage, holder).host.powerCut(null);
  else if (trial === "off") stage.define({ network_gate: "0" });
  else {
    stage.turn("disarm", holder);
    stage.wait(2 * beatMs);
    cut(stage, holder, "both");
  }
  stage.wait(4 * leaseMs);

  const isSoleOwner = holder.runtime?.node.ha.isSoleOwner === true;
  if ((trial === "off" || trial === "rollback" || isSoleOwner) && gates.hasDeadline) {
    stage.checks.fail("a gate on which nobody counts has no deadline", trial);
  }
  stage.mustPass = null;
}

function playStorm(stage: GateStage, storm: Storm, holder: SimNode): void {
  const { world } = stage.cluster;
  const { host } = holder;
  const { blow, gapMs, blowMs } = storm;
  prepare(stage, storm, holder);
  stage.wait(storm.afterMs);

  if (blow === "stall") {
    stage.gatesOf(holder).beforeWrite = () => {
      cut(stage, holder, storm.cut);
      host.hang(gapMs + blowMs);
      // The world goes on while this daemon is in the middle of its step.
      stage.wait(gapMs + blowMs);
    };
  } else cut(stage, holder, storm.cut);
  world.after(gapMs, () => {
    if (blow === "hang") host.hang(blowMs);
    else if (blow === "crash") host.crashDaemon();
    else if (blow === "power") host.powerCut();
    else if (blow === "replace") {
      host.hang(3 * stage.timing.leaseMs);
      world.after(blowMs, () => host.alive && replaceDaemon(stage, holder));
    }
  });
  stage.wait(storm.cutMs);
}

function prepare(stage: GateStage, { prelude }: Storm, holder: SimNode): void {
  const { cluster, timing: { leaseMs, beatMs } } = stage;
  const gates = stage.gatesOf(holder);
  if (prelude === "upgrade") restartDaemon(cluster, holder);
  else if (prelude === "rearm") {
    stage.turn("disarm", holder);
    stage.wait(2 * beatMs);
    stage.turn("arm", holder);
  } else if (prelude === "sole") {
    peerOf(stage, holder).host.powerCut(leaseMs);
    stage.wait(2 * leaseMs);
    stage.settle();
  } else if (prelude === "toggle") {
    stage.define({ network_gate: "0" });
    stage.wait(3 * leaseMs);
    stage.define({ network_gate: "1" });
  } else if (prelude === "refusal") {
    gates.refuses = true;
    cluster.site.plant.crashProcess(SERVER);
  } else if (prelude === "older") {
    gates.isReleased = true;
    restartDaemon(cluster, holder);
    stage.wait(leaseMs);
  }
}

function replaceDaemon({ cluster }: GateStage, node: SimNode): void {
  node.host.crashDaemon();
  cluster.boot(node);
}

function cut({ cluster }: GateStage, holder: SimNode, how: Storm["cut"]): void {
  const { nodes, site: { network, disks }, home } = cluster;
  const own = holder.host.index;
  for (const { host: { index } } of nodes) {
    if (home !== null && (index === own || how === "switch")) disks.setPath(index, home, "failing");
    if (index === own) continue;
    const ways = [{ from: own, to: index }, { from: index, to: own }];
    for (
      const way of how === "outgoing" ? ways.slice(0, 1) : how === "incoming" ? ways.slice(1) : ways
    ) {
      if (how === "daemon") network.degrade(way, { loss: 1 });
      else network.cut(way);
    }
  }
}

function heal(stage: GateStage): void {
  const { cluster } = stage;
  cluster.site.network.heal();
  cluster.site.disks.heal();
  for (const node of cluster.nodes) {
    const gates = stage.gatesOf(node);
    if (gates.isReleased) {
      gates.isReleased = false;
      restartDaemon(cluster, node);
    }
    gates.refuses = false;
    gates.beforeWrite = null;
    node.host.powerOn();
  }
  stage.define({ network_gate: "1" });
  if (cluster.nodes.some(({ runtime }) => runtime?.node.ha.view().mode === "disarmed")) {
    stage.admin.order("arm");
  }
}

function peerOf({ cluster }: GateStage, holder: SimNode): SimNode {
  return cluster.node(1 - holder.host.index);
}
