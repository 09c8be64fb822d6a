/**
 * Operates a watchdog device in a dedicated thread, because a management board (IPMI) may take
 * seconds to respond. The thread restarts the countdown only when the event loop tells it to, and
 * decides nothing itself.
 *
 * @module
 */
import { answerProbe } from "../../../base/build/probe.ts";
import { refusesShortTimeouts } from "../../../base/padding.ts";
import { instant, type Millis } from "../../../base/time.ts";
import { RESTART_MS } from "../../../base/timing.ts";
import { boottime } from "../../ffi/pidfd.ts";
import { WatchdogFile } from "../../ffi/watchdog.ts";
import { Holder } from "./holder.ts";
import { loadSoftdog } from "./softdog.ts";
import { unstoppable, watchdogDevices, watchdogsBelow } from "./watchdog_choice.ts";
import { Countdown, lengthen } from "./watchdog_countdown.ts";
import { fitIdentityOf, IPMI } from "./watchdog_fitness.ts";
import { WatchdogOrders } from "./watchdog_orders.ts";

/** What is the same for every device of a daemon. */
export interface WatchdogOptions {
  /** Whether `softdog` may be loaded if no device is suitable and no other program holds one. */
  readonly softdog: boolean;
  /** The file that names the holder (`holder.ts`). */
  readonly holderPid: string;
}

/** The message that makes the thread open a device. With orders that have ended, it is a probe. */
export interface WatchdogStart extends WatchdogOptions {
  readonly orders: SharedArrayBuffer;
  readonly timeoutMs: Millis;
}

/**
 * Messages from the thread to the watchdog port. `armed`: a device is armed. `none`: no device is
 * usable, and why. `stuck`: an unsuitable device is running and cannot be stopped. `kept`: the
 * device was disarmed but cannot be stopped, so the thread keeps it from resetting the host and can
 * arm it again. `closed`: the thread waits for the next start.
 */
export type WatchdogNews =
  | { readonly news: "armed"; readonly identity: string }
  | { readonly news: "none"; readonly why: string }
  | { readonly news: "stuck" | "kept" | "closed" };

/** The parts of a dedicated Worker's global scope that are used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<WatchdogStart>) => void) | null;
  postMessage(message: WatchdogNews): void;
}

/** How often the thread pings a device that cannot be stopped and on which no node relies. */
const HOLD_MS = 500;

const FORBIDDEN = 'the host has no hardware watchdog, and the settings contain "softdog": false';

const scope = globalThis as unknown as WorkerScope;

scope.onmessage = async ({ data }) => {
  const holder = new Holder(data.holderPid);
  await holder.endPredecessor();
  const why = await work(data, holder);
  holder.end();
  scope.postMessage(why === null ? { news: "closed" } : { news: "none", why });
};

/** Operates a device until it is closed. Returns why there is none; null if there was one. */
async function work(
  { orders: shared, timeoutMs, softdog }: WatchdogStart,
  holder: Holder,
): Promise<string | null> {
  const orders = new WatchdogOrders(shared);
  const seconds = Math.floor(timeoutMs / 1000);
  const devices = watchdogDevices(timeoutMs);
  const isProbe = orders.ended && devices.length > 0;
  const identity = isProbe ? unstoppable(watchdogsBelow(""), timeoutMs) : null;
  if (identity !== null) {
    scope.postMessage({ news: "armed", identity });
    return null;
  }
  const end = useFirst(devices, seconds, orders, holder);
  if (end === "used") return null;
  const why = end !== null ? end : softdog ? await loadSoftdog() : FORBIDDEN;
  if (why === null) {
    const loaded = watchdogDevices(timeoutMs).filter((path) => !devices.includes(path));
    if (useFirst(loaded, seconds, orders, holder) === "used") return null;
  }
  return why ?? "softdog is loaded, but its device is unsuitable";
}

/**
 * Operates the first suitable watchdog in `paths` until it is disarmed and stopped, then returns
 * `used`. If none is usable, returns an error message if another program has one of them open, or
 * else null.
 */
function useFirst(
  paths: readonly string[],
  seconds: number,
  orders: WatchdogOrders,
  holder: Holder,
): "used" | string | null {
  let held: string | null = null;
  for (const path of paths) {
    // Once the device counts down, this thread must not wait for a disk.
    if (!orders.ended) holder.prepare(seconds);
    const file = WatchdogFile.open(path);
    if (file === null) {
      held ??= `"${path}" cannot be opened: another program is using the watchdog`;
      continue;
    }
    if (operate(file, seconds, orders, holder)) return "used";
  }
  return held;
}

/**
 * Operates a device until it is disarmed, and closes it. Returns false if the device proved
 * unsuitable and has been stopped; the caller can then try the next one.
 */
function operate(
  file: WatchdogFile,
  seconds: number,
  orders: WatchdogOrders,
  holder: Holder,
): boolean {
  let timeout = seconds;
  for (;;) {
    const keepHeld = () => orders.ended ? undefined : holder.keep(file, timeout);
    keepHeld();
    const identity = arm(file, timeout, holder);
    const isArmed = identity !== null;
    if (isArmed) {
      keepHeld();
      scope.postMessage({ news: "armed", identity });
      serve(orders, new Countdown(file, boottime, timeout), keepHeld);
    }
    holder.end();
    if (orders.isProlonged) {
      lengthen(file, orders.seconds);
      // Closing it only when the daemon exits would restart the countdown at that later time.
      file.leave();
      return true;
    }
    if (file.stop()) {
      file.close();
      return isArmed;
    }
    if (!isArmed) break;
    scope.postMessage({ news: "kept" });
    hold(file, orders, () => orders.ended);
    timeout = orders.seconds;
  }
  scope.postMessage({ news: "stuck" });
  hold(file, orders, () => true);
  return true;
}

/**
 * Arms the device; returns its identity, or null if it does not reset the host within `seconds`.
 */
function arm(file: WatchdogFile, seconds: number, holder: Holder): string | null {
  const identity = fitIdentityOf(file);
  if (identity === null) return null;
  // A board takes any timeout, but may be too slow to try them all.
  holder.isRequired = identity !== IPMI &&
    refusesShortTimeouts(1000 * seconds, (each) => file.setTimeout(each));
  const set = file.setTimeout(seconds);
  return set !== null && set >= 1 && set <= seconds && file.keepAlive() ? identity : null;
}

function serve(orders: WatchdogOrders, countdown: Countdown, keepHeld: () => void): void {
  for (let seen = 0; !orders.ended;) {
    const turn = orders.await(seen, Infinity);
    if (turn === seen || orders.ended) continue;
    seen = turn;
    countdown.restart(instant(orders.decidedAt), () => orders.turn !== seen, orders.limit);
    keepHeld();
  }
}

/**
 * Keeps pinging a device that cannot be stopped, so that it does not reset the host. No other node
 * relies on it during this time, so it gets a timeout that outlasts a restart of the daemon.
 */
function hold(file: WatchdogFile, orders: WatchdogOrders, lasts: () => boolean): void {
  lengthen(file, RESTART_MS / 1000);
  while (lasts()) {
    const { turn } = orders;
    file.keepAlive();
    if (lasts()) orders.await(turn, HOLD_MS);
  }
}

answerProbe();
