/**
 * Creates this node's scheduled and on-demand backups, and reports the outcome of the last one.
 * Only a limited number of each kind is kept.
 *
 * @module
 */
import type { BackupReport } from "../../api/node/running_node.ts";
import type { Account } from "../../base/account.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { findStem } from "../../base/stored/stored_file.ts";
import type { BackupStatus } from "../../node/mod.ts";
import type { ArchivePool } from "../history/worker_pool.ts";
import { nextBackup } from "./schedule.ts";
import type { Recorder } from "../recorder/event_log.ts";
import type { Identity } from "../lifecycle/identity.ts";
import { withoutLease } from "../../host/linux/fs/lease_thread.ts";
import { listFolder, makeFolder, removePath } from "../../host/linux/fs/off_thread.ts";

/**
 * Subdirectory of the state directory for scheduled backups and for those requested without a path.
 */
export const BACKUP_DIRECTORY = findStem(STATE_FILES.configBackups);
const NAME = /^config-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z(-asked)?(-\d+)?\.db$/;
/**
 * Suffix in the file names of requested backups. They are counted separately, so that they never
 * displace scheduled ones.
 */
const ASKED = "-asked";
/**
 * Names of the files that an interrupted backup leaves behind. No other file in the backup
 * directory has such a name.
 */
const LEFTOVER = /^config-.*\.new(-journal)?$/;
/**
 * Maximum delay of the timer that waits for the next backup. Each time it fires, the remaining time
 * is computed again, because the system clock may have been changed.
 */
const LOOK_MS = 60_000;

/** What {@link Backups} needs from the daemon. */
export interface BackupParts {
  readonly settings: Pick<Settings, "state" | "backup">;
  /** Path of the live database. */
  readonly database: string;
  /**
   * Returns the data that makes this host a member. It is a function because that data includes the
   * cluster key, which can be renewed at run time.
   */
  readonly identity: () => Identity;
  readonly pool: ArchivePool;
  readonly recorder: Recorder;
  /** Resolves when all log entries applied so far are in the database file. */
  readonly flushed: () => Promise<void>;
}

/** Why a backup is made, and for whom. */
export interface BackupFor {
  readonly isScheduled?: boolean;
  /** The user who ran the backup command through sudo. */
  readonly sudoer?: Account | null;
}

/** Creates the backups of one member, on schedule and on request. */
export class Backups {
  readonly #parts: BackupParts;
  #since = Date.now();
  #last: { readonly at: number; readonly file: string } | null;
  #failed: { readonly at: number; readonly why: string } | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #busy: Promise<unknown> = Promise.resolve();
  #stopped = false;

  constructor(parts: BackupParts) {
    this.#parts = parts;
    this.#last = newest(this.#directory, namesAtStart(this.#directory));
    this.#arm();
  }

  /** Returns the backup section of `pentad status`. */
  status(): BackupStatus {
    const next = this.#next();
    return {
      state: this.#failed !== null ? "failed" : this.#last !== null ? "ok" : "none",
      at: this.#last === null ? null : new Date(this.#last.at).toISOString(),
      file: this.#last?.file ?? null,
      why: this.#failed?.why ?? null,
      next: next === null ? null : new Date(next).toISOString(),
    };
  }

  /**
   * Creates a backup now, at the path `file`, or in the directory of the scheduled backups if
   * `file` is null. Backups run one at a time.
   */
  make(file: string | null, whom: BackupFor = {}): Promise<BackupReport> {
    const made = this.#busy.then(() => this.#make(file, whom));
    this.#busy = made.catch(() => {});
    return made;
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  get #directory(): string {
    return `${this.#parts.settings.state}/${BACKUP_DIRECTORY}`;
  }

