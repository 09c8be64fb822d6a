/**
 * Tracks what resources hold besides processes, such as IP addresses. The daemon notifies the
 * keeper before and after it creates any of these. It creates nothing once the lease has ended or
 * all resources were killed.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import type { Instant } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { Held } from "../../process_port.ts";
import { HeldList, UNDO_LIMIT_MS, UNLISTED } from "./cleanup_records.ts";
import type { Keeper } from "../keeper/client.ts";
import type { KeeperRequest } from "../keeper/protocol.ts";

/**
 * The state that determines whether a resource may be created, such as the lease and any kill in
 * progress.
 */
export interface HoldingGround {
  /** How many times all resources have been killed so far. */
  readonly kills: number;
  readonly killing: boolean;
  readonly lease: Instant | null;
}

/**
 * Records what resources hold apart from processes, such as IP addresses, so that it can be cleaned
 * up.
 */
export class Holdings {
  readonly #keeper: Keeper;
  readonly #ground: () => HoldingGround;
  readonly #held: HeldList;
  /**
   * For each resource, how many times the node had killed all resources when this one's start was
   * being prepared. If that count has risen since, the resource must not be created.
   */
  readonly #since = new Map<ResourceId, number>();
  /**
   * Resources that are about to be created: how to clean up after them is already recorded. Each
   * new keeper must be told about them.
   */
  readonly #unmade = new Set<ResourceId>();
  /**
   * The resources that may have a cleanup record; null until the records have been listed. Only the
   * daemon writes records, so the monitors of all other resources need not look for one.
   */
  #recorded: Set<ResourceId> | null = null;

  constructor(keeper: Keeper, ground: () => HoldingGround) {
    this.#keeper = keeper;
    this.#ground = ground;
    this.#held = new HeldList(keeper.runDirectory, keeper.token);
  }

  /** Returns all resources that have a cleanup record; null if the records cannot be read. */
  ids(): ResourceId[] | null {
    return this.#held.ids();
  }

  /** Returns the messages that tell a new keeper which resources are about to be created. */
  replay(): KeeperRequest[] {
    return [...this.#unmade].map((id) => ({ verb: "add", id }));
  }

  /**
   * Writes a resource's cleanup record before any part of the resource is created
   * (`ProcessPort.hold`). Returns null, or why it must not be created.
   */
  async hold(held: Held): Promise<string | null> {
    const { id } = held;
    const { kills } = this.#ground();
    if (this.#held.read(id) !== null) return `The last run of "${id}" has not been cleaned up yet`;
    // Write the cleanup record first: once the keeper has allowed the start, it must know how to
    // clean up after this resource.
    this.#recorded?.add(id);
    this.#held.write(held);
    this.#unmade.add(id);
    const refused = await this.#keeper.ask({ verb: "add", id });
    this.#since.set(id, kills);
    const why = refused === null
      ? this.refusal(id)
      : `The keeper process refused permission: ${refused}`;
    if (why !== null) this.free(id);
    return why;
  }

  /** Replaces a resource's cleanup record, if it has one (`ProcessPort.amend`). */
  amend(held: Held): void {
    if (this.#held.read(held.id) !== null) this.#held.write(held);
  }

  /** Takes responsibility for an existing cleanup record (`ProcessPort.renew`). */
  renew(id: ResourceId): void {
    const { kills, killing } = this.#ground();
    if (!killing && this.#held.read(id) !== null) this.#since.set(id, kills);
  }

  refusal(id: ResourceId): string | null {
    const { kills, killing, lease } = this.#ground();
    if (this.#since.get(id) !== kills || killing) return "Everything is being killed";
    return lease === null || boottime() >= lease ? "The lease is not held" : null;
  }

  made(id: ResourceId): void {
    this.forked(id);
    this.#keeper.tell({ verb: "made", id });
  }

  /**
   * Creates something with a system call that may block, and that nothing can kill. Until it returns,
   * the keeper counts no cleanup as complete; if it comes too late for one, `takeBack` follows.
   */
  async create(
    id: ResourceId,
    call: () => Promise<boolean>,
    takeBack: () => Promise<unknown>,
  ): Promise<boolean> {
    if (this.refusal(id) !== null) return false;
    this.#unmade.delete(id);
    const exists = await call();
    const isAllowed = this.refusal(id) === null;
    if (exists && !isAllowed) await takeBack();
    if (exists || !isAllowed) this.made(id);
    else this.#unmade.add(id);
    return exists && isAllowed;
  }

  /**
   * Called once the process that starts a resource has been forked. The caller is responsible for
   * sending its pid to the keeper.
   */
  forked(id: ResourceId): void {
    this.#unmade.delete(id);
  }

  /**
   * Called before all resources are killed. The node starts nothing more, so the keeper is told not
   * to wait for resources that have not begun to start.
   */
  callOff(): void {
    for (const id of this.#unmade) this.#keeper.tell({ verb: "gone", id });
    this.#unmade.clear();
  }

  /**
   * Returns the driver-specific text in a resource's cleanup record (the file that says how to
   * clean up after it); empty if the record cannot be read, null if there is no record.
   */
  note(id: ResourceId): string | null {
    if (this.#readRecorded()?.has(id) === false) return null;
    const held = this.#held.read(id);
    return held === null ? null : held === "damaged" ? "" : held.note;
  }

  list(prefix: string): ResourceId[] {
    return [...this.#readRecorded() ?? []].filter((id) => id.startsWith(prefix));
  }

  #readRecorded(): ReadonlySet<ResourceId> | null {
    const ids = this.#recorded === null ? this.ids() : null;
    if (ids !== null) this.#recorded = new Set(ids);
    return this.#recorded;
  }

  undo(id: ResourceId): Promise<string | null> {
    return this.#held.undo(id, Infinity);
  }

  free(id: ResourceId): void {
    this.#since.delete(id);
    this.#unmade.delete(id);
    this.#held.remove(id);
    if (this.#held.read(id) === null) this.#recorded?.delete(id);
    this.#keeper.tell({ verb: "gone", id });
  }

  /**
   * Cleans up after all resources except those in `living`; used when there is no keeper to do it.
   * Returns null, or why something could not be cleaned up.
   */
  async undoAll(living: ReadonlySet<ResourceId> = new Set()): Promise<string | null> {
    const ids = this.ids();
    if (ids === null) return UNLISTED;
    this.#held.strikeUnits(new Set());
    return await this.#held.undoInOrder(ids.filter((id) => !living.has(id)), async (id) => {
      const why = await this.#held.undo(id, UNDO_LIMIT_MS);
      if (why === null) this.free(id);
      return why;
    });
  }
}
