/**
 * Reads the database of a stopped node without leaving a trace: it creates no files next to the
 * database, takes no locks and does not disturb a running daemon.
 *
 * SQLite would create files next to a database in WAL mode, so a database that was not closed
 * properly is copied together with its WAL, and read from that copy. A change to the files during
 * the copy means that a daemon is writing to them.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { DATABASE_NAME } from "../../host/linux/database/port.ts";
import type { DamagedPart, VerifyReport } from "../../base/cluster/verify_report.ts";
import { readSeal, staleness } from "../../host/linux/database/generation_file.ts";
import { verifyFile } from "../../host/linux/database/verify.ts";
import { DatabaseView } from "../../host/linux/database/read_only.ts";
import { walFault } from "../../host/linux/database/wal_check.ts";
import { logEnd, readTailFile } from "./offline_log.ts";

/** Maximum number of attempts to copy a database that a daemon is writing to. */
const TRIES_MAX = 3;

/** The open database of a stopped node, or an open backup. */
export interface OpenFiles {
  readonly view: DatabaseView;
  /** Reasons why the files may lack the newest changes that the node wrote. */
  readonly faults: readonly string[];
  /**
   * Verifies all data, including SQLite's write-ahead log, the tail file, and the seal file, a
   * companion file that records the database's latest state so that a rollback can be detected.
   */
  verify(): VerifyReport;
  /** Closes the database, and deletes the copy of it if one was made. */
  close(): void;
}

/** Opens a state directory, or a single file: a database or a backup. Throws `node.bad-data`. */
export function openFiles(path: string): OpenFiles {
  let directory: string | null = null;
  const discard = () => {
    if (directory !== null) Deno.removeSync(directory, { recursive: true });
  };
  try {
    const whole = Deno.realPathSync(path);
    const database = Deno.statSync(whole).isDirectory ? `${whole}/${DATABASE_NAME}` : whole;
    Deno.statSync(database);
    const wal = `${database}-wal`;
    // The seal file records the database's latest state, and a running daemon updates it after its
    // commits. Read it before the database, or the database could appear to have been rolled back.
    // The same goes for the tail file.
    const seal = readSeal(database);
    const tail = readTailFile(database);
    if (isThere(wal)) directory = copyOf(database, wal);
    const place = directory === null ? database : `${directory}/${DATABASE_NAME}`;
    const view = DatabaseView.open(place, { immutable: directory === null });
    const state = view.sealedState;
    const old = typeof seal === "string"
      ? seal
      : seal === null || state === null
      ? null
      : staleness(seal, state);
    const { notShown, fault } = logEnd(view, tail);
    const damage = [walFault(place), old, fault].filter((why) => why !== null);
    return {
      view,
      // Log entries that have not been applied are normal after a crash, so they are not damage.
      faults: notShown === null ? damage : [...damage, notShown],
      verify: () => withFiles(verifyFile(place, { immutable: directory === null }), damage),
      close() {
        view.close();
        discard();
      },
    };
  } catch (error) {
    discard();
    if (error instanceof ProblemError) throw error;
    const why = error instanceof Deno.errors.NotFound
      ? "the path does not exist, or contains no config.db"
      : error instanceof Error
      ? error.message
      : String(error);
    throw new ProblemError("node.bad-data", `"${path}": ${why}`, { cause: error });
  }
}

/**
 * Extends a verification report with the errors in the database's companion files, which checking
 * its tables would not reveal.
 */
function withFiles(report: VerifyReport, faults: readonly string[]): VerifyReport {
  const damaged = faults.map((why): DamagedPart => ({ part: "file", at: null, why }));
  return {
    ...report,
    damaged: [...damaged, ...report.damaged],
    count: report.count + damaged.length,
  };
}

/**
 * Copies the database and its WAL, as they were at the same moment, to a private directory, and
 * returns the path of that directory.
 */
function copyOf(database: string, wal: string): string {
  const directory = Deno.makeTempDirSync({ prefix: "pentad-data-" });
  try {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const before = stampOf(database) + stampOf(wal);
      Deno.copyFileSync(database, `${directory}/${DATABASE_NAME}`);
      Deno.copyFileSync(wal, `${directory}/${DATABASE_NAME}-wal`);
      if (stampOf(database) + stampOf(wal) === before) return directory;
    }
    const why = `a daemon is writing to "${database}"; send the request to that daemon`;
    throw new ProblemError("node.bad-data", why);
  } catch (error) {
    Deno.removeSync(directory, { recursive: true });
    throw error;
  }
}

function stampOf(path: string): string {
  const { size, mtime, ino } = Deno.statSync(path);
  return `${size} ${mtime?.getTime()} ${ino};`;
}

function isThere(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
