/**
 * The self-test of a disk in use. (`pentad storage check` tests more, but needs a disk on which no
 * host is registered.) It changes nothing: it only reads, and sends commands that the target must
 * refuse.
 *
 * Whether the target refuses writes from unregistered hosts can be seen only before this node
 * registers. So that is tested whenever this node joins a disk that other nodes hold, and the
 * result is kept across restarts: a restarted daemon that still finds its old key cannot repeat the
 * test, and a disk that once accepted what it must refuse must not pass just because the daemon
 * restarted.
 *
 * @module
 */
import type { DiskTest, TestStep } from "../../base/cluster/disk_test.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { after, formatMillis, type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { ReservationState } from "../../host/ports.ts";
import type { StorageContext } from "../context.ts";
import { asksAbort } from "./preempt.ts";
import {
  isConflict,
  isState,
  isUnsupported,
  type Procedure,
  readReservations,
} from "../procedure.ts";
import { isProtected, isReserved } from "../reservation_keys.ts";

/** How long the result of a disk's self-test remains valid. */
export const TEST_AGAIN_MS: Millis = 24 * 60 * 60 * 1000;
/** Number of heartbeat intervals from registering on a disk to its first test. */
export const TEST_FIRST_BEATS = 10;
/** Number of heartbeat intervals before an incomplete test is retried. */
const TEST_RETRY_BEATS = 50;

const REFUSES = "it refuses writes from hosts that are not registered";
const STRANGER_NEEDED =
  "this can be tested only when a node first registers on a disk that others already use";
const UNSEEN: TestStep = { what: REFUSES, seen: "unseen", detail: STRANGER_NEEDED };

/**
 * The result of a self-test, when it was obtained, and whether an earlier incarnation of this node
 * obtained it.
 */
interface LastTest {
  readonly at: Instant;
  readonly test: DiskTest;
  readonly former: boolean;
}

/**
 * Checks whether a disk that other nodes have reserved refuses writes from this node, which is not
 * registered yet.
 */
export function* testRefusal(state: ReservationState): Procedure<TestStep | null> {
  if (!isReserved(state)) return null;
  const result = yield { call: "try-write" };
  if (isConflict(result)) return { what: REFUSES, seen: "yes", detail: "RESERVATION CONFLICT" };
  // A failure other than a reservation conflict does not show whether the target refuses our
  // writes.
  if (result.result !== "done") return null;
  return { what: REFUSES, seen: "no", detail: "the disk would have accepted such a write" };
}

/** Schedules the self-tests of one disk, and stores the latest result. */
export class SelfTest {
  readonly #path: string;
  #uuid = "";
  #due: Instant = NEVER;
  #refusal: TestStep = UNSEEN;
  #last: LastTest | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  /** The latest result, and when it was obtained. */
  get last(): LastTest | null {
    return this.#last;
  }

  /** True if a test showed that the reserved disk accepts writes from an unregistered host. */
  get isOpen(): boolean {
    return this.#refusal.seen === "no";
  }

  get deadline(): Instant {
    return this.#due;
  }

  /**
   * Called once the disk's label has identified it as `uuid`. Loads the result that an earlier
   * incarnation stored for this disk, and discards any result for another disk.
   */
  recall(context: StorageContext, uuid: string): void {
    if (uuid === this.#uuid) return;
    this.#uuid = uuid;
    this.#due = NEVER;
    const past = context.tests.get(uuid);
    this.#last = past === undefined ? null : { at: past.at, test: past.test, former: true };
    this.#refusal = { ...past?.test.steps[0] ?? UNSEEN, what: REFUSES };
  }

  /** Called when this node has newly registered on the disk. */
  begin(context: StorageContext, refusal: TestStep | null): void {
    this.#refusal = refusal ?? this.#refusal;
    const soon = after(context.now(), TEST_FIRST_BEATS * context.timing.beatMs);
    const known = this.#last !== null && !this.#last.former;
    if (!known || refusal?.seen === "no") this.#due = soon;
  }

  /**
   * Tests a disk on which `key` is registered. Returns whether the target supports PREEMPT AND
   * ABORT, or null if the test could not tell.
   */
  *run(context: StorageContext, key: string): Procedure<boolean | null> {
    this.#due = after(context.now(), TEST_RETRY_BEATS * context.timing.beatMs);
    const state = yield* readReservations();
    if (!isState(state) || !isProtected(state, key)) return null;
    const aborts = yield* asksAbort(context, { key, taken: state.keys });
    if (typeof aborts === "string") return null;
    const told = yield { call: "traits" };
    // If the query for the target's capabilities failed, record no result, so that the test is
    // retried soon. A target that does not support the query at all still gets a result.
    if (told.result !== "traits" && !isUnsupported(told)) return aborts;
    const steps = [
      this.#refusal,
      stepOf(
        "it supports PREEMPT AND ABORT",
        aborts,
        "writes that a preempted node has sent may still reach the disk",
      ),
      stepOf(
        "its registrations survive a power loss (APTPL)",
        told.result === "traits" ? told.persists : null,
        "after a restart of the target, the nodes must register again",
      ),
    ];
    this.#keep(context, { verdict: verdictOf(steps), steps });
    return aborts;
  }

  #keep(context: StorageContext, test: DiskTest): void {
    const before = this.#last?.test.verdict ?? null;
    this.#last = { at: context.now(), test, former: false };
    context.tell({ fact: "storage.tested", disk: this.#uuid, path: this.#path, test });
    this.#due = after(context.now(), TEST_AGAIN_MS);
    const because = reasonOf(this.#path, test);
    const worse = before === "fences" && test.verdict !== "fences";
    const text = `self-test: ${this.#path}, verdict=${test.verdict}${
      worse ? ", which is worse than before" : ""
    }`;
    context.say(text, because, before === test.verdict || (before === null && !isBad(test)));
  }
}

/**
 * Summarises the results of several disks in a clause for the status page; empty if there are none.
 */
export function testsText(
  tests: readonly (Pick<DiskTest, "verdict"> & { readonly ageMs: number } | null)[],
): string {
  const all = tests.filter((test) => test !== null);
  if (all.length === 0) return "";
  const counts = (["fences", "unproven", "cannot-fence"] as const)
    .map((verdict) => ({ verdict, count: all.filter((each) => each.verdict === verdict).length }))
    .filter(({ count }) => count > 0)
    .map(({ verdict, count }) => `${verdict}=${count}`);
  const oldest = Math.max(...all.map(({ ageMs }) => ageMs));
  return `tested ${formatMillis(oldest)} ago: ${counts.join(" ")}`;
}

function isBad({ verdict }: DiskTest): boolean {
  return verdict === "cannot-fence";
}

function reasonOf(disk: string, test: DiskTest): Reason {
  const missed = test.steps.filter(({ seen }) => seen !== "yes");
  if (missed.length === 0) return reason("storage.tested", { disk });
  return reason("storage.tested-short", { disk, what: missed.map(({ what }) => what).join("; ") });
}

/**
 * Decides from the test results whether a disk can fence a node. The verdict stays `unproven` at
 * least until the disk has been seen to refuse or accept a write from an unregistered host.
 */
function verdictOf([refusal, abort]: readonly TestStep[]): DiskTest["verdict"] {
  if (refusal?.seen === "no") return "cannot-fence";
  return refusal?.seen === "yes" && abort?.seen === "yes" ? "fences" : "unproven";
}

function stepOf(what: string, is: boolean | null, otherwise: string): TestStep {
  if (is === null) return { what, seen: "unseen", detail: "the target does not report it" };
  return { what, seen: is ? "yes" : "no", detail: is ? "" : otherwise };
}
