/**
 * Remembers between passes what each directory of a copy holds: the listing of its original.
 *
 * A record is found by the version of the copy's directory, so it lapses if anybody else changes or
 * replaces that. A pass appends the records that it changes. While it runs, the file has another name,
 * so an interrupted pass leaves nothing to trust.
 *
 * @module
 */
import { basename } from "node:path";
import type { CopyPass } from "../../../../base/shell/data_verbs.ts";
import { syncDirectory } from "../../fs/atomic_write.ts";
import { bytesAt, folderOf, infoAt, isThere, linkAt } from "../../fs/files.ts";
import { removePath } from "../../fs/off_thread.ts";
import { mountBelow, readMounts } from "../../fuse/mountinfo.ts";
import { kernelBoot } from "../../process/proc.ts";
import { type ClockOffset, formatOffset, isSameOffset, parseOffset } from "./clock_offset.ts";
import { decodeName, encodeName } from "./libc.ts";
import type { Listing } from "./listing.ts";

const TITLE_BYTES_MAX = 96;

/** Holds the listings by the versions of their copies. */
export type Records = ReadonlyMap<string, Listing>;

/** What a stamp is valid for. */
export interface StampScope {
  readonly pass: CopyPass;
  /** From {@link identifySession}. */
  readonly session: string;
  /** As it was before the pass. */
  readonly clock: ClockOffset;
}

/**
 * Names the time for which the file system of a source has stayed mounted. A power cut can keep a
 * file's new data and lose its new times, and a replicated disk may have had one on the other host.
 */
export function identifySession(source: string): string {
  const { type, device } = mountBelow(readMounts(), source) ?? {};
  // A write to a mapped page changes no time there, so no pass may trust another.
  if (type === "tmpfs") return crypto.randomUUID();

  // ext4 and XFS get a new directory in sysfs each time, which further bind mounts leave alone.
  const link = linkAt(`/sys/dev/block/${device}`);
  const directory = link ? infoAt(`/sys/fs/${type}/${basename(link)}`) : null;
  return `${kernelBoot()}.${directory?.ino ?? 0}`;
}

/** Marks a pass as unfinished, and returns the records that it may trust. */
export async function takeStamp(stamp: string, scope: StampScope): Promise<Records> {
  const next = `${stamp}.next`;
  const records = parseStamp(isThere(next) ? null : bytesAt(stamp), scope);
  if (records.size > 0) await Deno.rename(stamp, next);
  else await removeStamp(stamp);
  syncDirectory(folderOf(stamp));
  return records;
}

/** Marks a pass as finished. What the records describe must be durable. */
export function returnStamp(stamp: string, scope: StampScope, changed: Records): void {
  const next = `${stamp}.next`;
  using file = Deno.openSync(next, { write: true, create: true, mode: 0o600 });
  const write = (bytes: Uint8Array) => {
    for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
  };

  write(encodeName(formatHeader(scope)));
  write(encodeName(formatOffset(scope.clock)));
  file.seekSync(0, Deno.SeekMode.End);
  for (const [version, listing] of changed) {
    write(encodeName(`${version} ${listing.length}`));
    write(listing);
  }
  file.syncSync();
  Deno.renameSync(next, stamp);
}

/** Deletes a stamp with the work files of any version, so that the next pass trusts nothing. */
export async function removeStamp(stamp: string): Promise<void> {
  for (const path of [stamp, `${stamp}.next`, `${stamp}.list`]) await removePath(path);
}

/**
 * Returns a text that is equally long for either pass. A stamp of version 2 vouches for files that
 * were still being written, so it counts as none.
 */
function formatHeader({ pass, session }: StampScope): string {
  return `pentad-stamp-3 ${session} ${pass}`;
}

/** After the last pass the service may have run on the copy, so only a repetition trusts that stamp. */
function parseStamp(bytes: Uint8Array<ArrayBuffer> | null, scope: StampScope): Records {
  const records = new Map<string, Listing>();
  const trusted = [formatHeader({ ...scope, pass: "live" }), formatHeader(scope)] as const;
  const { length } = trusted[0];
  if (bytes === null || !trusted.includes(decodeName(bytes.subarray(0, length)))) return records;

  const clockEnd = length + 1 + formatOffset(scope.clock).length;
  const clock = parseOffset(decodeName(bytes.subarray(length + 1, clockEnd)));
  if (!isSameOffset(clock, scope.clock)) return records;

  for (let at = clockEnd + 1; at < bytes.length;) {
    const title = /^(\S+) (\d+)\0/.exec(decodeName(bytes.subarray(at, at + TITLE_BYTES_MAX)));
    const [whole = "", version = "", size] = title ?? [];
    const start = at + whole.length;
    at = start + Number(size);
    if (title === null || at > bytes.length) return new Map();
    records.set(version, bytes.subarray(start, at));
  }
  return records;
}
