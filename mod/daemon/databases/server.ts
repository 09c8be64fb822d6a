/** What the daemon needs from the server of a replicated database on this host. @module */
import type { ComparisonStep } from "../../base/databases/comparison.ts";
import type { Position } from "../../base/cluster/database_lineage.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import type { Millis } from "../../base/time.ts";
import { type Engine, ENGINES } from "../../ha/mod.ts";
import { capacity } from "../../host/ffi/statvfs.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";
import { readableText } from "../../host/linux/fs/readable.ts";
import { readProcFile, UNREAD } from "../../host/linux/process/proc_file.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import type { Following, Instance, KeptServer, Marker } from "../../storage/mod.ts";
import type { Answer } from "../../streams.ts";

export { DOWN, type Following, type Instance, UNMARKED } from "../../storage/mod.ts";

/** Has another node of the database take a step of a comparison. */
export type AskNode = (node: string, step: ComparisonStep) => Promise<Answer>;

/** Why an instance cannot follow with the data that it has. */
export interface Obstacle {
  readonly why: string;
  /** True if the data is sound, and only the log that would bring it up to date is gone. */
  readonly isOutdated: boolean;
}

/**
 * Controls a database server on this host. All methods throw an Error with the reason if they fail.
 */
export interface DatabaseServer extends KeptServer {
  /** False if the server confirms a transaction before its followers have it. */
  readonly isSynchronous: boolean;
  /** Returns the instance's current state. Throws if the server is running but does not respond. */
  look(): Promise<Instance>;
  /** True if the server reacts to a connection, even with a refusal. Needs no login. */
  answers?(): Promise<boolean>;
  /**
   * Returns what the running server needs besides its replicated data. It is called beside the other
   * methods, and must not hold them up.
   */
  inspect?(role: "writer" | "follower"): Promise<readonly Requirement[]>;
  /**
   * Throws if the server would not start with its configuration as it is now. Changes nothing.
   */
  checkConfig?(): Promise<void>;
  /** Takes a step of `database compare`, beside the other methods. */
  compare?(step: ComparisonStep, askNode: AskNode): Promise<Answer>;
  /** Ends pentad's connections. The server keeps running. */
  close?(): void;
  /** Returns why the instance cannot take part in replication, with the remedy; null if it can. */
  fault(isFirst: boolean): Promise<string | null>;
  /**
   * True if the instance has no data at all. Only a server that needs permission to make a new copy,
   * and then makes it by itself, has this method.
   */
  isEmpty?(): Promise<boolean>;
  /**
   * Makes an instance that is not the writer show its position: starts it if it is stopped, and lets
   * it apply what it has received. Afterwards it receives nothing that could overwrite its data.
   * `mayDiscard`: if it crashed as the writer, another instance has what was confirmed of its last
   * transactions.
   */
  prepare(mayDiscard: boolean): Promise<void>;
  /**
   * True if the server with this address accepts writes. Only a server that acts on `mayDiscard`
   * has this method.
   */
  isWriterAt?(address: string): Promise<boolean>;
  /**
   * Writes a marker into the data. Before a promotion, this makes sure that the promotion begins the
   * marker's epoch.
   */
  mark(marker: Marker): Promise<void>;
  /**
   * Makes the instance follow the node with this address, which overwrites data that the writer
   * lacks. It is called repeatedly until the instance follows, and does not wait for that.
   */
  follow(writer: string, how: Following): Promise<void>;
  /**
   * Begins to send a new copy to those of these nodes that wait for one, and does not wait for that.
   * Only a server whose followers cannot fetch a copy by themselves has this method.
   */
  offerCopies?(nodes: readonly string[], epoch: number): void;
  /** Returns the user's settings that the server keeps with its data, and does not replicate. */
  storedSettings?(): Promise<string>;
  /** Replaces the {@link storedSettings}. */
  storeSettings?(settings: string): Promise<void>;
  /** Makes the server read its configuration again; returns false if it needs a restart for that. */
  reload?(): Promise<boolean>;
  /**
   * Makes the server confirm a transaction only once all followers in `nodes` have it. On a
   * follower, this takes effect at its promotion.
   */
  waitFor(nodes: readonly string[]): Promise<void>;
  /** True if {@link waitFor} does a follower no harm, so that it can be done ahead of a takeover. */
  readonly canWaitAhead?: true;
  /**
   * Does what would make a hand-over slow, while the writer still serves its clients. It waits for
   * followers only while `isPatient` returns true.
   */
  flush?(isPatient: () => boolean): Promise<void>;
  /** Stops all writes; returns the followers that have received everything. */
  settle(): Promise<readonly string[]>;
  /** Ends the role of writer. The server may stop. */
  demote(): Promise<void>;
}

/** How long a follower may fail to connect before that counts as a fault. */
export const PATIENCE_MS: Millis = 20_000;

/** After a copy has failed, the next one waits this many times as long as that one took. */
const COPY_PAUSE = 10;

/** Spares the writer a series of copies that all fail. */
export class CopyAttempts {
  #failed: { readonly error: unknown; readonly until: number } | null = null;

  /** Throws the last error again while it is too early for another attempt. */
  mustBeDue(): void {
    if (performance.now() < (this.#failed?.until ?? 0)) throw this.#failed?.error;
  }

  async run(copy: () => Promise<void>): Promise<void> {
    const began = performance.now();
    try {
      await copy();
    } catch (error) {
      const now = performance.now();
      this.#failed = { error, until: now + COPY_PAUSE * (now - began) };
      throw error;
    }
  }
}

/** Returns the position that a marker names once it is written at `index`. */
export function markedAt(marker: Marker, index: number): Position {
  const id = marker.id || crypto.randomUUID().replaceAll("-", "").slice(0, 16);
  return { id, epoch: marker.epoch, origin: marker.origin ?? index, index };
}

/** A server with less free space cannot create its next log file. */
const ROOM_BYTES_MIN = 16 * 1024 ** 2;

/** Says that the disk of a data directory is full; null if it is not. */
export async function lackOfRoom(folder: string | null): Promise<string | null> {
  const room = folder === null ? null : await offThread(folder, capacity);
  const isFull = room !== null && room.availableBytes < ROOM_BYTES_MIN;
  return isFull ? `the disk of "${folder}" is full` : null;
}

/** Index of the start time among the fields that follow the name in /proc/PID/stat. */
const START_TIME = 19;
const READS_MAX = 20;
const READ_PAUSE_MS: Millis = 250;

/**
 * Returns a name for this run of the process `pid`, which no other run shares; null unless the
 * process is a running server of the given database engine.
 */
export async function runOf(pid: string, engine: Engine): Promise<string | null> {
  if (!/^\d+$/.test(pid)) return null;
  const stat = await statOf(pid) ?? "";
  // A process that has exited remains as a zombie (Z) until its parent reaps it.
  const rest = new RegExp(`^\\d+ \\(${ENGINES[engine].process}\\) (?<rest>[^ZX].*)`).exec(stat)
    ?.groups?.rest;
  if (rest === undefined) return null;
  const boot = readableText("/proc/sys/kernel/random/boot_id") ?? "";
  return `${boot.slice(0, 8)}-${pid}-${rest.split(" ")[START_TIME]}`;
}

/** A read that is merely slow, as on a busy host, must not make a running server look stopped. */
async function statOf(pid: string): Promise<string | null> {
  for (let tries = 1; tries <= READS_MAX; tries++) {
    const stat = await readProcFile(`/proc/${pid}/stat`);
    if (stat !== UNREAD) return stat;
    await pause(READ_PAUSE_MS);
  }
  throw new Error(`The state of process ${pid} cannot be read`);
}
