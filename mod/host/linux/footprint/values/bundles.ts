/**
 * Thousands of accounts or certificates would not fit into a file of the tree, and would cost every
 * daemon time to parse. So the inspector compresses them, and only an inspector looks inside.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { deflateSync, inflateSync } from "node:zlib";
import type { Requirement } from "../../../../base/requirements/requirement.ts";

/** Up to here, a version that knows no bundles can check them all. */
const LOOSE_MAX = 240;
const UNPACKED_BYTES_MAX = 64 * 1024 ** 2;
const BULKY_KINDS = ["account", "password", "content", "file", "link"];

/** Replaces each kind that can be numerous with one bundle, if there are many requirements. */
export function packRequirements(all: readonly Requirement[]): readonly Requirement[] {
  if (all.length <= LOOSE_MAX) return all;
  const kinds = [...Map.groupBy(all, (need) => isBulky(need) ? need.kind : "")];
  return kinds.flatMap(([name, needs]): Requirement[] => {
    if (name === "") return needs;
    return [{ kind: "bundle", name, data: deflateSync(JSON.stringify(needs)).toString("base64") }];
  });
}

/** The service's own accounts stay loose, so that they are checked even if a bundle is too large. */
function isBulky(need: Requirement): boolean {
  if (need.kind === "setting") return ["hosts", "mode", "log"].includes(need.type);
  return BULKY_KINDS.includes(need.kind) && !("id" in need && Number(need.id) < 1000);
}

/** Throws if a bundle is damaged. */
export function unpackRequirements(all: readonly Requirement[]): Requirement[] {
  return all.flatMap((need) => {
    if (need.kind !== "bundle") return [need];
    const packed = Buffer.from(need.data, "base64");
    return JSON.parse(inflateSync(packed, { maxOutputLength: UNPACKED_BYTES_MAX }).toString());
  });
}
