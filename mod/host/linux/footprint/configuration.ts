/** What a service's units and configuration name. @module */
import { createHash } from "node:crypto";
import { findMentions, type Mentions } from "../../../base/requirements/mentions.ts";
import { isConfiguration } from "../../../base/requirements/places.ts";
import type { Shown } from "../../../base/requirements/unit_properties.ts";
import { readProcessFile } from "../data/processes.ts";
import { cacheByFile, readText, walkTree } from "./files.ts";

const ENTRIES_PER_DIRECTORY = 1000;
/** Copies that no program reads. What is available counts through the link that enables it. */
const UNUSED = /^\.git$|-available$|~$|\.(bak|old|orig|example|sample|proto|(dpkg|ucf)-\w+)$/;
/** Outside /etc, only the name tells configuration from data. */
const SETTINGS = /\.(cfg|cnf|conf|env|ini|properties|toml|ya?ml)$/;
const NAMING_PROPERTIES = ["Environment", "WorkingDirectory", "ReadWritePaths", "BindPaths"];
const COMMANDS = ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop", "ExecStopPost"];

export interface ScannedFile extends Mentions {
  readonly isScript: boolean;
  /** As dpkg records it. */
  readonly md5: string;
}

export const scanFile = cacheByFile((path): ScannedFile => {
  const text = readText(path);
  const md5 = createHash("md5").update(text).digest("hex");
  return { ...findMentions(text), isScript: text.startsWith("#!"), md5 };
});

export function isSettingsFile(path: string): boolean {
  return isConfiguration(path) || SETTINGS.test(path);
}

/** Returns the files of a directory that may hold configuration, and the links among them. */
export function listSettingsFiles(directory: string): readonly string[] {
  return [...walkTree(directory, ENTRIES_PER_DIRECTORY, UNUSED)]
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
