/**
 * Restarts the server of a database on request. The database's keeper calls this between its own
 * steps, so the two never work on the server at the same time.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { pidFile } from "../../ha/mod.ts";
import { signalProcess, SIGTERM } from "../../host/ffi/pidfd.ts";
import { readSmallText } from "../../host/linux/fs/off_thread.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import type { Answer } from "../../streams.ts";
import type { DatabaseAgent } from "../databases/agent.ts";
import { type LocalDatabase, reasonOf } from "../databases/parts.ts";
import { runOf } from "../databases/server.ts";

const STOP_MS: Millis = 300_000;
const LOOK_MS: Millis = 50;

export class ServerRestarts {
  /** The run of the follower that was last asked to restart, and what has come of that. */
  #follower: { readonly run: string; answer: Answer } | null = null;
  #stopsAtHandOver = false;

  /** True if a restart of this run of the follower has been asked for. */
  isAsked(run: string): boolean {
    return this.#follower?.run === run;
  }

  /** Asks for a restart of the follower, and says how far that has come. */
  ofFollower(run: string): Answer {
    if (this.#follower?.run !== run) {
      this.#follower = { run, answer: { outcome: "pending", text: "its server is restarting" } };
    }
    const { answer } = this.#follower;
    // The administrator may remove the cause, and try again.
    if (answer.outcome === "failed") this.#follower = null;
    return answer;
  }

  /** The resource is restarting. A hand-over alone would leave the server running. */
  ofWriter(): void {
    this.#stopsAtHandOver = true;
  }

  /** Called when the server has handed over, and accepts no more writes. */
  async onDemoted(local: LocalDatabase): Promise<void> {
    if (!this.#stopsAtHandOver) return;
    this.#stopsAtHandOver = false;
    if ((await local.server.look()).role !== "down") await stop(local);
  }

  /** Restarts the follower, if that was asked for. The keeper then lets it follow again. */
  async tend(local: LocalDatabase): Promise<void> {
    const asked = this.#follower;
    if (asked?.answer.outcome !== "pending") return;
    try {
      const { run, isFollowing } = await local.server.look();
      if (run === asked.run) {
        // Without a writer to follow, this server may hold the only copy that can take over.
        if (!isFollowing) throw new Error("It is not following a writer");
        await local.server.checkConfig?.();
        await stop(local);
        await local.server.prepare(false);
      }
      asked.answer = { outcome: "done", text: "" };
    } catch (error) {
      asked.answer = { outcome: "failed", text: reasonOf(error, local) };
    }
  }
}

/** Returns the main process of a database's server on this host; null if it is not running. */
export async function serverProcess(
  { parts: { action, engine } }: DatabaseAgent,
): Promise<{ readonly pid: string; readonly run: string } | null> {
  const [pid = ""] = (await readSmallText(pidFile(action, engine)) ?? "").trim().split("\n");
  const run = await runOf(pid, engine);
  return run === null ? null : { pid, run };
}

/** Shuts down a server that is not the writer. */
async function stop({ server, agent }: LocalDatabase): Promise<void> {
  const { engine } = agent.parts;
  // At SIGTERM, PostgreSQL would wait for its clients to leave.
  if (engine === "postgresql") return await server.demote();
  const found = await serverProcess(agent);
  if (found === null) return;
  const isRunning = async () => await runOf(found.pid, engine) === found.run;
  await signalProcess(Number(found.pid), SIGTERM, isRunning);
  for (const end = performance.now() + STOP_MS; await isRunning(); await pause(LOOK_MS)) {
    if (performance.now() > end) throw new Error("Its server does not shut down");
  }
}
