/** Judges whether a backup can replace a guest, by the room that each pool has without that guest. Pure. @module */
import { POOL_FULL_PERCENT, type PoolRoom } from "../../base/cluster/disk_facts.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isUnused, listDrives } from "../../base/proxmox/drives.ts";
import { isOn } from "../../base/proxmox/storages.ts";
import { formatBytes } from "../../base/size.ts";
import { propertyIn } from "../../base/text/property_string.ts";
import { definitionPath } from "../../ha/agents/vm/vm.ts";
import type { Draft } from "../draft.ts";

/** A pool that has less room than this share gets no new volume. */
const RESERVE = (100 - POOL_FULL_PERCENT) / 100;

/** Returns the IDs of the volumes that a restore deletes. A machine keeps those that it does not back up. */
export function listReplaced(files: Pick<Draft, "read">, node: string, vmid: number): string[] {
  const machine = files.read(definitionPath(node, vmid, "vm"));
  const bytes = machine ?? files.read(definitionPath(node, vmid, "ct"));
  const drives = listDrives((bytes && decodeText(bytes)) ?? "").filter((drive) =>
    machine === null || drive.key === "vmstate" ||
    (drive.snapshot === null && !isUnused(drive) && isOn(propertyIn(drive.value, "backup") ?? "1"))
  );
  const sources = new Set(drives.map(({ source }) => source));
  return [...sources].filter((source) => source.match(/[:/]\w+-(\d+)-[^/]*$/)?.[1] === `${vmid}`);
}

/** Throws unless the pool at `place` may take a backup whose data has up to so many `bytes`. */
export function requireRoom(place: string, pool: PoolRoom | null, bytes: number): void {
  const refusal = (why: string) =>
    new ProblemError("storage.restore-too-large", `the pool ${place} ${why}`);
  if (pool === null) throw refusal("cannot be measured");

  const room = Math.min(pool.size, pool.free + pool.held);
  if (room < bytes) {
    throw refusal(
      `would have room for ${formatBytes(room)} without the guest, ` +
        `but the backup may take up to ${formatBytes(bytes)}`,
    );
  }
  if (room <= RESERVE * pool.size) {
    throw refusal(`would be at least ${POOL_FULL_PERCENT} % full even without the guest`);
  }
}
