/**
 * After a failed `protect` on Proxmox VE, pentad keeps the container, locks it, and removes its network.
 * An administrator may unlock it, so pentad reuses it only if nobody has changed its definition. Pure.
 *
 * @module
 */
import { encodeText, toHex } from "../../../../base/codec/bytes.ts";
import { parseJson } from "../../../../base/codec/json.ts";
import { sha256 } from "../../../../base/codec/seal.ts";
import { findSetting, listDrives } from "../../../../base/proxmox/drives.ts";
import { isCopyOrigin, isSameMachine } from "../../../../base/server/kept_copy.ts";
import { formatBytes, parseSize } from "../../../../base/size.ts";
import { locateFile } from "../../../../base/stored/stored_file.ts";
import { TREE_FILES } from "../../../../base/stored/tree_files.ts";
import { findLeastSize } from "../../../abilities/places.ts";
import { resourceIn } from "../../../files/definitions.ts";
import type { Cluster, Ground } from "../../../operation.ts";
import { addNotes, type DiskPlan } from "../../plan.ts";
import { describeOrigin } from "../plan.ts";
import type { GuestServerPlan } from "../plan_types.ts";
import { type Definition, findDefinition, renderLocked } from "./definition.ts";

const KEPT_FORMAT = TREE_FILES.keptGuests.version;

/** Writes the definition of a container whose files the source has, and remembers it. */
export function keepGuest(plan: GuestServerPlan, definition: Definition, cluster: Cluster): void {
  const { vmid } = plan.service.details.guest;
  const origin = describeOrigin(plan);
  const kept = { version: KEPT_FORMAT, vmid, origin, hash: hash(definition.text) };
  cluster.files.write(locateKept(plan), `${JSON.stringify(kept)}\n`);
  leaveGuest(plan, definition, cluster);
}

/** Writes the definition of a container that no longer serves, and says how to delete it. */
export function leaveGuest(plan: GuestServerPlan, definition: Definition, cluster: Cluster): void {
  const { node, path, text } = definition;
  const { vmid } = plan.service.details.guest;
  cluster.files.write(path, text);
  cluster.note(
    `${node} keeps ${plan.service.resource} (${formatBytes(readRootSize(text))}), locked and ` +
      `without a network, until you run ${formatRemoval(vmid)} there`,
  );
}

/** Returns the plan with the kept container if that fits, or else with a note about it. */
export function planKeptGuest(plan: GuestServerPlan, cluster: Cluster): GuestServerPlan {
  const attempt = { id: cluster.now };
  const { vmid, origin } = readKept(plan, cluster);
  if (!Number.isSafeInteger(vmid) || !isCopyOrigin(origin)) return { ...plan, attempt };
  const renumbered = renumber(plan, vmid);
  const definition = findKeptGuest(renumbered, cluster);
  if (definition === null) return { ...plan, attempt };

  const keptSize = readRootSize(definition.text);
  const disk = plan.disk as DiskPlan;
  const isEnough = plan.request.size === undefined && findLeastSize(disk) <= keptSize;
  const sized = { ...renumbered, disk: { ...disk, size: isEnough ? keptSize : disk.size } };
  const isReusable = isSameMachine(origin, describeOrigin(plan)) &&
    definition.node === plan.source && hasSameRoot(definition.text, renderLocked(sized));
  if (isReusable) return { ...sized, attempt: { ...attempt, keptSize } };

  const note =
    `ct:${vmid} keeps an earlier copy, which has another source, host, size, storage or ` +
    `privileges; to delete it, run ${formatRemoval(vmid)} on ${definition.node}`;
  return addNotes({ ...plan, attempt }, [note]);
}

/** Returns the plan's container if it is a kept copy that nobody has touched. */
export function findKeptGuest(plan: GuestServerPlan, cluster: Ground): Definition | null {
  const definition = findDefinition(plan, cluster);
  if (definition === null || resourceIn(cluster, plan.service.resource) !== null) return null;
  return hash(definition.text) === readKept(plan, cluster).hash ? definition : null;
}

/** Returns the path of the file that remembers a server's kept container. */
export function locateKept({ service }: GuestServerPlan): string {
  return locateFile(TREE_FILES.keptGuests, service.name);
}

/** A file that is damaged, or of another version, only means that nothing is reused. */
function readKept(plan: GuestServerPlan, { files }: Ground) {
  const kept = Object(parseJson(files.text(locateKept(plan))));
  return kept.version === KEPT_FORMAT ? kept : {};
}

function renumber(plan: GuestServerPlan, vmid: number): GuestServerPlan {
  const guest = { ...plan.service.details.guest, vmid, volume: `vm-${vmid}-disk-0` };
  const details = { ...plan.service.details, guest };
  return { ...plan, service: { ...plan.service, resource: `ct:${vmid}`, details } };
}

/** A new definition would lose the snapshots and further volumes, and must map the same IDs. */
function hasSameRoot(kept: string, planned: string): boolean {
  if (listDrives(kept).length !== 1 || /^lxc\.idmap/m.test(kept)) return false;
  return ["rootfs", "unprivileged"].every((key) =>
    findSetting(kept, key) === findSetting(planned, key)
  );
}

function readRootSize(text: string): number {
  return parseSize(/\bsize=([^,]+)/.exec(findSetting(text, "rootfs") ?? "")?.[1] ?? "") ?? 0;
}

function formatRemoval(vmid: number): string {
  return `pct unlock ${vmid} && pct destroy ${vmid} --purge`;
}

function hash(text: string): string {
  return toHex(sha256(encodeText(text)));
}
