/**
 * The rule: a service stops only if another host could start it, as far as its own host can know.
 * This file derives what each service owes its clients from the history of the faults. It observes
 * only processes, confirmed writes and who has a quorum, and never who is marked as a sole owner.
 *
 * @module
 */
import type { Millis } from "../../../../mod/base/time.ts";
import type { Proc } from "../../../../mod/sim/host/proc.ts";
import type { ServiceKind } from "./plan.ts";
import { type PairObserver, type PairStage, SERVICE_IDS } from "./stage.ts";
import { type HostRole, type PairTopology, peerOf, ROLES } from "./topology.ts";

export const THE_RULE = "a service stops only if another host could start it";
/** How long writes may wait when the other copy is lost: until it is DOWN, and the vote is won. */
const USUAL_PAUSE_MS: Millis = 16_000;
/** A service that has confirmed nothing for this long does not count as serving. */
const SILENT_MS: Millis = 2000;

/** The reasons for which a host knows that the other starts nothing, each with how long it lasts. */
const GROUNDS = {
  /** The hosts have been in contact since the pair last settled. */
  contact: (now: PairTopology) => now.isTogether,
  /** The host has kept the witness, and the other has had no occasion to claim it. */
  witness: (now: PairTopology, host: HostRole) =>
    now.reachesWitness(host) &&
    (now.isTogether || (now.isApart && !now.reachesWitness(peerOf(host)))),
  /** The service has settled without redundancy, and that has not returned. */
  "no successor": (now: PairTopology, host: HostRole) =>
    now.isUp(host) && (now.isApart || !ROLES.every((role) => now.reachesWitness(role))),
  /** The last missing part has just returned. */
  repair: (now: PairTopology) => now.isRedundant,
} as const;
type Ground = keyof typeof GROUNDS;

/** What the oracle remembers of one service. */
interface WatchedService {
  readonly kind: ServiceKind;
  /** The host on which it last started. */
  host: HostRole;
  /** Its process when the pair last settled; null once that has ended, or may end. */
  proc: Proc | null;
  grounds: readonly Ground[];
  progress: number;
  servedAt: Millis;
}

export class PairOracle implements PairObserver {
  /** The longest wait for a write while its service had to go on. */
  longestPauseMs: Millis = 0;
  readonly #stage: PairStage;
  readonly #services: readonly WatchedService[];
  /** The hosts that may have committed something alone. The witness then elects no other. */
  readonly #claimants = new Set<HostRole>();
  /** The host that is known to have done so. */
  #winner: HostRole | null = null;
  /** The settled state from which the hosts parted; null if they parted in the middle of a change. */
  #partedFrom: PairTopology | null = null;
  /** The hosts that were off since they parted. An absent witness would not show their removal. */
  readonly #rebooted = new Set<HostRole>();
  /** The hosts whose daemon was too slow for its lease. */
  readonly #stalled = new Set<HostRole>();
  /** True while only safety and the return of a repaired pair are promised. */
  #isWaived = true;
  #isMoving = false;
  readonly #demanded = new Set<ServiceKind>();

