/**
 * Simulates a node failure while the host stays up: the node's services are killed immediately, and
 * the daemon goes silent. The other nodes get no hint that it is a drill, and wait for the usual
 * proof that the node is dead.
 *
 * @module
 */
import { after, type Millis } from "../../base/time.ts";
import type { Ports, Watchdog, WatchdogPort } from "../../host/ports.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import type { Running } from "../lifecycle/running.ts";
import type { Going } from "../lifecycle/stop.ts";

/** Delay before retrying a kill that left some processes running. */
const AGAIN_MS = 1000;
/** How often a node that is playing dead checks whether an administrator is stopping its daemon. */
const LOOK_MS = 500;

/** Remembers the watchdog that a node has armed. */
export class ArmedWatchdog {
  #armed: Watchdog | null = null;

  /** Wraps `port` so that the watchdog is remembered when it is armed. */
  around(port: WatchdogPort): WatchdogPort {
    return {
      open: (timeoutMs, done) =>
        port.open(timeoutMs, (watchdog, why) => {
          this.#armed = watchdog;
          done(watchdog, why);
        }),
      probe: (timeoutMs, done) => port.probe(timeoutMs, done),
      mayBeRunning: () => port.mayBeRunning(),
    };
  }

  disarm(): void {
    this.#armed?.disarm();
    this.#armed = null;
  }
}

/**
 * Kills everything that a node runs, after its cores have stopped. Only then is the watchdog
 * disarmed: if something cannot be killed, the watchdog resets the host, as the other nodes expect.
 * Calls `done` once nothing is left running.
 */
export function endServices(
  { clock, process, watchdog }: Pick<Ports, "clock" | "process"> & {
    readonly watchdog: Pick<ArmedWatchdog, "disarm">;
  },
  done: () => void,
  againMs: Millis = AGAIN_MS,
): void {
  // End the lease now, so that the keeper also kills any process that an unfinished start creates
  // later.
  process.guardUntil(clock.now());
  const again = clock.timer(kill);
  function kill(): void {
    process.killAll((failure) => {
      if (failure !== null) return again.set(after(clock.now(), againMs));
      watchdog.disarm();
      done();
    });
  }
  kill();
}

/**
 * Stops a node and kills its services. Resolves after `ms` milliseconds, or sooner if the daemon is
 * told to stop, but never before all services are gone.
 */
export async function lieDead(
  { runtime, ports }: Pick<Running, "runtime" | "ports">,
  { watchdog, going, ms }: {
    readonly watchdog: Pick<ArmedWatchdog, "disarm">;
    readonly going: Pick<Going, "isUnderWay">;
    readonly ms: Millis;
  },
): Promise<void> {
  const end = performance.now() + ms;
  runtime.stop();
  await new Promise<void>((resolve) => endServices({ ...ports, watchdog }, resolve));
  await stayDown(going, end - performance.now());
}

/** Resolves after `ms` milliseconds, or sooner if the daemon is told to stop. */
export async function stayDown(going: Pick<Going, "isUnderWay">, ms: Millis): Promise<void> {
  const end = performance.now() + ms;
  // deno-lint-ignore no-await-in-loop -- polls until the drill ends or the daemon stops
  while (performance.now() < end && !going.isUnderWay) await pause(LOOK_MS);
}
