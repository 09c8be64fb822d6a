/** What a service's units and configuration name. @module */
import { createHash } from "node:crypto";
import { findMentions, type Mentions } from "../../../base/requirements/mentions.ts";
import { isConfiguration } from "../../../base/requirements/places.ts";
import type { Shown } from "../../../base/requirements/unit_properties.ts";
import { readProcessFile } from "../data/processes.ts";
import {
  cacheByFile,
  ENTRIES_MAX,
  type Entry,
  readHead,
  TEXT_BYTES_MAX,
  walkTree,
} from "./files.ts";

/** Outside /etc, a program keeps its settings near the top of its directory, in small files. */
const AMONG_DATA = { entries: 1000, bytes: 256 * 1024 } as const;
/** A file with a zero among this many bytes is no text. */
const PROBED_BYTES = 1024;
/** Copies that no program reads. What is available counts through the link that enables it. */
const UNUSED =
  /\/(\.git|node_modules)$|-available$|~$|\.(bak|old|orig|example|sample|proto|(dpkg|ucf)-\w+)$/;
/** Outside /etc, only the name tells configuration from data. */
const SETTINGS = /\.(cfg|cnf|conf|env|ini|properties|toml|ya?ml)$/;
/** These hold data as often as settings. */
const DOCUMENTS = /(\.(json|xml)|rc|\/(config|settings)[^/]*)$/;
const NAMING_PROPERTIES = [
  "Environment",
  "WorkingDirectory",
  "ReadWritePaths",
  "BindPaths",
  "BindReadOnlyPaths",
];
const COMMANDS = ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop", "ExecStopPost"];

export interface ScannedFile extends Mentions {
  readonly isScript: boolean;
  /** True if only its beginning was read. */
  readonly isCut: boolean;
  /** As dpkg records it. */
  readonly md5: string;
}

export const scanFile = cacheByFile((path): ScannedFile => {
  const { size } = Deno.statSync(path);
  const isText = !readHead(path, PROBED_BYTES).includes("\0");
  const text = isText ? readHead(path, Math.min(size, TEXT_BYTES_MAX)) : "";
  const isCut = isText && size > TEXT_BYTES_MAX;
  const md5 = createHash("md5").update(text).digest("hex");
  return { ...findMentions(text), isScript: text.startsWith("#!"), isCut, md5 };
});

export function isSettingsFile(path: string): boolean {
  return isConfiguration(path) || SETTINGS.test(path);
}

/** True if a file among a service's data could hold settings. */
export function mayHoldSettings({ path, info }: Entry): boolean {
  return info.isFile && info.size <= AMONG_DATA.bytes &&
    (SETTINGS.test(path) || DOCUMENTS.test(path));
}

/** Returns the entries of a directory among which configuration may be. */
export function walkSettings(directory: string): readonly Entry[] {
  const count = isConfiguration(directory) ? ENTRIES_MAX : AMONG_DATA.entries;
  return [...walkTree(directory, count, (path) => UNUSED.test(path))];
}

/** Returns the files of a directory that may hold configuration, and the links among them. */
export function listSettingsFiles(directory: string): readonly string[] {
  return walkSettings(directory)
    .filter(({ path, info }) => (info.isFile || info.isSymlink) && isSettingsFile(path))
    .map(({ path }) => path);
}

export function listCommandLines(unit: Shown): readonly string[] {
  return COMMANDS.flatMap(unit).map((each) =>
    /argv\[\]=(.*) ; ignore_errors=/.exec(each)?.[1] ?? ""
  );
}

/**
 * The running command line has what variables and wrapper scripts have added. But a process can rewrite
 * it, so only configuration is taken from there.
 */
export function scanUnit(unit: Shown): Mentions {
  const running = readProcessFile(Number(unit("MainPID")[0]), "cmdline").replaceAll("\0", "\n");
  const settings = findMentions(running).paths.filter((path) =>
    isConfiguration(path) && !path.includes("..")
  );
  const values = [...NAMING_PROPERTIES.flatMap(unit), ...settings].map((each) => `= ${each}`);
  return findMentions([...listCommandLines(unit), ...values].join("\n"));
}
