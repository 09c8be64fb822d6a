/**
 * A state model of DRBD 8.4 on two hosts, each with a copy of a disk. It reproduces DRBD's observed
 * behaviour: it freezes a primary that loses an up-to-date peer, trusts the result of its handler,
 * and calls no handler while the peer is being resynchronized. The user of the model decides when
 * each event happens.
 *
 * @module
 */

type DiskState = "UpToDate" | "Outdated" | "Inconsistent" | "Diskless" | "DUnknown";

/**
 * Exit statuses of the handler `fence-peer` (drbd.conf(5)) after which DRBD resumes I/O: the peer's
 * copy is inconsistent, the peer's copy is outdated, the peer is unreachable, or the peer was
 * powered off.
 */
const GO_ON: readonly number[] = [3, 4, 5, 7];
/**
 * Exit status of DRBD's `fence-peer` handler if the peer is the primary. Any status other than this
 * one and those in `GO_ON` means that the handler is broken.
 */
const PEER_WRITES = 6;

/** How many generation UUIDs fit into DRBD's metadata. */
const UUIDS = 4;

/** The saved content of a copy, with its metadata. */
export interface DrbdImage {
  readonly data: ReadonlySet<number>;
  readonly past: readonly number[];
  readonly wasPrimary: boolean;
}

/** Returns the UUID of a data generation. Its lowest bit is a flag, so it stays clear. */
export function uuidOf(era: number): string {
  return (2 * (era + 1)).toString(16).padStart(16, "0");
}

/** DRBD on one host. */
export class DrbdHost {
  readonly name: string;
  isUp = true;
  isPrimary = false;
  isConnected = true;
  /**
   * True while writes are suspended. A host that is demoted in this state stays frozen until it
   * connects.
   */
  isFrozen = false;
  /** True if DRBD has dropped the connection, and reconnects only on command. */
  isStandAlone = false;
  /** True if DRBD has found that each copy has writes that the other one lacks. */
  isSplit = false;
  /**
   * True while DRBD is waiting for its `fence-peer` handler, either to resume I/O as the primary or
   * to become the primary.
   */
  isAsking = false;
  /** True if DRBD last called its `fence-peer` handler in order to make this host the primary. */
  isTaking = false;
  /** Number of times that DRBD has called its `fence-peer` handler on this host. */
  questions = 0;
  /** Whether this host is allowed to start a resync; null if none is waiting to start. */
  mayCopy: boolean | null = null;
  wasPrimary = false;
  own: DiskState = "UpToDate";
  peer: DiskState = "UpToDate";
  /** The writes stored on this host's disk; `pending` lists those not yet acknowledged. */
  data = new Set<number>();
  pending: number[] = [];
  /** DRBD's data generation identifiers: a new generation starts when a primary continues alone. */
  past = [0];
  /** True if the copy was replaced by an image, and has not been overwritten since. */
  isRestored = false;

  constructor(name: string) {
    this.name = name;
  }

  get era(): number {
    return this.past.at(-1) ?? 0;
  }

  get isWhole(): boolean {
    return this.own === "UpToDate" || this.own === "Outdated";
  }

  /** What `drbdsetup get-gi` prints. */
  get metadata(): string {
    const uuids = this.past.slice(-UUIDS).toReversed().map(uuidOf);
    const unused = Array<string>(UUIDS - uuids.length).fill("0".repeat(16));
    return `${[...uuids, ...unused, Number(this.isWhole)].join(":")}:0:0:0:0:0:0\n`;
  }

  image(): DrbdImage {
    return { data: new Set(this.data), past: this.past, wasPrimary: this.isPrimary };
  }

  /** True if this host completes writes without its peer. */
  get isAlone(): boolean {
    return this.isUp && this.isPrimary && !this.isFrozen && !this.isConnected;
  }
}

/** What a {@link DrbdPair} needs from its environment. */
export interface DrbdParts {
  readonly names: readonly [string, string];
  /** True if traffic from one host currently reaches the other. */
  readonly canSend: (from: DrbdHost, to: DrbdHost) => boolean;
  /** Chooses which of the two hosts is the first to detect a state change. */
  readonly pickFirst: (hosts: readonly [DrbdHost, DrbdHost]) => DrbdHost;
  /** Called if the data is damaged: the copies differ, or an acknowledged write is lost. */
  readonly onDamage: (what: string) => void;
}

/** Two simulated DRBD hosts, each with a copy of the same disk. */
export class DrbdPair {
  readonly hosts: readonly [DrbdHost, DrbdHost];
  readonly #parts: DrbdParts;
  readonly #acknowledged = new Set<number>();
  /** True once a failed disk has been replaced with an empty one. */
  isWiped = false;
  /** The target of the pending or running resync, whose copy will be overwritten. */
  target: DrbdHost | null = null;
  /** How many times the hosts have been connected. */
  connections = 0;
  /** The last ID issued; writes and DRBD data generations are numbered from the same counter. */
  #newest = 0;
  /** Counts of the events that a test is expected to cover. */
  readonly seen = { alone: 0, promotions: 0, refusals: 0, gaps: 0, resyncs: 0, writes: 0 };

