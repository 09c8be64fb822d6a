/**
 * The composition root: reads the settings, takes the lock, and runs the daemon and its API until a
 * signal or a failure stops them.
 *
 * @module
 */
import { type ApiThreadOptions, startApi, type ThreadedApi } from "../api/thread/api_thread.ts";
import { useCrc32 } from "../base/codec/checksum.ts";
import { RUNTIME_CIPHER, useCipher } from "../base/codec/seal.ts";
import { isProblemCode, ProblemError, PROBLEMS } from "../base/problem/problem.ts";
import { formatMillis } from "../base/time.ts";
import { SAMPLE_MS, timingOf } from "../base/timing.ts";
import type { Settings } from "../base/settings.ts";
import { useSelfCommand } from "../host/linux/data/worker_command.ts";
import { Journal, JOURNAL_SOCKET, type JournalFields } from "../host/linux/system/journal.ts";
import { ServiceNotifier } from "../host/linux/system/systemd.ts";
import type { EventLine, Overview } from "../node/mod.ts";
import { leaveNoCore } from "../host/ffi/core_dump.ts";
import { hostCipher } from "../host/ffi/host_cipher.ts";
import { hostCrc32 } from "../host/ffi/host_crc.ts";
import { startWorker } from "../host/ffi/priority.ts";
import { takeDirectoryLock } from "../host/linux/database/port.ts";
import { boottime } from "../host/ffi/pidfd.ts";
import {
  type DaemonPulse,
  withdrawDeadPulse,
  writePulse,
} from "../host/linux/keeper/daemon_pulse.ts";
import { readStat } from "../host/linux/process/proc.ts";
import { pause } from "../host/linux/process/process_tracker.ts";
import { readersSocket } from "../host/linux/process/run_directory.ts";
import { groupId } from "../host/linux/fuse/group.ts";
import {
  anonymousBytes,
  effortMs,
  memoryReleaser,
  MemoryWatch,
  type Spare,
} from "../host/linux/system/memory.ts";
import { turbofanPauser } from "../host/linux/system/turbofan.ts";
import { every } from "../host/linux/system/periodic.ts";
import { isCountdownInherited } from "../host/linux/watchdog/port.ts";
import { Daemon } from "./daemon.ts";
import { makeRunDirectory, makeStateDirectory } from "./lifecycle/identity.ts";
import { LoadProtection } from "./lifecycle/load_protection.ts";
import { WATCH_MS } from "./lifecycle/thread_watch.ts";
import { whyStopped } from "./lifecycle/why_stopped.ts";
import { checkLeaseThread, withoutLease } from "../host/linux/fs/lease_thread.ts";
import { printLine, reserveThreadsFor, settledIn } from "../host/linux/fs/off_thread.ts";

/**
 * Interval between keepalive notifications to systemd. Half of the unit's `WatchdogSec` would
 * suffice, but a shorter interval reveals a hung event loop sooner.
 */
const NOTIFY_MS = 2000;
/** How long systemd must wait for the resources to stop, before it kills the daemon. */
const STOP_LIMIT_MS = 660_000;
/** How long the process waits before it exits until the reason is recorded and printed. */
const LAST_WRITES_MS = 3000;
/** How long the API waits for a node that starts first. After the longest lease, nothing is gained. */
const NODE_FIRST_MS = timingOf("standard").leaseMs;
const TAKEOVER_LOOK_MS = 100;

interface RunFlags {
  readonly acceptMachine: boolean;
  readonly recordings: string | null;
  readonly settingsPath: string;
}

/** With `--settings`, the command checks the host itself instead of asking this daemon to. */
function checkWords({ socket }: Settings, settingsPath: string): readonly string[] {
  return ["check", "--json", "--settings", settingsPath, "--socket", socket];
}

/**
 * Runs a daemon until it stops, and returns the exit code. Throws a ProblemError if it cannot
 * start.
 */
