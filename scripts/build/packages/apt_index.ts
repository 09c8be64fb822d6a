/**
 * Turns a directory of Debian packages into an apt repository by writing an index:
 * `deb [trusted=yes] https://SERVER/FOLDER ./`. A team that signs its repositories signs `Release`.
 *
 * @module
 */
import { gunzipSync } from "node:zlib";
import { untar } from "../../../mod/cli/bundle/tar.ts";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { checksum, gzipped } from "./content.ts";

/** Length of the header of an ar(5) entry, which holds the entry's name and length. */
const HEADER_BYTES = 60;
const MAGIC_BYTES = 8;
const CONTROL = "control.tar.gz";

/** A package file in the directory. */
export interface IndexedPackage {
  readonly name: string;
  readonly data: Uint8Array;
}

/** Returns the index files, keyed by name. */
export function aptIndex(
  packages: readonly IndexedPackage[],
  seconds: number,
): ReadonlyMap<string, Uint8Array> {
  const entries = packages.map(({ name, data }) => {
    const lines = [
      controlIn(data).trimEnd(),
      `Filename: ./${name}`,
      `Size: ${data.length}`,
      `SHA256: ${checksum("sha256", data)}`,
    ];
    return `${lines.join("\n")}\n`;
  });
  const list = encodeText(entries.join("\n"));
  const files = new Map([["Packages", list], ["Packages.gz", gzipped(list)]]);
  const sums = [...files].map(([name, data]) =>
    ` ${checksum("sha256", data)} ${data.length} ${name}\n`
  );
  const date = new Date(seconds * 1000).toUTCString().replace("GMT", "UTC");
  const release = `Origin: pentad\nLabel: pentad\nDate: ${date}\nSHA256:\n${sums.join("")}`;
  return new Map([...files, ["Release", encodeText(release)]]);
}

/** Returns a package's description. Throws an Error if the file is not a package. */
function controlIn(deb: Uint8Array): string {
  for (let at = MAGIC_BYTES; at + HEADER_BYTES <= deb.length;) {
    const header = decodeText(deb.subarray(at, at + HEADER_BYTES)) ?? "";
    const size = Number(header.slice(48, 58));
    const data = deb.subarray(at + HEADER_BYTES, at + HEADER_BYTES + size);
    if (header.startsWith(CONTROL)) {
      const files = untar(new Uint8Array(gunzipSync(data)));
      const control = files.find(({ path }) => path === "./control");
      if (control !== undefined) return decodeText(control.data) ?? "";
    }
    if (!Number.isSafeInteger(size)) break;
    at += HEADER_BYTES + size + size % 2;
  }
  throw new Error("The file is not a package for Debian");
}
