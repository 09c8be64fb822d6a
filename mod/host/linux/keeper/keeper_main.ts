/**
 * Main function of the keeper: one small process per node, in its own session, that kills the
 * node's resources when the lease ends, or pauses them, even if the daemon hangs or is dead. As
 * the process watchdog, it also kills a daemon that sends no keepalive.
 *
 * The keeper exits when no daemon is connected, no watchdog is armed and no resource is left.
 *
 * @module
 */
import { type ResourceId, STANDING_PREFIX } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import { boottime, SIGKILL } from "../../ffi/pidfd.ts";
import { goFirst, raiseHelpers } from "../../ffi/priority.ts";
import { CodeLock } from "../system/paging.ts";
import { ControlGroups } from "../process/cgroup.ts";
import { HeldList, UNDO_LIMIT_MS, UNLISTED } from "../process/cleanup_records.ts";
import { KeeperDuty } from "./deadlines.ts";
import { FirstLeaseReader } from "./first_lease.ts";
import { watchForHangs } from "./hang_watch.ts";
import { listenAlone, PRIVATE_MODE } from "./listener.ts";
import { KEEPER_ARGUMENT, KEEPER_PROTOCOL, KEEPER_READY, type KeeperRequest } from "./protocol.ts";
import { FORMER_PROTOCOL, LineReader, NOTICE_TAG, parseAsk } from "./protocol.ts";
import { abolishGates } from "../gate/port.ts";
import { abandonDisk } from "../pause/abandon.ts";
import { BlockedKill } from "../pause/blocked_kill.ts";
import { KeeperPause } from "../pause/keeper_pause.ts";
import { nodeToken, runPaths } from "../process/run_directory.ts";
import { readStat } from "../process/proc.ts";
import { type DaemonMount, endStuckMount } from "../fuse/abort_mount.ts";
import { descendants, describeLeft, KILL_LIMIT_MS, markedBy } from "../process/process_tracker.ts";
import { pause, ProcessHunt, signalAll, signalPentad } from "../process/process_tracker.ts";

/** Timers do not count time spent suspended, so the keeper checks the clock this often. */
const LOOK_MS: Millis = 50;
/**
 * A process that survives SIGKILL for this long is stuck in the kernel (state D) or still exiting.
 */
const SOON_MS: Millis = 300;
/** How often the keeper checks whether it may exit. */
const IDLE_MS: Millis = 400;
/**
 * If the daemon sends nothing for this long, it may have been killed, so the keeper checks whether
 * its FUSE mount is stuck.
 */
const SILENCE_MS: Millis = 2000;
/**
 * Number of consecutive idle checks after which the keeper exits. One is not enough, because the
 * daemon may have died in the middle of starting a resource.
 */
const IDLE_LOOKS = 3;
/** Exit code of a keeper that is no longer needed. */
const DONE = 0;
/** Exit code of a keeper that could not start. */
const FAILED = 1;
/** Exit code of a keeper that found another one running in the same run directory. */
const NOT_ALONE = 3;
/** The log of what was killed and why is truncated at this size. */
const LOG_BYTES_MAX = 64 * 1024;
const ENCODER = new TextEncoder();

/** Runs the keeper for the run directory given in `args`; returns the exit code. */
export async function keeperMain(args: readonly string[]): Promise<number> {
  const [folder, leaseFile] = args[0] === KEEPER_ARGUMENT ? args.slice(1) : args;
  if (folder === undefined) return 64;
  // Ignore signals, because one sent to the daemon's process group must not terminate the keeper.
  for (const name of ["SIGTERM", "SIGINT", "SIGHUP"] as const) Deno.addSignalListener(name, ignore);
  goFirst();
  new CodeLock().keepUsed();
  try {
    Deno.writeTextFileSync("/proc/self/oom_score_adj", "-1000");
  } catch {
    // Only root can lower oom_score_adj. A keeper that is not root carries on without protection
    // from the OOM killer.
  }
  const self = `${Deno.pid} ${readStat(Deno.pid)?.start ?? 0}`;
  let listener: Deno.Listener<Deno.UnixConn> | null;
  try {
    listener = listenAlone(folder, self);
  } catch (error) {
    // Write the error to standard output, where the daemon reads it; the keeper's standard error is
    // discarded.
    Deno.stdout.writeSync(ENCODER.encode(`${error instanceof Error ? error.message : error}\n`));
    return FAILED;
  }
  if (listener === null) return NOT_ALONE;
  Deno.stdout.writeSync(ENCODER.encode(`${KEEPER_READY}\n`));
  Deno.stdout.close();
  const firstLease = leaseFile === undefined ? null : new FirstLeaseReader(leaseFile);
  const code = await new Keeper({ folder, listener, self, firstLease }).run();
  ControlGroups.removeAll(nodeToken(folder));
  // Exit explicitly: pending timers or connections must not keep the process alive.
  Deno.exit(code);
}

