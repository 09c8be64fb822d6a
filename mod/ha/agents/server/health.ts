/**
 * Judges a server. It has failed only if its container has. A fault inside is in its files, and would
 * follow it to any host, while a reboot would take down all that still works. So that is only shown.
 *
 * @module
 */
import { DEGRADED, POWERED_OFF } from "../../../base/problem/running_faults.ts";
import { enterCommand } from "../../../base/server/boot.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import type { ProcessHealth } from "../../../host/ports.ts";
import { unitHealth, type UnitState } from "../systemd/unit.ts";

/** systemd-nspawn exits with this status if the container has asked for a reboot. */
const REBOOT_STATUS = "133";
const UNITS_SHOWN = 5;
const IN_TRANSITION: readonly string[] = ["initializing", "starting", "stopping"];

const REPORT = `echo "state $(systemctl is-system-running)"
found=$(hostname -I) && echo "addresses $found"
systemctl list-units --failed --plain --no-legend --full`;

/** Returns the command whose output {@link findInnerFault} reads. A pipe limits what the server writes. */
export function reportCommand(unit: string): readonly string[] {
  const inside = enterCommand(unit, ["/bin/sh", "-c", REPORT]);
  return ["/bin/sh", "-c", '"$@" 2> /dev/null | head -c 65536', "sh", ...inside];
}

/** Judges the host's unit that runs the container. */
export function judgeContainer(unit: UnitState): ProcessHealth {
  const state = unit.get("ActiveState");
  if (unit.get("ExecMainStatus") === REBOOT_STATUS) return { state: "stopped", isOrderly: true };

  const isStopping = state === "deactivating" && unit.get("Result") === "success";
  const isOff = isStopping || state === "inactive";
  return isOff ? { state: "stopped", held: POWERED_OFF } : unitHealth(unit);
}

/** Returns a remark on the server's untrusted report: empty if all is well, null if it has no state. */
export function findInnerFault(report: string, address: string): string | null {
  const state = /^state (\w+)$/m.exec(report)?.[1] ?? "unknown";
  if (state === "unknown" || state === "offline") return null;

  const faults = state === "maintenance" ? ["it is in emergency or rescue mode"] : [];
  const addresses = /^addresses (.*)$/m.exec(report)?.[1]?.split(" ");
  if (!IN_TRANSITION.includes(state) && addresses?.includes(address) === false) {
    faults.push(`it lacks its address ${address}`);
  }

  const failed = report.match(/^[\w:.@\\-]{1,255}(?= +\S+ +failed )/gm) ?? [];
  if (failed.length > 0) faults.push(`${firstOf(failed, UNITS_SHOWN)} failed`);
  return faults.length === 0 ? "" : `${DEGRADED}: ${faults.join("; ")}`;
}