  constructor(stage: PairStage) {
    this.#stage = stage;
    this.#services = stage.kinds.map((kind) => ({
      kind,
      host: "active",
      proc: null,
      grounds: [],
      progress: 0,
      servedAt: -Infinity,
    }));
    stage.observer = this;
    stage.cluster.site.plant.onChange((id, index, runs, how) => {
      const service = this.#services.find(({ kind }) => SERVICE_IDS[kind] === id);
      if (service === undefined) return;
      const host = stage.roleAt(index);
      if (runs && host !== service.host) {
        service.host = host;
        service.proc = null;
      } else if (host === service.host && how !== null) {
        this.#onInterruption(service, `is interrupted (${how})`);
      }
    });
  }

  /** False while a state in which the pair settles gives the hosts no new knowledge. */
  get isJudging(): boolean {
    const { isApart, isTogether } = this.#stage.topology;
    return !this.#isWaived && (isTogether || (isApart && !this.#isMoving));
  }

  onChange(next: PairTopology): void {
    for (const service of this.#services) {
      const { grounds, host } = service;
      const candidates: readonly Ground[] = grounds.length > 0 ? [...grounds, "repair"] : [];
      service.grounds = candidates.filter((ground) => GROUNDS[ground](next, host));
      if (!next.isUp(host)) service.proc = null;
    }

    for (const role of ROLES) if (!next.isUp(role)) this.#rebooted.add(role);
    const atWitness = ROLES.filter((role) => next.reachesWitness(role));
    if (!next.isApart) this.#partedFrom = null;
    if (!next.isApart && atWitness.length > 0) this.#winner = null;
    if (next.isTogether) return;
    for (const role of atWitness) if (this.#winner !== peerOf(role)) this.#claimants.add(role);
  }

  /** Called when a daemon is away for a moment, which the other host may take for a loss. */
  onDaemonGap(): void {
    for (const service of this.#services) {
      service.grounds = service.grounds.filter((ground) => ground === "no successor");
    }
    if (this.#stage.topology.isApart) return;
    this.#partedFrom = null;
    for (const role of ROLES) this.#claimants.add(role);
  }

  /** Called when a daemon stands still. The simulated hosts have no systemd that would replace it. */
  onStall(role: HostRole): void {
    this.#stalled.add(role);
    this.onStopOrdered(role);
  }

  /** Called when an administrator sends the services away from a host. */
  onStopOrdered(role: HostRole): void {
    this.onDaemonGap();
    for (const service of this.#services.filter(({ host }) => host === role)) {
      service.grounds = [];
      service.proc = null;
    }
  }

  /** Called when the services are told to move, which they may do whenever the hosts next meet. */
  onMoveOrdered(): void {
    this.#isMoving = true;
    for (const role of ROLES) this.onStopOrdered(role);
  }

  /** Called before a service crashes. Its grounds remain, so it must be restarted. */
  onServiceFails(kind: ServiceKind): void {
    for (const service of this.#services) if (service.kind === kind) service.proc = null;
  }

  /** Promises nothing new until the pair has settled with all of its parts. */
  waive(): void {
    this.#isWaived = true;
    this.onDaemonGap();
  }

  /** Called when an administrator has done all that a service needs to start. */
  demand(kind: ServiceKind): void {
    this.#demanded.add(kind);
  }

  /** Called once the hosts have had time to learn of every event. */
  onSettled(): void {
    const stage = this.#stage;
    const { topology } = stage;
    const isUpgraded = stage.cluster.nodes.every(({ build }) => build === null);
    if (topology.lost.size === 0 && isUpgraded) this.#isWaived = false;
    if (!this.isJudging) return;

    const winner = topology.isApart ? ROLES.find((role) => stage.hasQuorum(role)) : undefined;
    if (topology.isRedundant || winner !== undefined) this.#claimants.clear();
    if (winner !== undefined) this.#claimants.add(this.#winner = winner);
    if (topology.isTogether) {
      this.#partedFrom = topology;
      this.#isMoving = false;
      this.#rebooted.clear();
      this.#stalled.clear();
    }

    for (const service of this.#services.filter(({ kind }) => this.isServing(kind))) {
      service.proc = this.#processOf(service);
      service.grounds = topology.isRedundant ? ["contact", "witness"] : ["no successor"];
    }
  }

  /** Checks the writes and the processes; called a few times a second. */
  observe(): void {
    const stage = this.#stage;
    const { now } = stage.cluster.world;
    for (const service of this.#services) {
      const { kind, host, proc } = service;
      const progress = stage.progressOf(kind);
      if (progress !== service.progress) service.servedAt = now;
      service.progress = progress;
      if (proc === null) continue;

      const waitMs = service.grounds.length > 0 ? now - service.servedAt : 0;
      this.longestPauseMs = Math.max(this.longestPauseMs, waitMs);
      if (waitMs > USUAL_PAUSE_MS) this.#onInterruption(service, "confirms no writes");
      if (proc === this.#processOf(service)) continue;

      service.proc = null;
      if (kind === "plain" || this.#claimants.has(peerOf(host))) continue;
      // A paused writer that DRBD still connects would block an heir, so it ends in advance.
      if (kind === "disk" && stage.topology.lost.has("udp") && !stage.topology.isApart) continue;
      stage.checks.fail("a service resumes if nobody took over", `the ${kind} service has ended`);
    }
  }

  isServing(kind: ServiceKind): boolean {
    const { servedAt = -Infinity } = this.#services.find((each) => each.kind === kind) ?? {};
    return this.#stage.hostOf(kind) !== null &&
      this.#stage.cluster.world.now - servedAt < SILENT_MS;
  }

  /** Returns what the pair still owes if nothing else happens; null if it owes nothing. */
  findDebt(): string | null {
    const stage = this.#stage;
    const { topology } = stage;
    const refused = this.#demanded.values().find((kind) => !this.isServing(kind));
    if (refused !== undefined) return `the ${refused} service ignores the administrator`;
    if (this.#isWaived && topology.lost.size > 0) return null;

    const quorate = ROLES.filter((role) => stage.hasQuorum(role));
    const atWitness = new Set(ROLES.filter((role) => topology.reachesWitness(role)));
    const isElectable = topology.isApart && atWitness.size > 0 &&
      this.#claimants.isSubsetOf(atWitness);
    if (topology.isTogether && quorate.length < 2) return "a host has no quorum";
    if (isElectable && quorate.length === 0) return "the survivor has no quorum";

    const down = this.#services.find((each) =>
      this.#isDue(each, quorate) && !this.isServing(each.kind)
    );
    if (down !== undefined) return `the ${down.kind} service is down`;
    return topology.isTogether ? stage.findOldCopy() : null;
  }

  #isDue({ host, grounds }: WatchedService, quorate: readonly HostRole[]): boolean {
    if (this.#stage.topology.isTogether || grounds.length > 0) return true;
    if (this.#partedFrom === null || quorate.length === 0) return false;
    return this.#partedFrom.isRedundant || (quorate.includes(host) && !this.#rebooted.has(host));
  }

  #processOf({ kind, host }: WatchedService): Proc | null {
    return this.#stage.node(host).host.processes.get(SERVICE_IDS[kind]);
  }

  #onInterruption({ kind, proc, grounds: [ground] }: WatchedService, what: string): void {
    if (proc === null || ground === undefined) return;
    this.#stage.checks.fail(THE_RULE, `the ${kind} service ${what}, despite "${ground}"`);
  }

  onReset(role: HostRole): void {
    this.#rebooted.add(role);
    if (this.#isWaived || this.#stalled.has(role)) return this.onStopOrdered(role);
    const why = this.#claimants.has(peerOf(role)) ? "may have been replaced" : "was not replaced";
    this.#stage.checks.fail("no host is reset", `the host ${why}`);
  }
}
