/**
 * The watchdog check of `pentad install`: reports the host's watchdog, or explains what happens
 * without one.
 *
 * @module
 */
import { watchdogHost } from "../../host/linux/system/checkup.ts";
import { loadSoftdog } from "../../host/linux/watchdog/softdog.ts";
import { rebootsAfterPanic } from "../../host/linux/watchdog/softdog_action.ts";
import { watchdogFinding } from "../check/host_findings.ts";
import type { Cli } from "../cli.ts";
import { readSettingsFile } from "../settings_file.ts";

/**
 * Loads the kernel's software watchdog if the host has no other watchdog and the settings allow it,
 * then reports which watchdog guards this node; with `dryRun`, only reports. After each boot, the
 * daemon loads the software watchdog again.
 */
export async function provideWatchdog(cli: Cli, path: string, dryRun: boolean): Promise<void> {
  // Ignore errors: the settings file may not exist yet, and the daemon will report it if it is
  // invalid.
  const settings = await readSettingsFile(cli.io, path).catch(() => null);
  if (settings === null && !dryRun) return;
  const { watchdog, softdog } = settings ?? { watchdog: "auto", softdog: true };
  let facts = watchdogHost("", settings ?? {});
  const isWanted = !dryRun && watchdog === "auto" && softdog && facts.watchdogs.length === 0;
  if (isWanted && facts.softdogRefusal === null) {
    const softdogRefusal = await loadSoftdog({ mayPanic: rebootsAfterPanic("") });
    facts = { ...watchdogHost("", settings ?? {}), softdogRefusal };
  }
  // `daemon: true`: if the watchdog is in use, assume that pentad is the program using it.
  const { what, fix } = watchdogFinding(facts, { watchdog, softdog, daemon: true });
  cli.print.note(`watchdog: ${what}${fix === "" ? "" : `; ${fix}`}`);
}