  #next(): number | null {
    const now = Date.now();
    // If the daemon's start time lies in the future, the clock was wrong at startup. Correct it, or
    // it would delay the first backup.
    this.#since = Math.min(this.#since, now);
    if (this.#failed !== null) {
      this.#failed = { ...this.#failed, at: Math.min(this.#failed.at, now) };
    }
    return nextBackup(this.#parts.settings.backup.when, {
      now,
      last: this.#last?.at ?? null,
      failed: this.#failed?.at ?? null,
      since: this.#since,
    });
  }

  #arm(): void {
    const next = this.#next();
    if (this.#stopped || next === null) return;
    const wait = Math.min(LOOK_MS, Math.max(0, next - Date.now()));
    this.#timer = setTimeout(() => this.#look(), wait);
  }

  async #look(): Promise<void> {
    if ((this.#next() ?? Infinity) <= Date.now()) {
      await this.make(null, { isScheduled: true }).catch(() => {});
    }
    this.#arm();
  }

  async #make(
    file: string | null,
    { isScheduled = false, sudoer = null }: BackupFor,
  ): Promise<BackupReport> {
    const { database, identity, pool, recorder, flushed } = this.#parts;
    const now = new Date();
    try {
      if (file === null) await makeFolder(this.#directory);
      const target = file ?? await freeName(this.#directory, now, isScheduled ? "" : ASKED);
      await flushed();
      const at = now.toISOString();
      const { bytes, applied } = await pool.ask("backup", {
        database,
        target,
        identity: identity(),
        at,
        sudoer,
      });
      if (file === null) {
        this.#last = { at: now.getTime(), file: target };
        this.#failed = null;
        await prune(this.#directory, this.#parts.settings.backup.keep, now);
      }
      this.#say(recorder, `backup=${target}, index=${applied}, ${bytes} bytes, verified`, null);
      return { file: target, bytes, txn_id: applied, at };
    } catch (error) {
      const problem = error instanceof ProblemError
        ? error
        : new ProblemError("config.backup-failed", String(error), { cause: error });
      // Show the failure in `pentad status` only if no target file was given. A caller that named a
      // file gets the error in the response.
      if (file === null) this.#failed = { at: Date.now(), why: problem.problem.why };
      if (!this.#stopped) this.#say(recorder, problem.message, problem.problem.code);
      throw problem;
    }
  }

  #say(recorder: Recorder, text: string, code: string | null): void {
    recorder.write({ stream: "config", text, routine: false, code });
  }
}

/** Like {@link names}, in the turn in which the node is created, before its first heartbeat. */
function namesAtStart(directory: string): readonly string[] {
  try {
    return withoutLease(() => [...Deno.readDirSync(directory)]).map(({ name }) => name).sort();
  } catch {
    return [];
  }
}

/** Returns the file names in a backup directory, oldest backup first. */
function names(directory: string): Promise<readonly string[]> {
  // If the directory is unreadable, the next backup reports the reason.
  return listFolder(directory).catch(() => []);
}

function newest(
  directory: string,
  all: readonly string[],
): { readonly at: number; readonly file: string } | null {
  const name = all.filter((each) => NAME.test(each)).at(-1);
  const [, year, month, day, hour, minute, second] = name === undefined
    ? []
    : NAME.exec(name) ?? [];
  if (name === undefined) return null;
  const at = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return Number.isNaN(at) ? null : { at, file: `${directory}/${name}` };
}

/**
 * Returns an unused path for a new backup. The file name contains the time, because copying a
 * backup resets its modification time.
 */
async function freeName(directory: string, now: Date, suffix: string): Promise<string> {
  const stamp = stampOf(now) + suffix;
  const taken = new Set(await names(directory));
  let name = `config-${stamp}.db`;
  for (let more = 1; taken.has(name); more++) name = `config-${stamp}-${more}.db`;
  return `${directory}/${name}`;
}

function stampOf(now: Date): string {
  return now.toISOString().replace(/[-:]/g, "").replace(/\.\d+/, "");
}

/**
 * Keeps the newest scheduled and the newest requested backups, and removes the leftovers of
 * interrupted ones. A backup dated in the future was made while the clock was wrong, so it counts
 * as older than the others.
 */
async function prune(directory: string, keep: number, now: Date): Promise<void> {
  const all = await names(directory);
  const present = `config-${stampOf(now)}~`;
  const ages = all.filter((name) => NAME.test(name));
  const ordered = [
    ...ages.filter((name) => name > present),
    ...ages.filter((name) => name <= present),
  ];
  const isAsked = (name: string) => name.includes(ASKED);
  const old = [ordered.filter(isAsked), ordered.filter((name) => !isAsked(name))]
    .flatMap((kind) => kind.slice(0, -keep));
  for (const name of [...old, ...all.filter((each) => LEFTOVER.test(each))]) {
    await removePath(`${directory}/${name}`);
  }
}