export async function runDaemon(
  settings: Settings,
  selfCommand: readonly string[],
  { acceptMachine, recordings, settingsPath }: RunFlags,
): Promise<number> {
  // The process is about to hold the cluster key, which must not end up in a core dump.
  leaveNoCore();
  const protection = new LoadProtection();
  useCipher(hostCipher() ?? RUNTIME_CIPHER);
  useCrc32(hostCrc32());
  useSelfCommand(selfCommand);
  const release = memoryReleaser();
  withoutLease(() => makeStateDirectory(settings.state));
  withoutLease(() => makeRunDirectory(settings.run));
  reserveThreadsFor(settings.state);
  const lock = takeDirectoryLock(settings.state);
  const ended = Promise.withResolvers<number>();
  const say = (text: string) => printLine(`pentad ${settings.name}: ${text}`);
  const daemon = new Daemon(settings, selfCommand, (code, why) => {
    say(why);
    ended.resolve(code);
  });
  daemon.recordings = recordings;
  checkCalls(daemon, settings);
  let isBroken = false;
  addEventListener("unhandledrejection", (event) => {
    event.preventDefault();
    isBroken = true;
    say(`bug: ${describe(event.reason)}`);
    ended.resolve(70);
  });
  const check = [...selfCommand, ...checkWords(settings, settingsPath)];
  const readers = readersOf(settings, say);
  const open = () => openApi(daemon, settings, { check, readers, say });
  // A dead daemon's lease is running out, so its successor starts the node before the API.
  let api = await withdrawDeadPulse(settings.run) ? null : await open();
  const rest = () => api?.rest();
  const service = new Service(daemon, { rest, run: settings.run, release, protection });
  const endProtection = protection.begin(settings.run, () => daemon.profile);
  const stop = () => {
    service.onStopping();
    whyStopped().then((how) => daemon.shutdown(how)).catch((error) => {
      say(describe(error));
      ended.resolve(1);
    });
  };
  try {
    const started = daemon.start(acceptMachine);
    api ??= await awaitTakeover(daemon, started).then(open);
    await started;
    service.onReady();
    Deno.addSignalListener("SIGTERM", stop);
    Deno.addSignalListener("SIGINT", stop);
    return await ended.promise;
  } finally {
    endProtection();
    await service.close();
    Deno.removeSignalListener("SIGTERM", stop);
    Deno.removeSignalListener("SIGINT", stop);
    // A broken node may never answer the requests in progress, and its lease would expire meanwhile.
    await Promise.all([isBroken || api?.close(), daemon.record.close()]);
    await settledIn(settings.state, LAST_WRITES_MS);
    lock.release();
  }
}

/**
 * Resolves once the node has started, and no longer races its predecessor's watchdog. The start of
 * the API would block the node's thread, for seconds on a slow host.
 */
async function awaitTakeover(daemon: Daemon, started: Promise<void>): Promise<void> {
  const end = performance.now() + NODE_FIRST_MS;
  await Promise.race([started, pause(NODE_FIRST_MS)]);
  while (daemon.isRunning && isCountdownInherited() && performance.now() < end) {
    await pause(TAKEOVER_LOOK_MS);
  }
}

interface ApiParts extends Required<Pick<ApiThreadOptions, "check" | "readers">> {
  readonly say: (text: string) => void;
}

/** Starts the API's thread, and resolves once its local socket answers. */
async function openApi(
  daemon: Daemon,
  settings: Settings,
  { check, readers, say }: ApiParts,
): Promise<ThreadedApi> {
  const api = await startApi(daemon, {
    socket: settings.socket,
    api: settings.api,
    readers,
    every,
    start: startWorker,
    check,
    onCall: (name, ms) => daemon.watch.note(`the API call "${name}"`, ms),
    onLost: (why) => say(`bug: the API stopped and is being restarted: ${why}`),
  });
  if (settings.api !== null && api.address === null) {
    const { listen } = settings.api;
    say(`the API is not listening on "${listen}" yet, but will keep trying: see pentad events`);
  }
  return api;
}

/** Logs the first synchronous file call that could have cost the node its lease. */
function checkCalls(daemon: Daemon, { run }: Settings): void {
  checkLeaseThread({
    folders: [run],
    isNeeded: () => daemon.isRunning,
    report(text) {
      checkLeaseThread(null);
      daemon.note(`bug: ${text}`);
    },
  });
}

/**
 * Returns the read-only API socket for the group that the `readers` setting names. If the host has
 * no such group, the node starts without that socket.
 */
function readersOf({ readers, run }: Settings, say: (text: string) => void) {
  const group = readers === null ? null : withoutLease(() => groupId(readers));
  if (readers !== null && group === null) {
    say(`"readers" in the settings: this host has no group "${readers}"`);
  }
  return group === null ? null : { socket: readersSocket(run), group };
}

interface ServiceParts {
  /** Makes the API's thread collect its garbage. */
  readonly rest: () => void;
  readonly run: string;
  readonly protection: LoadProtection;
  release(spare: Spare): Promise<void>;
}

/**
 * Reports to systemd that the daemon is alive and what state it is in, and sends the daemon's
 * events to the journal.
 */
class Service {
  readonly #notifier: ServiceNotifier;
  readonly #run: string;
  /** Null unless systemd would replace this daemon if the keeper killed it. */
  #pulse: Omit<DaemonPulse, "at"> | null = null;
  #isStopping = false;
  readonly #journal: Journal;
  readonly #unlisten: () => void;
  readonly #cancels: readonly (() => void)[];

