/**
 * A replicated disk in a simulated cluster: DRBD on the first two hosts, in virtual time. A program
 * that runs wherever the disk is writable writes to it continuously. `drbd.ts` defines the states;
 * this module decides when they change, and when the hosts detect that.
 *
 * @module
 */
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";
import { MINOR } from "../../../../mod/sim/copies/records.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import { FROZEN_HOW } from "../../../../mod/sim/plant.ts";
import { type DrbdHost, DrbdPair } from "./drbd.ts";
import { HelperProcesses } from "./helpers.ts";
import type { DrbdVerb } from "../../../../mod/storage/copies/decisions.ts";

/** The name of the disk. */
export const DISK = "data";
/** ID of the resource that makes the replicated disk writable on the node where it runs. */
export const DISK_ID = `disk:${DISK}` as ResourceId;
export const PROGRAM_ID = "exec:program" as ResourceId;

const WRITE_MS: Range = [20, 60];
/** Time until DRBD notices that it has lost its peer. */
const NOTICE_MS: Range = [200, 2500];
const CONNECT_MS: Range = [50, 2000];
/** How often DRBD checks whether a resynchronization may begin. */
const BEGIN_MS: Range = [5, 100];
const COPY_MS: Range = [100, 6000];
/** Delay between the target and the source reporting that a resync is complete. */
const GAP_MS: Range = [20, 3000];
/** The exit status that DRBD's kernel module sees if its handler script is killed by a signal. */
const SIGNALLED = 0;

/** A simulated host that holds a copy of the replicated disk. */
export interface Place {
  readonly drbd: DrbdHost;
  /** Index of the host. */
  readonly at: number;
  readonly helpers: HelperProcesses;
  /** True if an administrator is writing to the device manually. */
  isByHand: boolean;
  /** The seal on the device, while it is detached. */
  seal: string | null;
  /**
   * The sequence number and name of DRBD's latest handler call; null if DRBD is not waiting for a
   * handler.
   */
  asked: string | null;
  /** DRBD's state on this host, in the format of `drbdsetup events2`. */
  lines: string;
  /** Called when DRBD's state on this host has changed. The simulated daemon sets this callback. */
  onState: (lines: string) => void;
}

export class SimReplicatedDisk {
  readonly pair: DrbdPair;
  /** The resource that writes to the disk. */
  program = PROGRAM_ID;
  readonly places: readonly Place[];
  readonly #cluster: SimCluster;
  readonly #prng: Prng;
  readonly #say: (host: string, text: string) => void;
  /** True while the replication link is down, although the nodes can still reach each other. */
  isCut = false;
  /** True in the last phase of a run, when all faults are repaired and no new one may begin. */
  isCalm = false;
  /** Called once, after the target has finished a resync but before the source has done so. */
  onGap: (() => void) | null = null;
  /** Called once, when the next write has been acknowledged. */
  onAcknowledged: (() => void) | null = null;

  constructor(
    cluster: SimCluster,
    { checks, say, onDamage }: {
      readonly checks: Checks;
      readonly say: (host: string, text: string) => void;
      readonly onDamage: (what: string) => void;
    },
  ) {
    const { world, site } = cluster;
    this.#say = say;
    this.#cluster = cluster;
    this.#prng = world.prng("replicated disk");
    const [first, second] = [cluster.node(0), cluster.node(1)];
    const indexOf = (host: DrbdHost) => host.name === first.name ? 0 : 1;
    this.pair = new DrbdPair({
      names: [first.name, second.name],
      canSend: (from, to) => !this.isCut && !site.network.path(indexOf(from), indexOf(to), 0).cut,
      pickFirst: (hosts) => this.#prng.pick(hosts) ?? hosts[0],
      onDamage,
    });
    this.places = this.pair.hosts.map((drbd, at) => {
      const helpers = new HelperProcesses(world, drbd.name);
      // DRBD starts out inactive; each host's daemon sets the disk up later.
      this.pair.powerOff(drbd);
      return {
        drbd,
        at,
        helpers,
        isByHand: false,
        seal: null,
        asked: null,
        lines: "",
        onState: nothing,
      };
    });
    site.plant.onChange((id, at, runs, how) => {
      if (how !== FROZEN_HOW) this.#onResource(id, { at, runs }, checks);
    });
    for (const place of this.places) {
      const { drbd } = place;
      cluster.node(place.at).host.keeper.onAbandon = () => this.#abandon(place);
      this.#repeat(() => this.#scale(WRITE_MS), () => this.#write(place));
      this.#repeat(() => NOTICE_MS, () => this.pair.notice(drbd));
      this.#repeat(() => this.#copyDelay(drbd), () => this.#synchronize(drbd));
    }
    this.#repeat(() => CONNECT_MS, () => this.pair.connect(this.pair.hosts[0]));
  }

