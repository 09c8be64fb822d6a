/**
 * Processes that are started before the operation that needs them, because the daemon's fork and the
 * loading of a program often take longer than the work. Such a process does nothing until it reads a
 * line, and it gets that only inside the operation's control group, and only while the operation is
 * allowed. From then on, it is like any other. If the daemon dies before, its input ends, and so does it.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { Operation, Preload } from "../../process_port.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { NODE_VARIABLE } from "./process_tracker.ts";
import { startWaiting } from "./session.ts";
import type { ProcessHunt } from "./process_tracker.ts";

/** A host may expect many resources at once. Each fork stops the daemon, and a worker is large. */
const WAITING_MAX = 8;
/** A move that has not got this far by then has been called off, or is slow anyway. */
const WAIT_MS: Millis = 120_000;
const AWAIT_LINE = 'read -r _ && exec "$@" < /dev/null';

/** What a waiting process needs from the `OperationOwner` of its operation. */
interface PreloadOwner {
  readonly token: string;
  readonly logs: string;
  readonly hunt: ProcessHunt;
  readonly refusal?: () => string | null;
}

export class PreloadedProcesses {
  readonly #waiting = new Map<string, { child: Deno.ChildProcess; timer: number }>();

  /** Starts a process if that is possible, and returns the function that dismisses it. */
  add(preload: Preload, { hunt, logs, token }: PreloadOwner): () => void {
    const { id, role, command, waiter = ["/bin/sh", "-c", AWAIT_LINE, "sh", ...command] } = preload;
    const key = identify(preload);
    this.#dismiss(key);
    // Only a control group can make a process the operation's afterwards.
    if (hunt.groups === null || this.#waiting.size >= WAITING_MAX) return () => {};

    const log = `${logs}/${id}.${role}`;
    const environment = { ...preload.environment, [NODE_VARIABLE]: token };
    try {
      inMemory(log, () => Deno.writeTextFileSync(log, "", { append: true, mode: 0o600 }));
      const child = startWaiting({ id, command: waiter, environment, directory: null }, log);
      const dismiss = () => void (this.#waiting.get(key)?.child === child && this.#dismiss(key));
      this.#waiting.set(key, { child, timer: Number(setTimeout(dismiss, WAIT_MS)) });
      child.status.then(dismiss);
      return dismiss;
    } catch {
      // The operation starts its own process, and reports what the host lacks.
      return () => {};
    }
  }

  /** Lets the process begin that waits for this operation, and returns it; null if there is none. */
  release(operation: Operation, { hunt, refusal }: PreloadOwner): Deno.ChildProcess | null {
    const key = identify(operation);
    if (!this.#waiting.has(key) || hunt.groups === null) return null;
    const members = `${hunt.groups.make(operation.id)}/cgroup.procs`;
    const child = this.#take(key);
    if (child === null) return null;

    const begin = async () => {
      // A change of the group waits for the kernel's readers, so this thread does not make it.
      await inMemory(members, (path) => Deno.writeTextFile(path, `${child.pid}`));
      if (refusal?.()) return end(child);
      await ReadableStream.from([new TextEncoder().encode(`${operation.request ?? ""}\n`)])
        .pipeTo(child.stdin);
    };
    begin().catch(() => end(child));
    return child;
  }

  close(): void {
    for (const key of this.#waiting.keys()) this.#dismiss(key);
  }

  #take(key: string): Deno.ChildProcess | null {
    const { child = null, timer } = this.#waiting.get(key) ?? {};
    clearTimeout(timer);
    this.#waiting.delete(key);
    return child;
  }

  #dismiss(key: string): void {
    const child = this.#take(key);
    if (child !== null) end(child);
  }
}

function identify({ id, role, command }: Pick<Operation, "id" | "role" | "command">): string {
  return JSON.stringify([id, role, command]);
}

function end(child: Deno.ChildProcess): void {
  child.stdin.close().catch(() => {});
  try {
    child.kill("SIGKILL");
  } catch {
    // It has already exited.
  }
}
