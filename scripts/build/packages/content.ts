/**
 * What the packages contain, and where: the same files as `pentad install` writes, at the places that
 * `packagedPlaces()` names.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import {
  PACKAGE_MARK,
  packagedPlaces,
  UNIT,
  WITNESS_UNIT,
} from "../../../mod/cli/install/places.ts";
import type { Paper } from "../papers.ts";

/** The name of the packages. */
export const NAME = "pentad";
export const SUMMARY = "high-availability cluster in one executable";
export const DESCRIPTION = [
  "pentad keeps the services of two or more plain Linux hosts running. If a",
  "host dies, another one first makes sure that it is really dead, and then",
  "takes over its services. It needs neither a third server nor shared disks.",
];
/** The maintainer of the packages; a distribution that builds them puts its own name here. */
export const MAINTAINER = "pentad maintainers <maintainers@users.noreply.github.com>";

/** What a package is made of. */
export interface PackageParts {
  readonly version: string;
  /** The architecture, as uname(1) names it. */
  readonly machine: string;
  /** The single executable. */
  readonly program: Uint8Array;
  readonly papers: readonly Paper[];
  /** The text of pentad's own licence. */
  readonly licence: string;
  /** The software that the executable contains. */
  readonly notices: readonly Notice[];
  /**
   * The timestamp of all files, in seconds since 1970, so that the same sources produce the same
   * package.
   */
  readonly seconds: number;
}

/** The licence of a piece of software. */
export interface Notice {
  readonly name: string;
  /** Its SPDX identifier. */
  readonly licence: string;
  readonly text: string;
}

/** All licences as one text. */
export function noticesOf({ licence, notices }: PackageParts): string {
  return [
    licence.trim(),
    ...notices.map(({ name, licence, text }) => `${name} (${licence})\n\n${text.trim()}`),
  ].join(`\n\n${"-".repeat(80)}\n\n`) + "\n";
}

/** A file of a package, by its absolute path. */
export interface PackageFile {
  readonly path: string;
  readonly data: Uint8Array;
  readonly mode: number;
}

/** The differences between distributions. */
const ZSH = { deb: "/usr/share/zsh/vendor-completions", rpm: "/usr/share/zsh/site-functions" };

const PLAIN = 0o644;

/** The files of a package, sorted by path. */
export function filesOf(kind: "deb" | "rpm", parts: PackageParts): readonly PackageFile[] {
  const places = packagedPlaces("");
  const { program, unit, witnessUnit, completion, man } = places;
  const plain = (path: string, text: string): PackageFile => ({
    ...{ path, data: encodeText(text), mode: PLAIN },
  });
  const folders: Readonly<Record<string, string>> = {
    "completions/bash/": completion.replace(/[^/]+$/, ""),
    "completions/zsh/": `${ZSH[kind]}/`,
    "completions/fish/": "/usr/share/fish/vendor_completions.d/",
  };
  const papers = parts.papers.flatMap(({ path, text }): PackageFile[] => {
    const page = /^man(\/man\d\/.*)$/.exec(path)?.[1];
    if (page !== undefined) {
      return [{ path: `${man}${page}.gz`, data: gzipped(text), mode: PLAIN }];
    }
    const folder = Object.keys(folders).find((each) => path.startsWith(each));
    if (folder === undefined) return [];
    return [plain(`${folders[folder]}${path.slice(folder.length)}`, text)];
  });
  return [
    { path: program, data: parts.program, mode: 0o755 },
    plain(unit, unitFor(UNIT, program)),
    plain(witnessUnit, unitFor(WITNESS_UNIT, program)),
    plain(PACKAGE_MARK, `${kind}\n`),
    ...papers,
  ].sort((a, b) => a.path < b.path ? -1 : 1);
}

/** The directories of these files that the package itself creates, parents first. */
export function foldersOf(files: readonly PackageFile[]): readonly string[] {
  const found = files.flatMap(({ path }) => {
    const names = path.split("/").slice(1, -1);
    return names.map((_, at) => `/${names.slice(0, at + 1).join("/")}`);
  });
  return [...new Set(found)].sort();
}

/** Returns a checksum in hexadecimal digits. */
export function checksum(algorithm: "md5" | "sha1" | "sha256", data: Uint8Array): string {
  return createHash(algorithm).update(data).digest("hex");
}

/** Compresses a text without storing a name or timestamp, as gzip -9n does. */
export function gzipped(data: string | Uint8Array, level = 9): Uint8Array {
  return new Uint8Array(gzipSync(data, { level }));
}

/** Returns the text of the systemd unit `unit`, changed to run the executable at `program`. */
function unitFor(unit: string, program: string): string {
  return unit.replace("/usr/local/bin/pentad", program);
}