  /** Sets the disk up on a host that has started: `drbdadm adjust`. */
  setUp(at: number, onSeal: (seal: string | null) => void): void {
    const place = this.places[at];
    if (place === undefined || place.drbd.isUp || !this.#cluster.node(at).host.powered) return;
    onSeal(place.seal);
    place.seal = null;
    this.pair.powerOn(place.drbd);
    this.settle();
  }

  /** Simulates `drbdsetup down`, and seals the copy; returns false if the device is in use. */
  seal(at: number, boot: string): boolean {
    const place = this.places[at];
    this.command(at, "secondary");
    if (place === undefined || place.drbd.isPrimary) return false;
    this.command(at, "disconnect");
    this.powerOff(at);
    place.seal = boot;
    return true;
  }

  powerOff(at: number): void {
    const place = this.places[at];
    if (place === undefined || !place.drbd.isUp) return;
    this.pair.powerOff(place.drbd);
    place.helpers.powerOff();
    place.asked = null;
    place.isByHand = false;
    this.settle();
  }

  /** Simulates a forced detach, which leaves the copy as a power cut does, and the next attachment. */
  #abandon({ at, drbd }: Place): void {
    this.powerOff(at);
    this.pair.powerOn(drbd);
    this.settle();
  }

  /** Simulates `drbdadm VERB` on the host with index `at`. */
  command(at: number, verb: DrbdVerb): void {
    const place = this.places[at];
    if (place === undefined) return;
    if (verb === "connect") place.drbd.isStandAlone = false;
    else if (verb === "disconnect") this.pair.disconnect(place.drbd);
    else if (!this.isOpen(at)) this.pair.demote(place.drbd);
    this.settle();
  }

  /**
   * Simulates an administrator running `drbdadm secondary`, unless the disk's HA resource is
   * running on this host.
   */
  release(at: number): void {
    const place = this.places[at];
    const isGiven = this.#cluster.node(at).host.processes.get(DISK_ID) !== null;
    if (place !== undefined && !isGiven) this.pair.demote(place.drbd);
  }

  /** True while a program has the device open. */
  isOpen(at: number): boolean {
    return this.places[at]?.isByHand === true ||
      this.#cluster.node(at).host.processes.get(this.program) !== null;
  }

  /** Passes DRBD's new queries and state changes on to the daemon of each host. */
  settle(): void {
    for (const place of this.places) {
      this.#ask(place);
      this.#hold(place);
      const lines = eventsOf(place.drbd, this.pair);
      if (lines === place.lines) continue;
      place.lines = lines;
      this.#say(place.drbd.name, `drbd ${textOf(place.drbd)}`);
      place.onState(lines);
    }
  }

