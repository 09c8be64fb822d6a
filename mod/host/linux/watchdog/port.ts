/**
 * The watchdog port for a kernel device, `/dev/watchdogN`.
 *
 * A device is armed by opening it, and closed when it is disarmed. A device whose timeout is longer
 * than requested is not used, because the other nodes rely on the timeout. A device that does not
 * reset the host is not used either. As much as possible is checked before the device is opened
 * (`watchdog_choice.ts`), because with nowayout it could not be stopped again.
 *
 * The kernel's software watchdog is armed beside any hardware, and is loaded for that if necessary.
 * `watchdog_arming.ts` decides what the proof of death rests on.
 *
 * A worker thread operates the device (`watchdog_worker.ts`). The decision to restart the countdown
 * is made here, in the same turn of the event loop that ran the cores. If a device cannot be
 * stopped when it is disarmed, the worker thread keeps pinging it until it is armed again, so that
 * it does not reset a host that runs no resources.
 *
 * @module
 */
import { WORKERS } from "../../../base/build/workers.ts";
import type { Millis } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import { startWorker } from "../../ffi/priority.ts";
import type { Watchdog, WatchdogPort, WatchdogProbed } from "../../ports.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableNames, readableValue } from "../fs/readable.ts";
import { WatchdogOrders } from "./watchdog_orders.ts";
import type { WatchdogOptions } from "./watchdog_arming.ts";
import type { WatchdogNews, WatchdogStart } from "./watchdog_worker.ts";

type Done = (watchdog: Watchdog | null, why?: string) => void;

/** The state of the host's watchdog device, which is global to this process. */
interface Device {
  /** True until the first attempt to open a device has finished. */
  isUntouched: boolean;
  /**
   * Resolves once the last attempt to arm a device has finished, and its caller knows the result.
   */
  opened: Promise<void>;
  /**
   * Resolves once the last disarmed device has been closed, or its thread has decided to keep it
   * open. Only then can the device be armed again, because only one user can have it open at a
   * time.
   */
  disarmed: Promise<void>;
  /**
   * Rearms a device that was disarmed but could not be stopped; null if there is no such device.
   */
  armAgain: ((timeoutMs: Millis, done: Done) => void) | null;
  /** The watchdog that was armed last. */
  last: Watchdog | null;
  /** The thread of a closed device. It is kept, because a resource's start waits for the next. */
  spare: Worker | null;
  /**
   * Why the host has no watchdog, if one turned out to be unsuitable after it was opened, and cannot
   * be stopped. Its worker thread keeps pinging it, so that it does not reset the host.
   */
  stuck: string | null;
}

const device: Device = {
  isUntouched: true,
  opened: Promise.resolve(),
  disarmed: Promise.resolve(),
  armAgain: null,
  last: null,
  spare: null,
  stuck: null,
};

/** Arms a watchdog device on this host. */
export class DeviceWatchdogPort implements WatchdogPort {
  readonly #options: WatchdogOptions;

  constructor(options: WatchdogOptions) {
    this.#options = options;
  }

  open(timeoutMs: Millis, done: Done): void {
    inTurn(done, (tell) => {
      const { armAgain } = device;
      device.armAgain = null;
      if (armAgain === null) this.#start(timeoutMs, tell);
      else armAgain(timeoutMs, tell);
    });
  }

  probe(timeoutMs: Millis, done: WatchdogProbed): void {
    inTurn((watchdog, why) => done(watchdog?.identity ?? null, why, watchdog?.proof), (tell) => {
      if (device.armAgain === null) this.#start(timeoutMs, tell, { isProbe: true });
      else tell(device.last);
    });
  }

  mayBeRunning(): boolean {
    return mayAnyBeRunning();
  }

  /**
   * Resolves once the last disarmed device has been closed, or its thread has decided to keep it
   * open. Waits for a device that is still opening, because it may have to be disarmed. Never
   * rejects.
   */
  async settled(): Promise<void> {
    await device.opened;
    await device.disarmed;
    device.spare?.terminate();
    device.spare = null;
  }

  #start(timeoutMs: Millis, done: Done, { isProbe = false } = {}): void {
    const orders = new WatchdogOrders();
    // A keepalive that waits for a processor is as bad as one that was never sent.
    const worker = device.spare ?? startWorker(WORKERS.watchdog, "watchdog", { urgent: true });
    device.spare = null;
    let closed = Promise.withResolvers<void>();
    const disarm = () => {
      device.disarmed = closed.promise;
      orders.end();
    };
    const pet = (timeoutMs: Millis = 0) => orders.restart(boottime(), Math.floor(timeoutMs / 1000));
    const prolong = (longerMs: Millis) => {
      device.disarmed = closed.promise;
      orders.prolong(Math.floor(longerMs / 1000));
    };
    // The thread then stops the device as soon as it has opened it, whatever this thread is doing.
    if (isProbe) disarm();
    let waiting: Done | null = done;
    const answer: Done = (watchdog, why) => {
      const told = waiting;
      waiting = null;
      told?.(watchdog, why);
    };
    worker.onmessage = ({ data }: MessageEvent<WatchdogNews>) => {
      switch (data.news) {
        case "armed":
          device.last = { identity: data.identity, proof: data.proof, pet, prolong, disarm };
          return answer(device.last);
        case "none":
          worker.terminate();
          closed.resolve();
          return answer(null, data.why);
        case "stuck":
          device.stuck = data.why;
          closed.resolve();
          return answer(null, data.why);
        case "kept":
          device.armAgain = (timeoutMs, next) => {
            closed = Promise.withResolvers();
            waiting = next;
            orders.again(Math.floor(timeoutMs / 1000), boottime());
          };
          return closed.resolve();
        case "closed":
          device.spare = worker;
          return closed.resolve();
      }
    };
    // If the worker thread fails, nothing restarts the watchdog's countdown, so the host is reset,
    // as with a broken device.
    worker.onerror = (event) => {
      device.armAgain = null;
      closed.resolve();
      if (waiting === null) return;
      event.preventDefault();
      answer(null, `the watchdog thread failed: ${event.message}`);
    };
    const message: WatchdogStart = { ...this.#options, timeoutMs, orders: orders.shared };
    worker.postMessage(message);
  }
}

/** True while a device may count down that this process has neither taken over nor stopped. */
export function isCountdownInherited(): boolean {
  return device.isUntouched && mayAnyBeRunning();
}

function mayAnyBeRunning(): boolean {
  // Without CONFIG_WATCHDOG_SYSFS, a device has no file for its state.
  return inMemory("/sys/class/watchdog", (folder) => {
    return readableNames(folder).some((name) =>
      readableValue(`${folder}/${name}/state`) !== "inactive"
    );
  });
}

/** Makes an attempt to open the device, once it has been closed. */
function inTurn(done: Done, attempt: (tell: Done) => void): void {
  const { stuck } = device;
  if (stuck !== null) return queueMicrotask(() => done(null, stuck));
  const opened = Promise.withResolvers<void>();
  device.opened = opened.promise;
  device.disarmed.then(() =>
    attempt((watchdog, why) => {
      device.isUntouched = false;
      done(watchdog, why);
      opened.resolve();
    })
  );
}
