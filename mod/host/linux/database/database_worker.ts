/**
 * The Worker that owns the database file, so that a slow fsync stalls only this thread. A commit
 * that finds the disk full or read-only waits and is retried, and later ones wait behind it. After any
 * other failure, the Worker commits nothing more, and answers every request with that failure.
 *
 * @module
 */
import { answerProbe } from "../../../base/build/probe.ts";
import { useCrc32 } from "../../../base/codec/checksum.ts";
import { collectGarbage } from "../system/garbage.ts";
import { hostCrc32 } from "../../ffi/host_crc.ts";
import { failureCode } from "../../database_failure.ts";
import { keepWal } from "./disk_reserve.ts";
import { DatabaseFile } from "./store.ts";
import { whyFailed } from "./open.ts";
import { verifySteps } from "./verify.ts";
import { unpackBatch } from "./packed_batch.ts";
import { unpackRequests, unpackRows } from "./packed_state.ts";
import { buffersOf, type DatabaseAnswer, type DatabaseRequest } from "./worker_messages.ts";

/** The parts of a dedicated Worker's global scope that are used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<DatabaseRequest>) => void) | null;
  postMessage(message: DatabaseAnswer, transfer?: Transferable[]): void;
  close(): void;
}

type CommitRequest = Extract<DatabaseRequest, { kind: "commit" }>;

useCrc32(hostCrc32());

const scope = globalThis as unknown as WorkerScope;
/**
 * Delay after a commit before the database file is checked for free pages that can be
 * returned to the file system.
 */
const VACUUM_MS = 1000;
/**
 * The database is verified in slices of this duration, because a commit has to wait until the
 * current slice ends.
 */
const SLICE_MS = 4;
/**
 * Pause between two slices of a verification or two steps of vacuuming, so that commits can run.
 */
const PAUSE_MS = 12;
/** Time without requests after which this thread releases the memory that it can spare. */
const REST_MS = 15_000;
/** A smaller heap is not worth shrinking. */
const SMALL_HEAP_BYTES = 8 * 2 ** 20;
/** The pause before a commit that found no room is tried again. */
const RETRY_MS = 1000;
/** The interval at which the disk space reserve is refilled. */
const REFILL_MS = 60_000;

/** The commits that have not been answered, the oldest first. */
const queue: CommitRequest[] = [];
/** How often the first of them has failed. */
let failures = 0;
let isBlocked = false;
let file: DatabaseFile | null = null;
/** Why the database file is not open; requests fail with this message. */
let whyClosed = "the database is not open";
let filePath = "";
/** True while a check for free pages is scheduled. */
let vacuuming = false;
let resting: ReturnType<typeof setTimeout> | undefined;

scope.onmessage = ({ data: ask }) => {
  if (ask.kind === "open") open(ask);
  else if (ask.kind === "commit") {
    if (queue.push(ask) === 1) commitQueued();
  } else if (ask.kind === "history") history(ask);
  else if (ask.kind === "verify") verify();
  else {
    if (queue.splice(0).length > 0) file?.markFailed();
    closeFile();
    scope.postMessage({ kind: "closed" });
    scope.close();
  }
};

function open(
  { path, limits, mustExist, beginning }: Extract<DatabaseRequest, { kind: "open" }>,
): void {
  filePath = path;
  const opened = beginning === null
    ? DatabaseFile.open(path, { limits, mustExist })
    : DatabaseFile.renew(path, beginning, limits);
  if ("damaged" in opened) return scope.postMessage({ kind: "damaged", damage: opened });
  file = opened.file;
  file.refillReserve();
  setInterval(() => isBlocked || file?.refillReserve(), REFILL_MS);
  const { content } = opened;
  const buffers = buffersOf([
    ...content.entries.map((entry) => entry.body),
    ...content.rows.map((row) => row.data),
  ]);
  scope.postMessage({ kind: "opened", content, epoch: file.beginTail() }, buffers);
}

