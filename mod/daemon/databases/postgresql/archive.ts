/**
 * Keeps a WAL archive without gaps when the writer changes. The writer notes in a file how far its
 * archiver has come, the followers fetch that note, and the next writer archives the rest.
 *
 * @module
 */
import type { Position } from "../../../base/cluster/database_lineage.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Millis } from "../../../base/time.ts";
import { listFolder, pathExists, readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { ArchiveQueue, findInherited, nameHistory, nameSegment, SEGMENT } from "./archive_queue.ts";
import type { Programs } from "./programs.ts";
import type { DataState, Replication } from "./state.ts";

const FILE = "pentad-archive.json";
const READ_FILE = `select encode(pg_read_binary_file('${FILE}', 0, 1000, true), 'escape')`;
/** How long a new writer waits for the exact note of its predecessor, whose server is restarting. */
const PREDECESSOR_MS: Millis = 10_000;

interface Progress {
  readonly version: 1;
  /** Everything before this segment is archived, or lost. */
  readonly next: string;
  /** Segments before this one were lost, and no base backup has been made since. */
  readonly gap: string | null;
}

/** The time of one server as the writer. */
interface Term {
  readonly epoch: number;
  readonly began: number;
  readonly queue: ArchiveQueue;
  hasQueued: boolean;
}

export class Archive {
  readonly #programs: Programs;
  readonly #findPeers: () => Promise<string>;
  #term: Term | null = null;
  /** The segment that was being written when nothing was left to do. */
  #idleAt = "";

  /** `findPeers` returns the connection to the other nodes. */
  constructor(programs: Programs, findPeers: () => Promise<string>) {
    this.#programs = programs;
    this.#findPeers = findPeers;
  }

  async tendWriter(position: Position, data: DataState, { archiver }: Replication): Promise<void> {
    const { epoch, index } = position;
    const present = nameSegment(epoch, index, data.segmentBytes);
    if (present === this.#idleAt) return;
    if (this.#term?.epoch !== epoch) {
      const queue = new ArchiveQueue(epoch);
      this.#term = { epoch, began: performance.now(), queue, hasQueued: false };
    }
    const term = this.#term;
    // With the mode "always", a follower archives by itself.
    term.hasQueued ||= archiver.mode === "always" ||
      await this.#queueInherited(term, data, present);
    const state = { ...archiver, ready: await this.#listReady() };
    const change = term.queue.step(state);
    if (change !== null) {
      const lost = await this.#programs.setArchiveStatus(change);
      if (lost.length > 0) await this.#store({ gap: present });
    } else if (term.hasQueued && term.queue.isSettled(state)) {
      await this.#store({ next: state.ready.find((file) => SEGMENT.test(file)) ?? present });
      if (state.ready.length === 0) this.#idleAt = present;
    }
  }

  /** What a former writer has left waiting is archived by its successor. */
  async tendFollower(): Promise<void> {
    const next = (await this.#fetch("writer"))?.next ?? "";
    const files = (await this.#listReady()).filter((file) => file < next);
    await this.#programs.setArchiveStatus({ status: "done", files });
  }

  /** Notes what a writer has archived during its shutdown. */
  async noteShutdown(): Promise<void> {
    const progress = await this.#read();
    if (progress === null) return;
    const control = await this.#programs.controlData();
    const last = /state: +shut down$.*REDO WAL file: +(\w+)/ms.exec(control)?.[1];
    if (last === undefined || last.slice(0, 8) !== progress.next.slice(0, 8)) return;
    await this.#store({
      next: (await this.#listReady()).find((file) => SEGMENT.test(file)) ?? last,
    });
  }

  /** A note from before archiving was turned off would look like a gap. */
  async forget(): Promise<void> {
    if (await pathExists(this.#path)) await this.#programs.removeFile(this.#path);
  }

  /** Only for the writer. `keptSegments` is how much log the followers keep. */
  async inspect(keptSegments: number): Promise<readonly Requirement[]> {
    const progress = await this.#read();
    if (progress === null) return [];
    const found: Requirement[] = [];
    if ((await this.#listReady()).length > keptSegments) {
      found.push({
        kind: "unreplicated",
        key: "archive-backlog",
        what: "more WAL waits to be archived than the standby keeps",
        remedy: "repair archive_command",
      });
    }
    if (await this.#isOpen(progress.gap)) {
      found.push({
        kind: "advice",
        key: "archive-gap",
        what: "the WAL archive may lack segments of a former writer",
        remedy: "make a new base backup",
      });
    }
    return found;
  }

  /** Returns false while it is worth waiting for the former writer. */
  async #queueInherited(
    { epoch, began }: Term,
    data: DataState,
    present: string,
  ): Promise<boolean> {
    const files = await listFolder(`${this.#programs.data}/pg_wal`);
    let progress = await this.#read();
    if (progress === null) {
      // Version 0.2.0 did not archive the histories of the timelines that it skipped.
      const used = data.ended.map((each) => nameHistory(each.epoch));
      const skipped = files.filter((file) =>
        file.endsWith(".history") && file < nameHistory(epoch) && !used.includes(file)
      );
      await this.#programs.setArchiveStatus({ status: "ready", files: skipped });
      const next = nameSegment(epoch, data.ended.at(-1)?.index ?? 0, data.segmentBytes);
      if (skipped.length === 0) await this.#store({ next });
      return true;
    }
    if (findInherited(files, progress.next, data).length === 0) return true;
    progress = await this.#fetch("any").catch(() => null) ?? progress;
    const inherited = findInherited(files, progress.next, data);
    if (inherited.length > 0 && performance.now() < began + PREDECESSOR_MS) return false;
    const lost = await this.#programs.setArchiveStatus({ status: "ready", files: inherited });
    const oldest = nameSegment(0, data.oldestIndex, data.segmentBytes);
    if (lost.length > 0 || progress.next.slice(8) < oldest.slice(8)) {
      await this.#store({ gap: present });
    }
    return true;
  }

  /** Adopts another node's note, if that is further; returns the note that counts. */
  async #fetch(from: "writer" | "any"): Promise<Progress | null> {
    const anyRole = from === "any" ? " target_session_attrs=any" : "";
    const answer = await this.#programs.askWriter(await this.#findPeers() + anyRole, READ_FILE);
    const [theirs, own] = [parseProgress(answer), await this.#read()];
    if (theirs === null || theirs.next <= (own?.next ?? "")) return own;
    await this.#store(theirs);
    return theirs;
  }

  /** The server keeps the history file of its last base backup. */
  async #isOpen(gap: string | null): Promise<boolean> {
    return gap !== null && !(await listFolder(`${this.#programs.data}/pg_wal`))
      .some((file) => file.endsWith(".backup") && file > gap);
  }

  async #listReady(): Promise<readonly string[]> {
    return (await listFolder(`${this.#programs.data}/pg_wal/archive_status`))
      .flatMap((name) => /^([0-9A-F][\w.]+)\.ready$/.exec(name)?.[1] ?? []);
  }

  async #read(): Promise<Progress | null> {
    return parseProgress(await readSmallText(this.#path) ?? "");
  }

  async #store(changed: Partial<Progress>): Promise<void> {
    const before = await this.#read();
    const { next, gap = null } = { ...before, ...changed };
    const text = JSON.stringify({ version: 1, next, gap: await this.#isOpen(gap) ? gap : null });
    if (next === undefined || text === JSON.stringify(before)) return;
    // A directory that is being emptied for a new copy must stay empty.
    if (await pathExists(`${this.#programs.data}/PG_VERSION`)) {
      await this.#programs.writeFile(this.#path, text);
    }
  }

  get #path(): string {
    return `${this.#programs.data}/${FILE}`;
  }
}

function parseProgress(text: string): Progress | null {
  try {
    const { version, next, gap } = JSON.parse(text);
    const isSegment = (name: unknown) => typeof name === "string" && SEGMENT.test(name);
    const isValid = version === 1 && isSegment(next) && (gap === null || isSegment(gap));
    return isValid ? { version, next, gap } : null;
  } catch {
    return null;
  }
}
