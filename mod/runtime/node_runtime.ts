/**
 * Runs one node: its state machine without I/O (`NodeCore`), its drivers and its ports. The daemon
 * and the simulator run this same class; they differ only in the ports that they pass to it.
 *
 * Events are processed one at a time: anything that a port reports while effects are being carried
 * out waits in the inbox. The effects of each event run in order. When the inbox is empty, the
 * node's only timer is set to the deadline of its state machine.
 *
 * @module
 */
import { assert, unreachable } from "../base/assert.ts";
import { type ClusterSpec, peersOf } from "../base/cluster/cluster.ts";
import { movedLinks, type PendingAddress, withPending } from "../base/cluster/pending_address.ts";
import type { BootId, NodeId } from "../base/id.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import { withPauses } from "../base/slices.ts";
import { after, type Instant, NEVER } from "../base/time.ts";
import { type Timing, timingOf } from "../base/timing.ts";
import { THIS_BUILD } from "../base/build/build.ts";
import { Wall } from "../base/wall.ts";
import type {
  BootNotes,
  Database,
  DatabaseContent,
  DatabaseDamage,
  FuseFailure,
  FuseMountOptions,
  FusePort,
  HistoryPage,
  HistoryRequest,
  Ports,
  TimerHandle,
} from "../host/ports.ts";
import type { Problem, ProblemCode } from "../base/problem/problem.ts";
import { formatReason } from "../base/reason.ts";
import { judgeLoss } from "../config/mod.ts";
import { FuseDriver } from "../config/fuse/fuse_driver.ts";
import type { ActionEffect } from "../ha/node/action_driver.ts";
import type { WatchdogEffect } from "../ha/node/watchdog_driver.ts";
import { SOLE_OWNER_NOTE, TENURE_NOTE } from "../ha/mod.ts";
import { failureCode } from "../host/database_failure.ts";
import { Board, NodeCore, type NodeEffect, type NodeEvent } from "../node/mod.ts";
import type { Fact, Request } from "../streams.ts";
import { Farewell } from "./farewell.ts";
import { closeDrivers, type Drivers, makeDrivers, PEER_STREAM, standDown } from "./drivers.ts";
import { CALL_FRAME, LASTING, type RuntimeOptions } from "./runtime_options.ts";
import type { Tap } from "./tap.ts";

/**
 * The FUSE port and the options with which to mount the replicated tree. `onLost` is called if the
 * mount ends without having been closed here.
 */
export interface MountOptions {
  readonly fuse: FusePort;
  readonly options: FuseMountOptions;
  readonly onLost: (why: string) => void;
}

/** Steps that take less time are not reported. */
const REPORTED_STEP_MS = 1;
const CONFIG_TICK: NodeEvent = { stream: "config", event: { kind: "tick" } };

/** Runs one node. */
export class NodeRuntime {
  readonly self: NodeId;
  readonly boot: BootId;
  readonly board = new Board();
  /** When this run of the node's daemon began. */
  readonly begun: Instant;
  /** When the cores last ran; null if they have not run yet. */
  turned: Instant | null = null;
  readonly #ports: Ports;
  readonly #options: RuntimeOptions;
  readonly #inbox: NodeEvent[] = [];
  readonly #timer: TimerHandle;
  #database: Database | null = null;
  #core: NodeCore | null = null;
  #wall = new Wall();
  #drivers: Drivers | null = null;
  #spec: ClusterSpec;
  #pending: readonly PendingAddress[] = [];
  #busy = false;
  #stopped = false;
  #draining: (() => void) | null = null;
  #restarting: (() => void) | null = null;
  #mount: FuseDriver | null = null;
  /** Location of the witness, if it is not a shared disk; otherwise null. */
  #home: string | null;
  /**
   * Callbacks to run once this node, which has failed, has stopped all its resources; null if it is
   * not stopping any.
   */
  #standing: (() => void)[] | null = null;
  /**
   * True if the node has stopped because of a {@link LASTING} problem, but still serves reads of
   * `/etc/pve`.
   */
  #onlyReads = false;
  #farewell: Farewell | null = null;
  /** True if the resources of this node may still be running after it failed. */
  mayRun = false;
  /** Why this node can store nothing for now, although it keeps running; null if it can. */
  diskFault: Problem | null = null;
  /** Observes this node's traffic; null while no capture is running. */
  tap: Tap | null = null;

