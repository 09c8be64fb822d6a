/** Compares the storages of a guest's volumes with the pool that is to replicate them. Pure. @module */
import { encodePoolStrictly } from "../../base/cluster/disk_place.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { sectionsOf, STORAGES_FILE } from "../../base/proxmox/storages.ts";
import {
  chooseSectorBytes,
  type EncryptionFinding,
  unknownBecause,
} from "../../base/replication/storage_traits.ts";
import type { Asking } from "../calls.ts";
import type { Ground } from "../operation.ts";
import { readStorages } from "../protect/guests/guest.ts";
import type { GuestPlan } from "../protect/guests/plan.ts";
import { compareEncryption, compareSectors } from "./comparison.ts";
import { inspectCopies, inspectSources } from "./questions.ts";

export const GUEST_REMEDIES = {
  copy: "give both hosts a thin pool on LUKS or an encrypted dataset, and name it with --place",
  link: "connect the hosts with WireGuard, and make that the migration network in datacenter.cfg",
} as const;

/** Returns lines for the plan. Throws if the volumes would lose their encryption, or their sectors. */
export function* compareGuestStorage(
  { guest, standby, link, moves }: GuestPlan,
  waivers: readonly string[] | undefined,
  ground: Ground,
): Asking<readonly string[]> {
  const [first] = moves;
  if (standby === null || first === undefined) return [];

  const sources: EncryptionFinding[] = [];
  for (const { source: subject } of moves) {
    const home = locateVolume(subject, ground);
    const [found] = yield* inspectSources(guest.node, home === null ? [] : [home], ground);
    sources.push({
      ...found ?? unknownBecause("pentad does not know that type of storage"),
      subject,
    });
  }

  const pool = encodePoolStrictly(first.target.pool);
  const copies = yield* inspectCopies({ [guest.node]: pool, [standby]: pool }, {}, ground);
  const hosts = link?.hosts ?? null;
  const comparison = { sources, copies, hosts, waivers, remedies: GUEST_REMEDIES };
  const encryption = yield* compareEncryption(comparison, ground);
  const sectors = compareSectors(copies, chooseSectorBytes(Object.values(copies)), "--place");

  const lacks = [...encryption.lacks, ...sectors.lacks];
  if (lacks.length > 0) throw new ProblemError("ha.hosts-unready", lacks.join("\n"));
  return encryption.notes;
}

/** Returns the directory, the dataset or the volume group that holds `STORAGE:VOLUME`. */
function locateVolume(volume: string, ground: Ground): string | null {
  const [id = "", name = ""] = volume.split(":");
  const storage = readStorages(ground).get(id);
  if (storage?.path) return `${storage.path}/images/${name}`;
  // The name of a linked clone begins with that of its base.
  if (storage?.pool) return `${storage.pool}/${name.split("/").at(-1)}`;

  const section = sectionsOf(ground.files.text(STORAGES_FILE)).find((each) => each.id === id);
  return new Map(section?.lines).get("vgname") ?? null;
}
