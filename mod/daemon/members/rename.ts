/**
 * Changes the name or the addresses of a member. Files in the tree refer to a node by its name, so
 * a node can be renamed only if no file refers to it. A daemon takes its addresses from its own
 * settings, and reports them to the cluster itself.
 *
 * @module
 */
import { counted } from "../../base/text/counted.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import type { AddressChange, Addresses, ReaddressRequest } from "../../api/node/membership_node.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { diskAt, DISKS_FOLDER, parseDisk } from "../../base/cluster/replicated_disk.ts";
import {
  parseScheduled,
  SCHEDULED_FOLDER,
  scheduledAt,
} from "../../base/cluster/scheduled_copy.ts";
import { memberOf } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { FENCE_FILE, GROUPS_FILE, RULES_FILE } from "../../ha/mod.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Operation } from "../../streams.ts";
import type { NodeRequests } from "../requests.ts";

/** Maximum number of entries in a node's directory that are examined. */
const ENTRIES_MAX = 1000;
/** Maximum number of files that an error message names. */
const NAMED_MAX = 5;

/** The parts of a running member that are needed to change a name or addresses. */
export interface RenamingParts {
  readonly runtime: NodeRuntime;
  readonly member: NodeRequests;
}

/** Renames a member if nothing refers to its old name. */
export async function renameMember(
  { runtime, member }: RenamingParts,
  name: string,
  to: string,
): Promise<void> {
  // Apply all committed changes first, so that no recent reference to the old name is missed.
  await member.barrier();
  const node = member.idOf(name);
  const refuse = (why: string) => new ProblemError("config.rename-refused", why);
  const { out } = runtime.node.ha.view();
  const taken = runtime.spec.members.some((each) => each.name === to && each.id !== node) ||
    out.some((each) => each.name === to);
  if (taken) throw refuse(`a node named "${to}" already exists`);
  const [first] = references(runtime, node, name);
  if (first !== undefined) throw refuse(first);
  const folder = `nodes/${name}`;
  const found = below(member, folder);
  const files = found.filter(({ kind }) => kind === "file").map(({ path }) => path);
  if (files.length > 0) {
    const some = files.slice(0, NAMED_MAX).join(", ");
    throw refuse(
      `"${folder}" contains ${counted(files.length, "file")} (${some}): ` +
        "move its contents to another node first",
    );
  }
  if (name === to) return;
  await member.changeSpec({ change: "rename", node, name: to });
  await sweep(member, [{ path: folder }, ...found].map(({ path }) => path));
}

/** Lists everything in the cluster that refers to a node, as parts of an error message. */
function references({ node: { ha, config } }: NodeRuntime, node: NodeId, name: string): string[] {
  const busy = ha.view().resources.filter((each) => each.node === node && each.state !== "stopped");
  const found: string[] = [];
  if (busy.length > 0) {
    found.push(
      `"${name}" still has ${busy.map(({ id }) => id).join(", ")}: move these resources away first`,
    );
  }
  for (const path of [RULES_FILE, GROUPS_FILE, COMMANDS_FILE, FENCE_FILE]) {
    const text = decodeText(config.read(path) ?? new Uint8Array(0)) ?? "";
    const word = new RegExp(`(^|[\\s,])${name}($|[\\s,:])`, "m");
    if (word.test(text)) {
      found.push(`"${path}" contains the name "${name}": change that file first`);
    }
  }
  const disk = disksWith(config, name)[0];
  if (disk !== undefined) {
    found.push(`the disk ${disk} has a copy on "${name}": move that copy, or remove the disk`);
  }
  return found;
}

/** The names of the disks that have a copy on a node. */
export function disksWith(
  config: Pick<NodeRuntime["node"]["config"], "list" | "read">,
  node: string,
): readonly string[] {
  const paths = [DISKS_FOLDER, SCHEDULED_FOLDER].flatMap((folder) => config.list(folder) ?? []);
  return paths.flatMap(({ path }) => {
    const [name, bytes] = [diskAt(path) ?? scheduledAt(path), config.read(path)];
    if (name === null || bytes === null) return [];
    const nodes = diskAt(path) === null
      ? Object.keys(parseScheduled(bytes)?.snapshots ?? {})
      : parseDisk(bytes)?.nodes ?? [];
    return nodes.includes(node) ? [name] : [];
  });
}

interface Found {
  readonly path: string;
  readonly kind: "file" | "directory";
}

/** Returns all entries below a directory of the tree, each directory before its contents. */
function below(member: NodeRequests, folder: string): readonly Found[] {
  const found: Found[] = [];
  const walk = (path: string): void => {
    for (const entry of member.list(path) ?? []) {
      if (found.length >= ENTRIES_MAX) return;
      found.push({ path: entry.path, kind: entry.kind });
      if (entry.kind === "directory") walk(entry.path);
    }
  };
  walk(folder);
  return found;
}

/**
 * Removes directories that were empty when they were checked. They stay if anything has been put
 * into them since.
 */
async function sweep(member: NodeRequests, folders: readonly string[]): Promise<void> {
  const there = folders.filter((path) => member.entry(path) !== null);
  if (there.length === 0) return;
  const expect = there.map((path) => ({ path, version: member.entry(path)?.version ?? 0 }));
  const operations: Operation[] = there.toReversed().map((path) => ({ op: "rmdir", path }));
  await member.change({ expect, operations, author: "root", reason: "a member was renamed" });
}

/**
 * Tells the cluster the addresses of a member. The addresses of this node come from its settings.
 * For another node, the change is refused while it is online at its old addresses, because that
 * node would be cut off until it restarts at the new addresses; an administrator can accept that.
 */
export async function readdressMember(
  { runtime, member }: RenamingParts,
  own: Addresses,
  ask: ReaddressRequest | null,
): Promise<AddressChange> {
  const { spec, self, board } = runtime;
  const refuse = (why: string) => new ProblemError("config.readdress-refused", why);
  const node = ask === null ? self : member.idOf(ask.name);
  const known = memberOf(spec, node);
  if (known === undefined) throw refuse("this node was removed from the cluster");
  const { links, peer } = ask ?? own;
  const before = { links: known.links, peer: known.peer };
  const change = { node: known.name, before, after: { links, peer } };
  if (known.peer === peer && known.links.join() === links.join()) return change;
  const used = spec.members.find((each) =>
    each.id !== node &&
    (each.peer === peer || each.links.some((link) => links.includes(link)))
  );
  if (used !== undefined) throw refuse(`"${used.name}" already uses one of these addresses`);
  if (ask !== null && node === self) {
    throw refuse("this node's addresses come from its settings file");
  }
  if (ask?.acceptCutOff === false && board.members.get(node)?.state === "online") {
    const why =
      `"${known.name}" is online at its old addresses, and the change would cut it off until it ` +
      "restarts with the new ones; use --accept-risk=cut-off to allow that";
    throw refuse(why);
  }
  await member.changeSpec({ change: "readdress", node, links, peer });
  return change;
}
