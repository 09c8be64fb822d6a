/** The settings of a service's backups in words, for `backup show` and `backup set`. Pure. @module */
import { formatBytes } from "../size.ts";
import { counted } from "../text/counted.ts";
import { maskSecrets } from "../text/secrets.ts";
import type { BackupConfig, BackupSettings } from "./config.ts";

const UNITS_S = { day: 86_400, hour: 3600, minute: 60, second: 1 } as const;

export function describeSettings(
  { everyS, at, keep, bandwidth, trialEveryS }: BackupSettings,
): Readonly<Record<"schedule" | "retention" | "bandwidth" | "trials", string>> {
  return {
    schedule: `every ${formatInterval(everyS)}, counted from ${at}`,
    retention: keep ? `${keep.daily} daily, ${keep.weekly} weekly, ${keep.monthly} monthly` : "all",
    bandwidth: bandwidth === null ? "no limit" : `${formatBytes(bandwidth)}/s`,
    trials: trialEveryS === null ? "off" : `every ${formatInterval(trialEveryS)}`,
  };
}

/** Returns what differs, each as the object of "set", such as `the trials to off (was: every day)`. */
export function listChanges(before: BackupConfig | null, after: BackupConfig): string[] {
  const old = before && describeConfig(before);
  const changes = Object.entries(describeConfig(after))
    .filter(([noun, text]) => old?.[noun] !== text)
    .map(([noun, text]) => `the ${noun} to ${text}${old ? ` (was: ${old[noun]})` : ""}`);
  if (before === null) return changes;

  const { password, variables = {} } = before.repository;
  if (password !== after.repository.password) changes.push("another password");
  if (JSON.stringify(variables) !== JSON.stringify(after.repository.variables ?? {})) {
    changes.push("other variables");
  }
  return changes;
}

function describeConfig({ repository, settings }: BackupConfig): Readonly<Record<string, string>> {
  return { repository: maskSecrets(repository.location), ...describeSettings(settings) };
}

function formatInterval(seconds: number): string {
  const [unit = "", size = 1] = Object.entries(UNITS_S).find(([, each]) => seconds % each === 0) ??
    [];
  return seconds === size ? unit : counted(seconds / size, unit);
}
