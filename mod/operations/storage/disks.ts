/** Compares the storage for the commands that add a disk, or move a copy or a link. Pure. @module */
import { hostOf } from "../../base/address.ts";
import { ANYWHERE, homeOf } from "../../base/cluster/disk_place.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  chooseSectorBytes,
  describeExposure,
  isExposureWaived,
  needsEncryptedCopy,
  PLAIN_LINK,
} from "../../base/replication/storage_traits.ts";
import { ask, type Asking } from "../calls.ts";
import type { Addresses } from "../links/search.ts";
import type { Cluster, Ground } from "../operation.ts";
import { compareEncryption, compareSectors } from "./comparison.ts";
import { inspectCopies, inspectLink } from "./questions.ts";

type Replicated = Pick<ReplicatedDisk, "nodes" | "addresses">;

/** Returns the sector size of a new disk, if it is known. Throws if one place has larger sectors. */
export function* planSectors(disk: ReplicatedDisk, ground: Ground): Asking<number | undefined> {
  const copies = yield* inspectCopies(disk.devices, { size: disk.size ?? 0 }, ground);
  const sectorBytes = chooseSectorBytes(Object.values(copies));
  const { lacks } = compareSectors(copies, sectorBytes, "--from NODE=PLACE");
  if (lacks.length > 0) throw new ProblemError("storage.no-copy", lacks.join("\n"));
  return sectorBytes;
}

/** The copy that `from` has in the record `before` is given up for one on `node`. */
export interface CopyReplacement {
  readonly name: string;
  readonly before: ReplicatedDisk;
  readonly after: ReplicatedDisk;
  readonly from: string;
  readonly node: string;
  readonly waivers: readonly string[] | undefined;
}

/** Returns the record to write. Throws if the new copy would be worse than the one that it replaces. */
export function* checkReplacement(
  { name, before, after, from, node, waivers }: CopyReplacement,
  cluster: Cluster,
): Asking<ReplicatedDisk> {
  const place = after.devices[node] ?? ANYWHERE;
  const isEncrypted = needsEncryptedCopy(before, from);
  const wish = { size: after.size ?? 0, prefersEncrypted: isEncrypted };
  // A volume of pentad's own may be gone, and is then created again in its group or directory.
  const copies = yield* inspectCopies({ [node]: homeOf(place, name) ?? place }, wish, cluster);

  const option = `${from === node ? "--on" : "--to"} ${node}=PLACE`;
  const sectors = compareSectors(copies, after.sectorBytes, option);
  const source = { subject: `the disk ${name}`, state: "encrypted", detail: "" } as const;
  const encryption = yield* compareEncryption({
    sources: isEncrypted ? [source] : [],
    copies,
    hosts: null,
    waivers,
    remedies: { copy: `name an encrypted place with ${option}`, link: "" },
  }, cluster);
  const lacks = [...sectors.lacks, ...encryption.lacks];
  if (lacks.length > 0) throw new ProblemError("storage.unfit-place", lacks.join("\n"));

  if (isEncrypted && from !== node) {
    yield* mustKeepLinkEncrypted({ subject: source.subject, before, after, waivers }, cluster);
  }
  for (const line of [...sectors.notes, ...encryption.notes]) cluster.note(line);
  if (!isEncrypted || place !== ANYWHERE) return after;
  return { ...after, devices: { ...after.devices, [node]: copies[node]?.place ?? place } };
}

/** Throws if encrypted data would leave an encrypted link for one that is not. */
export function* mustKeepLinkEncrypted(
  { subject, before, after, waivers }: {
    readonly subject: string;
    readonly before: Replicated;
    readonly after: Replicated;
    readonly waivers: readonly string[] | undefined;
  },
  ground: Ground,
): Asking<void> {
  if (isExposureWaived(PLAIN_LINK, waivers)) return;
  // A node that gives up its copy may be gone.
  const staying = before.nodes.filter((node) => after.nodes.includes(node));
  const present = yield* inspectLink(yield* findEnds(before), ground, staying);
  if (present.state === "plain") return;

  const exposure = describeExposure(yield* inspectLink(yield* findEnds(after), ground));
  if (exposure === null) return;
  throw new ProblemError(
    "storage.no-link",
    `${subject} is encrypted, but ${exposure}; connect the hosts with WireGuard ` +
      `(docs/reference/encryption.md); or accept that with --waive ${PLAIN_LINK}`,
  );
}

/** Returns the address that each node replicates from. A former member may have none. */
export function* findEnds({ nodes, addresses }: Replicated): Asking<Addresses> {
  const members = yield* ask("memberAddresses");
  return Object.fromEntries(nodes.flatMap((node) => {
    const peer = members.find(({ name }) => name === node)?.peer;
    const address = addresses[node] ?? (peer && hostOf(peer));
    return address === undefined ? [] : [[node, address]];
  }));
}
