/**
 * The holder: an idle shell that keeps the watchdog device open, so that the daemon's death does not
 * close it, which would restart the countdown. See "The holder" in `mod/host/DESIGN.md`.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { needsHolder } from "../../../base/timing.ts";
import { HoldingProcess, type Program } from "../../ffi/holding_process.ts";
import { boottime, SIGKILL, signalProcess } from "../../ffi/pidfd.ts";
import type { WatchdogFile } from "../../ffi/watchdog.ts";
import { readableValue } from "../fs/readable.ts";
import { UNTRACKED } from "../process/cgroup.ts";
import { readStat } from "../process/proc.ts";

/** How long a holder that was killed may take to exit. */
const EXIT_MS: Millis = 1000;
const LOOK_MS: Millis = 2;

const SCRIPT = `trap '' HUP INT QUIT TERM
{ echo 0 >"$GROUP/cgroup.procs"; } 2>/dev/null
while read -r _; do :; done`;

/**
 * What kills a hung daemon must miss the holder. So it leaves the unit's control group, and its
 * command line names neither pentad nor the runtime. It inherits the daemon's OOM score.
 */
const SHELL: Program = {
  command: ["/bin/sh", "-c", SCRIPT, "watchdog-holder"],
  environment: [`GROUP=${UNTRACKED}`],
};

/** Starts, replaces and ends the holder of one device. */
export class Holder {
  /** True if the device needs a holder with any timeout, because a second countdown would be too late. */
  isRequired = false;
  readonly #pidFile: string;
  #process: HoldingProcess | null = null;
  #isHolding = false;

  /** `pidFile` tells the next daemon which process to end. */
  constructor(pidFile: string) {
    this.#pidFile = pidFile;
  }

  /** Ends the holder of a daemon that has died, because the device can have only one user. */
  async endPredecessor(): Promise<void> {
    const [pid = 0, start] = (readableValue(this.#pidFile) ?? "").split(" ").map(Number);
    if (!Number.isInteger(pid) || start === undefined) return;
    const isAlive = () => readStat(pid)?.start === start;
    if (!await signalProcess(pid, SIGKILL, () => Promise.resolve(isAlive()))) return;
    const end = boottime() + EXIT_MS;
    while (isAlive() && boottime() < end) await new Promise((wake) => setTimeout(wake, LOOK_MS));
  }

  /** Starts a holder if this timeout needs one and none is alive. This may wait for a disk. */
  prepare(seconds: number): void {
    if (!(this.isRequired || needsHolder(1000 * seconds)) || this.#process?.isAlive()) return;
    this.end();
    this.#process = HoldingProcess.start(SHELL);
    if (this.#process !== null) this.#note(this.#process.pid);
  }

  /** Makes sure that a holder has the device, if this timeout needs one. */
  keep(file: WatchdogFile, seconds: number): void {
    this.prepare(seconds);
    this.#isHolding ||= this.#process?.hold(file.descriptor) ?? false;
  }

  /** Afterwards, closing the device takes effect again. Never blocks. */
  end(): void {
    this.#process?.end();
    this.#process = null;
    this.#isHolding = false;
  }

  #note(pid: number): void {
    try {
      Deno.writeTextFileSync(this.#pidFile, `${pid} ${readStat(pid)?.start}\n`, { mode: 0o600 });
    } catch {
      // The run directory is full. After a crash of the daemon, the watchdog then resets the host.
    }
  }
}
