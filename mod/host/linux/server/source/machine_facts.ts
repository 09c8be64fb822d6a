/** Reads the file systems, the network and the processes of a source. @module */
import {
  isLiteralPath,
  listPrivatePaths,
  MOUNT_COLUMNS,
  type MountSurvey,
  rebasePaths,
  surveyMounts,
} from "../../../../base/server/source/file_systems.ts";
import {
  CONFIGURATION_LINES,
  type Link,
  type NetworkFacts,
  parseLinks,
  parseRoutes,
} from "../../../../base/server/source/network.ts";
import type { Machine } from "./machine.ts";

/** In each file system of a node, this directory keeps what the way back has replaced. */
export const REPLACED = ".pentad-replaced";
export const NETWORK_CONFIGURATION = [
  ...["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf", "/etc/netplan"],
  ...["/etc/network/interfaces", "/etc/network/interfaces.d", "/etc/systemd/network"],
  "/etc/NetworkManager/system-connections",
];
const LIST_LOOP_FILES = ["sh", "-c", "cat /sys/block/loop*/loop/backing_file 2> /dev/null || :"];

export interface FileLayout extends MountSurvey {
  /** The paths that are copied in neither direction. */
  readonly excluded: readonly string[];
}

/** Returns what there is to copy. Swap files stay, and so do the files behind a node's disks. */
export async function readLayout(machine: Machine, isNode: boolean): Promise<FileLayout> {
  const mounts = await machine.run(["findmnt", "--json", "--list", "--output", MOUNT_COLUMNS]);
  const swaps = await machine.run(["swapon", "--show=NAME", "--noheadings"]);
  const loops = isNode ? await machine.run(LIST_LOOP_FILES) : "";
  const images = `${swaps}\n${loops}`.split("\n").map((line) => line.trim()).filter(isLiteralPath);
  return { ...surveyMounts(mounts, isNode), excluded: [...listPrivatePaths(isNode), ...images] };
}

/** Returns what the copy of one file system leaves out, as seen from its mount point. */
export function listExcluded({ fileSystems, excluded }: FileLayout, mount: string): string[] {
  const others = fileSystems.filter((other) => other !== mount);
  return [`/${REPLACED}`, ...rebasePaths([...excluded, ...others], mount)];
}

/** Returns a find(1) command for the working directory, less the excluded paths. */
export function findExcept(excluded: readonly string[], expression: readonly string[]): string[] {
  const pruned = excluded.flatMap((path) => {
    // Unlike that of rsync, the wildcard of find also matches a slash, so this limits the depth.
    const deeper = `.${"/*".repeat(path.split("/").length)}`;
    return ["-path", `.${path}`, "!", "-path", deeper, "-prune", "-o"];
  });
  return ["find", ".", "-ignore_readdir_race", ...pruned, ...expression];
}

/** Returns the interfaces with their addresses. */
export async function readLinks(machine: Machine): Promise<Link[]> {
  return parseLinks(await machine.run(["ip", "-json", "-details", "address"]));
}

/** Reads the network through root's own login, whose address tells which interface serves. */
export async function readNetwork(machine: Machine, isNode: boolean): Promise<NetworkFacts> {
  const defaultRoutes = [];
  for (const family of ["-4", "-6"]) {
    const { code, out } = await machine.attempt([
      "ip",
      "-json",
      family,
      "route",
      "show",
      "default",
    ]);
    if (code === 0) defaultRoutes.push(...parseRoutes(out));
  }

  const search = ["grep", "-RshiE", CONFIGURATION_LINES, ...NETWORK_CONFIGURATION];
  const { out: configuration } = await machine.attempt(search);
  const connection = isNode ? "" : await machine.run(["printenv", "SSH_CONNECTION"]);
  const reachedAt = isNode ? null : connection.split(" ")[2] ?? "";
  return { links: await readLinks(machine), defaultRoutes, configuration, reachedAt };
}

/** Returns the service or scope of each process, by its ID. */
export async function readProcessUnits(machine: Machine): Promise<Map<string, string>> {
  // grep fails if a control group vanishes meanwhile, so the first process vouches for the list.
  const search = ["grep", "-rs", "--include=cgroup.procs", "^[1-9]", "/sys/fs/cgroup"];
  const { out } = await machine.attempt(search);
  const lines = out.matchAll(/^.*?\/([\w:.@\\-]{1,247}\.(?:service|scope))\/.*:(\d+)$/gm);
  const units = new Map(lines.map(([, unit = "", pid = ""]) => [pid, unit]));
  if (!units.has("1")) throw new Error(`cannot list the processes of ${machine.name}`);
  return units;
}
