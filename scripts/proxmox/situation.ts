/**
 * What the next command is drawn from. It is read from the guests' definitions, so there is no model
 * of Proxmox VE that could be wrong. Pure.
 *
 * @module
 */
import { findSetting, listDrives } from "../../mod/base/proxmox/drives.ts";
import type { Twins } from "./cluster.ts";
import type { Guest } from "./guests.ts";
import { volumeOf } from "./observation.ts";
import { listCurrentDrives } from "./writes.ts";

/** This pair has volumes but no guests, as with Kubernetes' driver. */
export const SPARE_PAIR = 0;

/** Two guests that have had the same commands. */
export interface Pair {
  readonly number: number;
  readonly kind: Guest["kind"];
  readonly guests: Twins<Guest>;
  /** The candidate's node. */
  readonly node: string;
  readonly isInHa: boolean;
  readonly isRunning: boolean;
  /** False for a template. */
  readonly isStopped: boolean;
  readonly isTemplate: boolean;
  /** True if it attaches a volume with another VMID, if only in a snapshot. */
  readonly isBorrowing: boolean;
  /** True if another guest attaches one of its volumes, or is a linked clone on ZFS. */
  readonly hasDependents: boolean;
  /** The keys of its disks, beginning with the one that it boots from. */
  readonly disks: readonly string[];
  readonly firmware: readonly string[];
  readonly unused: readonly string[];
  readonly freeKey: string;
  /** The oldest comes first. */
  readonly snapshots: readonly string[];
}

export interface Backup extends Pick<Pair, "number" | "kind" | "node"> {
  /** True once its guest has been destroyed. */
  readonly isOrphan: boolean;
}

export interface Situation {
  /** The number of the step. */
  readonly number: number;
  /** The nodes that have power. Only their pairs and backups are listed. */
  readonly nodes: readonly string[];
  readonly pairs: readonly Pair[];
  readonly backups: readonly Backup[];
  /** The names of {@link SPARE_PAIR}'s volumes, after the VMID. */
  readonly spares: readonly string[];
  readonly areSparesLent: boolean;
  /** Undefined if there are enough guests. */
  readonly freePair: number | undefined;
  readonly mayStart: boolean;
  readonly reference: string;
  /** True if the reference is on ZFS, which cannot do all that LVM can. */
  readonly isZfs: boolean;
  readonly folder: string;
  readonly template: string | undefined;
  readonly rootMib: number;
  pick<Item>(items: readonly Item[]): Item | undefined;
}

/** The words in which the commands of twins differ. */
export interface Twin {
  readonly program: string;
  readonly storage: string;
  readonly id: number;
  readonly newId: number;
  idOf(pair: number): number;
  volume(pair: Pair, key: string | undefined): string | undefined;
}

export interface Step {
  command(twin: Twin): string;
  /** The pairs that it changes, besides the one for which it was drawn. */
  readonly others?: readonly number[];
  /** Where the candidate's command must run, if it has no guest yet. */
  readonly node?: string | undefined;
  /** The node on which the candidate must end up. */
  readonly target?: string;
  /** The candidate must succeed, and still equal the reference, which gets no command. */
  readonly isCandidateOnly?: boolean;
  readonly needsHa?: boolean;
  readonly mustFail?: boolean;
  /** The candidate goes on counting during the command. */
  readonly underWrites?: boolean;
  /** It discards confirmed writes on purpose. */
  readonly rewinds?: boolean;
  readonly isBackup?: boolean;
}

export function describePair(number: number, guests: Twins<Guest>, all: readonly Guest[]): Pair {
  const { reference, candidate } = guests;
  const { kind, vmid, definition, isRunning } = reference;
  const listKeys = (keys: RegExp) => listCurrentDrives(reference, keys).map(({ key }) => key);
  const disks = [...listKeys(/^rootfs/), ...listKeys(/^(scsi|mp)/)];
  const keys = [1, 2, 3].map((index) => `${kind === "vm" ? "scsi" : "mp"}${index}`);
  const isTemplate = findSetting(definition, "template") === "1";
  return {
    number,
    kind,
    guests,
    node: candidate.node,
    isInHa: candidate.ha !== undefined,
    isRunning,
    isStopped: !isRunning && !isTemplate,
    isTemplate,
    isBorrowing: listDrives(definition).some((drive) => !volumeOf(drive).includes(`-${vmid}-`)),
    hasDependents: listDependents(vmid, all).length > 0,
    disks,
    firmware: listKeys(/^(efidisk|tpmstate)/),
    unused: listKeys(/^unused/),
    freeKey: keys.find((key) => !disks.includes(key)) ?? "",
    snapshots: [...definition.matchAll(/^\[([a-z]+(\d+))\]$/gm)]
      .sort((a, b) => Number(a[2]) - Number(b[2])).map(([, name = ""]) => name),
  };
}

/** Lists the other guests whose definitions name a volume with this VMID. */
export function listDependents(vmid: number, all: readonly Guest[]): Guest[] {
  return all.filter((guest) =>
    guest.vmid !== vmid &&
    listDrives(guest.definition).some(({ source }) => source.includes(`-${vmid}-`))
  );
}
