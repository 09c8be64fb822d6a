/** The paths that replicated disks and scheduled copies use on a host. @module */
import { ASK_COMMAND } from "../../base/cluster/replicated_disk.ts";
import type { Settings } from "../../base/settings.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { findStem } from "../../base/stored/stored_file.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { makeFolder, readSmallText, writeDurably } from "../../host/linux/fs/off_thread.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";
import { helperScript } from "./helper.ts";

export interface CopyPlaces {
  /**
   * Directory on a tmpfs for the queries to the daemon, its replies, and the files that record
   * whether each scheduled copy is primary or secondary.
   */
  readonly run: string;
  /** Directory that lists the disks of this host; it survives a reboot. See `marker.ts`. */
  readonly known: string;
  /** The helper program that queries the daemon. */
  readonly helper: string;
  /** Directory that resource drivers search first for commands. */
  readonly commands: string;
}

export function copyPlaces({ run, state }: Pick<Settings, "run" | "state">): CopyPlaces {
  return {
    run: `${run}/disks`,
    known: `${state}/${findStem(STATE_FILES.diskMarkers)}`,
    helper: `${state}/${STATE_FILES.drbdHelper.path}`,
    commands: runPaths(run).standIns,
  };
}

/** Creates the directories, and installs the helper program where resource drivers can find it. */
export async function installHelper({ run, known, helper, commands }: CopyPlaces): Promise<void> {
  await Promise.all([run, known, commands].map((path) => makeFolder(path)));
  await writeProgram(helper, helperScript(run, known));
  link(helper, `${commands}/${ASK_COMMAND}`);
}

/**
 * Installs a script. An identical existing file is left alone, because running shells may still be
 * reading it.
 */
export async function writeProgram(path: string, text: string): Promise<void> {
  if (await readSmallText(path) === text) return;
  await writeDurably(path, text, 0o700);
}

/** Creates a symbolic link in the run directory, unless it already exists. */
export function link(to: string, at: string): void {
  try {
    inMemory(at, () => Deno.symlinkSync(to, at));
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
  }
}
