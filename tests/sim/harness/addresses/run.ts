/** Plays a run about an address: it is never on two hosts, and a healthy node keeps it. @module */
import type { Millis } from "../../../../mod/base/time.ts";
import type { ProfileName } from "../../../../mod/base/timing.ts";
import type { Violation } from "../../../../mod/sim/checks.ts";
import { SHARED_DISK, type SimNode } from "../../../../mod/sim/cluster.ts";
import { restartDaemon } from "../../../../mod/sim/restart.ts";
import type { AddressPlan, Storm, Trial } from "./plan.ts";
import { AddressStage } from "./stage.ts";

export interface AddressResult {
  readonly violations: readonly Violation[];
  readonly trace: number;
  readonly simulatedMs: Millis;
  /** Number of takeovers that the proof `expiry` has allowed. */
  readonly proofs: number;
  /** Number of addresses that a kernel has removed. */
  readonly expired: number;
}

/** The time that a decision and the probe take. */
const START_MS: Millis = 500;
const AWAKE_MS: Millis = 30;

export function playAddresses(plan: AddressPlan, hear?: (line: string) => void): AddressResult {
  return new AddressRun(plan, hear).play();
}

class AddressRun {
  readonly #plan: AddressPlan;
  readonly #stage: AddressStage;
  #changes = 0;

  constructor(plan: AddressPlan, hear: ((line: string) => void) | undefined) {
    this.#plan = plan;
    this.#stage = new AddressStage(plan, hear);
  }

  play(): AddressResult {
    const stage = this.#stage;
    const { world, nodes } = stage.cluster;
    stage.begin();
    for (const episode of [...this.#plan.trials, ...this.#plan.storms]) {
      if (stage.settle() === null) break;
      stage.wait(stage.timing.haRoundMs + stage.timing.beatMs);
      const holder = stage.settle();
      if (holder === null) break;
      stage.tell(`> ${holder.name}: ${JSON.stringify(episode)}`);
      if (typeof episode === "string") this.#try(episode, holder);
      else this.#storm(episode, holder);
      this.#heal();
    }
    stage.settle();
    return {
      violations: stage.checks.violations,
      trace: world.trace,
      simulatedMs: world.now,
      proofs: stage.proofs,
      expired: nodes.reduce((sum, { host }) => sum + host.addresses.expired, 0),
    };
  }

  #try(trial: Trial, holder: SimNode): void {
    const stage = this.#stage;
    const { leaseMs, deadMs, beatMs, addressGoneMs } = stage.timing;
    if (trial === "power") return this.#cutPower(holder);
    stage.stillness = `an address stays on a healthy node (${trial})`;
    if (trial === "restart") restartDaemon(stage.cluster, holder);
    else if (trial === "crash") this.#replaceDaemon(holder);
    else if (trial === "pause") holder.host.hang(deadMs - beatMs);
    else if (trial === "peer") this.#other(holder).host.powerCut(null);
    else {
      stage.turn("disarm", holder);
      stage.wait(2 * beatMs);
      this.#cut(holder, "both");
      holder.host.hang(leaseMs);
    }
    stage.wait(addressGoneMs + beatMs);
    stage.stillness = null;
  }