  #scale([low, high]: Range): Range {
    const { pollScale } = this.#cluster.world.options;
    return [low * pollScale, high * pollScale];
  }

  #repeat(delay: () => Range, run: () => void): void {
    this.#cluster.world.after(draw(this.#prng, delay()), () => {
      run();
      this.settle();
      this.#repeat(delay, run);
    });
  }

  #write({ drbd, at, isByHand }: Place): void {
    const { processes } = this.#cluster.node(at).host;
    const program = processes.get(this.program);
    const runs = program?.jammed === false && !program.isPaused;
    if (!runs && !isByHand) return;
    const before = this.pair.acknowledged;
    this.pair.write(drbd);
    if (this.pair.acknowledged === before) return;
    const { onAcknowledged } = this;
    this.onAcknowledged = null;
    onAcknowledged?.();
  }

  #copyDelay(drbd: DrbdHost): Range {
    const peer = this.pair.peerOf(drbd);
    if (drbd.isConnected && peer.own === "Inconsistent" && drbd.mayCopy === null) return COPY_MS;
    return drbd.isConnected && drbd.peer !== peer.own ? GAP_MS : this.#scale(BEGIN_MS);
  }

  #synchronize(drbd: DrbdHost): void {
    const peer = this.pair.peerOf(drbd);
    const wasIncomplete = peer.own === "Inconsistent";
    this.pair.synchronize(drbd);
    if (!wasIncomplete || peer.own !== "UpToDate") return;
    const { onGap } = this;
    this.onGap = null;
    onGap?.();
  }

  /**
   * Starts a simulated handler process if DRBD has made a new handler call, such as `fence-peer`.
   */
  #ask(place: Place): void {
    const { drbd, helpers } = place;
    const event = questionOf(drbd, this.pair);
    const asked = event === null ? null : `${drbd.questions} ${event}`;
    if (asked === place.asked) return;
    place.asked = asked;
    if (event === null) return;
    const { connections } = this.pair;
    const about = event === "fence-peer" ? DISK : `minor-${MINOR}`;
    helpers.start({ event, about }, (status) => {
      // DRBD ignores a handler's exit status if it has reconnected since it called the handler.
      if (!drbd.isUp || connections !== this.pair.connections) return;
      if (event === "fence-peer") this.pair.answer(drbd, status ?? SIGNALLED);
      else if ((status ?? SIGNALLED) === 0) this.pair.allowCopy(drbd);
      else this.pair.abandon(drbd);
      this.settle();
    });
  }

  /**
   * Makes the program that uses the disk unkillable while it is blocked in a write, which happens
   * while DRBD has suspended I/O or has not yet detected that its peer is unresponsive. During that
   * time the device stays open, and this host remains the primary.
   */
  #hold({ drbd, at }: Place): void {
    const { processes } = this.#cluster.node(at).host;
    const isWaiting = drbd.isFrozen || drbd.pending.length > 0;
    processes.jam(this.program, isWaiting);
    processes.jam(DISK_ID, this.isOpen(at));
  }

  #onResource(
    id: ResourceId,
    { at, runs }: { readonly at: number; readonly runs: boolean },
    checks: Checks,
  ): void {
    const place = this.places[at];
    if (id !== DISK_ID && id !== this.program) return;
    if (!this.#cluster.node(at).host.powered) return this.powerOff(at);
    if (id === DISK_ID && !runs && place !== undefined) this.pair.demote(place.drbd);
    if (id === this.program && runs && place?.drbd.isPrimary !== true) {
      checks.fail("what follows a disk runs where it can be written to", `${id} on host ${at}`);
    }
    this.settle();
  }
}

function textOf(drbd: DrbdHost): string {
  const { isUp, isPrimary, isConnected, isFrozen, isStandAlone, isSplit, own, peer } = drbd;
  if (!isUp) return "off";
  return [
    isPrimary ? "primary" : "secondary",
    `${own}/${peer}`,
    ...isConnected ? ["connected"] : [],
    ...isFrozen ? ["frozen"] : [],
    ...isStandAlone ? ["standalone"] : [],
    ...isSplit ? ["split"] : [],
  ].join(" ");
}

export function questionOf(drbd: DrbdHost, { target }: DrbdPair) {
  if (drbd.isAsking) return "fence-peer";
  if (drbd.mayCopy !== false) return null;
  return drbd === target ? "before-resync-target" : "before-resync-source";
}

/** Returns the lines that `drbdsetup events2` would print for the current state of `drbd`. */
export function eventsOf(drbd: DrbdHost, { target }: DrbdPair): string {
  if (!drbd.isUp) return "";
  const { isPrimary, isFrozen, isConnected, isStandAlone, isSplit, own, peer, mayCopy } = drbd;
  const isCopying = mayCopy !== null || peer === "Inconsistent" || own === "Inconsistent";
  const copying = drbd === target ? "SyncTarget" : "SyncSource";
  const replication = !isConnected ? "Off" : isCopying ? copying : "Established";
  const connection = isConnected ? "Connected" : "Connecting";
  const name = `name:${DISK}`;
  return [
    `change resource ${name} role:${isPrimary ? "Primary" : "Secondary"} ` +
    `suspended:${isFrozen ? "fencing" : "no"}`,
    `change device ${name} volume:0 minor:${MINOR} disk:${own}`,
    `change peer-device ${name} volume:0 replication:${replication} peer-disk:${peer}`,
    isStandAlone
      ? `destroy connection ${name}`
      : `change connection ${name} connection:${connection}`,
    ...(isSplit ? [`call helper ${name} volume:0 minor:${MINOR} helper:split-brain`] : []),
  ].join("\n");
}

function nothing(): void {
  // Intentionally empty: this is the default callback.
}
