/** What arming the watchdogs needs from the kernel, and from the node's files. @module */
import type { ResetMeasurement } from "../../../base/platform/watchdog_proof.ts";
import type { Millis } from "../../../base/time.ts";
import { runPaths } from "../process/run_directory.ts";
import { readMeasurement } from "./reset_measurement.ts";
import { loadSoftdog, softdogRefusal, unloadSoftdog } from "./softdog.ts";
import { noteSoftdog, rebootsAfterPanic, softdogFault } from "./softdog_action.ts";
import { usableWatchdogs, type WatchdogFacts } from "./watchdog_choice.ts";

/** The watchdog drivers of a host. Each string is a reason, and null means that all is well. */
export interface WatchdogSystem {
  /** The devices that suit this timeout, best first. */
  devices(timeoutMs: Millis): readonly WatchdogFacts[];
  /** Why the softdog that is loaded may not reset the host. */
  softdogFault(): string | null;
  /** Why softdog must not or cannot be loaded. */
  softdogRefusal(): string | null;
  loadSoftdog(): Promise<string | null>;
  /** Returns false if the module stays. */
  unloadSoftdog(): Promise<boolean>;
  /** What `pentad drill watchdog` has measured. */
  measurement(): ResetMeasurement | null;
}

/** Returns the drivers of this host, for the node with these directories. */
export function linuxWatchdogSystem(run: string, state: string): WatchdogSystem {
  const sources = { root: "", note: runPaths(run).softdogNote };
  return {
    devices: usableWatchdogs,
    softdogFault: () => {
      noteSoftdog(sources);
      return softdogFault(sources);
    },
    softdogRefusal: () => softdogRefusal(""),
    loadSoftdog: () => loadSoftdog({ mayPanic: rebootsAfterPanic("") }),
    unloadSoftdog,
    measurement: () => readMeasurement(state),
  };
}