function commit(open: DatabaseFile, { batch: rest, packed, state, epoch }: CommitRequest): void {
  const batch = packed === null ? rest : { ...rest, ...unpackBatch(packed) };
  if (state === null) return open.commit(batch, { epoch });
  const installed = { rows: unpackRows(state.rows), requests: unpackRequests(state.requests) };
  open.commit(batch, { installed, epoch });
}

/** Carries out the queued commits in order, until one has to wait for the disk. */
function commitQueued(): void {
  for (let next = queue[0]; next !== undefined; next = queue[0]) {
    try {
      if (file !== null && (failures === 0 || !file.recover())) commit(file, next);
    } catch (error) {
      const why = whyFailed(filePath, error);
      if (failureCode(why) === "node.database-failed") fail(why);
      // The first retry follows at once, because the recovery itself may make room.
      else if (++failures === 1) continue;
      else return waitForDisk(why);
    }
    failures = 0;
    queue.shift();
    const failure = file === null ? whyClosed : null;
    scope.postMessage({ kind: "committed", number: next.number, failure });
  }

  if (isBlocked) scope.postMessage({ kind: "blocked", why: null });
  isBlocked = false;
  tendSeal();
  vacuumIn(VACUUM_MS);
  restLater();
}

function waitForDisk(why: string): void {
  if (!isBlocked) scope.postMessage({ kind: "blocked", why });
  isBlocked = true;
  setTimeout(commitQueued, RETRY_MS);
}

/** Releases memory once no further work has arrived for {@link REST_MS}. */
function restLater(): void {
  clearTimeout(resting);
  resting = setTimeout(() => {
    if (Deno.memoryUsage().heapTotal < SMALL_HEAP_BYTES) return;
    file?.dropCache();
    collectGarbage();
  }, REST_MS);
}

/**
 * Schedules a check for free pages in the database file, unless one is already scheduled. Under
 * load there is thus one check per second, not one per commit.
 */
function vacuumIn(ms: number): void {
  if (vacuuming) return;
  vacuuming = true;
  setTimeout(() => {
    vacuuming = false;
    if (!isBlocked && file?.vacuum()) vacuumIn(PAUSE_MS);
  }, ms);
}

/**
 * Rewrites the seal file (used to detect a rolled-back database) if an update is due. This runs
 * after a commit has been acknowledged, so a write error fails the next commit instead. No
 * promise rests on this update, so it can wait for room.
 */
function tendSeal(): void {
  try {
    file?.tendSeal();
  } catch (error) {
    const why = whyFailed(filePath, error);
    if (failureCode(why) === "node.database-failed") fail(why);
  }
}

function fail(why: string): void {
  whyClosed = why;
  file?.markFailed();
  closeFile();
}

function history({ number, ask }: Extract<DatabaseRequest, { kind: "history" }>): void {
  const page = file === null ? { failure: whyClosed } : file.history(ask);
  scope.postMessage({ kind: "history", number, page });
}

function verify(): void {
  if (file === null) return verified({ failure: whyClosed });
  goOnVerifying(verifySteps(filePath));
}

/** Runs one slice of a verification. Other requests are served between the slices. */
function goOnVerifying(steps: ReturnType<typeof verifySteps>): void {
  try {
    // If the file was closed in the meantime, abort the verification with an error, which also
    // closes its connection to the database.
    if (file === null) steps.throw(new Error(whyClosed));
    const until = performance.now() + SLICE_MS;
    while (performance.now() < until) {
      const { done, value } = steps.next();
      if (done) return verified(value);
    }
    setTimeout(() => goOnVerifying(steps), PAUSE_MS);
  } catch (error) {
    verified({ failure: error instanceof Error ? error.message : String(error) });
  }
}

function verified(report: Extract<DatabaseAnswer, { kind: "verified" }>["report"]): void {
  scope.postMessage({ kind: "verified", report });
  restLater();
}

function closeFile(): void {
  const open = file;
  file = null;
  try {
    if (open !== null) keepWal(filePath);
    open?.close();
  } catch {
    // If closing fails, nothing is lost: committed data is already on the disk.
  }
}

answerProbe();
