/**
 * Reads the queries of programs that are waiting on this host, and replies through pipes.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { Millis } from "../../base/time.ts";
import { isThere, smallText } from "../../host/linux/fs/files.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { runBounded } from "../../host/linux/system/command.ts";
import type { CopyEvent, CopyQuestion } from "../../storage/mod.ts";
import { answersPath, parseQuestion, type WrittenQuestion } from "./helper.ts";

const MKFIFO = { limitMs: 10_000, bytesMax: 1000 };
/** Matches the name of a query file, which consists of the disk name and the process id. */
const ASKED = /^(.+)\.\d+\.asks$/;

/**
 * How many times a reply to a waiting process is resent before backoff begins. Without backoff, a
 * process that never reads its reply would let the pipe fill up, which would block the daemon.
 */
const REPEATS = 8;

/** A query, and the path of its file. */
export interface AskedQuestion<Event extends string = CopyEvent> extends WrittenQuestion<Event> {
  readonly about: string;
  readonly path: string;
}

/** Reads queries from a directory, and writes replies to the pipe of each disk or database. */
export class AnswerPipes<Event extends string = CopyEvent> {
  readonly #folder: string;
  readonly #events: readonly Event[];
  readonly #pipes = new Map<string, Deno.FsFile>();
  #waiting: readonly AskedQuestion<Event>[] = [];
  /**
   * The replies for processes that are still waiting, each with a counter that controls when it is
   * resent.
   */
  readonly #answers = new Map<string, { readonly status: number; readonly times: number }>();
  /** The daemon's own queries, by their IDs. They need neither a program nor a pipe. */
  readonly #own = new Map<string, { question: AskedQuestion<Event>; end(status: number): void }>();

  constructor(folder: string, events: readonly Event[]) {
    this.#folder = folder;
    this.#events = events;
  }

  /**
   * Opens the named pipe that carries the replies about a disk. An existing pipe is reused, because
   * processes may already be waiting on it. It is opened read-write, so that opening it does not
   * block and unread data is not lost.
   */
  async open(disk: string): Promise<void> {
    const path = answersPath(this.#folder, disk);
    if (this.#pipes.has(disk) && inMemory(path, isThere)) return;
    // Close any earlier handle: it may refer to the deleted pipe of a removed disk that had the
    // same name.
    this.#pipes.get(disk)?.close();
    this.#pipes.delete(disk);
    if (!inMemory(path, isThere)) await runBounded(["mkfifo", "-m", "600", path], MKFIFO);
    this.#pipes.set(disk, await inMemory(path, () => Deno.open(path, { read: true, write: true })));
  }

  /** Adds a query of the daemon itself. Resolves with the reply, or with null after `limitMs`. */
  async ask(about: string, event: Event, limitMs: Millis): Promise<number | null> {
    const { promise, resolve } = Promise.withResolvers<number | null>();
    const question = { event, about, id: crypto.randomUUID(), pid: Deno.pid, path: "" };
    const timer = setTimeout(() => resolve(null), limitMs);
    Deno.unrefTimer(timer);
    this.#own.set(question.id, { question, end: resolve });

    const status = await promise;
    clearTimeout(timer);
    this.#own.delete(question.id);
    return status;
  }

  answer(disk: string, { id }: Pick<CopyQuestion, "id">, status: number): void {
    const own = this.#own.get(id);
    if (own !== undefined) return own.end(status);
    const before = this.#answers.get(id);
    const times = before?.status === status ? before.times + 1 : 1;
    this.#answers.set(id, { status, times });
    const isPowerOfTwo = (times & (times - 1)) === 0;
    if (times > REPEATS && !isPowerOfTwo) return;
    const reply = encodeText(`${id} ${status}\n`);
    inMemory(this.#folder, () => this.#pipes.get(disk)?.writeSync(reply));
  }

  /**
   * Returns the queries of all running processes, and discards those of processes that have exited.
   */
  waiting(): readonly AskedQuestion<Event>[] {
    const found = [...this.#own.values()].map(({ question }) => question);
    for (const { name } of inMemory(this.#folder, (folder) => [...Deno.readDirSync(folder)])) {
      const about = ASKED.exec(name)?.[1];
      if (about === undefined) continue;
      const path = `${this.#folder}/${name}`;
      const question = parseQuestion(inMemory(path, smallText), this.#events);
      if (question === null) continue;
      if (inMemory(`/proc/${question.pid}`, isThere)) found.push({ ...question, about, path });
      else inMemory(path, () => Deno.removeSync(path));
    }
    const ids = new Set(found.map(({ id }) => id));
    for (const id of this.#answers.keys()) if (!ids.has(id)) this.#answers.delete(id);
    return this.#waiting = found;
  }

  /**
   * Reads all queries, and resends the replies to processes that are still waiting. All processes
   * that ask about a disk share its pipe, so one may have consumed another's reply.
   */
  repeat(): void {
    for (const { about, id } of this.waiting()) {
      const given = this.#answers.get(id);
      if (given !== undefined) this.answer(about, { id }, given.status);
    }
  }

  /** Returns the unanswered queries about a disk or database, as of the last read. */
  unanswered(name: string): readonly AskedQuestion<Event>[] {
    return this.#waiting.filter(({ about, id }) => about === name && !this.#answers.has(id));
  }

  close(): void {
    for (const pipe of this.#pipes.values()) pipe.close();
    this.#pipes.clear();
  }
}
