/**
 * Removes a registration, on targets with and without PREEMPT AND ABORT. That command removes the
 * victim's registration and aborts its pending commands. A target that lacks it only removes the
 * registration: writes that it accepted earlier may still reach the disk, and no command reveals
 * when the last one has.
 *
 * @module
 */
import type { Instant } from "../../base/time.ts";
import type { StorageContext } from "../context.ts";
import {
  failureText,
  isConflict,
  isState,
  isUnanswered,
  isUnsupported,
  type Procedure,
  readReservations,
} from "../procedure.ts";
import {
  makeKey,
  nextGeneration,
  parseKey,
  WRITE_EXCLUSIVE_ALL_REGISTRANTS,
  WRITE_EXCLUSIVE_REGISTRANTS,
} from "../reservation_keys.ts";

/** The result of a preemption. */
export type Ejection =
  /**
   * The other node's key was removed. `aborted` is true if its pending commands were aborted too.
   */
  | { readonly end: "ejected"; readonly aborted: boolean }
  /** The victim's key is gone already, or ours is; the next read tells which. */
  | { readonly end: "conflict" }
  /** The preemption failed. `pending` is true if the target might still carry it out later. */
  | { readonly end: "failed"; readonly why: string; readonly pending: boolean };

/**
 * The PREEMPT AND ABORT commands on one disk that were not answered. A target may remove the
 * victim's registration first, and abort the victim's writes only later. So after such a command, a
 * missing key does not show that no more writes will arrive.
 */
export class PendingAborts {
  readonly #context: StorageContext;
  readonly #isWitness: () => boolean;
  /**
   * When this node gave up waiting for each unanswered PREEMPT AND ABORT, indexed by the
   * reservation key that the command was to remove.
   */
  readonly #since = new Map<string, Instant>();

  /**
   * `isWitness` returns true for a witness that is not a disk: it carries out each command as a
   * whole, so there is nothing to abort.
   */
  constructor(context: StorageContext, isWitness: () => boolean) {
    this.#context = context;
    this.#isWitness = isWitness;
  }

  /**
   * True if writes of a removed node may still arrive. After `fenceWaitMs`, such writes are assumed
   * to have finished, as on a target without PREEMPT AND ABORT.
   */
  get any(): boolean {
    const { timing: { fenceWaitMs } } = this.#context;
    const isOpen = (since: Instant) => this.#context.now() - since < fenceWaitMs;
    return !this.#isWitness() && [...this.#since.values()].some(isOpen);
  }

  /** Called with the result of each preemption on this disk. */
  onEnd(victim: string, end: Ejection): void {
    if (end.end === "failed" && end.pending) this.#since.set(victim, this.#context.now());
    else if (end.end === "ejected" && end.aborted) this.#since.delete(victim);
  }
}

/**
 * The reservation types for successive PREEMPT commands, tried until the victim's key is gone. More
 * than one is needed because, when the sender itself holds the reservation, the Linux NVMe target
 * only changes the reservation's type and removes no registration (`nvmet_pr_preempt`). Once all
 * registrants hold the reservation, the next PREEMPT removes the victim.
 */
const TYPES = [
  WRITE_EXCLUSIVE_REGISTRANTS,
  WRITE_EXCLUSIVE_ALL_REGISTRANTS,
  WRITE_EXCLUSIVE_ALL_REGISTRANTS,
] as const;

/**
 * Removes the registration `victim`, using our registration `key`. Success is confirmed by reading
 * the keys: the target's status says only that it accepted the command.
 */
export function* eject(
  { key, victim }: { readonly key: string; readonly victim: string },
): Procedure<Ejection> {
  for (const type of TYPES) {
    const ask = { call: "preempt", key, victim, type } as const;
    let result = yield { ...ask, abort: true };
    const lacks = isUnsupported(result);
    if (lacks) result = yield { ...ask, abort: false };
    if (isConflict(result)) return { end: "conflict" };
    if (result.result !== "done") {
      return { end: "failed", why: failureText(result), pending: isUnanswered(result) };
    }
    const state = yield* readReservations();
    if (!isState(state)) return { end: "failed", why: failureText(state), pending: false };
    if (!state.keys.includes(victim)) return { end: "ejected", aborted: !lacks };
  }
  return {
    end: "failed",
    why: `the key 0x${victim} is still registered, although this node preempted it`,
    pending: false,
  };
}

/**
 * Checks whether the target supports PREEMPT AND ABORT, by preempting a key that no host has
 * registered. A target that supports it answers with a conflict (SPC-4, 5.12.11.2.4) and changes
 * nothing. Returns the reason, as a string, if the answer is not known.
 */
export function* asksAbort(
  context: StorageContext,
  { key, taken }: { readonly key: string; readonly taken: readonly string[] },
): Procedure<boolean | string> {
  const { spec, self } = context;
  const victim = makeKey(
    spec.id,
    self,
    nextGeneration(parseKey(key)?.generation ?? 1, self, taken),
  );
  const type = WRITE_EXCLUSIVE_REGISTRANTS;
  const result = yield { call: "preempt", key, victim, type, abort: true };
  if (isUnsupported(result)) return false;
  return result.result === "done" || isConflict(result) ? true : failureText(result);
}
