/**
 * Shuts a server down as patiently as a reboot would. Its own systemd knows how long each unit may
 * take, so pentad only watches, and kills the server if that systemd no longer works on the shutdown.
 *
 * @module
 */
import { enterCommand, serverUnit } from "../../../base/server/boot.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { after, formatMillis, type Instant, type Millis } from "../../../base/time.ts";
import type { ClockPort, OperationResult } from "../../../host/ports.ts";
import { SYSTEMD_SHUTDOWN_MS } from "../systemd/stop_limit.ts";
import { NOT_LOADED, SYSTEMCTL } from "../systemd/unit.ts";
import { boundOutput } from "./health.ts";
import type { ServerAction } from "./server.ts";

/** How long a server may show no sign of a shutdown. Its last stage alone may be silent for 180 s. */
export const SILENCE_MAX_MS: Millis = 300_000;
/** A server is untrusted, and must not hold up its host for ever. */
const SHUTDOWN_MAX_MS: Millis = SYSTEMD_SHUTDOWN_MS + SILENCE_MAX_MS;
const ROUND_MS: Millis = 3000;
const LOOK_MS: Millis = 10_000;
const UNITS_SHOWN = 3;

const UNIT_NAME = String.raw`[\w:.@\\-]{1,255}`;
const TIMED_OUT = "systemd has killed this unit at its time limit:";

/** Runs in the server when its services have stopped. Only the console outlives the server. */
const LIST_TIMED_OUT =
  `for unit in $(systemctl list-units --failed --plain --no-legend --full | cut -d' ' -f1)
do [ "$(systemctl show --value --property=Result -- "$unit")" != timeout ] || echo "${TIMED_OUT} $unit"
done > /dev/console`;

/** Units that have failed earlier are forgotten, so that only this shutdown's failures are listed. */
const ORDER_LIST = `systemd-run --quiet --unit=pentad-shutdown-report --setenv="SCRIPT=$0" \
--description='List the units that did not stop in time' --remain-after-exit \
-p DefaultDependencies=no -p Conflicts=shutdown.target -p TimeoutStopSec=30 \
-p 'Before=shutdown.target sysinit.target' -p 'ExecStop=/bin/sh -c \${SCRIPT}' /bin/true &&
systemctl reset-failed`;

/** Prints the ID of the unit's present run, and then runs a command whose output does not matter. */
const IDENTIFY = `systemctl show --value --property=InvocationID -- "$0"; "$@" > /dev/null 2>&1`;
const READ_CONSOLE = `journalctl --sync
journalctl --quiet --all --output=cat --lines=2000 "_SYSTEMD_INVOCATION_ID=$0" | grep -aF -e "$1" | head -n 100`;
const LIST_JOBS = ["systemctl", "list-jobs", "--no-legend", "--plain", "--full"];

/** What a shutdown needs from the driver. */
export interface ShutdownHost {
  readonly clock: ClockPort;
  run(command: readonly string[], timeoutMs: Millis, done: (result: OperationResult) => void): void;
  /** Called when the shutdown waits for something else than before. */
  onWaiting(what: string): void;
  /** Called when the server's unit has ended by itself, before the shutdown has read its outcome. */
  onEnded?(): void;
}

/** One shutdown of one server. The caller kills whatever is left after it. */
export class ServerShutdown {
  readonly #host: ShutdownHost;
  readonly #unit: string;
  readonly #givenLimitMs: Millis | null;
  readonly #since: Instant;
  #heardAt: Instant;
  #invocation = "";
  /** The units that the server's systemd was last seen to wait for. */
  #stopping: readonly string[] = [];
  #told = "";

  /** Without `limitMs`, the server's systemd decides how long the shutdown may take. */
  constructor(host: ShutdownHost, { name }: ServerAction, limitMs: Millis | null) {
    this.#host = host;
    this.#unit = serverUnit(name);
    this.#givenLimitMs = limitMs;
    this.#since = this.#heardAt = host.clock.now();
  }