  constructor(parts: DrbdParts) {
    this.#parts = parts;
    const [first, second] = parts.names;
    this.hosts = [new DrbdHost(first), new DrbdHost(second)];
  }

  /** Number of acknowledged writes. */
  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  peerOf(host: DrbdHost): DrbdHost {
    return this.hosts[0] === host ? this.hosts[1] : this.hosts[0];
  }

  #isLinked(host: DrbdHost, peer: DrbdHost): boolean {
    const { canSend } = this.#parts;
    return host.isUp && peer.isUp && canSend(host, peer) && canSend(peer, host);
  }

  /** True if both hosts are connected, and their traffic gets through. */
  reaches(host: DrbdHost): boolean {
    const peer = this.peerOf(host);
    return this.#isLinked(host, peer) && host.isConnected && peer.isConnected;
  }

  /**
   * Simulates a program's write to the disk on a host; nothing happens if that host is not the
   * primary.
   */
  write(host: DrbdHost): void {
    if (!host.isUp || !host.isPrimary || host.isFrozen) return;
    this.#sendAgain(host);
    const peer = this.peerOf(host);
    const write = ++this.#newest;
    this.seen.writes++;
    if (host.own !== "Diskless") host.data.add(write);
    if (!host.isConnected) {
      if (host.own === "UpToDate") this.#acknowledge(host, [write]);
      return;
    }
    const arrives = peer.isUp && peer.isConnected && this.#parts.canSend(host, peer);
    if (arrives && peer.own !== "Diskless") peer.data.add(write);
    if (!this.reaches(host)) return void host.pending.push(write);
    if (host.own === "UpToDate") this.#acknowledge(host, [write]);
    else if (peer.own === "UpToDate") this.#acknowledge(peer, [write]);
  }

  /** A primary may acknowledge a write only if it has all previously acknowledged writes. */
  #acknowledge(host: DrbdHost, writes: readonly number[]): void {
    if (writes.length === 0) return;
    for (const write of writes) this.#acknowledged.add(write);
    this.#checkWhole(host, "acknowledges a write");
  }

  /** The acknowledged writes that a host's copy lacks. */
  missingOn(host: DrbdHost): ReadonlySet<number> {
    return this.#acknowledged.difference(host.data);
  }

  /**
   * Replaces the copy of a host that is off by an image, or wipes it. Writes that are on no whole
   * copy afterwards are gone, and no longer count as acknowledged.
   */
  exchange(host: DrbdHost, image: DrbdImage | null): void {
    host.own = image === null ? "Inconsistent" : "UpToDate";
    host.data = new Set(image?.data);
    host.past = [...image?.past ?? [0]];
    host.wasPrimary = image?.wasPrimary ?? false;
    host.isRestored = image !== null;
    for (const write of this.#acknowledged) {
      const isKept = this.hosts.some(({ isWhole, data }) => isWhole && data.has(write));
      if (!isKept) this.#acknowledged.delete(write);
    }
  }

  #checkWhole(host: DrbdHost, what: string): void {
    const lost = this.missingOn(host);
    if (lost.size === 0) return;
    const some = [...lost].slice(0, 3).join();
    this.#parts.onDamage(`${host.name} ${what} without ${lost.size} acknowledged writes (${some})`);
  }

  /** Makes a host detect that it has lost its peer. */
  notice(host: DrbdHost): void {
    if (this.reaches(host)) this.#sendAgain(host);
    else if (host.isUp && host.isConnected) this.#lose(host);
  }

  /**
   * Simulates TCP retransmitting the data that was lost in an interruption that neither host
   * detected.
   */
  #sendAgain(host: DrbdHost): void {
    if (host.pending.length === 0 || !this.reaches(host)) return;
    const peer = this.peerOf(host);
    if (peer.own !== "Diskless") { for (const write of host.pending) peer.data.add(write); }
    this.#acknowledge(host.own === "UpToDate" ? host : peer, host.pending);
    host.pending = [];
  }

  #lose(host: DrbdHost): void {
    const peer = this.peerOf(host);
    host.isConnected = false;
    host.mayCopy = null;
    if (!host.isPrimary) return void (host.peer = "DUnknown");
    if (host.own !== "UpToDate") {
      host.isFrozen = true;
      return;
    }
    if (host.peer !== "Outdated" && host.peer !== "Inconsistent") {
      host.peer = "DUnknown";
      host.isFrozen = true;
      return this.#ask(host);
    }
    if (peer.own === "UpToDate") this.seen.gaps++;
    this.#goOn(host);
  }

  #ask(host: DrbdHost, isTaking = false): void {
    host.isAsking = true;
    host.isTaking = isTaking;
    host.questions++;
  }

  #goOn(host: DrbdHost): void {
    host.isFrozen = host.isAsking = false;
    host.past = [...host.past, ++this.#newest];
    this.seen.alone++;
    if (this.peerOf(host).isAlone) this.#parts.onDamage("both copies accept writes");
    this.#checkWhole(host, "continues alone");
    this.#acknowledge(host, host.pending);
    host.pending = [];
  }

  /** Called when a host's `fence-peer` handler exits. */
  answer(host: DrbdHost, status: number): void {
    // Ignore the handler's exit status if DRBD is no longer waiting for it, or has reconnected.
    if (!host.isAsking || host.isConnected) return;
    host.isAsking = false;
    if (GO_ON.includes(status)) {
      if (host.isTaking) {
        this.seen.promotions++;
        host.isPrimary = true;
      }
      host.peer = "Outdated";
      this.#goOn(host);
    } else if (status === PEER_WRITES) {
      this.seen.refusals++;
      if (!host.isPrimary) host.own = "Outdated";
    }
  }

  /** Called when the handler script that DRBD runs before a resync allows it to start. */
  allowCopy(host: DrbdHost): void {
    if (host.mayCopy === false) host.mayCopy = true;
  }

  /** Called when the handler script that runs before a resync fails; DRBD then disconnects. */
  abandon(host: DrbdHost): void {
    if (host.mayCopy !== false) return;
    host.isStandAlone = true;
    this.#lose(host);
  }

  /**
   * Simulates `drbdadm disconnect`. A primary continues, because the other copy is marked as
   * outdated. A primary whose I/O is suspended calls its `fence-peer` handler again.
   */
  disconnect(host: DrbdHost): void {
    const peer = this.peerOf(host);
    if (!host.isUp || host.isStandAlone) return;
    if (!this.reaches(host)) {
      if (host.isConnected) this.#lose(host);
      else this.#askAnew(host);
    } else if (host.isPrimary || peer.isPrimary) {
      if (!this.#part(host.isPrimary ? peer : host)) return;
    } else {
      for (const each of this.hosts) this.#lose(each);
    }
    host.isStandAlone = true;
  }

  /** Simulates `drbdadm primary --force`, retried until it succeeds. */
  force(host: DrbdHost): void {
    if (!host.isUp || host.isConnected || host.own === "Diskless") return;
    host.own = "UpToDate";
    host.isPrimary = true;
    host.peer = "Outdated";
    this.#goOn(host);
  }

  /** Simulates `drbdadm resume-io`. */
  resume(host: DrbdHost): void {
    if (host.isPrimary && host.isFrozen && host.own === "UpToDate") this.#goOn(host);
  }

  /** Simulates `drbdadm connect --discard-my-data` on `host`, and `drbdadm connect` on its peer. */
  discard(host: DrbdHost): void {
    const peer = this.peerOf(host);
    host.isPrimary = host.isFrozen = host.isAsking = false;
    host.own = "Inconsistent";
    for (const each of this.hosts) each.isStandAlone = false;
    for (const write of this.#acknowledged.difference(peer.data)) this.#acknowledged.delete(write);
  }

  /**
   * Simulates `drbdadm primary`: the host becomes the primary, or, if it is disconnected, first
   * calls its `fence-peer` handler for permission.
   */
  promote(host: DrbdHost): void {
    if (!host.isUp || host.isPrimary || host.own !== "UpToDate") return;
    if (host.mayCopy !== null && host === this.target) return;
    if (!host.isConnected) {
      return host.isAsking && host.isTaking ? undefined : this.#ask(host, true);
    }
    if (!this.reaches(host) || this.peerOf(host).isPrimary) return;
    host.isPrimary = true;
    this.seen.promotions++;
  }

  /**
   * Simulates `drbdadm secondary`, which works even when I/O is suspended, provided that no write
   * is pending.
   */
  demote(host: DrbdHost): void {
    if (!host.isUp || host.pending.length > 0) return;
    host.isPrimary = false;
  }

  /** Connects the hosts, if possible, and determines whether one copy must be overwritten. */
  connect(host: DrbdHost): void {
    const peer = this.peerOf(host);
    const isFree = this.hosts.every(({ isConnected, isStandAlone }) =>
      !isConnected && !isStandAlone
    );
    if (!isFree || !this.#isLinked(host, peer)) return;
    const source = this.#sourceOf(host, peer);
    if (source === "differ") {
      this.#parts.onDamage("split brain: both hosts continued alone");
      for (const each of this.hosts) each.isSplit = each.isStandAlone = true;
      return;
    }
    const target = source === null ? null : this.peerOf(source);
    // There is never a second primary, and a primary never becomes a resync target.
    const isDouble = this.hosts.every(({ isPrimary }) => isPrimary);
    if (isDouble) return this.#giveUp(this.#parts.pickFirst(this.hosts));
    if (target?.isPrimary) return this.#giveUp(target);
    host.isConnected = peer.isConnected = true;
    this.connections++;
    if (source !== null && target !== null) {
      host.mayCopy = peer.mayCopy = false;
      this.target = target;
      if (target.own === "UpToDate" && target.era !== source.era) target.own = "Outdated";
    }
    for (const each of this.hosts) {
      each.peer = this.peerOf(each).own;
      each.isAsking = each.isFrozen = each.isSplit = false;
      if (source === null) each.wasPrimary = false;
      for (const write of each.pending) this.peerOf(each).data.add(write);
      this.#acknowledge(each, each.pending);
      each.pending = [];
    }
  }

  /**
   * Puts a host into the StandAlone state, in which it no longer tries to connect. Its peer keeps
   * trying.
   */
  #giveUp(host: DrbdHost): void {
    host.isStandAlone = true;
    for (const each of this.hosts) this.#askAnew(each);
  }

  #askAnew(host: DrbdHost): void {
    if (host.isPrimary && host.isFrozen && host.own === "UpToDate") this.#ask(host);
  }

  /**
   * Returns the host that must be the source of the resync, `differ` if the copies have diverged,
   * or null if they are identical.
   */
  #sourceOf(host: DrbdHost, peer: DrbdHost): DrbdHost | "differ" | null {
    const usable = this.hosts.filter(({ own }) => own === "UpToDate" || own === "Outdated");
    if (usable.length < 2) return usable[0] ?? null;
    if (host.era === peer.era) {
      if (host.own !== peer.own) return host.own === "UpToDate" ? host : peer;
      // A primary that has crashed may have more data than its peer: writes that were never
      // acknowledged.
      return this.hosts.find(({ wasPrimary }) => wasPrimary) ?? null;
    }
    if (host.past.includes(peer.era)) return host;
    return peer.past.includes(host.era) ? peer : "differ";
  }

  /**
   * Advances a resync to its next phase. First it starts, then the target reports that it is
   * complete, and only later does the source report the same.
   */
  synchronize(host: DrbdHost): void {
    const peer = this.peerOf(host);
    const { target } = this;
    if (!this.reaches(host)) return;
    if (host.mayCopy !== null) {
      if (!host.mayCopy || !peer.mayCopy || target === null) return;
      host.mayCopy = peer.mayCopy = null;
      if (target.own === "Diskless") return;
      target.own = this.peerOf(target).peer = "Inconsistent";
      this.seen.resyncs++;
      return;
    }
    if (host.own !== "UpToDate") return;
    if (peer.own === "Inconsistent") {
      peer.own = "UpToDate";
      peer.data = new Set(host.data);
      peer.past = [...host.past];
      peer.isRestored = false;
      host.wasPrimary = peer.wasPrimary = false;
    } else host.peer = peer.own;
  }

  powerOff(host: DrbdHost): void {
    host.isUp = false;
    host.wasPrimary ||= host.isPrimary;
    host.isPrimary =
      host.isConnected =
      host.isFrozen =
      host.isAsking =
      host.isStandAlone =
      host.isSplit =
        false;
    host.pending = [];
    host.mayCopy = null;
    host.peer = "DUnknown";
  }

  powerOn(host: DrbdHost): void {
    host.isUp = true;
    if (host.own !== "Diskless") return;
    this.isWiped = true;
    host.own = "Inconsistent";
    host.data = new Set();
    host.past = [0];
  }

  /** Disconnects a secondary cleanly: it marks its copy as outdated, and notifies the primary. */
  #part(host: DrbdHost): boolean {
    const peer = this.peerOf(host);
    if (peer.own !== "UpToDate" || host.own === "Diskless") return false;
    host.mayCopy = peer.mayCopy = null;
    if (host.own === "UpToDate") host.own = "Outdated";
    host.isConnected = peer.isConnected = false;
    [host.peer, peer.peer] = ["DUnknown", host.own];
    this.#goOn(peer);
    return true;
  }

  /**
   * Makes a host's disk fail, provided that the other copy is current. The kernel then detaches the
   * disk.
   */
  failDisk(host: DrbdHost): void {
    const peer = this.peerOf(host);
    if (!this.reaches(host) || host.mayCopy !== null) return;
    if (peer.own !== "UpToDate" || host.peer !== "UpToDate" || host.own === "Diskless") return;
    host.own = peer.peer = "Diskless";
  }
}
