/** Looks up what this host has of some requirements. @module */
import { createHash } from "node:crypto";
import { encodeText, toHex } from "../../../base/codec/bytes.ts";
import { hmac } from "../../../base/codec/seal.ts";
import type { HostView } from "../../../base/requirements/compare.ts";
import { isWithin } from "../../../base/requirements/places.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { listed, type Shown } from "../../../base/requirements/unit_properties.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { listAccounts, readTable } from "./accounts.ts";
import { readDistribution } from "./distribution.ts";
import { cacheByFile, readLink, statFile } from "./files.ts";
import type { Packages } from "./packages.ts";
import { isPortTaken, listListeners } from "./sockets.ts";
import { nameUnit } from "./units.ts";

/** Of a larger file, the size and the beginning are compared. */
const HASHED_BYTES_MAX = 256 * 1024 ** 2;

const hashFile = cacheByFile((path) => {
  using file = Deno.openSync(path);
  const [hash, chunk] = [createHash("sha256"), new Uint8Array(64 * 1024)];
  for (let bytes = 0; bytes < HASHED_BYTES_MAX;) {
    const length = file.readSync(chunk);
    if (length === null) return hash.digest("hex");
    hash.update(chunk.subarray(0, length));
    bytes += length;
  }
  return hash.update(`${file.statSync().size}`).digest("hex");
});

/** Each host compiles other bytes from the same text, so a table that is up to date stands for that text. */
function findOrigin(path: string): string {
  const source = /^(\/etc\/.*)\.(db|cdb|lmdb)$/.exec(path)?.[1] ?? path;
  const [compiledAt, editedAt] = [statFile(path)?.mtime, statFile(source)?.mtime];
  return compiledAt && editedAt && compiledAt >= editedAt ? source : path;
}

export interface Tools {
  readonly packages: Packages;
  /** All nodes know it, but no reader of the record, who could otherwise guess a file's password. */
  readonly key: Uint8Array;
}

/** `units` are those that the requirements name. */
export async function viewHost(
  needs: readonly Requirement[],
  units: readonly Shown[],
  { packages, key }: Tools,
): Promise<HostView> {
  const has = (kind: Requirement["kind"]) => needs.some((need) => need.kind === kind);
  const installed = has("package") ? await packages.listInstalled() : null;
  const accounts = await listAccounts(needs.filter((need) => need.kind === "account"));
  // Otherwise the service itself has its ports.
  const isDown = units.every((unit) => /^(inactive|failed)$/.test(unit("ActiveState").join()));
  const listeners = has("port") && isDown ? await listListeners() : [];
  const mounts = readMounts();
  return {
    distribution: await readDistribution(),
    exists: (path) => statFile(path) !== null,
    digestFile: (path, like) => conceal(hashFile(findOrigin(path)), key, like),
    digestPassword(user, like) {
      const hash = readTable("shadow").find(([name]) => name === user)?.[1];
      return conceal(hash?.startsWith("$") ? hash : null, key, like);
    },
    findVersion: (name) => installed?.get(name)?.version ?? null,
    findAccount: (type, wanted) =>
      accounts.find((each) => each.type === type && [each.name, each.id].includes(wanted)) ?? null,
    listDropIns(name) {
      const unit = units.find((each) => nameUnit(each) === name);
      if (!unit?.("LoadState").includes("loaded")) return null;
      return listed(unit, "DropInPaths").filter((path) => !isWithin(path, "/run"));
    },
    readLink: (path) => readLink(path) || null,
    findMountSource: (path) => mountAt(mounts, path)?.source ?? null,
    isPortTaken: (name) => isPortTaken(listeners, name),
  };
}

/**
 * A digest begins with a tag of its key. While the cluster's key is renewed, digests cannot be
 * compared, and count as equal. One without a tag is for an operation with version 0.2.0.
 */
function conceal(hash: string | null, key: Uint8Array, like: string): string | null {
  if (hash === null || /^[0-9a-f]{64}$/.test(like)) return hash;
  const tag = `${toHex(hmac(key, encodeText("tag"))).slice(0, 8)}:`;
  if (like !== "" && !like.startsWith(tag)) return like;
  return tag + toHex(hmac(key, encodeText(hash))).slice(0, 24);
}