  constructor(
    daemon: Daemon,
    { rest, run, release, protection }: ServiceParts,
  ) {
    this.#run = run;
    const notifier = this.#notifier = new ServiceNotifier(run, Deno.env.get("NOTIFY_SOCKET"));
    const journaled = Deno.env.get("JOURNAL_STREAM") !== undefined;
    const journal = this.#journal = new Journal(run, journaled ? JOURNAL_SOCKET : null);
    this.#unlisten = journaled
      ? daemon.onEvent((line) => {
        if (!line.routine) journal.write(entryOf(line));
      })
      : () => {};
    // Resources and helper processes must not report to systemd on behalf of the service.
    for (const name of ["NOTIFY_SOCKET", "JOURNAL_STREAM"]) Deno.env.delete(name);
    const memory = new MemoryWatch();
    const pauseTurbofan = turbofanPauser();
    let shownEvent = -1;
    const show = () => {
      const now = daemon.overview();
      shownEvent = now.starting_ms === null ? daemon.newestEvent : -1;
      notifier.status(headline(now));
      return now;
    };
    const notify = () => {
      if (daemon.isAlive()) notifier.alive();
      if (this.#isStopping && daemon.isStoppingSlowly) notifier.stopping(STOP_LIMIT_MS);
      // After the start, the headline rarely changes without an event; the next sample covers that.
      if (daemon.newestEvent !== shownEvent) show();
      daemon.look();
      if (protection.isPressed) return memory.interrupt();
      const spare = memory.look(anonymousBytes(), effortMs());
      pauseTurbofan(memory.isIdle);
      if (spare === null) return;
      if (spare !== "free") rest();
      if (spare === "garbage") daemon.defragment().then(() => release(spare));
      else release(spare);
    };
    this.#cancels = [
      every(WATCH_MS, (heldMs) => daemon.watch.look(heldMs)),
      every(WATCH_MS, () => this.#sendPulse()),
      every(NOTIFY_MS, notify),
      every(SAMPLE_MS, () => daemon.sample(show())),
    ];
  }

  onReady(): void {
    this.#notifier.ready();
    // systemd sets this variable for a unit with `WatchdogSec`.
    const self = Deno.env.get("WATCHDOG_PID") === `${Deno.pid}` ? readStat(Deno.pid) : null;
    this.#pulse = self && { ...self, startupMs: performance.now() };
    this.#sendPulse();
  }

  onStopping(): void {
    this.#isStopping = true;
    this.#notifier.stopping(STOP_LIMIT_MS);
    this.#endPulse();
  }

  #sendPulse(): void {
    if (this.#pulse !== null) writePulse(this.#run, { ...this.#pulse, at: boottime() });
  }

  #endPulse(): void {
    if (this.#pulse !== null) writePulse(this.#run, null);
    this.#pulse = null;
  }

  async close(): Promise<void> {
    this.#endPulse();
    for (const cancel of this.#cancels) cancel();
    this.#unlisten();
    await Promise.all([this.#notifier.close(), this.#journal.close()]);
  }
}

/** The syslog(3) priorities for warnings and informational messages. */
const [WARNING, INFO] = ["4", "6"];

/**
 * Event codes that report an unclean shutdown of this node, or what its keeper had to stop.
 */
const DEATHS: readonly string[] = ["node.died", "node.keeper"];

/** An event as the journal stores it. */
function entryOf({ seq, node, stream, text, code }: EventLine): JournalFields {
  return {
    MESSAGE: `${stream} ${text}`,
    PRIORITY: code !== null && (isProblemCode(code) || DEATHS.includes(code)) ? WARNING : INFO,
    SYSLOG_IDENTIFIER: "pentad",
    PENTAD_NODE: node,
    PENTAD_STREAM: stream,
    PENTAD_SEQ: String(seq),
    ...(code === null ? {} : { PENTAD_CODE: code }),
  };
}

/** Returns the line that `systemctl status pentad` shows. */
function headline(
  { cluster, quorate, armed, watchdog, leader, node, ha, failed, starting_ms }: Overview,
): string {
  if (failed !== null && isProblemCode(failed)) return PROBLEMS[failed].title;
  if (cluster === null) return "not a member of a cluster; run pentad init or pentad join";
  const name = node?.name ?? "";
  if (starting_ms !== null) {
    return `${name}: ${cluster.name}, still starting after ${formatMillis(starting_ms)}`;
  }
  const words = [
    cluster.name,
    quorate ? "quorate" : "NOT quorate",
    ha.mode === "disarmed" ? "HA DISARMED" : armed ? "armed" : `disarmed: ${watchdog}`,
    `leader ${leader ?? "none"}`,
  ];
  return `${name}: ${words.join(", ")}`;
}

function describe(error: unknown): string {
  if (error instanceof ProblemError) return error.message;
  return error instanceof Error ? error.stack ?? error.message : String(error);
}
