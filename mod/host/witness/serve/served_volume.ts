/**
 * A volume that is being served: its connections, and its calls, which are carried out one after
 * the other. Changes that must survive a power loss are saved before the call is answered and
 * before the next call sees them.
 *
 * @module
 */
import type { DiskAnswer } from "../../linux/disk/worker_messages.ts";
import type { Greeting, Welcome } from "../server_wire.ts";
import { EMPTY_VOLUME, perform, type Volume, VOLUME_BYTES, type VolumeCall } from "../volume.ts";
import type { VolumeFiles } from "./volume_files.ts";

/**
 * Maximum number of sessions: enough for 64 members, each with a daemon and a command that reads
 * the disk. Beyond that, the oldest session is closed.
 */
const SESSIONS_MAX = 128;
const MODEL = "pentad witness server";
/**
 * When a volume that was restored from an older copy is accepted, its revision is set this far
 * above the highest known revision, because another node may have seen a slightly higher one.
 */
const ACCEPTED_REVISIONS = 1000;

/**
 * How long the nodes' pulses may be kept only in memory before they are saved. Each save raises the
 * revision on disk, and every node remembers the highest revision that it has seen. If the witness
 * is restored from a backup that is older than this interval, every node therefore sees the
 * revision go back, even a node that does not know that another one has won a tie-break since the
 * backup.
 */
const SLOTS_MS = 5 * 60_000;

type Open = Extract<Greeting, { kind: "open" }>;

/** A connection from a client. Each run of a daemon or command is a separate client (nexus). */
export interface Session {
  readonly nexus: string;
  readonly number: number;
  /** True if the session has made a change that is saved on disk. */
  wrote: boolean;
  /** Closes the connection. */
  end(): void;
}

/**
 * The result of a node's call to a volume, and the volume's newest durable revision, by which the
 * node can later tell that the volume was restored from an older copy.
 */
export interface Answered {
  readonly revision: number;
  readonly result: DiskAnswer["result"];
}

/** A volume that is being served. */
export class ServedVolume {
  readonly id: string;
  readonly #files: VolumeFiles;
  /** The sessions by client ID; a client's new connection replaces its previous one. */
  readonly #sessions = new Map<string, Session>();
  #volume: Volume;
  /** The revision that is saved on disk. */
  #durable: number;
  #savedAt = performance.now();
  #turn: Promise<unknown> = Promise.resolve();

  /** Throws if the volume's file is damaged. */
  constructor(files: VolumeFiles, id: string) {
    this.#files = files;
    this.id = id;
    this.#volume = files.volume(id) ?? EMPTY_VOLUME;
    this.#durable = this.#volume.revision;
  }

  /**
   * Starts serving a connection. Once this resolves, no more calls from the previous connection of
   * the same nexus are carried out. So a command that a node gave up on cannot take effect after
   * the node has reconnected.
   */
  open(
    ask: Open,
    end: () => void,
  ): Promise<{ readonly welcome: Welcome; session: Session | null }> {
    return this.#inTurn(async () => {
      const { nexus, number } = ask;
      const former = this.#sessions.get(nexus);
      if (former !== undefined && former.number >= number) return refused("overtaken", "");
      const copy = await this.#judgeCopy(ask);
      if (copy !== null) return copy;
      const session: Session = { nexus, number, wrote: false, end };
      if (former !== undefined) this.#drop(former);
      for (const oldest of this.#sessions.values()) {
        if (this.#sessions.size < SESSIONS_MAX) break;
        this.#drop(oldest);
      }
      this.#sessions.set(nexus, session);
      const welcome = { kind: "opened", revision: this.#durable, sizeBytes: VOLUME_BYTES } as const;
      return { welcome, session };
    });
  }

  /**
   * Performs one disk operation; does nothing and returns null if the client has since opened a
   * newer connection.
   */
  perform(session: Session, call: VolumeCall): Promise<Answered | null> {
    return this.#inTurn(async () => {
      const { nexus } = session;
      if (this.#sessions.get(nexus) !== session) return null;
      const { volume, result, durable } = perform(this.#volume, call, { nexus, model: MODEL });
      // Save the first change of each session immediately. Otherwise a server crash could bring
      // back the pulse of the node's previous incarnation, which would look like a new pulse.
      const first = volume !== this.#volume && !session.wrote;
      if (durable || first) {
        const failure = await this.#save(volume);
        if (failure !== null) {
          return {
            revision: this.#durable,
            result: { kind: "failed", failure: "io", detail: failure },
          };
        }
      }
      if (first) session.wrote = true;
      this.#volume = volume;
      return { revision: this.#durable, result };
    });
  }

  leave(session: Session): void {
    if (this.#sessions.get(session.nexus) === session) this.#sessions.delete(session.nexus);
  }

  /**
   * Must be called regularly: calls {@link flush} once enough time has passed since the last save.
   */
  async tend(now: number): Promise<string | null> {
    return now - this.#savedAt < SLOTS_MS ? null : await this.flush();
  }

  /** Saves changes that are only in memory; returns the reason for a failure, or null. */
  flush(): Promise<string | null> {
    return this.#inTurn(async () => {
      return this.#volume.revision === this.#durable ? null : await this.#save(this.#volume);
    });
  }

  /** Closes all connections. */
  end(): void {
    for (const session of [...this.#sessions.values()]) this.#drop(session);
  }

  #drop(session: Session): void {
    this.leave(session);
    session.end();
  }

  /**
   * Checks whether this volume was restored from an older copy, which is proven if a node has seen
   * a newer revision. Such a copy may still contain the registrations of nodes that have since been
   * preempted. So no node is served until one accepts the copy, which raises the revision above any
   * that was seen.
   */
  async #judgeCopy({ seen, acceptCopy }: Open) {
    const lost = Math.max(seen, this.#files.record(this.id)?.lost ?? 0);
    if (lost <= this.#durable) return null;
    if (acceptCopy === "no") {
      this.#remember(lost);
      return refused("copy", `${lost} ${this.#durable}`);
    }
    const volume = { ...this.#volume, revision: lost + ACCEPTED_REVISIONS };
    const failure = await this.#save(volume);
    if (failure !== null) return refused("damaged", failure);
    this.#volume = volume;
    this.#remember(0);
    return null;
  }

  #remember(lost: number): void {
    this.#files.change(this.id, (record) => {
      return record === null || record.lost === lost ? record : { ...record, lost };
    });
  }

  async #save(volume: Volume): Promise<string | null> {
    // Record the time even if the save fails, so that it is not retried immediately.
    this.#savedAt = performance.now();
    try {
      await this.#files.save(this.id, volume);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      return `The witness cannot write its state: ${why}`;
    }
    this.#durable = volume.revision;
    return null;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}

function refused(why: Extract<Welcome, { kind: "refused" }>["why"], detail: string) {
  return { welcome: { kind: "refused", why, detail }, session: null } as const;
}
