/**
 * A Worker that answers one query about the history or the hardware, or makes or restores one backup,
 * and is then terminated. Long operations (comparing trees, copying the database) delay neither heartbeats nor
 * commits, because this Worker reads the file in parallel with the database's own Worker.
 *
 * @module
 */
import { answerProbe } from "../../base/build/probe.ts";
import { type Problem, problem, ProblemError } from "../../base/problem/problem.ts";
import { DatabaseView } from "../../host/linux/database/read_only.ts";
import { readPower } from "../../host/linux/system/power_counters.ts";
import { transactionDetail, treeDiff } from "./archive.ts";
import type { ArchiveAnswer, ArchiveRequest } from "./worker_messages.ts";
import { exportPieces } from "./archive_export.ts";
import { openFiles } from "./offline_files.ts";
import { resourceLog } from "./resource_log.ts";
import { pastEvents, pastSamples, pastTiming } from "../recorder/past_events.ts";
import { planUndo } from "./archive_undo.ts";
import { makeBackup } from "../backup/file.ts";
import { restoreBackup } from "../backup/restore.ts";

/** The parts of a dedicated Worker's global scope that are used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<ArchiveRequest>) => void) | null;
  postMessage(message: ArchiveAnswer, transfer?: Transferable[]): void;
}

const scope = globalThis as unknown as WorkerScope;
let pieces: Iterator<Uint8Array> | null = null;

scope.onmessage = ({ data }) => {
  try {
    const value = answer(data);
    const transfer = value instanceof Uint8Array && value.buffer instanceof ArrayBuffer
      ? [value.buffer]
      : [];
    scope.postMessage({ ok: true, value }, transfer);
  } catch (error) {
    scope.postMessage({ ok: false, problem: problemOf(error) });
  }
};

function answer(asked: ArchiveRequest): unknown {
  switch (asked.ask) {
    case "show":
      return reading(asked.what.database, (view) => {
        return transactionDetail(view, asked.what.txn, asked.what.spec);
      });
    case "diff":
      return reading(asked.what.database, (view) => treeDiff(view, asked.what));
    case "log": {
      const { database, ask, spec, isClosed } = asked.what;
      if (!isClosed) return reading(database, (view) => resourceLog(view, ask, spec));
      const files = openFiles(database);
      try {
        return resourceLog(files.view, ask, spec);
      } finally {
        files.close();
      }
    }
    case "events":
      return pastEvents(asked.what.state, asked.what.ask);
    case "samples":
      return pastSamples(asked.what.state, asked.what.ask);
    case "timing":
      return pastTiming(asked.what.state, asked.what.from);
    case "power":
      return readPower(asked.what);
    case "undo":
      return reading(asked.what.database, (view) => {
        return planUndo(view, asked.what.txn, asked.what.request);
      });
    case "backup":
      return makeBackup(asked.what);
    case "restore":
      return restoreBackup(asked.what);
    case "export":
      // Keep the database open until the Worker is terminated, because the remaining chunks of the
      // export are read from it.
      pieces = exportPieces(open(asked.what.database), asked.what.at);
      return nextPiece();
    case "next":
      return nextPiece();
  }
}

function nextPiece(): Uint8Array | null {
  const next = pieces?.next();
  return next === undefined || next.done === true ? null : next.value;
}

function open(path: string): DatabaseView {
  return DatabaseView.open(path, { immutable: false });
}

function reading<T>(path: string, use: (view: DatabaseView) => T): T {
  const view = open(path);
  try {
    return use(view);
  } finally {
    view.close();
  }
}

/**
 * Returns the problem to report for an error. If the database is unreadable, the problem lies with
 * this node, not with the request.
 */
function problemOf(error: unknown): Problem {
  if (error instanceof ProblemError) return error.problem;
  return problem("config.no-history", error instanceof Error ? error.message : String(error));
}

answerProbe();
