/**
 * The state of a systemd unit, from `systemctl show`. pentad controls units through `systemctl`
 * instead of D-Bus: an operation is then a process that can be timed out and killed, and the keeper
 * can stop a unit with the same command while the daemon hangs.
 *
 * @module
 */
import type { OperationResult, ProcessHealth } from "../../../host/ports.ts";
import type { Failure } from "../ocf/ocf.ts";

/**
 * A unit's reverse dependencies: the systemd properties that list which other units start it
 * (org.freedesktop.systemd1(5)).
 */
export const STARTERS = ["TriggeredBy", "RequiredBy", "BoundBy", "UpheldBy", "WantedBy"] as const;

const PROPERTIES = "--property=Id,LoadState,ActiveState,SubState,UnitFileState,Result," +
  `SourcePath,MainPID,${STARTERS.join()}`;
const WORDS_MAX = 240;

/** The `systemctl` command line for each operation. */
export const SYSTEMCTL = {
  show: (...units: readonly string[]) => ["systemctl", "show", PROPERTIES, "--", ...units],
  start: (unit: string) => ["systemctl", "--no-ask-password", "start", "--", unit],
  /** A generator derives its instances from a configuration that has only just been mounted. */
  startWrapper: (unit: string) => ["/bin/sh", "-c", START_WRAPPER, "sh", unit],
  stop: (
    unit: string,
    withParts = false,
  ) => ["/bin/sh", "-c", STOP, "sh", unit, ...withParts ? ["parts"] : []],
  /**
   * Kills a unit. A stop is queued first, so that systemd does not restart a unit with `Restart=`.
   */
  end: (
    unit: string,
    withParts = false,
  ) => ["/bin/sh", "-c", END, "sh", unit, ...withParts ? ["parts"] : []],
  /** Prints the last lines that the unit's programs have logged since its latest start. */
  quote: (unit: string) => ["/bin/sh", "-c", QUOTE, "sh", unit],
};

/**
 * Exit status of `systemctl stop` if a unit is inactive, and its file is gone or cannot be read.
 */
export const NOT_LOADED = 5;

/**
 * While the host shuts down, systemd holds back the stop of a unit that is ordered before pentad's
 * own, even through other units, until pentad has exited. The two would wait for each other.
 */
const JOB_MODE = 'mode=; [ "$(systemctl is-system-running 2>&1)" != stopping ] || ' +
  "mode=--job-mode=ignore-dependencies; ";

/** systemd stops the units behind a wrapper too, but does not wait for them. */
const PARTS =
  'parts=; [ -z "$2" ] || parts=$(systemctl show --value --property=ConsistsOf -- "$1"); ';

const STOP = `${JOB_MODE}${PARTS}systemctl --no-ask-password stop $mode -- "$1" || exit; ` +
  '[ -z "$parts" ] || systemctl --no-ask-password stop $mode -- $parts || :';

const START_WRAPPER = 'systemctl daemon-reload; exec systemctl --no-ask-password start -- "$1"';

/** A unit with `Restart=` may be in a new run that has said nothing yet. */
const QUOTE = 'id=$(systemctl show --value --property=InvocationID -- "$1"); exec 2> /dev/null; ' +
  'journalctl --sync; journalctl -q -o cat -n 2 "_SYSTEMD_INVOCATION_ID=$id" | grep . || ' +
  '[ "$(systemctl show --value --property=NRestarts -- "$1")" = 0 ] || ' +
  'journalctl -q -o cat -n 2 --since -10s "_SYSTEMD_UNIT=$1"';

const END = 'systemctl stop --no-block -- "$1"; systemctl kill --signal=SIGKILL -- "$1"; ' +
  `${PARTS}[ -z "$parts" ] || systemctl kill --signal=SIGKILL -- $parts; ` +
  `${JOB_MODE}systemctl stop $mode -- "$1" || [ $? = ${NOT_LOADED} ] || exit; ` +
  'case $(systemctl show --property=ActiveState -- "$1") in *=inactive|*=failed) ;; *) exit 1;; esac';

/** The properties of a unit, as systemd shows them. */
export type UnitState = ReadonlyMap<string, string>;

/**
 * Parses the output of `systemctl show` for one unit; returns a failure if systemd did not answer.
 */
export function readUnit(result: OperationResult): UnitState | Failure {
  const units = readUnits(result);
  return "why" in units
    ? units
    : units[0] ?? { why: "systemctl show printed no state", scope: "once" };
}

/**
 * Parses the output of `systemctl show` for several units, which are separated by an empty line.
 */
export function readUnits(
  { status, failure, output }: OperationResult,
): readonly UnitState[] | Failure {
  if (status !== 0) {
    const words = failure?.why ?? output.trim().split("\n").at(-1)?.slice(0, WORDS_MAX);
    return { why: `systemd is not responding on this node: ${words}`, scope: "node" };
  }
  const units = output.split("\n\n").map((block) => {
    const state = new Map<string, string>();
    for (const line of block.split("\n")) {
      const at = line.indexOf("=");
      if (at > 0) state.set(line.slice(0, at), line.slice(at + 1).trim());
    }
    return state;
  });
  return units.filter((state) => state.has("LoadState") && state.has("ActiveState"));
}

/** True if this host does not run systemd, so that none of its units can be running. */
export function isWithoutSystemd({ failure, output }: OperationResult): boolean {
  return failure?.absent === true || output.includes("has not been booted with systemd");
}

/**
 * Returns why pentad must not start a unit, for example because systemd would also start it at
 * boot; null if it may.
 */
export function unitFault(unit: string, state: UnitState, mayBeEnabled = false): Failure | null {
  const load = state.get("LoadState") ?? "";
  if (load !== "loaded") return { why: `the unit "${unit}" is ${load}`, scope: "node" };
  const file = state.get("UnitFileState") ?? "";
  if (mayBeEnabled || (file !== "enabled" && file !== "enabled-runtime")) return null;
  const why = `"${unit}" is ${file}: systemd would start it at boot, on this node too; ` +
    `run: systemctl disable --now ${unit}`;
  return { why, scope: "node" };
}

/** True if no process of the unit is running, and systemd is not about to start one. */
export function isDown(state: UnitState): boolean {
  return ["inactive", "failed"].includes(state.get("ActiveState") ?? "");
}

/** Returns the health of a unit; a unit that systemd is about to restart counts as failed. */
export function unitHealth(state: UnitState): ProcessHealth {
  const [active = "", sub = ""] = [state.get("ActiveState"), state.get("SubState")];
  if (active === "active" || active === "reloading" || active === "refreshing") {
    return { state: "running" };
  }
  if (active === "inactive") return { state: "stopped" };
  // A unit awaiting a restart has the substate "auto-restart" or (newer) "auto-restart-queued".
  if (active === "activating" && !sub.startsWith("auto-restart")) return { state: "running" };
  const result = state.get("Result") ?? "";
  const more = result === "" || result === "success" ? "" : `: ${result}`;
  return { state: "failed", why: `the unit is ${active} (${sub})${more}` };
}
