/**
 * Negotiates the features of the connection with the kernel at INIT.
 *
 * The writeback cache is not used: written data must have reached pentad by the time write(2)
 * returns, because close(2) commits that data as one transaction. EXPORT_SUPPORT is not used: an
 * NFS server would need it to look up inodes by number, which the mount does not support.
 *
 * @module
 */
import { INIT, MAJOR, MINOR, MINOR_MIN, PAGES_MAX, TRANSFER_BYTES_MAX } from "./constants.ts";
import type { FuseRequest } from "./requests.ts";

/** The INIT request, in which the kernel offers its features. */
export type InitRequest = Extract<FuseRequest, { call: "init" }>;

/** The content of the INIT reply. */
export interface Agreement {
  readonly minor: number;
  readonly maxReadahead: number;
  readonly flags: bigint;
  readonly maxWrite: number;
  readonly maxPages: number;
}

/** Features to enable if the kernel offers them. */
const WANTED = INIT.asyncRead | INIT.atomicTruncate | INIT.bigWrites | INIT.autoInvalidateData |
  INIT.readdirplus | INIT.readdirplusAuto | INIT.parallelDirectories | INIT.handleKillPrivileges |
  INIT.abortError | INIT.maxPages | INIT.cacheSymlinks | INIT.handleKillPrivilegesV2 |
  INIT.extended;

/** Maximum size of a WRITE without MAX_PAGES: 32 pages. */
const OLD_TRANSFER_BYTES_MAX = 32 * 4096;

/**
 * Chooses the features to use. Returns `older` for a kernel whose protocol is older than 7.31,
 * which is refused, and `newer` for a kernel that offers a later major version: it is told our
 * version, and sends INIT again.
 */
export function negotiate(
  offer: Pick<InitRequest, "major" | "minor" | "flags" | "maxReadahead">,
  locks: { readonly posix: boolean; readonly flock: boolean },
): Agreement | "older" | "newer" {
  if (offer.major > MAJOR) return "newer";
  if (offer.major < MAJOR || offer.minor < MINOR_MIN) return "older";
  const wanted = WANTED | (locks.posix ? INIT.posixLocks : 0n) |
    (locks.flock ? INIT.flockLocks : 0n);
  const flags = wanted & offer.flags;
  const many = (flags & INIT.maxPages) !== 0n;
  return {
    minor: Math.min(offer.minor, MINOR),
    maxReadahead: Math.min(offer.maxReadahead, TRANSFER_BYTES_MAX),
    flags,
    maxWrite: many ? TRANSFER_BYTES_MAX : OLD_TRANSFER_BYTES_MAX,
    maxPages: many ? PAGES_MAX : 0,
  };
}
