/** `storage link`: moves the replication of existing disks and databases to another link. Pure. @module */
import * as z from "zod";
import { databaseAt, databasePath, printDatabase } from "../../base/cluster/replicated_database.ts";
import { diskAt } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { DATABASES_FOLDER, DISKS_FOLDER } from "../../base/tree_paths.ts";
import { parseVolume, volumePath } from "../../base/volumes/volume.ts";
import { parseStatus, STATUS_FILE } from "../../ha/mod.ts";
import type { Asking } from "../calls.ts";
import { databaseIn } from "../databases/stored.ts";
import { diskIn, usage, writeDisk } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import { type Ground, operation } from "../operation.ts";
import { chooseLink, describeLink, type Link, type LinkRequest, linkText } from "./choice.ts";
import { whyUnaskable } from "./search.ts";
import { waiverList } from "../disks/definition.ts";
import { mustKeepLinkEncrypted } from "../storage/disks.ts";
import { isEncryptedData } from "../storage/encrypted_data.ts";

export interface Replicated {
  readonly kind: LinkRequest["kind"];
  readonly name: string;
}

export interface LinkChange extends Replicated {
  readonly link: Link;
}

export const STORAGE_LINK = operation({
  name: "storage link",
  method: "POST",
  path: "/v1/storage/link",
  summary: "Moves the replication of disks and databases to another interface or network",
  input: () => ({
    link: linkText(),
    names: z.array(z.string().max(64)).max(256).default([]).meta({
      description: "Disks and databases; by default, all",
    }),
    waive: waiverList(),
  }),
  result: () => z.strictObject({ changed: z.array(z.string()) }),
  problems: [
    "cli.usage",
    "ha.node-silent",
    "ha.no-database",
    "storage.no-disk",
    "storage.no-link",
    "storage.disk-used",
  ],
  subject: ({ link }) => link,
  locks: () => [],
  *begin({ link, names, waive }, cluster) {
    const all = listReplicated(cluster.files);
    const unknown = names.find((name) => !all.some((each) => each.name === name));
    if (unknown !== undefined) throw usage(`there is no replicated disk or database "${unknown}"`);
    const chosen = all.filter(({ name }) => names.length === 0 || names.includes(name));
    const changes = yield* planLinkChanges(chosen, { link, waive }, cluster);
    for (const change of changes) {
      writeLink(cluster.files, change);
      cluster.note(describeLinkChange(change));
    }
    if (changes.length === 0) cluster.note("nothing changes");
    return { result: { changed: changes.map(({ name }) => name) } };
  },
});

/** Leaves out what uses that link already. */
export function* planLinkChanges(
  chosen: readonly Replicated[],
  { link: wanted, waive }: { readonly link: string; readonly waive: readonly string[] | undefined },
  cluster: Ground,
): Asking<readonly LinkChange[]> {
  const { files } = cluster;
  const links = new Map<string, Link>();
  const changes: LinkChange[] = [];
  for (const { kind, name } of chosen) {
    const record = kind === "disk" ? diskIn(files, name) : databaseIn(files, name);
    const nodes = "nodes" in record ? record.nodes : Object.keys(record.checks);
    const key = [kind, ...nodes].join();
    const link = links.get(key) ?? (yield* chooseLink({ kind, nodes, link: wanted }, cluster));
    links.set(key, link);
    if (nodes.every((node) => record.addresses?.[node] === link.addresses[node])) continue;
    const obstacle = whyUnaskable(nodes, cluster);
    if (obstacle !== null) throw new ProblemError("storage.no-link", obstacle);
    if (kind === "disk") refuseMigration(files, name);
    if (isEncryptedData(files, kind, name)) {
      const before = { nodes, addresses: record.addresses ?? {} };
      const after = { nodes, addresses: link.addresses };
      const subject = `the ${kind} ${name}`;
      yield* mustKeepLinkEncrypted({ subject, before, after, waivers: waive }, cluster);
    }
    changes.push({ kind, name, link });
  }
  return changes;
}

export function writeLink(files: Draft, { kind, name, link: { addresses } }: LinkChange): void {
  if (kind === "disk") writeDisk(files, name, { ...diskIn(files, name), addresses });
  else files.write(databasePath(name), printDatabase({ ...databaseIn(files, name), addresses }));
}

export function describeLinkChange({ kind, name, link: { hosts } }: LinkChange): string {
  const [where] = describeLink({ hosts, addresses: hosts }, kind);
  return `the ${kind} ${name} reconnects, and its writes may wait for some seconds; ${where}`;
}

function listReplicated(files: Draft): Replicated[] {
  return [...files.list(DISKS_FOLDER), ...files.list(DATABASES_FOLDER)].flatMap(({ path }) => {
    const name = diskAt(path) ?? databaseAt(path);
    return name === null ? [] : [{ kind: diskAt(path) === null ? "database" : "disk", name }];
  });
}

/** During a live migration, a disk has two writers, which must stay connected. */
function refuseMigration(files: Draft, name: string): void {
  const read = (path: string) => files.read(path) ?? new Uint8Array(0);
  const isMigrating = parseVolume(read(volumePath(name)))?.claim ||
    parseStatus(read(STATUS_FILE))?.services.values().some(({ live }) => live !== undefined);
  if (!isMigrating) return;
  throw new ProblemError("storage.disk-used", "a guest is migrating; wait until it has arrived");
}
