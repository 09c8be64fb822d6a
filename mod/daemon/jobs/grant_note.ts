/** The file in which the holder of a job's grant keeps its runs. It survives a reboot. @module */
import { type JobRecord, parseJobRecord } from "../../base/jobs/runs.ts";
import { nameJob } from "../../base/jobs/source.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { findStem } from "../../base/stored/stored_file.ts";
import {
  makeFolder,
  readSmallText,
  removePath,
  writeDurably,
} from "../../host/linux/fs/off_thread.ts";

const VERSION = STATE_FILES.jobRuns.version;
/** A file of the tree, and so a job's record, is never larger. */
const BYTES_MAX = 2 * 1024 ** 2;

/** The holder's version of a job's record, which is never older than the one in the tree. */
export interface GrantNote {
  /** The ID of the grant for which the note counts. */
  readonly id: string;
  /** Grows with each change, so that a note from a restored disk is seen to be outdated. */
  readonly serial: number;
  /** False from before the host proposes to give the grant back. */
  readonly isHeld: boolean;
  readonly record: JobRecord;
}

export interface GrantNoteFile {
  /** Returns null if the note is missing or damaged. */
  read(): Promise<GrantNote | null>;
  /** Returns once the note is on the disk. Null removes it. */
  write(note: GrantNote | null): Promise<void>;
}

/** Returns the note of one job in the state directory. */
export function openGrantNote(stateDirectory: string, source: string): GrantNoteFile {
  const folder = `${stateDirectory}/${findStem(STATE_FILES.jobRuns)}`;
  const path = `${folder}/${nameJob(source)}.json`;
  return {
    read: async () => parseGrantNote(await readSmallText(path, BYTES_MAX) ?? ""),
    async write(note) {
      if (note === null) return await removePath(path);
      await makeFolder(folder);
      await writeDurably(path, JSON.stringify({ version: VERSION, ...note }));
    },
  };
}

function parseGrantNote(text: string): GrantNote | null {
  try {
    const { version, id, serial, isHeld, record } = JSON.parse(text);
    if (version !== VERSION || typeof id !== "string" || !Number.isInteger(serial)) return null;
    return { id, serial, isHeld: isHeld === true, record: parseJobRecord(JSON.stringify(record)) };
  } catch {
    return null;
  }
}