function ignore(): void {}

/**
 * Carries out the daemon's requests, and kills the resources and the daemon when their deadlines
 * expire.
 */
class Keeper {
  readonly #duty = new KeeperDuty();
  readonly #hunt: ProcessHunt;
  readonly #held: HeldList;
  readonly #pause: KeeperPause;
  readonly #blockedKill: BlockedKill;
  readonly #token: string;
  readonly #folder: string;
  readonly #log: string;
  readonly #self: string;
  readonly #listener: Deno.Listener<Deno.UnixConn>;
  readonly #ended = Promise.withResolvers<number>();
  /** Resources that the daemon has announced it is about to start. */
  readonly #pending = new Set<ResourceId>();
  /** Callbacks for unanswered `kill-all` and `pause-all` requests. */
  #waiting: ((why: string | null) => void)[] = [];
  #connection: Deno.UnixConn | null = null;
  /** The source of the lease until a daemon has sent one. */
  #firstLease: FirstLeaseReader | null;
  /** False if the connected daemon is of a version that would let the network gates close. */
  #knowsGates = true;
  #heardAt = boottime();
  #mount: DaemonMount | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #looked = false;
  /**
   * Kill and cleanup failures that have already been logged. Cleared once all resources have been
   * killed and cleaned up.
   */
  readonly #told = new Set<string>();
  #sweeping = false;
  #biting = false;
  #idle = 0;

  constructor(options: {
    readonly folder: string;
    readonly listener: Deno.Listener<Deno.UnixConn>;
    readonly self: string;
    readonly firstLease: FirstLeaseReader | null;
  }) {
    this.#token = nodeToken(options.folder);
    this.#hunt = new ProcessHunt("resource", this.#token);
    this.#held = new HeldList(options.folder, this.#token);
    this.#log = runPaths(options.folder).keeperLog;
    this.#folder = options.folder;
    this.#listener = options.listener;
    this.#self = options.self;
    this.#firstLease = options.firstLease;
    const log = (text: string) => this.#write(text);
    void watchForHangs({ run: options.folder, heardAt: () => this.#heardAt, log });
    const paths = runPaths(options.folder);
    this.#blockedKill = new BlockedKill(this.#hunt, (minor) => abandonDisk(minor, paths));
    this.#pause = new KeeperPause({
      paths,
      hunt: this.#hunt,
      held: this.#held,
      log: (text) => this.#writeOnce(text),
      onChange: () => this.#connection?.write(ENCODER.encode(`${NOTICE_TAG} ok\n`)).catch(() => {}),
    });
    if (this.#pause.phase === "ending") this.#endPause();
  }

  async run(): Promise<number> {
    this.#turn();
    this.#accept();
    this.#watchIdle();
    return await this.#ended.promise;
  }

  async #accept(): Promise<void> {
    for await (const connection of this.#listener) {
      // Only one daemon is served at a time: the newest connection belongs to the running one.
      this.#hangUp(this.#connection);
      this.#connection = connection;
      this.#idle = 0;
      this.#listen(connection);
    }
  }

