/**
 * Serves the node API from the files of a stopped node: reading works, everything else is refused.
 * With `pentad --data DIR`, the command line sends its requests here instead of to a daemon.
 *
 * @module
 */
import { createApp } from "../../api/app.ts";
import { contentsIn, streamItems } from "../../api/http/listing.ts";
import type {
  ContentRequest,
  HistoryList,
  HistoryPageRequest,
  PastEvents,
  PastEventsRequest,
  ResourceLog,
  ResourceLogRequest,
  RunningNode,
  TransactionDetail,
  TreeContent,
  TreeDiff,
  TreeEntry,
} from "../../api/node/running_node.ts";
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import { nodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { VerifyReport } from "../../base/cluster/verify_report.ts";
import { type Point, Tree } from "../../config/mod.ts";
import { HISTORY_LIMITS } from "../../host/linux/database/history.ts";
import type { DatabaseView } from "../../host/linux/database/read_only.ts";
import type { StoredRow } from "../../host/ports.ts";
import { historyList, specIn, transactionDetail, treeDiff } from "./archive.ts";
import { exportPieces } from "./archive_export.ts";
import { resourceLog } from "./resource_log.ts";
import { openFiles } from "./offline_files.ts";
import { infoAt } from "../../host/linux/fs/files.ts";
import { unreportedEnd } from "../incarnation/record.ts";
import { type ProvenTiming, provenTiming } from "../../explain/mod.ts";
import { pastEvents, pastSamples, pastTiming } from "../recorder/past_events.ts";

/** Answers requests from files instead of a daemon. */
export interface Offline {
  /** Reasons why the files may lack the newest changes that the node wrote. */
  readonly faults: readonly string[];
  /** The cluster's timing profile; null if the files do not name one. */
  readonly profile: string | null;
  fetch(request: Request): Promise<Response>;
  close(): void;
}

/** Opens a state directory or a backup file. Throws `node.bad-data`. */
export function openOffline(path: string): Offline {
  const files = openFiles(path);
  const state = infoAt(path)?.isDirectory === true ? path : null;
  const node = new OfflineNode(files.view, () => files.verify(), state);
  const app = createApp(node);
  return {
    faults: files.faults,
    profile: node.profile,
    fetch: (request) => Promise.resolve(app.fetch(request)),
    close: () => files.close(),
  };
}

/** A node that only answers read requests, from a database file. */
export class OfflineNode implements RunningNode {
  readonly #view: DatabaseView;
  readonly #spec: ClusterSpec | null;
  readonly #verify: () => VerifyReport;
  readonly #state: string | null;
  #tree: Tree | null = null;

  /** `state` is the state directory; null for a backup, which contains no events. */
  constructor(view: DatabaseView, verify: () => VerifyReport, state: string | null = null) {
    this.#state = state;
    this.#view = view;
    this.#verify = verify;
    this.#spec = damaged(() => specIn(view))?.spec ?? null;
  }

  get profile(): string | null {
    return this.#spec?.profile ?? null;
  }

  entry(path: string): TreeEntry | null {
    const row = this.#now().find(path);
    return row === null ? null : this.#entryOf(path, row);
  }

  read(path: string): Uint8Array | null {
    const row = this.#now().find(path);
    return row?.kind === "file" ? row.data : null;
  }

  readonly mayArm = refused;

  contents(asks: readonly ContentRequest[]): Promise<readonly TreeContent[]> {
    return answered(() => contentsIn(this, asks));
  }

  listing(path: string): Promise<ReadableStream<Uint8Array> | null> {
    const prefix = path === "" ? "" : `${path}/`;
    return answered(() => {
      const rows = this.#now().children(path);
      return rows && streamItems(rows.map((row) => this.#entryOf(prefix + row.name, row)));
    });
  }

  history(ask: HistoryPageRequest): Promise<HistoryList> {
    return answered(() => historyList(this.#view, ask, HISTORY_LIMITS));
  }

  transaction(txn: number): Promise<TransactionDetail> {
    return answered(() => transactionDetail(this.#view, txn, this.#spec));
  }

  diff(from: Point, to: Point, path: string | null): Promise<TreeDiff> {
    return answered(() => treeDiff(this.#view, { from, to, path }));
  }

  resourceLog(ask: ResourceLogRequest): Promise<ResourceLog> {
    return answered(() => resourceLog(this.#view, ask, this.#spec));
  }

  pastEvents(ask: PastEventsRequest): Promise<PastEvents> {
    const state = this.#state;
    return answered(() => {
      if (state === null) return { events: [], more: false };
      const past = pastEvents(state, ask);
      const end = unreportedEnd(state);
      if (end === null) return past;
      const seq = (past.events.at(-1)?.seq ?? 0) + 1;
      return { ...past, events: [...past.events, { ...end, seq }] };
    });
  }

  readonly samples: RunningNode["samples"] = (ask) => {
    const state = this.#state;
    return answered(() => state === null ? [] : pastSamples(state, ask));
  };

  provenTiming(from: number): Promise<ProvenTiming> {
    const state = this.#state;
    return answered(() => state === null ? provenTiming([]) : pastTiming(state, from));
  }

  exportTree(at: Point): Promise<ReadableStream<Uint8Array>> {
    return answered(() => {
      const pieces = exportPieces(this.#view, at);
      // Produce the first chunk of the export here, so that any error is thrown before the response
      // begins.
      let next = pieces.next();
      return new ReadableStream<Uint8Array>({
        pull(controller) {
          if (next.done === true) return controller.close();
          controller.enqueue(next.value);
          next = pieces.next();
        },
      }, { highWaterMark: 0 });
    });
  }

  verify(): Promise<VerifyReport> {
    return answered(() => this.#verify());
  }

  applied(): number {
    return this.#view.meta.applied;
  }

  readonly capture = refuse;
  readonly overview = refuse;
  readonly resources = refuse;
  readonly resource = refuse;
  readonly stamp = refuse;
  readonly resourcesStamp = refuse;
  readonly streamView = refuse;
  readonly timing = refuse;
  readonly resourceOutput = refused;
  readonly callMember = refused;
  readonly prepareContainer = refused;
  readonly lookAtHost = refused;
  readonly runOnHost = refused;
  readonly askInspector = refused;
  readonly callVolume = refused;
  readonly listSnapshots = refused;
  readonly changeSnapshots = refused;
  readonly expectService = refused;
  readonly checkAddress = refused;
  readonly simulate = refused;
  readonly switchPower = refused;
  readonly undo = refused;
  readonly changesAfter = refused;
  readonly onApplied = refuse;
  readonly backup = refused;
  readonly restore = refused;
  readonly change = refused;
  readonly barrier = refused;
  readonly eventsAfter = refuse;
  readonly onEvent = refuse;
  readonly note = refuse;
  readonly noteAssessment = refuse;
  readonly init = refused;
  readonly join = refused;
  readonly describe = refuse;
  readonly leave = refused;
  readonly renewKey = refused;
  readonly concealDigest = refused;
  readonly confirmDead = refused;
  readonly formatDisk = refused;
  readonly shutdown = refused;

  get membership(): never {
    return refuse();
  }

  get tickets(): never {
    return refuse();
  }

  get storage(): never {
    return refuse();
  }

  #now(): Tree {
    return this.#tree ??= damaged(() => new Tree(this.#view.rows()));
  }

  #entryOf(path: string, row: StoredRow): TreeEntry {
    const { kind, data, version, mtime, writer } = row;
    const name = nameOf(this.#spec, nodeId(writer));
    return { path, kind, size: data.length, version, mtime, writer: name };
  }
}

function refuse(): never {
  throw new ProblemError("node.offline", "the data is read from files, not from a running daemon");
}

function refused(): Promise<never> {
  return Promise.reject(
    new ProblemError("node.offline", "the data is read from files, not from a running daemon"),
  );
}

function answered<T>(make: () => T): Promise<T> {
  return Promise.resolve().then(() => damaged(make));
}

/** Reports an SQLite error or a failed checksum as damaged data, not as a bug. */
function damaged<T>(make: () => T): T {
  try {
    return make();
  } catch (error) {
    if (error instanceof ProblemError) throw error;
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("node.bad-data", why, { cause: error });
  }
}
