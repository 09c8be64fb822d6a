/** Shuts a PostgreSQL server down without waiting long for anything outside it. @module */
import type { Millis } from "../../../base/time.ts";
import { SIGINT, signalProcess, SIGTERM } from "../../../host/ffi/pidfd.ts";
import { watchExit } from "../../../host/linux/process/exit_events.ts";
import { runOf } from "../server.ts";
import { type Programs, START_MS } from "./programs.ts";

/** How long the consumers of the log, such as subscribers, get to confirm its end. */
const CONSUMERS_MS: Millis = 2000;
/** How long the archiver and the followers get after the last checkpoint. */
const ARCHIVER_MS: Millis = 3000;
const CHECKPOINT_LOOK_MS: Millis = 500;
/** How often a server that shuts down is checked, in case its exit is not reported. */
const EXIT_LOOK_MS: Millis = 100;

/**
 * Uses the mode "fast", after which the server can only come back as a follower. `consumers` are the
 * processes that send the log to anyone but a synchronous follower.
 */
export async function shutDown(programs: Programs, consumers: readonly number[]): Promise<void> {
  const { pid } = await programs.readLockFile();
  const server = await findProcess(Number(pid));
  if (server === null) throw new Error("Its server has stopped");
  const senders = await Promise.all(consumers.map(findProcess));
  await signalProcess(server.pid, SIGINT, server.isRunning);
  const [isOver] = await Promise.all([waitForExit(server, CONSUMERS_MS), programs.standBy()]);
  if (!isOver) {
    for (const each of senders) if (each) await signalProcess(each.pid, SIGTERM, each.isRunning);
    await endAfterCheckpoint(programs, server);
  }
  // A server that is killed during its shutdown leaves the file, and its children may live on.
  if ((await programs.readLockFile()).pid === pid) {
    throw new Error("Its server did not shut down cleanly");
  }
}

/** After the last checkpoint, the data is complete. The next writer archives what is left. */
async function endAfterCheckpoint(programs: Programs, server: ServerProcess): Promise<void> {
  for (const end = performance.now() + START_MS; performance.now() < end;) {
    const isSaved = /state: +shut down/.test(await programs.controlData());
    if (await waitForExit(server, isSaved ? ARCHIVER_MS : CHECKPOINT_LOOK_MS)) return;
    if (isSaved) await programs.abort();
  }
  throw new Error("Its server does not shut down");
}

interface ServerProcess {
  readonly pid: number;
  readonly isRunning: () => Promise<boolean>;
}

async function findProcess(pid: number): Promise<ServerProcess | null> {
  const identify = () => runOf(String(pid), "postgresql");
  const run = await identify();
  return run === null ? null : { pid, isRunning: async () => await identify() === run };
}

/** Returns false if the process still runs after this time. */
async function waitForExit({ pid, isRunning }: ServerProcess, limitMs: Millis): Promise<boolean> {
  for (const end = performance.now() + limitMs; performance.now() < end;) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = watchExit(pid, resolve);
    const timer = setTimeout(resolve, EXIT_LOOK_MS);
    try {
      if (!await isRunning()) return true;
      await promise;
    } finally {
      cancel?.();
      clearTimeout(timer);
    }
  }
  return false;
}