  async #listen(connection: Deno.UnixConn): Promise<void> {
    const reader = new LineReader();
    const chunk = new Uint8Array(4096);
    try {
      for (;;) {
        const length = await connection.read(chunk);
        const lines = length === null ? null : reader.push(chunk.subarray(0, length));
        if (lines === null) break;
        for (const line of lines) this.#obey(connection, line);
        this.#turn();
      }
    } catch {
      // A broken connection means that the daemon has exited.
    }
    this.#hangUp(connection);
  }

  #hangUp(connection: Deno.UnixConn | null): void {
    if (connection === null || this.#connection !== connection) return;
    this.#connection = null;
    connection.close();
    // The daemon has disconnected, so any resource that it was about to start is either running by
    // now or will never start. If the lease has ended, kill everything once more to catch those.
    if (this.#pending.size > 0 && !this.#duty.held(boottime())) this.#duty.want();
    this.#pending.clear();
    this.#turn();
  }

  #obey(connection: Deno.UnixConn, line: string): void {
    const parsed = parseAsk(line);
    if (parsed === null || this.#connection !== connection) return;
    this.#heardAt = boottime();
    const answer = (words: string) => {
      connection.write(ENCODER.encode(`${parsed.tag} ${words}\n`)).catch(() => {});
    };
    const done = (why: string | null) => answer(why === null ? "ok" : `no ${why}`);
    if (parsed.ask.verb === "unblock") {
      return void this.#blockedKill.unblock(parsed.ask.minors, parsed.ask.targets).then(done);
    }

    const { verb } = parsed.ask;
    if (verb !== "kill-all" && verb !== "pause-all") return answer(this.#answer(parsed.ask));
    if (verb === "kill-all") this.#endPause();
    this.#duty.want();
    this.#waiting.push(done);
  }

  #answer(ask: KeeperRequest): string {
    const duty = this.#duty;
    switch (ask.verb) {
      case "hello":
        this.#knowsGates = ask.knowsGates === true;
        return this.#greet(ask.protocol);
      case "guard":
        this.#readFirstLease();
        this.#firstLease = null;
        duty.lease(ask.until, ask.sentAt);
        if (!this.#knowsGates) abolishGates(this.#folder, "open");
        return "ok";
      case "add":
        if (this.#biting || this.#sweeping) return "no everything is being killed";
        if (!duty.held(boottime())) return "no the lease is not held";
        if (this.#pause.phase === "paused") return "no the resources are paused";
        this.#pending.add(ask.id);
        return "ok";
      case "main":
        this.#pending.delete(ask.id);
        this.#hunt.know({ ...ask.main, id: ask.id });
        duty.started(boottime());
        return "ok";
      case "made":
        this.#pending.delete(ask.id);
        duty.started(boottime());
        return "ok";
      case "gone":
        this.#pending.delete(ask.id);
        return "ok";
      case "arm":
        duty.arm(ask.daemon, ask);
        return "ok";
      case "pet":
        duty.pet(ask.sentAt);
        return "ok";
      case "disarm":
        duty.disarm();
        return "ok";
      case "mount":
        this.#mount = ask;
        return "ok";
      default:
        return this.#answerAboutPause(ask);
    }
  }

  #readFirstLease(): void {
    const renewal = this.#firstLease?.readRenewal() ?? null;
    if (renewal !== null) this.#duty.lease(renewal.until, renewal.sentAt);
  }

  #greet(protocol: number): string {
    const { told, leaseEnd } = this.#duty;
    const greeting = `ok ${this.#self} ${told ? "told" : "fresh"}`;
    if (protocol === KEEPER_PROTOCOL) {
      const gates = this.#knowsGates ? " gates" : "";
      return leaseEnd === null ? greeting + gates : `${greeting} ${leaseEnd}${gates}`;
    }
    if (protocol !== FORMER_PROTOCOL) return `no it speaks protocol ${KEEPER_PROTOCOL}`;

    // An older daemon would take paused services for running ones.
    this.#endPause();
    return greeting;
  }

  #answerAboutPause(ask: KeeperRequest): string {
    if (ask.verb === "abandon") void this.#pause.abandon(ask.minor);
    if (ask.verb === "drop" && this.#pause.dropService(ask.id)) this.#duty.want();
    if (ask.verb !== "plan" && ask.verb !== "resume") return "ok";

    if (!this.#duty.held(boottime()) || this.#sweeping) return "no the lease is not held";
    if (ask.verb === "resume" && !this.#knowsGates) abolishGates(this.#folder, "all");
    if (ask.verb === "resume") return this.#pause.resume() ? "ok" : "no nothing is paused";
    this.#pause.loadPlan();
    return "ok";
  }

  /** Drops the plan for a pause, and kills what is paused. */
  #endPause(): void {
    // systemd removes the group of a killed unit, so the units come first.
    if (this.#pause.phase === "paused") this.#held.strikeUnits(new Set());
    this.#pause.end();
    if (this.#pause.phase === "ending") this.#duty.want();
  }

  /**
   * Kills the resources or fires the watchdog if that is due, and sets the timer for the next
   * deadline.
   */
  #turn(): void {
    clearTimeout(this.#timer);
    this.#readFirstLease();
    const now = boottime();
    const breach = this.#pause.findBreach(this.#heardAt);
    if (breach !== null) {
      this.#endPause();
      this.#write(`killed the paused resources: ${breach}`);
    }
    const due = this.#duty.due(now);
    // The kill searches /proc on threads that the runtime starts for it, while the watchdog counts.
    if (this.#sweeping) raiseHelpers();
    if (due === null) this.#looked = false;
    else if (!this.#looked) {
      // The socket may hold unread messages that were sent in time: read them, then check again.
      this.#looked = true;
      this.#timer = setTimeout(() => this.#turn(), 0);
      return;
    } else if (due === "bite") this.#bite();
    else this.#sweep();
    if (this.#pending.size > 0 && !this.#duty.held(now)) this.#duty.want();
    const wait = Math.max(0, Math.min(this.#duty.deadline() - now, LOOK_MS));
    this.#timer = setTimeout(() => this.#turn(), due === null ? wait : LOOK_MS);
  }

  async #sweep(): Promise<void> {
    if (this.#sweeping || this.#biting) return;
    this.#sweeping = true;
    this.#blockedKill.begin();
    const wanted = this.#duty.begin(boottime());
    const waiting = this.#waiting;
    this.#waiting = [];
    const isEnding = this.#pause.phase === "ending";

    const freezing = this.#pause.freeze();
    const struck = this.#hunt.strike(this.#pause.spared);
    this.#held.strikeUnits(this.#pause.members);
    const answering = this.#held.removeAddresses(this.#pause.members);
    const others = await this.#hunt.find({ environments: false, spared: this.#pause.spared });
    await signalAll(others, SIGKILL);
    await freezing;

    const why = await this.#killAndUndo() ?? answering;
    if (why === null) await this.#blockedKill.finish();
    if (why === null && isEnding) this.#pause.onAllGone();
    this.#sweeping = false;
    if (why === null) {
      this.#duty.killed(wanted);
      this.#told.clear();
    } else this.#duty.failed(boottime());
    for (const done of waiting) done(why);
    const killed = new Set([...struck, ...others].map(({ id, pid }) => `${id} (${pid})`));
    if (killed.size > 0) this.#write(`killed ${[...killed]}`);
    if (why !== null) this.#tellLeft(why);
    this.#turn();
  }

  /** Ends all resources that are not paused. Returns null, or what is left. */
  async #killAndUndo(): Promise<string | null> {
    const { spared } = this.#pause;
    let left = await this.#hunt.killAll({ spared }, SOON_MS);
    if (left.length > 0) {
      // A process that is stuck in the kernel must not delay the cleanup of the other resources.
      await this.#undoBeside(new Set(left.map(({ id }) => id)));
      left = await this.#hunt.killAll({ spared }, KILL_LIMIT_MS - SOON_MS);
    }
    if (left.length > 0) return describeLeft(left);

    const { members } = this.#pause;
    const isAllPaused = members.size > 0 && this.#held.ids()?.every((id) => members.has(id));
    return isAllPaused ? null : await this.#undoAll();
  }

  /**
   * Releases whatever the resources hold apart from processes, such as IP addresses. Returns null,
   * or why something could not be cleaned up.
   */
  async #undoAll(): Promise<string | null> {
    const why = await this.#undoBeside(new Set());
    // Kill any processes that the cleanup commands left running or could not stop.
    const left = await this.#hunt.killAll({ spared: this.#pause.spared }, KILL_LIMIT_MS);
    return why ?? (left.length > 0 ? describeLeft(left) : null);
  }

  /** Cleans up after all resources except those in `living`, and those that are paused. */
  async #undoBeside(living: ReadonlySet<ResourceId>): Promise<string | null> {
    const ids = this.#held.ids();
    if (ids === null) return UNLISTED;
    const paused = this.#pause.members;
    const due = ids.filter((id) => !living.has(id) && !paused.has(id));
    return await this.#held.undoInOrder(due, async (id) => {
      await this.#held.interrupt(id);
      const why = await this.#held.undo(id, UNDO_LIMIT_MS, paused);
      if (why !== null) {
        this.#tellLeft(why);
        return why;
      }
      // Each line becomes an incident, and every orderly shutdown carries out the standing record.
      if (!id.startsWith(STANDING_PREFIX)) this.#write(`undone: ${id}`);
      // If the daemon is starting this resource right now, it may still create something after
      // the cleanup, so keep the cleanup record and report a failure.
      if (this.#pending.has(id)) return `"${id}" is being started`;
      this.#held.remove(id);
      return null;
    });
  }

  /**
   * Called when the daemon sent no keepalive in time. Kills the resources first, then the daemon
   * and all its helper processes.
   */
  async #bite(): Promise<void> {
    const daemon = this.#duty.daemon;
    if (this.#biting || daemon === null) return;
    this.#biting = true;
    this.#pause.end();
    this.#hunt.strike();
    this.#held.strikeUnits(new Set());
    await signalAll(await this.#hunt.find({ environments: false }), SIGKILL);
    const helpers = (await descendants(daemon)).filter(({ pid }) => pid !== Deno.pid);
    // The daemon may be dead already: a daemon that crashed or was killed sends no keepalive
    // either.
    const hung = await signalPentad(daemon, SIGKILL);
    await signalAll(helpers, SIGKILL);
    const left = await this.#hunt.killAll({}, KILL_LIMIT_MS);
    // If the daemon was already dead, its helper processes can still be found by the node's token
    // in their environment.
    await signalAll((await markedBy(this.#token)).marked, SIGKILL);
    const what = hung
      ? `bit daemon ${daemon.pid}: it sent no keepalive in time`
      : `found daemon ${daemon.pid} dead`;
    this.#write(`${what}; ${left.length} processes are left`);
    this.#pending.clear();
    // Retry the cleanup until it succeeds. Another daemon may have connected by now and be waiting
    // for the reply to a `kill-all`.
    for (let why = await this.#undoAll(); why !== null; why = await this.#undoAll()) {
      for (const done of this.#waiting.splice(0)) done(why);
      // deno-lint-ignore no-await-in-loop -- one attempt after the other
      await pause(IDLE_MS);
    }
    await this.#blockedKill.finish();
    this.#pause.onAllGone();
    this.#ended.resolve(DONE);
  }

  async #watchIdle(): Promise<void> {
    while (this.#idle < IDLE_LOOKS) {
      await pause(IDLE_MS);
      await this.#lookAtMount();
      const busy = this.#connection !== null || this.#duty.daemon !== null || this.#sweeping ||
        this.#biting || this.#pause.phase === "paused";
      this.#idle = busy ? 0 : this.#idle + 1;
      // Search for processes only when idle, because this reads the environment of every process on
      // the host.
      const empty = !busy && (await this.#hunt.find({ environments: true })).length === 0 &&
        this.#held.ids()?.length === 0;
      if (busy || empty) continue;
      this.#idle = 0;
      // Resources are still running on this host although no daemon is connected. Kill them, unless
      // the node still holds its lease.
      if (!this.#duty.held(boottime())) this.#duty.want();
      this.#turn();
    }
    this.#ended.resolve(DONE);
  }

  async #lookAtMount(): Promise<void> {
    if (this.#mount === null || boottime() - this.#heardAt < SILENCE_MS) return;
    try {
      if (!await endStuckMount(this.#mount)) return;
    } catch (error) {
      // Only log the error: killing resources does not depend on the mount, and the next check will
      // try again.
      return this.#write(`cannot abort the mount of a killed daemon: ${String(error)}`);
    }
    this.#write(
      `aborted the mount of daemon ${this.#mount.daemon.pid}, which was killed and did not exit`,
    );
    this.#mount = null;
  }

  /**
   * Logs what cannot be killed or cleaned up, but only once, because the keeper tries again every
   * second.
   */
  #tellLeft(why: string): void {
    this.#writeOnce(`cannot end all resources: ${why}`);
  }

  #writeOnce(text: string): void {
    if (!this.#told.has(text)) this.#write(text);
    this.#told.add(text);
  }

  #write(text: string): void {
    try {
      using file = Deno.openSync(this.#log, { append: true, create: true, mode: PRIVATE_MODE });
      if (file.statSync().size > LOG_BYTES_MAX) file.truncateSync(0);
      file.writeSync(ENCODER.encode(`${new Date().toISOString()} ${text}\n`));
    } catch {
      // Ignore a failed log write: a full or missing run directory must not stop the keeper.
    }
  }
}
