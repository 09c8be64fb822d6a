/** Passes the disks and databases of a dead member on to the host that replaces it. @module */
import type {
  DatabaseNeed,
  DiskNeed,
  HostNeed,
  ReplaceRequest,
} from "../../api/node/membership_node.ts";
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { parseHome, WITNESS_FILE } from "../../base/cluster/witness_home.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  engineOf,
  fileText,
  POSTGRESQL_DEFAULTS,
  readResources,
  recordOf,
  RESOURCES_FILE,
} from "../../ha/mod.ts";
import { DATABASE_KIND } from "../../operations/databases/kind.ts";
import { DISK_KIND } from "../../operations/disks/kind.ts";
import {
  type RecordChange,
  type RecordKind,
  type RecordTree,
  withSuccessor,
} from "../../operations/records.ts";
import { SCHEDULED_KIND } from "../../operations/scheduled/kind.ts";
import { diskBytes } from "../copies/growth/growth.ts";
import { SPARE, volumeBytes } from "../copies/volumes.ts";
import type { TreeParts } from "./edit_tree_file.ts";
import { changeRecords } from "./records.ts";
import { hasExternalMetadata } from "../../base/replication/in_place.ts";
import { needsEncryptedCopy } from "../../base/replication/storage_traits.ts";

/** Records that the next host with the member's name has empty copies. Throws if that is unsafe. */
export function passCopiesOn(parts: TreeParts, request: ReplaceRequest): Promise<void> {
  return changeRecords(parts, `a new host replaces ${request.name}`, () => plan(parts, request));
}

/** Returns what the new host needs. Throws whatever {@link passCopiesOn} would, and changes nothing. */
export function needsOfSuccessor(parts: TreeParts, request: ReplaceRequest): readonly HostNeed[] {
  const { config } = parts.runtime.node;
  const changed = new Map(plan(parts, request).map(({ path, bytes }) => [path, bytes]));
  const tree: RecordTree = {
    list: (folder) => config.list(folder),
    read: (path) => changed.get(path) ?? config.read(path),
  };
  const { name: node, places } = request;
  // The changed records no longer know the former copies.
  const encrypted = recordsOf(config, DISK_KIND, node)
    .filter(([, disk]) => needsEncryptedCopy(disk, node)).map(([name]) => name);
  const disks = disksOf(tree, node).map((need): DiskNeed =>
    encrypted.includes(need.name) ? { ...need, encrypted: true } : need
  );
  const stray = Object.keys(places).find((name) => !disks.some((disk) => disk.name === name));
  if (stray !== undefined) {
    throw new ProblemError("storage.no-disk", `"${node}" has no copy of a disk "${stray}"`);
  }
  const scheduled = recordsOf(tree, SCHEDULED_KIND, node)
    .map(([name, { path }]): HostNeed => ({ kind: "scheduled", name, path }));
  return [...disks, ...scheduled, ...databasesOf(tree, node), ...witnessIn(tree)];
}

function plan({ runtime }: TreeParts, { name, places }: ReplaceRequest): readonly RecordChange[] {
  const { spec, self, board, node } = runtime;
  const survivors = spec.members
    .filter(({ id }) => id === self || board.members.get(id)?.state === "online")
    .map((member) => member.name);
  if (survivors.includes(name)) {
    const why =
      `"${name}" is alive, and only a dead member can be replaced: switch it off for good`;
    throw new ProblemError("config.irreplaceable", why);
  }
  return withSuccessor(node.config, {
    node: name,
    now: Date.now(),
    survivors,
    places: new Map(Object.entries(places)),
    bytesOf: diskBytes,
  });
}

/** Returns the records of one kind that have a copy on `node`, with their names. */
function recordsOf<R>(
  tree: RecordTree,
  kind: RecordKind<R>,
  node: string,
): readonly (readonly [string, R])[] {
  return (tree.list(kind.folder) ?? []).flatMap(({ path }) => {
    const name = kind.nameAt(path);
    const record = kind.parse(tree.read(path) ?? new Uint8Array(0));
    const isHeld = name !== null && record !== null && kind.nodes(record).includes(node);
    return isHeld ? [[name, record] as const] : [];
  });
}

function disksOf(tree: RecordTree, node: string): readonly DiskNeed[] {
  return recordsOf(tree, DISK_KIND, node).map((
    [name, { devices, size, minor, addresses, inPlace, sectorBytes }],
  ) => ({
    kind: "disk",
    name,
    place: devices[node] ?? "",
    // A device of the former size has no more room than DRBD's metadata takes.
    bytes: size === null
      ? diskBytes(minor)
      : hasExternalMetadata(name, { inPlace }, devices[node] ?? "")
      ? size
      : volumeBytes(size),
    spare: SPARE,
    address: addresses[node] ?? null,
    ...sectorBytes !== undefined && { sector_bytes: sectorBytes },
  }));
}

function databasesOf(tree: RecordTree, node: string): readonly DatabaseNeed[] {
  const [file, record] = [RESOURCES_FILE, recordOf(RESOURCES_FILE)].map((path) => {
    const bytes = tree.read(path);
    return bytes === null ? null : fileText(bytes);
  });
  const { resources } = readResources(file ?? "", record?.text ?? null);
  return recordsOf(tree, DATABASE_KIND, node).flatMap(([name, { checks }]): DatabaseNeed[] => {
    const action = resources.get(databaseResource(name))?.action;
    const engine = action?.kind === "ocf" ? engineOf(action) : null;
    if (action?.kind !== "ocf" || engine === null) return [];
    const given = Object.entries(action.parameters)
      .filter(([key, value]) => value !== "" && !/pass/i.test(key));
    const defaults = engine === "postgresql" ? POSTGRESQL_DEFAULTS : {};
    const parameters = { ...defaults, ...Object.fromEntries(given) };
    const nodes = Object.keys(checks).filter((each) => each !== node);
    return [{ kind: "database", name, engine, nodes, parameters }];
  });
}

function witnessIn(tree: RecordTree): readonly HostNeed[] {
  const home = parseHome(decodeText(tree.read(WITNESS_FILE) ?? new Uint8Array(0)) ?? "");
  return "kind" in home && home.kind === "folder" ? [{ kind: "witness", path: home.path }] : [];
}