  /** Kills a daemon, and starts the next one at once. */
  #replaceDaemon(node: SimNode): void {
    node.host.crashDaemon();
    this.#stage.cluster.boot(node);
  }

  #cutPower(holder: SimNode): void {
    const stage = this.#stage;
    const { shape, layout } = this.#plan;
    const { addressGoneMs, beatMs } = stage.timing;
    holder.host.powerCut(null);
    if (layout === "bound" || (shape.nodes === 2 && !shape.witness)) {
      return stage.wait(addressGoneMs + 2 * beatMs);
    }
    const limitMs = addressGoneMs + 2 * beatMs + START_MS;
    stage.await(
      "an address does not wait for the watchdog",
      limitMs,
      () => stage.holder() !== null,
    );
    if (stage.proofs === 0) stage.checks.fail("an address has a proof of its own", "none was used");
  }

  #storm(storm: Storm, holder: SimNode): void {
    const stage = this.#stage;
    const { world, site: { network } } = stage.cluster;
    const { cut, cutMs, blow, gapMs, blowMs, aside, asideAtMs } = storm;
    this.#prepare(storm, holder);
    stage.wait(storm.afterMs);
    const other = this.#other(holder);
    if (aside !== "none") world.after(asideAtMs, () => this.#strike(other, aside, gapMs));
    // Otherwise the next daemon would give up the address before it gets half of the votes.
    holder.host.keeper.hidesLease = cut === "halves";
    if (blow === "stall") this.#stall(holder, storm);
    else {
      this.#cut(holder, cut);
      if (blow !== "none") world.after(gapMs, () => this.#strike(holder, blow, blowMs));
    }
    if (storm.prelude === "disarm") stage.admin.order("arm");
    stage.wait(cutMs);
    if (cut !== "halves") return;
    // With half of the votes the old holder gets a lease, but no news of the takeover.
    const [half, rest] = [[holder, other], stage.cluster.nodes];
    network.heal();
    network.partition([half, rest.filter((each) => !half.includes(each))].map(indexesOf));
    stage.wait(stage.timing.leaseMs);
  }

  #prepare({ prelude }: Storm, holder: SimNode): void {
    const stage = this.#stage;
    if (prelude === "none") return;
    if (prelude === "upgrade") {
      holder.host.isReleased = false;
      return restartDaemon(stage.cluster, holder);
    }
    if (prelude === "downgrade") {
      holder.host.isReleased = true;
      this.#replaceDaemon(holder);
      // The address expires, and comes back without a lifetime.
      return stage.wait(stage.timing.addressGoneMs + stage.timing.haRoundMs);
    }
    stage.turn("disarm", holder);
    stage.wait(2 * stage.timing.beatMs);
    if (prelude === "refusal") holder.host.addresses.refusesRenewals = true;
    if (prelude === "profile") this.#changeProfile(holder);
    if (prelude !== "disarm") stage.turn("arm", holder);
  }

  /** Takes one step, which the leader may refuse. */
  #changeProfile(holder: SimNode): void {
    const stage = this.#stage;
    const others: readonly ProfileName[] = stage.timing.profile === "fast"
      ? ["standard", "quiet"]
      : ["fast"];
    const profile = others[(this.#plan.seed + this.#changes) % others.length] ?? "fast";
    const change = { change: "profile", profile } as const;
    holder.runtime?.request({ request: "config.change-spec", tag: `${++this.#changes}`, change });
    stage.wait(stage.timing.deadMs);
  }

  /** Stops the holder's daemon just before a renewal's system call, and again soon after it. */
  #stall(holder: SimNode, { cut, gapMs, blowMs }: Storm): void {
    holder.host.addresses.beforeRenewal = () => {
      this.#stage.tell(`${holder.name} stalls`);
      this.#cut(holder, cut);
      // While its lease lasts, a moment awake lets the daemon feed the watchdog, which then comes late.
      const { leaseMs, beatMs } = this.#stage.timing;
      const awakeMs = gapMs < leaseMs - beatMs ? AWAKE_MS : 0;
      holder.host.hang(gapMs + 1);
      this.#stage.cluster.world.after(gapMs + awakeMs, () => holder.host.hang(blowMs));
      // The world goes on while this daemon is in the middle of its step.
      this.#stage.wait(gapMs);
    };
  }

  #strike({ host }: SimNode, blow: "hang" | "pause" | "crash" | "power", ms: Millis): void {
    if (blow === "hang") host.hang(ms);
    else if (blow === "pause") host.pauseDaemon(ms);
    else if (blow === "crash") host.crashDaemon();
    else host.powerCut();
  }

  #cut(holder: SimNode, cut: Storm["cut"]): void {
    const { nodes, site: { network, disks }, disks: shared } = this.#stage.cluster;
    if (cut === "none") return;
    const own = holder.host.index;
    const others = nodes.filter((each) => each !== holder);
    for (const index of indexesOf(cut === "some" ? others.slice(0, 1) : others)) {
      if (cut !== "incoming") network.cut({ from: own, to: index });
      if (cut !== "outgoing") network.cut({ from: index, to: own });
    }
    if (cut !== "some" && shared.length > 0) disks.setPath(own, SHARED_DISK, "failing");
  }

  #heal(): void {
    const stage = this.#stage;
    const { nodes, site } = stage.cluster;
    site.network.heal();
    site.disks.heal();
    for (const { host } of nodes) {
      host.addresses.beforeRenewal = null;
      host.addresses.refusesRenewals = false;
      host.powerOn();
    }
    if (nodes.some(({ runtime }) => runtime?.node.ha.view().mode === "disarmed")) {
      stage.admin.order("arm");
    }
  }

  #other(holder: SimNode): SimNode {
    const { cluster } = this.#stage;
    return cluster.node((holder.host.index + 1) % cluster.nodes.length);
  }
}

function indexesOf(nodes: readonly SimNode[]): number[] {
  return nodes.map(({ host }) => host.index);
}