  constructor(ports: Ports, options: RuntimeOptions) {
    this.self = options.self;
    this.boot = options.boot;
    this.#ports = ports;
    this.#options = options;
    this.#spec = options.spec;
    this.#home = options.home ?? null;
    this.begun = ports.clock.now();
    this.#timer = ports.clock.timer(() => this.#feed({ stream: "node", event: { kind: "tick" } }));
    this.#database = ports.database.open((content) => {
      if (this.#stopped) return;
      if ("damaged" in content) this.#onLoss(content);
      else this.#begin(content);
    });
  }

  /**
   * Handles an unusable configuration database. If other members hold its content, this node starts
   * with a new database and gets the content from them.
   */
  #onLoss(damage: DatabaseDamage): void {
    const { self, spec } = this.#options;
    const { random, database } = this.#ports;
    const [a = 0, b = 0, c = 0] = random.bytes(3);
    const nonce = 1 + (a * 256 + b) * 256 + c;
    const verdict = judgeLoss(damage, { self, spec, nonce });
    if (!("beginning" in verdict)) return this.#failDatabase(verdict.why, verdict.code);
    this.#database = database.renew(verdict.beginning, (content) => {
      if (this.#stopped) return;
      // Do not recreate the database a second time: if a new one is already damaged, the disk is
      // faulty.
      if ("damaged" in content) this.#failDatabase(content.damaged);
      else this.#begin(content);
    });
  }

  /** The node's state machine; callers may read its state but must not change it. */
  get node(): NodeCore {
    assert(this.#core !== null, "The node is ready");
    return this.#core;
  }

  get notes(): BootNotes {
    return this.#ports.notes;
  }

  /** The cluster spec in force. */
  get spec(): ClusterSpec {
    return this.#spec;
  }

  /**
   * True if this node has stopped because of a {@link LASTING} problem; its state can still be
   * read.
   */
  get hasEnded(): boolean {
    return this.#onlyReads;
  }

  /** Has the drivers look for members at other addresses than those in the cluster spec. */
  setPending(pending: readonly PendingAddress[]): void {
    this.#pending = pending;
    this.#aim();
  }

  #aim(): void {
    this.#drivers?.peer.setMembers(peersOf(withPending(this.#spec, this.#pending), this.self));
    this.#drivers?.udp.redirect(movedLinks(this.#spec, this.#pending));
  }

  /** The answer of a health URL. A node that has stopped no longer knows what runs here. */
  serves(name: string): boolean {
    return !this.#stopped && this.#core?.ha.serves(name, this.now()) === true;
  }

  /** The time on the node's monotonic clock. */
  now(): Instant {
    return this.#ports.clock.now();
  }

  /**
   * Passes a request to the cores that handle it; the answer is a notification with the same tag.
   */
  request(request: Request): void {
    this.#feed({ stream: "node", event: { kind: "request", request } });
  }

  /**
   * Mounts the replicated tree of a node that is ready; there is only one mount at a time. Calls
   * `done(null)` once it is mounted, and `onLost` if the mount ends without having been closed
   * here.
   */
  mount(
    { fuse, options, onLost }: MountOptions,
    done: (failure: FuseFailure | null) => void,
  ): void {
    assert(this.#mount === null, "There is only one mount at a time");
    const mount = new FuseDriver({
      fuse,
      feed: (event) => this.#feed({ stream: "config", event }),
      onRest: () => {
        if (this.node.config.deadline() <= this.now()) this.#feed(CONFIG_TICK);
      },
      onLost: (why) => {
        this.#mount = null;
        onLost(why);
      },
    });
    this.#mount = mount;
    mount.mount(options, (failure) => {
      if (failure !== null) this.#mount = null;
      done(failure);
    });
  }

  /** Unmounts the tree, if it is mounted; until that is done, programs can still use the mount. */
  unmount(done: () => void): void {
    const mount = this.#mount;
    if (mount === null) return done();
    mount.close(() => {
      this.#mount = null;
      done();
    });
  }

  /** Sets the location of a witness that is not a shared disk; null if there is none. */
  setHome(path: string | null): void {
    this.#home = path;
    this.#feed({ stream: "storage", event: { kind: "home", path } });
  }

  /**
   * Reads one page of the configuration history, which includes every change applied so far. On
   * error, `done` receives the reason in `failure`.
   */
  history(
    ask: HistoryRequest,
    done: (page: HistoryPage | { readonly failure: string }) => void,
  ): void {
    if (this.#drivers === null) done({ failure: "the node is starting" });
    else this.#drivers.persist.history(ask, done);
  }

  /**
   * After an `ha.shutdown` request: calls `done` once no resource runs on this node any more and
   * the node has handed over its leadership, unless no other node can take it.
   */
  onDrained(done: () => void): void {
    this.#draining = done;
  }

  /** Announces a restart of the daemon, and calls `done` once it may exit or the node has failed. */
  announceRestart(done: () => void): void {
    if (this.#stopped) return done();
    this.#restarting = done;
    this.request({ request: "ha.restart" });
  }

  #endAnnouncement(): void {
    const done = this.#restarting;
    this.#restarting = null;
    done?.();
  }

  /**
   * Speeds up a shutdown in progress: repeating the shutdown request skips all optional waits.
   */
  hurry(): void {
    if (this.#draining !== null) this.request({ request: "ha.shutdown", tag: "hurry" });
  }

  /**
   * After the node has stopped because of a {@link LASTING} problem: calls `done` once none of its
   * resources is still running, or immediately if none is being stopped.
   */
  onStoodDown(done: () => void): void {
    if (this.#standing === null) done();
    else this.#standing.push(done);
  }

  /** Fails the node because its commits wait for the state disk, so that others can take over. */
  giveUpOnDisk({ why, code }: Problem): void {
    if (!this.#stopped) this.#fail(why, code);
  }

  #onBlocked(why: string | null): void {
    this.diskFault = why === null ? null : { code: failureCode(why), why };
    this.#drivers?.persist.setBlocked(why !== null);
    this.#options.onDiskFault?.(this.diskFault);
  }

  /** Stops the node immediately, as a crash would, without notifying any other node. */
  stop(): void {
    if (!this.#stopped) this.#mount?.close(nothing);
    this.#abandon();
    if (this.#farewell === null) return;
    this.#farewell.end();
    this.#drivers?.peer.close();
  }

  /**
   * Stops taking part in the cluster, without notifying the other nodes. If the replicated tree is
   * mounted, it stays mounted.
   */
  #abandon(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#timer.set(NEVER);
    this.#inbox.length = 0;
    if (this.#drivers !== null) closeDrivers(this.#drivers, this.#onlyReads);
    this.#database?.close();
  }

  #begin(stored: DatabaseContent): void {
    const { self, boot, clusterKey, otherKey = null, spec, disks, groupId = 0 } = this.#options;
    const home = this.#home;
    const { clock, random } = this.#ports;
    const [a, b, c, d] = random.bytes(4) as unknown as [number, number, number, number];
    const seed = ((a * 256 + b) * 256 + c) * 256 + d;
    const { configLimits, tests, merger } = this.#options;
    const now = clock.now();
    const wall = this.#wall = new Wall(clock.wallSeconds(), now);
    const options = {
      ...{ self, boot, spec, clusterKey, otherKey, stored, disks, home, seed, wall, groupId },
      build: THIS_BUILD,
      hostBoot: this.#options.hostBoot,
      wasSoleOwner: this.notes.read(SOLE_OWNER_NOTE) !== null,
      tenureNote: this.notes.read(TENURE_NOTE),
      ...(configLimits && { configLimits }),
      ...(merger && { merger }),
      ...(tests && { tests: tests(now) }),
    };
    const core = this.#options.makeCore?.(options, now) ?? new NodeCore(options, now);
    this.#core = core;
    try {
      assert(this.#database !== null, "The database has been opened");
      this.#drivers = this.#makeDrivers(this.#database);
      this.#database.onBlocked?.((why) => this.#onBlocked(why));
    } catch (error) {
      return this.#fail(error instanceof Error ? error.message : String(error), "settings.invalid");
    }
    this.#aim();
    this.#busy = true;
    this.#carryOut(core.start(clock.now()));
    this.#busy = false;
    this.#options.onReady?.();
    this.#drain();
  }

  #makeDrivers(database: Database): Drivers {
    return makeDrivers({
      ...{ ports: this.#ports, options: this.#options, database },
      timing: () => this.#timing(),
      feed: (event) => this.#feed(event),
      onFrame: (from, stream, bytes) => this.#onFrame(from, stream, bytes),
      onSend: (to, stream, frame) => {
        if (stream === PEER_STREAM.ha && frame.bytes[0] === CALL_FRAME) return;
        this.tap?.sentFrame(to, stream === PEER_STREAM.config ? "config" : "ha", frame);
      },
      onPeer: (node, connected) => {
        if (connected) this.#options.onConnected?.(node);
      },
      ticketKey: (ticket) => this.#core?.join.keyOf(ticket, this.now()) ?? null,
      onFatal: (why) => this.#failDatabase(why),
    });
  }

  #onFrame(from: NodeId, stream: number, bytes: Uint8Array): void {
    if (stream === PEER_STREAM.config) {
      this.#feed({ stream: "config", event: { kind: "frame", from, bytes } });
    } else if (stream === PEER_STREAM.ha) {
      if (bytes[0] === CALL_FRAME) return this.#options.onCallFrame?.(from, bytes);
      this.#options.onHaFrame?.(from, bytes);
      this.#feed({ stream: "ha", event: { kind: "frame", from, bytes } });
    }
  }

  /**
   * Sends a frame on the peer channel, bypassing this node's cores, to the member `to`, or to all
   * other members if `to` is null. Delivery is not guaranteed.
   */
  tell(to: NodeId | null, bytes: Uint8Array): void {
    for (const node of to === null ? peersOf(this.#spec, this.self).keys() : [to]) {
      this.#drivers?.peer.send(node, PEER_STREAM.ha, bytes);
    }
  }

  #feed(event: NodeEvent): void {
    if (this.#core === null) return;
    // A leader's write does not wake this thread: usually it has ended when the answer of a peer
    // does. The report of one write must not overtake that of the write before it.
    if (!this.#busy && event.event.kind !== "persisted") this.#database?.poll?.();
    if (this.#stopped) return this.#serveEnded(event);
    this.#inbox.push(event);
    if (!this.#busy) this.#drain();
  }

  /**
   * Keeps the mounted `/etc/pve` readable after a {@link LASTING} problem. The node stays in this
   * state until its disk is repaired. Without the mount, programs would write to the underlying
   * directory, and other nodes would never receive those files.
   */
  #serveEnded({ stream, event }: NodeEvent): void {
    const isCall = stream === "config" && event.kind === "fuse";
    if (!this.#onlyReads || (!isCall && event.kind !== "tick")) return;
    const { config } = this.node;
    const effects = config.serveEnded(isCall ? event.bytes : null, this.now());
    for (const effect of effects) this.#mount?.perform(effect);
    this.#timer.set(this.#mount === null ? NEVER : config.endedDeadline());
  }

  #drain(): void {
    if (this.#busy || this.#core === null) return;
    this.#busy = true;
    const { clock } = this.#ports;
    this.turned = clock.now();
    this.#wall.follow(clock.wallSeconds(), this.turned);
    for (let event = this.#inbox.shift(); event !== undefined; event = this.#inbox.shift()) {
      const began = clock.now();
      const effects = this.#step(event, began);
      this.tap?.received(event);
      this.#carryOut(effects);
      if (this.#stopped) break;
      const ended = clock.now();
      this.#core.settled(began, ended);
      if (ended - began >= REPORTED_STEP_MS) this.#options.onStep?.(nameOf(event), ended - began);
      // A follower applies committed entries while the disk writes the new ones; a timer for that
      // would cost more than the work.
      if (this.#inbox.length === 0 && this.#core.config.isApplyDue) this.#inbox.push(CONFIG_TICK);
    }
    this.#busy = false;
    if (!this.#stopped) this.#timer.set(this.#core.deadline());
  }

  /**
   * Processes one event. Long computations pause periodically, so that a heartbeat that falls due
   * in the meantime is still sent.
   */
  #step(event: NodeEvent, began: Instant): NodeEffect[] {
    const core = this.node;
    const { clock } = this.#ports;
    const beat = () => this.#carryOut(core.meanwhile(began, clock.now()));
    return withPauses(beat, () => core.step(event, began));
  }

  #carryOut(effects: readonly NodeEffect[]): void {
    for (const effect of effects) {
      if (this.#stopped) return;
      this.#perform(effect);
    }
  }

  #perform(each: NodeEffect): void {
    const drivers = this.#drivers;
    assert(drivers !== null, "Only a running node produces effects");
    this.tap?.sent(each);
    switch (each.stream) {
      case "heartbeat":
        return drivers.udp.perform(each.effect);
      case "config":
        if (each.effect.kind === "fuse-reply" || each.effect.kind === "fuse-notice") {
          return this.#mount?.perform(each.effect);
        }
        return drivers.persist.perform(each.effect);
      case "ha":
        if (each.effect.kind === "frame") {
          drivers.peer.send(each.effect.to, PEER_STREAM.ha, each.effect.bytes);
        } else if (each.effect.kind.startsWith("watchdog")) {
          drivers.watchdog.perform(each.effect as WatchdogEffect);
        } else if (each.effect.kind === "note-sole-owner") {
          if (each.effect.hasRight) this.notes.write(SOLE_OWNER_NOTE, "");
          else this.notes.remove(SOLE_OWNER_NOTE);
        } else if (each.effect.kind === "note-tenure") {
          const { text } = each.effect;
          if (text === null || !this.notes.write(TENURE_NOTE, text)) this.notes.remove(TENURE_NOTE);
        } else if (each.effect.kind === "fence-device") {
          drivers.fence.perform(each.effect);
        } else if (each.effect.kind === "probe" || each.effect.kind === "watch-checked-links") {
          drivers.check.perform(each.effect);
        } else drivers.action.perform(each.effect as ActionEffect);
        return;
      case "storage":
        return drivers.disk.perform(each.effect);
      case "join":
        if (each.effect.kind === "store-keys") return this.#storeKeys(each.effect.keys);
        return drivers.peer.answerJoin(each.effect.session, each.effect.bytes);
      case "node":
        return each.effect.kind === "fact"
          ? this.#onFact(each.effect.fact)
          : this.#options.onSaying?.(each.effect.saying);
      default:
        return unreachable(each);
    }
  }

  #onFact(fact: Fact): void {
    this.board.note(fact);
    if (fact.fact === "config.spec") {
      this.#spec = fact.spec;
      this.#aim();
    }
    if (fact.fact === "join.keys") this.#drivers?.setKeys(fact.keys);
    // Paused services wait for a read barrier, which needs a connection to the peer.
    if (fact.fact === "heartbeat.member" && fact.health.state !== "down") {
      if (this.#core?.ha.pause.members.length) this.#drivers?.peer.nudge(fact.health.node);
    }
    this.#options.onFact?.(fact);
    if (fact.fact === "ha.restartable") this.#endAnnouncement();
    if (fact.fact === "heartbeat.rewound") this.#endRewound(formatReason(fact.because));
    // During a shutdown, `config.yielded` means that no resource runs here any more, and that this
    // node has handed over its leadership or no other node can take it.
    if (fact.fact === "config.yielded" && this.#draining !== null) {
      const done = this.#draining;
      this.#draining = null;
      // Wait for two disk pulses, so that the shutdown marker reaches the disk. Waiting longer is
      // not worth it: the marker only lets the other nodes take over sooner.
      const wait = this.#ports.clock.timer(done);
      wait.set(
        after(
          this.now(),
          this.#options.disks.length > 0 || this.#home !== null ? 2 * this.#timing().beatMs : 0,
        ),
      );
    }
  }

  /**
   * Ends this node's lease immediately: the host was restored from an earlier memory snapshot, and
   * another node may have taken over the resources long ago.
   */
  #endRewound(why: string): void {
    this.#drivers?.action.perform({ kind: "guard-until", until: this.now() });
    this.#fail(why, "node.rewound");
  }

  #storeKeys(keys: KeyRing): void {
    const done = (ok: boolean) =>
      this.#feed({ stream: "join", event: { kind: "keys-stored", ok } });
    if (this.#options.storeKeys === undefined) done(true);
    else this.#options.storeKeys(keys, done);
  }

  #makeFarewell({ peer }: Drivers): Farewell {
    return new Farewell({
      clock: this.#ports.clock,
      everyMs: () => this.#timing().haRoundMs,
      members: () => [...peersOf(this.#spec, this.self).keys()],
      send: (to, bytes) => peer.send(to, PEER_STREAM.ha, bytes),
    });
  }

  #timing(): Timing {
    return timingOf(this.#spec.profile);
  }

  #failDatabase(why: string, code = failureCode(why)): void {
    const told = code === "node.database-failed" ? failureCode(why) : code;
    this.#fail(why, told);
  }

  #fail(why: string, code: ProblemCode): void {
    if (LASTING.includes(code)) this.#onlyReads = true;
    else this.stop();
    this.#abandon();
    // A failed node that keeps serving `/etc/pve` still needs its timer. Set it here, because the
    // failure may have interrupted the event processing that normally sets it.
    if (this.#onlyReads && this.#core !== null) this.#timer.set(this.now());
    const drivers = this.#drivers;
    this.mayRun = drivers !== null;
    // While HA is disarmed, resources keep running, as after a crash: no other node would start
    // them again.
    const suspended = this.#core?.ha.view().guard.suspended === true;
    if (this.#onlyReads && drivers !== null) {
      this.#farewell = this.#makeFarewell(drivers);
      this.#farewell.say(this.node.ha.lastWords(code, false));
    }
    if (LASTING.includes(code) && drivers !== null && !suspended) {
      const waiting: (() => void)[] = this.#standing = [];
      const how = { clock: this.#ports.clock, againMs: this.#timing().haRoundMs };
      standDown(drivers, how, () => {
        this.#standing = null;
        this.mayRun = false;
        // Tell the other nodes that nothing runs here any more, so that they take over the
        // resources without waiting for the watchdog.
        this.#farewell?.say(this.node.ha.lastWords(code, this.#removeTenureNote()));
        for (const done of waiting) done();
      });
    }
    this.#options.onFatal(why, code);
    this.#endAnnouncement();
  }

  /** Returns false if the note remains, so that the next daemon may start the resources again. */
  #removeTenureNote(): boolean {
    try {
      if (this.notes.read(TENURE_NOTE) !== null) this.notes.remove(TENURE_NOTE);
      return true;
    } catch {
      return false;
    }
  }
}

/** Describes an event, for reports about events that took a long time to process. */
function nameOf({ stream, event }: NodeEvent): string {
  if (event.kind === "tick") {
    return stream === "node" ? "a periodic check" : `a periodic check of ${stream}`;
  }
  const what = "request" in event ? event.request.request : event.kind;
  return `handling "${what}" (${stream})`;
}

function nothing(): void {
  // Intentionally empty: this is the callback for an unmount that no caller waits for.
}
