/**
 * Proxmox VE's migration task, as steps between which anything may happen. It checks less than the
 * real one: nothing on the target asks for quorum.
 *
 * @module
 */
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import type { ResourceId } from "../../../mod/base/id.ts";
import type { Exit, PveHost, Surroundings, Task } from "./pve_host.ts";

export const LIVE_STEPS = [
  ...["lock", "disks", "spawn", "ticket", "memory", "converged"],
  ...["rename", "resume", "quit", "unlock"],
] as const;
export const OFFLINE_STEPS = ["lock", "disks", "rename", "unlock"] as const;
export type Step = typeof LIVE_STEPS[number];

/** What a task needs from the cluster of hosts. */
export interface TaskWorld extends Surroundings {
  /** True if SSH works between the hosts. */
  reaches(from: PveHost, to: PveHost): boolean;
  /** Calls `next` when the time before a step is over. */
  before(task: MigrationTask, next: () => void): void;
  /** How often the guest has begun to run. */
  runsOf(id: ResourceId): number;
  /** True if tasks put off SIGTERM, as the real one does in parts. */
  isDeaf: boolean;
}

export interface TaskOrder {
  readonly id: ResourceId;
  readonly from: PveHost;
  readonly to: PveHost;
  readonly isLive: boolean;
  /** The number on the ticket; null for a task that takes none. */
  readonly ticket: string | null;
}

export class MigrationTask implements Task {
  readonly order: TaskOrder;
  /** The step that comes next; null before the first one and after the end. */
  step: Step | null = null;
  readonly #world: TaskWorld;
  readonly #exit: Exit;
  #left: Step[] = [];
  #targetBoots = 0;
  #error: string | null = null;
  #isOver = false;
  #isInterrupted = false;

  constructor(world: TaskWorld, order: TaskOrder, exit: Exit) {
    this.#world = world;
    this.order = order;
    this.#exit = exit;
  }

  begin(): void {
    const { id, from, to, isLive } = this.order;
    if (from.node.runtime?.node.config.stat(to.pathOf(id))) return this.#end(0);
    const runs = from.guests.has(id);
    const text = from.definition(id);
    if (text === null) return this.#fail("the configuration file does not exist");
    if (text.includes("lock:") || from.rollbacks.has(id)) return this.#fail("VM is locked");
    if (runs && !isLive) return this.#fail("can't migrate running VM without --online");
    if (!this.#world.reaches(from, to)) return this.#fail("Can't connect to destination address");
    this.#targetBoots = to.boots;
    this.#left = [...runs ? LIVE_STEPS : OFFLINE_STEPS];
    this.#next();
  }

  signal(name: string): void {
    if (name === "KILL") this.#end(null);
    else if (!this.#world.isDeaf) this.#isInterrupted = true;
  }

  /** True once the task no longer undoes anything after an error. */
  get #isCommitted(): boolean {
    return this.step !== "rename" ? !this.#left.includes("rename") : true;
  }

  #next(): void {
    const step = this.step = this.#left.shift() ?? null;
    if (this.#isOver) return;
    if (step === null) return this.#error === null ? this.#end(0) : this.#fail(this.#error);
    this.#world.before(this, () => {
      if (this.#isOver) return;
      if (this.#isInterrupted && !this.#isCommitted) return this.#abort("interrupted by signal");
      this.#perform(step, (ok) => {
        if (this.#isOver) return;
        if (ok) return this.#next();
        // After a failed rename, the guest stays halted on both hosts.
        if (step === "rename") return this.#fail("failed to move config file");
        if (!this.#isCommitted) return this.#abort(`${step} failed`);
        this.#error = `${step} failed`;
        this.#next();
      });
    });
  }

  get #isConnected(): boolean {
    const { from, to } = this.order;
    return this.#world.reaches(from, to) && to.boots === this.#targetBoots;
  }

  #perform(step: Step, done: (ok: boolean) => void): void {
    const { id, from, to, ticket } = this.order;
    const [source, target] = [from.guests.get(id), to.guests.get(id)];
    if (step === "lock") return this.#setLock(from, true, done);
    if (step === "rename") return from.rename(id, to, done);
    if (step === "quit") return done(from.guests.delete(id));
    if (!this.#isConnected) return done(false);
    switch (step) {
      case "disks":
      case "converged":
        return done(true);
      case "spawn":
        if (target === undefined) to.guests.set(id, { state: "incoming", memoryOf: -1 });
        return done(target === undefined);
      case "ticket":
        if (ticket === null) return done(true);
        if (to.tickets.get(id) !== ticket) return done(false);
        to.tickets.set(id, "running");
        return done(true);
      case "memory":
        if (source?.state !== "running" || target?.state !== "incoming") return done(false);
        source.state = "sent";
        target.state = "paused";
        target.memoryOf = this.#world.runsOf(id);
        return done(true);
      case "resume":
        if (target?.state === "paused") this.#world.run(to, id);
        return done(target?.state === "running");
      case "unlock":
        return this.#setLock(to, false, done);
    }
  }

  #setLock(host: PveHost, isLocked: boolean, done: (ok: boolean) => void): void {
    const { id } = this.order;
    const text = host.definition(id)?.replace("lock: migrate\n", "");
    if (text === undefined) return done(false);
    const path = host.pathOf(id);
    const data = encodeText(isLocked ? `lock: migrate\n${text}` : text);
    host.write([{ op: "truncate", path, size: 0 }, { op: "write", path, offset: 0, data }], done);
  }

  #abort(why: string): void {
    const { id, from, to } = this.order;
    if (from.guests.get(id)?.state === "sent") this.#world.run(from, id);
    const hasSpawned = this.order.isLive && !this.#left.includes("spawn");
    if (hasSpawned && this.#world.reaches(from, to)) to.guests.delete(id);
    this.#setLock(from, false, () => this.#fail(why));
  }

  #fail(why: string): void {
    this.#end(1, `pve-status: ${why}\n`);
  }

  #end(status: number | null, output = ""): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.step = null;
    this.#exit(status, output);
  }
}