  /** Calls `done` with a sentence about what was killed; with null if everything stopped in time. */
  run(done: (kill: string | null) => void): void {
    const order = enterCommand(this.#unit, ["/bin/sh", "-c", ORDER_LIST, LIST_TIMED_OUT]);
    // A hung systemd must not use up a short limit before the shutdown has even been requested.
    const timeoutMs = Math.min(LOOK_MS, this.#leftMs / 4);
    this.#host.run(["/bin/sh", "-c", IDENTIFY, this.#unit, ...order], timeoutMs, ({ output }) => {
      this.#invocation = /^[0-9a-f]{32}$/m.exec(output)?.[0] ?? "";
      this.#awaitEnd(done);
    });
  }

  /** The host's systemd joins a repeated request to the first, so the server gets only one signal. */
  #awaitEnd(done: (kill: string | null) => void): void {
    const { clock } = this.#host;
    const roundMs = Math.min(ROUND_MS, this.#leftMs);
    const roundEnd = after(clock.now(), roundMs);

    this.#host.run(SYSTEMCTL.stop(this.#unit), roundMs, ({ status }) => {
      if (status === 0 || status === NOT_LOADED) {
        this.#host.onEnded?.();
        return this.#listKilledUnits(done);
      }
      // If the host's systemd has refused at once, the round still takes its time.
      clock.timer(() => this.#endRound(done)).set(roundEnd);
    });
  }

  #endRound(done: (kill: string | null) => void): void {
    if (this.#leftMs === 0) return done(this.#describeKill());

    const command = boundOutput(enterCommand(this.#unit, LIST_JOBS));
    this.#host.run(command, Math.min(LOOK_MS, this.#leftMs), ({ output }) => {
      this.#onJobs(output);
      this.#awaitEnd(done);
    });
  }

  #onJobs(jobs: string): void {
    const isShuttingDown = /^ *\d+ +shutdown\.target +start /m.test(jobs);
    if (isShuttingDown) this.#heardAt = this.#host.clock.now();
    const running = new RegExp(`(?<=^ *\\d+ +)${UNIT_NAME}(?= +stop +running)`, "gm");
    this.#stopping = jobs.match(running) ?? [];

    const what = firstOf(this.#stopping, UNITS_SHOWN) || "its systemd";
    if (what !== this.#told) this.#host.onWaiting(what);
    this.#told = what;
  }

  #listKilledUnits(done: (kill: string | null) => void): void {
    if (this.#invocation === "") return done(null);
    // At its limit for the whole shutdown, systemd stops no further unit, and so lists nothing.
    const isCutShort = this.#host.clock.now() - this.#since >= SYSTEMD_SHUTDOWN_MS;
    const cutShort = isCutShort ? this.#stopping : [];

    const command = ["/bin/sh", "-c", READ_CONSOLE, this.#invocation, TIMED_OUT];
    this.#host.run(command, LOOK_MS, ({ output }) => {
      const listed = output.match(new RegExp(`(?<=${TIMED_OUT} )${UNIT_NAME}`, "g")) ?? [];
      const units = firstOf([...new Set([...listed, ...cutShort])], UNITS_SHOWN);
      done(units === "" ? null : `its systemd killed ${units}, which did not stop in time`);
    });
  }

  #describeKill(): string {
    const units = firstOf(this.#stopping, UNITS_SHOWN);
    const waitedMs = this.#givenLimitMs ?? this.#host.clock.now() - this.#since;
    const cause = units === ""
      ? "its systemd had not ended the shutdown"
      : `${units} had not stopped`;
    return `pentad killed the server after ${formatMillis(waitedMs)}, when ${cause}`;
  }

  get #leftMs(): Millis {
    const ownEnd = Math.min(this.#since + SHUTDOWN_MAX_MS, this.#heardAt + SILENCE_MAX_MS);
    const end = this.#givenLimitMs === null ? ownEnd : this.#since + this.#givenLimitMs;
    return Math.max(0, Math.ceil(end - this.#host.clock.now()));
  }
}
