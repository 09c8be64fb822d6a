/**
 * The results of Proxmox VE's replication jobs. Only a guest's own node has them, and they matter
 * when that node is gone, so it keeps sending them to the others.
 *
 * @module
 */
import { bool, decode, encode, type Infer, list } from "../../base/codec/schema.ts";
import { struct, text, u32, u8 } from "../../base/codec/schema.ts";
import { isObject, parseJson } from "../../base/codec/json.ts";

export const STATE_FILE = "/var/lib/pve-manager/pve-replication-state.json";
/** Proxmox VE reads no more of it. */
export const STATE_BYTES_MAX = 1024 * 1024;

/** Follows the status store's frame. */
const VERSION = 81;
const [RESULTS_MAX, STORAGES_MAX, NAME_BYTES_MAX] = [4096, 32, 128];
const NAME = /^[\w.-]{1,128}$/;

const RESULT = struct({
  vmid: u32,
  target: text(NAME_BYTES_MAX),
  /** When the last successful run began, in seconds since 1970; 0 if there was none. */
  syncedAt: u32,
  isFailing: bool,
  storages: list(text(NAME_BYTES_MAX), STORAGES_MAX),
});
export type JobResult = Infer<typeof RESULT>;

const REPORT = struct({
  version: u8,
  /** By the sender's clock, in seconds since 1970. */
  at: u32,
  results: list(RESULT, RESULTS_MAX),
});
export type ReplicationReport = Omit<Infer<typeof REPORT>, "version">;

export function encodeReport(report: ReplicationReport): Uint8Array {
  return encode(REPORT, { version: VERSION, ...report });
}

/** Decodes untrusted bytes; returns null for an invalid frame or one of another type. */
export function decodeReport(input: Uint8Array): ReplicationReport | null {
  return input[0] === VERSION ? decode(REPORT, input) : null;
}

/** Reads {@link STATE_FILE}. One that is damaged vouches for no copy. */
export function readResults(content: string): readonly JobResult[] {
  return entriesOf(parseJson(content)).flatMap(([vmid, targets]) =>
    entriesOf(targets).flatMap(([name, state]): JobResult[] => {
      const target = name.replace(/^local\//, "");
      if (!/^\d{1,9}$/.test(vmid) || !NAME.test(target) || !isObject(state)) return [];
      const storages = Array.isArray(state.storeid_list) ? state.storeid_list.map(String) : [];
      return [{
        vmid: Number(vmid),
        target,
        syncedAt: /^\d{1,10}$/.test(String(state.last_sync)) ? Number(state.last_sync) >>> 0 : 0,
        isFailing: Number(state.fail_count) > 0,
        storages: storages.filter((each) => NAME.test(each)).slice(0, STORAGES_MAX),
      }];
    })
  ).slice(0, RESULTS_MAX);
}

function entriesOf(value: unknown): readonly [string, unknown][] {
  return isObject(value) ? Object.entries(value) : [];
}
