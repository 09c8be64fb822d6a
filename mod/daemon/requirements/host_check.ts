/** Checks whether this host meets the requirements of a database. @module */
import { adviseInstall } from "../../base/platform/distribution.ts";
import { readDistribution } from "../../host/linux/footprint/distribution.ts";
import type { HostFinding } from "../../base/requirements/record.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import { statPath } from "../../host/linux/fs/off_thread.ts";
import { resultOf } from "../../host/linux/system/command.ts";
import type { Packages } from "../../host/linux/footprint/packages.ts";

export interface CheckedHost {
  readonly node: string;
  readonly packages: Packages;
}

/** Returns what the host lacks; null if it meets the requirement. */
export async function checkRequirement(
  need: Requirement,
  { node, packages }: CheckedHost,
): Promise<HostFinding | null> {
  switch (need.kind) {
    case "file":
      return await statPath(need.path) !== null ? null : {
        kind: "lack",
        key: `file:${need.path}`,
        what: `${need.usedBy} needs ${need.path}, which is missing on ${node}`,
        remedy: `on ${node}, install its package, or copy it with its owner and mode`,
      };
    case "locale":
      return await hasLocale(need.name) ? null : {
        kind: "lack",
        key: `locale:${need.name}`,
        what: `${need.usedBy} needs the locale ${need.name}, which is missing on ${node}`,
        remedy: `on ${node}, ${adviseInstall(await readDistribution(), ["locales-all"])}`,
      };
    case "package": {
      // A version with which the standby cannot keep up shows as a fault of its copy.
      const version = await packages.readVersion(need.name);
      return version === need.version ? null : {
        kind: "advice",
        key: `package:${need.name}`,
        what: `it runs with ${need.name} ${need.version}, but ${node} has ${version ?? "none"}`,
        remedy: "install the same version on all of its nodes",
      };
    }
    default:
      return null;
  }
}

/** True if this host has the locale. */
export async function hasLocale(name: string): Promise<boolean> {
  if (/^(C|POSIX|C\.utf-?8)$/i.test(name)) return true;
  const bounds = { limitMs: 60_000, bytesMax: 4096, env: { LC_ALL: name } };
  return (await resultOf(["locale"], bounds)).err === "";
}
