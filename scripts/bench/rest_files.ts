/** The definitions of the clusters whose cost at rest is measured. @module */
import { CHECKS_FILE, RESOURCES_FILE } from "../../mod/base/tree_paths.ts";
import { NOTIFICATIONS_FILE } from "../../mod/operations/files/notification_targets.ts";
import { RULES_FILE } from "../../mod/ha/rules/rules.ts";
import type { LocalCluster } from "../../tests/support/local_cluster.ts";

/** The text of each file, in the order in which they are written. */
export type Files = Readonly<Record<string, string>>;

const COMMAND = "command sleep 9000";
/** The mix repeats after this many resources. */
const BLOCK = 25;

function section(header: string, ...properties: readonly string[]): string {
  return `${header}\n${properties.map((line) => `\t${line}\n`).join("")}\n`;
}

function repeated(count: number, text: (at: number) => string, separator = ""): string {
  return Array.from({ length: count }, (_, at) => text(at)).join(separator);
}

/** Commands without a monitor. */
export function plainFiles(count: number): Files {
  return { [RESOURCES_FILE]: repeated(count, (at) => section(`exec: r${at}`, COMMAND)) };
}

/**
 * Of every 25 resources, one is an OCF agent, one has a monitor command, one a check of its own, one
 * runs on all nodes, one is stopped, and two form a group that needs a check of the node. The manager
 * also keeps watch for a notification target.
 */
export function mixedFiles(count: number, { folder }: Pick<LocalCluster, "folder">): Files {
  const resources = (at: number) =>
    section(`ocf: agent${at}`, "agent heartbeat:Dummy", `params state=${folder}/${at}.state`) +
    section(`exec: monitored${at}`, COMMAND, "monitor true") +
    section(`exec: everywhere${at}`, COMMAND, "instances all") +
    section(`exec: stopped${at}`, COMMAND, "state stopped") +
    repeated(BLOCK - 4, (place) => section(`exec: r${at}-${place}`, COMMAND));
  const rules = (at: number) => {
    const members = `resources exec:r${at}-0,exec:r${at}-1`;
    return section(`resource-affinity: group-g${at}`, members, "affinity positive") +
      section(`ordering: group-g${at}-order`, members, "strict 1");
  };
  const blocks = count / BLOCK;
  const groups = repeated(blocks, (at) => `g${at}`, ",");
  const checked = repeated(blocks, (at) => `exec:r${at}-2`, ",");
  return {
    [NOTIFICATIONS_FILE]: section("script: quiet", "command true"),
    [RESOURCES_FILE]: repeated(blocks, resources),
    [RULES_FILE]: repeated(blocks, rules),
    [CHECKS_FILE]: section("link: node", "interface lo", `groups ${groups}`) +
      section("link: own", "interface lo", `resources ${checked}`, "runs_on active"),
  };
}
