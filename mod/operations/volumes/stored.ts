/** The records of volumes in a draft. Pure. @module */
import {
  parseVolume,
  printVolume,
  type Volume,
  volumeAt,
  volumePath,
  VOLUMES_FOLDER,
} from "../../base/volumes/volume.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Draft } from "../draft.ts";
import type { RecordKind } from "../record_kind.ts";

/** The copies belong to the volume's disk, so this kind names no nodes. */
export const VOLUME_KIND: RecordKind<Volume> = {
  folder: VOLUMES_FOLDER,
  noun: "disk",
  nameAt: volumeAt,
  parse: parseVolume,
  print: printVolume,
  nodes: () => [],
  current: () => [],
  whyNeeded: () => null,
  withoutNode: (volume) => volume,
  withSuccessor: (volume) => volume,
  // Carried out again, an old order to roll back or to delete would destroy newer data.
  afterRestore: (volume) => ({
    ...volume,
    snapshots: volume.snapshots.filter(({ state }) => state === "complete"),
    claim: null,
    origin: undefined,
    rollback: null,
    residue: undefined,
    isRestored: true,
    remains: volume.remains && {},
  }),
  howToRefill: () => "restore its guest from a backup",
  revived: () => [],
};

/** Returns null if the disk is no volume, or the record is damaged. */
export function readVolume(files: Pick<Draft, "read">, disk: string): Volume | null {
  const bytes = files.read(volumePath(disk));
  return bytes && parseVolume(bytes);
}

export interface StoredVolume {
  readonly disk: string;
  readonly volume: Volume;
}

/** Includes the deleted volumes of which a copy is left. */
export function listVolumes(files: Draft): readonly StoredVolume[] {
  return files.list(VOLUMES_FOLDER).flatMap(({ path }) => {
    const disk = volumeAt(path) ?? "";
    const volume = readVolume(files, disk);
    return volume === null ? [] : [{ disk, volume }];
  });
}

/** Throws if the disk belongs to a volume, which only Proxmox VE may resize or remove. */
export function refuseVolume(files: Pick<Draft, "read">, disk: string, verb: string): void {
  const volume = readVolume(files, disk);
  if (volume === null || volume.remains !== null) return;
  const why = `the disk is the volume ${volume.storage}:${volume.name}; ${verb} it in Proxmox VE`;
  throw new ProblemError("storage.volume-busy", why);
}
