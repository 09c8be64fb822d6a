/** What the tree says about a guest: where it is, which volumes move, and what forbids that. Pure. @module */
import { STORAGE_ID } from "../../../base/volumes/volume.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import {
  type Drive,
  findSetting,
  isDisc,
  isUnused,
  listDrives,
  nameProgram,
} from "../../../base/proxmox/drives.ts";
import {
  isOn,
  PLAIN_TYPES,
  sectionsOf,
  type Storage,
  STORAGES_FILE,
  storagesOf,
} from "../../../base/proxmox/storages.ts";
import { propertyIn } from "../../../base/text/property_string.ts";
import { DISK_LINKS } from "../../../ha/agents/vm/disk_links.ts";
import { definitionPath } from "../../../ha/agents/vm/vm.ts";
import { fileText } from "../../../ha/mod.ts";
import type { Ground } from "../../operation.ts";
import { listVolumes } from "../../volumes/stored.ts";

const NAMED_MAX = 12;

export type Direction = "protect" | "unprotect";

export interface Guest {
  readonly id: string;
  readonly kind: "vm" | "ct";
  readonly vmid: number;
  /** The node that has its definition. */
  readonly node: string;
  readonly direction: Direction;
}

export function buildRefusal(
  { direction }: Pick<Guest, "direction">,
  ...reasons: string[]
): ProblemError {
  const code = direction === "protect" ? "ha.cannot-protect" : "ha.cannot-unprotect";
  return new ProblemError(code, reasons.slice(0, NAMED_MAX).join("\n"));
}

export function findGuest(id: string, direction: Direction, { files, status }: Ground): Guest {
  const [kind, other] = id.startsWith("vm") ? ["vm", "ct"] as const : ["ct", "vm"] as const;
  const vmid = Number(id.slice("vm:".length));
  const findNode = (each: Guest["kind"]) =>
    status.nodes.find(({ name }) => files.read(definitionPath(name, vmid, each)) !== null)?.name;
  const node = findNode(kind);
  if (node !== undefined) return { id, kind, vmid, node, direction };
  const hint = findNode(other) === undefined
    ? "if Proxmox VE has it, run pentad adopt /etc/pve first"
    : `did you mean ${other}:${vmid}?`;
  throw buildRefusal({ direction }, `the cluster has no guest ${id}; ${hint}`);
}

export function readDefinition({ node, vmid, kind }: Guest, ground: Ground): string {
  return readText(definitionPath(node, vmid, kind), ground);
}

export function readStorages(ground: Ground): ReadonlyMap<string, Storage> {
  return storagesOf(readText(STORAGES_FILE, ground));
}

/** Proxmox VE's files need not be UTF-8. */
function readText(path: string, { files }: Ground): string {
  return fileText(files.read(path) ?? new Uint8Array(0)).text;
}

/** Returns the drives that have to move. Throws if one of them cannot. */
export function listMovingDrives(guest: Guest, ground: Ground): readonly Drive[] {
  const [text, storages] = [readDefinition(guest, ground), readStorages(ground)];
  const drives = listDrives(text);
  const moving = drives.filter(({ source, storage, value }) => {
    const isReplicated = STORAGE_ID.test(storage) || source.startsWith(`${DISK_LINKS}/`);
    if (guest.direction === "unprotect") return isReplicated;
    return !isReplicated && !storages.get(storage)?.isShared && !isOn(propertyIn(value, "shared"));
  }).filter((each) => each.snapshot === null || (each.storage !== "" && !isDisc(each)));
  const reasons = [
    ...listGuestFaults(guest, text),
    ...moving.flatMap((each) => findDriveFault(guest, each, storages) ?? []),
  ];
  if (reasons.length > 0) throw buildRefusal(guest, ...new Set(reasons));
  return moving;
}

/** Returns the replication jobs that have nothing left to copy once these drives have moved. */
export function listObsoleteJobs(
  guest: Guest,
  moving: readonly Drive[],
  ground: Ground,
): readonly string[] {
  const storages = readStorages(ground);
  const keepsZfsVolume = listDrives(readDefinition(guest, ground)).some(({ source, storage }) =>
    storages.get(storage)?.type === PLAIN_TYPES.zfs &&
    !moving.some((each) => each.source === source)
  );
  if (guest.direction === "unprotect" || keepsZfsVolume) return [];

  return sectionsOf(readText("replication.cfg", ground)).map(({ id }) => id)
    .filter((id) => id.startsWith(`${guest.vmid}-`));
}

export function isTemplate(guest: Guest, ground: Ground): boolean {
  return isOn(findSetting(readDefinition(guest, ground), "template"));
}

/** Returns what a move has left, as after a power cut. */
export function listStrayVolumes(guest: Guest, ground: Ground): readonly string[] {
  const text = readDefinition(guest, ground);
  const attached = listDrives(text).map(({ source }) => source);
  return (text === "" ? [] : listVolumes(ground.files)).map(({ volume }) => volume)
    .filter(({ name, remains }) => remains === null && name.startsWith(`vm-${guest.vmid}-disk-`))
    .map(({ storage, name }) => `${storage}:${name}`)
    .filter((each) => !attached.includes(each));
}

function listGuestFaults(guest: Guest, text: string): readonly string[] {
  const { id, vmid } = guest;
  const lock = findSetting(text, "lock");
  if (lock === "suspended") return [`${id} is hibernating; resume it first`];
  const unlock = `if there is none, run ${nameProgram(guest)} unlock ${vmid}`;
  return lock === null ? [] : [`${id} is locked (${lock}); wait for that task, or ${unlock}`];
}

function findDriveFault(
  guest: Guest,
  drive: Drive,
  storages: ReadonlyMap<string, Storage>,
): string | null {
  const { key, source, snapshot, storage } = drive;
  const run = (verb: string) => `${nameProgram(guest)} ${verb} ${guest.vmid}`;
  if (snapshot !== null) {
    return `Proxmox VE cannot move the snapshot "${snapshot}" to another storage; delete it with ` +
      `${run("delsnapshot")} ${snapshot}`;
  }
  if (drive.isPending) {
    return `${key} has a pending change; restart the guest, or run ${run("set")} --revert ${key}`;
  }
  if (isDisc(drive)) {
    return `the disc ${source} ties it to its storage; eject it with ${
      run("set")
    } --${key} none,media=cdrom`;
  }
  if (source.startsWith(`${DISK_LINKS}/`)) {
    return `${key} is ${source}, which works only in HA; copy it to a volume with dd, and detach it`;
  }
  if (storage === "") {
    return `${key} is the host's own ${source}; put its data on a volume, or add shared=1 if all ` +
      "hosts see the same data there";
  }
  if (!storages.has(storage)) return `the storage of ${source} is not defined`;
  if (key === "vmstate" || (guest.kind === "ct" && isUnused(drive))) {
    return `Proxmox VE cannot move ${key} (${source}); put it to use, or destroy it with ` +
      `${run("set")} --delete ${key}`;
  }
  const canBeSized = storages.get(storage)?.type === PLAIN_TYPES.zfs;
  return !canBeSized && /^0[KMGT]?$/.test(propertyIn(drive.value, "size") ?? "")
    ? `${key} has no size, which a thin volume needs; restore a backup of the guest with one`
    : null;
}
