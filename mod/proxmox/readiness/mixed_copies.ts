/**
 * A guest that `protect` has partly moved has current volumes on the other host, and older ones from
 * its replication job. Together they are a state that the guest never had, so it must not start there.
 *
 * @module
 */
import { PLAIN_TYPES } from "../../base/proxmox/storages.ts";
import { STORAGE_TYPE } from "../../base/volumes/volume.ts";
import type { GuestCheck } from "./guest_check.ts";
import type { Volume } from "./guest_needs.ts";
import { jobFor } from "./pve_settings.ts";

export function needCopiesOfOneAge(check: GuestCheck, volumes: readonly Volume[]): void {
  if (check.owner === check.node || jobFor(check.settings, check) === undefined) return;
  const types = volumes.filter(({ role }) => role === "data")
    .map(({ source }) => check.settings.storages.get(source.split(":")[0] ?? "")?.type);
  if (!types.includes(STORAGE_TYPE) || !types.includes(PLAIN_TYPES.zfs)) return;

  check.lacks({
    cause: "replica-missing",
    what: "the copies from its replication job are older than its other volumes",
    remedy: `run pentad protect ${check.subject.action.kind}:${check.vmid}`,
  });
}
