/**
 * Operates the watchdog devices in a dedicated thread, because a management board (IPMI) may take
 * seconds to respond. The thread restarts the countdowns only when the event loop tells it to, and
 * decides nothing itself.
 *
 * @module
 */
import { answerProbe } from "../../../base/build/probe.ts";
import type { WatchdogProof } from "../../../base/platform/watchdog_proof.ts";
import { instant, type Millis } from "../../../base/time.ts";
import { RESTART_MS } from "../../../base/timing.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { WatchdogFile } from "../../ffi/watchdog.ts";
import { runPaths } from "../process/run_directory.ts";
import { Holder } from "./holder.ts";
import { OpenWatchdogs } from "./open_watchdogs.ts";
import {
  type ArmedWatchdogs,
  type ArmingAttempt,
  armWatchdogs,
  type WatchdogOptions,
} from "./watchdog_arming.ts";
import { Countdown, lengthen } from "./watchdog_countdown.ts";
import { WatchdogOrders } from "./watchdog_orders.ts";
import { linuxWatchdogSystem } from "./watchdog_system.ts";

/** The message that makes the thread open the devices. With orders that have ended, it is a probe. */
export interface WatchdogStart extends WatchdogOptions {
  readonly orders: SharedArrayBuffer;
  readonly timeoutMs: Millis;
}

/**
 * Messages from the thread to the watchdog port. `armed`: the devices are armed. `none`: no device
 * proves a death, and why. `stuck`: the same, but one is running and cannot be stopped. `kept`: a
 * device was disarmed but cannot be stopped, so the thread keeps it from resetting the host and can
 * arm it again. `closed`: the thread waits for the next start.
 */
export type WatchdogNews =
  | { readonly news: "armed"; readonly identity: string; readonly proof: WatchdogProof }
  | { readonly news: "none" | "stuck"; readonly why: string }
  | { readonly news: "kept" | "closed" };

/** The parts of a dedicated Worker's global scope that are used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<WatchdogStart>) => void) | null;
  postMessage(message: WatchdogNews): void;
}

/** How often the thread pings a device that cannot be stopped and on which no node relies. */
const HOLD_MS = 500;

const scope = globalThis as unknown as WorkerScope;

scope.onmessage = async ({ data }) => {
  const { holderPid, hardwareHolderPid } = runPaths(data.run);
  const holder = new Holder(holderPid);
  await holder.endPredecessor();
  await new Holder(hardwareHolderPid).endPredecessor();
  const why = await work(data, holder);
  scope.postMessage(why === null ? { news: "closed" } : { news: "none", why });
};

/** Operates the devices until they are closed. Returns why none counts; null if one did. */
async function work(start: WatchdogStart, holder: Holder): Promise<string | null> {
  const orders = new WatchdogOrders(start.orders);
  const open = new OpenWatchdogs();
  const system = linuxWatchdogSystem(start.run, start.state);
  for (let { timeoutMs } = start;; timeoutMs = 1000 * orders.seconds) {
    const attempt = { ...start, timeoutMs, isProbe: orders.ended, open, holder, system };
    const armed = await armWatchdogs(attempt);
    const why = typeof armed === "string" ? armed : null;
    if (typeof armed !== "string") serve(orders, armed, attempt);
    holder.end();
    if (typeof armed !== "string" && orders.isProlonged) {
      handOver(armed, attempt, orders.seconds);
      return null;
    }

    open.releaseAll();
    if (open.files.length === 0) return why;
    scope.postMessage(why === null ? { news: "kept" } : { news: "stuck", why });
    hold(open.files, orders, () => why !== null || orders.ended);
  }
}

/** Announces the armed devices, and restarts their countdowns as ordered until they are disarmed. */
function serve(
  orders: WatchdogOrders,
  { relied, beside, proof }: ArmedWatchdogs,
  { open, holder }: ArmingAttempt,
): void {
  const keepHeld = () => {
    if (!orders.ended && relied.file !== null) holder.keep(relied.file, relied.seconds);
  };
  keepHeld();
  scope.postMessage({ news: "armed", identity: (beside ?? relied).identity, proof });

  // The device on which the others rely comes first, so that a slow board does not delay it.
  const countdowns = open.files
    .toSorted((a, b) => Number(b === relied.file) - Number(a === relied.file))
    .map((file) => new Countdown(file, boottime, relied.seconds));
  for (let seen = 0; !orders.ended;) {
    const turn = orders.await(seen, Infinity);
    if (turn === seen || orders.ended) continue;
    seen = turn;
    const [decidedAt, limit] = [instant(orders.decidedAt), orders.limit];
    for (const each of countdowns) each.restart(decidedAt, () => orders.turn !== seen, limit);
    keepHeld();
  }
}

/** Leaves the devices to the next daemon, so that the host is reset unless it comes in `seconds`. */
function handOver(
  { relied, beside }: ArmedWatchdogs,
  { open, timeoutMs, run }: ArmingAttempt,
  seconds: number,
): void {
  const stopped = beside?.file?.stop() ? beside.file : null;
  // Hardware that is credited with more than its timeout gets the same part of this time.
  const share = relied.seconds / Math.floor(timeoutMs / 1000);
  for (const file of open.files.filter((each) => each !== stopped)) {
    lengthen(file, Math.floor(seconds * share));
    // Closing it only when the daemon exits would restart the countdown at that later time.
    file.leave();
  }
  if (stopped === null) return;

  // After a rollback, the next daemon takes over only the first device that it can open. That must
  // be softdog, which would otherwise reset the host, so a holder keeps the hardware from it.
  const holder = new Holder(runPaths(run).hardwareHolderPid);
  holder.isRequired = true;
  holder.keep(stopped, seconds);
  stopped.close();
}

/**
 * Keeps pinging devices that cannot be stopped, so that they do not reset the host. No other node
 * relies on them during this time, so they get a timeout that outlasts a restart of the daemon.
 */
function hold(files: readonly WatchdogFile[], orders: WatchdogOrders, lasts: () => boolean): void {
  for (const file of files) lengthen(file, RESTART_MS / 1000);
  while (lasts()) {
    const { turn } = orders;
    for (const file of files) file.keepAlive();
    if (lasts()) orders.await(turn, HOLD_MS);
  }
}

answerProbe();
