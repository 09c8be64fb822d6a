/**
 * Tests whether a shared disk can really be used for fencing. The test is a pure generator that
 * yields disk operations. The caller performs each one on the first or the second path to the disk
 * (two I_T nexuses) and passes the result back. The test writes nothing but SCSI registrations, and
 * removes them at the end.
 *
 * Anything that cannot be tested with a single path is reported as untested, never assumed to work.
 *
 * @module
 */
import type { DiskFailure, DiskReport, ReservationCommand } from "../ports.ts";

/** Selects one of the two paths to the disk. */
export type CheckSide = "first" | "second";
/** An operation that the disk test requests on one of the two paths to the disk. */
export type CheckCall =
  | { readonly on: CheckSide; readonly call: "inspect" | "tryWrite" }
  | { readonly on: CheckSide; readonly call: "command"; readonly command: ReservationCommand };
/** The result of one operation in the disk test; null means success without further data. */
export type CheckAnswer = DiskReport | DiskFailure | null;

/** One capability that the disk needs. */
export interface CheckStep {
  /**
   * The capability, stated as a sentence such as "it accepts a registration". The field `seen` says
   * whether the test confirmed it.
   */
  readonly what: string;
  readonly seen: "yes" | "no" | "unseen";
  /** The disk's response, or why the step was not tried. */
  readonly detail: string;
  /** True if the disk can fence even without this capability. */
  readonly optional?: true;
}

/** The result of testing a disk. */
export interface CheckResult {
  /**
   * `fences`: the disk has every capability that fencing needs. `unproven`: not all could be
   * tested.
   */
  readonly verdict: "fences" | "unproven" | "cannot-fence";
  readonly steps: readonly CheckStep[];
  /**
   * True if both paths share one registration, so that testing with both proves no more than
   * testing with one.
   */
  readonly shared: boolean;
}

/** The options for testing a disk. */
export interface CheckOptions {
  /** Two different SCSI reservation keys that are not in use, 16 hex digits each. */
  readonly keys: readonly [first: string, second: string];
  /** True if there is a second path. */
  readonly pair: boolean;
}

/** Write Exclusive, Registrants Only: the reservation type that pentad uses. */
const TYPE = 5;
const NO_KEY = "0".repeat(16);
const FLAGS = { persist: null, allTargetPorts: false, initiatorPorts: [] } as const;

/** A part of the disk test: a generator that yields disk operations and returns a `T`. */
export type Check<T> = Generator<CheckCall, T, CheckAnswer>;

/** Runs the test on a disk that has no registrations; see {@link isInUse}. */
export function* checkDisk(options: CheckOptions): Check<CheckResult> {
  const steps: CheckStep[] = [];
  const [first, second] = options.keys;
  const shared = yield* run(steps, options);
  // Always unregister the test's reservation keys. On a path that is not registered, the disk
  // responds with a harmless reservation conflict.
  for (const [on, key] of [["second", second], ["first", first]] as const) {
    if (on === "first" || options.pair) yield register(on, key, NO_KEY);
  }
  const end = yield { on: "first", call: "inspect" };
  const left = reportOf(end)?.state.keys ?? null;
  steps.push(step("its registrations can be removed", left?.length === 0, textOf(end)));
  return { verdict: verdictOf(steps), steps, shared };
}

/** Explains why the test would disturb another user of the disk; null if it would not. */
export function isInUse(report: DiskReport): string | null {
  const { keys, holder } = report.state;
  if (keys.length === 0 && holder === null) return null;
  const names = [...new Set(keys)].map((key) => `0x${key}`).join(", ");
  return `it has registrations (${keys.length}): ${names}`;
}

/**
 * Tests the disk, and appends each result to `steps`. Returns true if both paths share one
 * registration.
 */
function* run(steps: CheckStep[], { keys: [first, second], pair }: CheckOptions): Check<boolean> {
  const registered = yield register("first", NO_KEY, first);
  steps.push(step("it accepts a registration", registered === null, textOf(registered)));
  if (registered !== null) return false;
  const seen = reportOf(yield { on: "first", call: "inspect" });
  steps.push(...traits(seen, first));
  const reserved = yield command("first", { kind: "reserve", key: first, type: TYPE });
  const held = reportOf(yield { on: "first", call: "inspect" });
  const holds = held?.state.holder === first && held.state.type === TYPE;
  steps.push(step("it can be reserved for registrants only", holds, textOf(reserved)));
  if (!holds) return false;
  if (!pair) {
    steps.push(
      ...PAIR_STEPS.map((what) => unseen(what, "this test needs a second path to the disk")),
    );
    return false;
  }
  return yield* runPair(steps, first, second);
}

const PAIR_STEPS = [
  "it refuses writes from hosts that are not registered",
  "it accepts writes from registered hosts",
  "PREEMPT removes a registration",
  "it refuses writes from a host whose registration was preempted",
  "a preempted host cannot preempt in return",
] as const;

function* runPair(steps: CheckStep[], first: string, second: string): Check<boolean> {
  const [foreign, own, ejects, refused, back] = PAIR_STEPS;
  const stranger = yield { on: "second", call: "tryWrite" };
  const joined = yield register("second", NO_KEY, second);
  // If the second path can write and was already registered before this test registered it, the
  // paths share one registration: 3PAR and Clariion storage arrays keep one for two ports.
  if (stranger === null && isConflict(joined)) {
    const why = "both paths share one registration; specify a path through another adapter or host";
    steps.push(...PAIR_STEPS.map((what) => unseen(what, why)));
    return true;
  }
  steps.push(step(foreign, isConflict(stranger), textOf(stranger)));
  const writes = joined === null ? yield { on: "second", call: "tryWrite" } : joined;
  steps.push(step(own, writes === null, textOf(writes)));
  let ejected = yield preempt(second, first, true);
  const lacks = isFailure(ejected) && ejected.failure === "unsupported";
  steps.push({
    ...step(
      "PREEMPT AND ABORT also aborts the victim's commands",
      ejected === null,
      textOf(ejected),
    ),
    optional: true,
  });
  if (lacks) ejected = yield preempt(second, first, false);
  const after = reportOf(yield { on: "second", call: "inspect" });
  const alone = after?.state.keys.every((key) => key === second) === true;
  steps.push(step(ejects, ejected === null && alone, textOf(ejected)));
  const late = yield { on: "first", call: "tryWrite" };
  steps.push(step(refused, isConflict(late), textOf(late)));
  const strike = yield command("first", {
    ...{ kind: "preempt", key: first, victim: second, type: TYPE, abort: false },
  });
  steps.push(step(back, isConflict(strike), textOf(strike)));
  return false;
}

/**
 * Checks that our key is registered, whether registrations persist, and whether the disk reports
 * which port registered a key.
 */
function traits(report: DiskReport | null, key: string): CheckStep[] {
  const persists = report?.capabilities?.persistActive === true;
  const mine = report?.registrations?.find((each) => each.key === key);
  const there = report?.state.keys.includes(key) === true;
  return [
    step(
      "the registration is listed",
      there,
      there ? `0x${key}` : "the disk does not list the key",
    ),
    {
      ...step(
        "registrations survive a power loss of the target (APTPL)",
        persists,
        persists ? "active" : "not active; hosts must register again after the target restarts",
      ),
      optional: true,
    },
    {
      ...step(
        "it reports the initiator port of a registration",
        mine !== undefined,
        mine?.initiatorPort ?? "READ FULL STATUS is not supported",
      ),
      optional: true,
    },
  ];
}

function verdictOf(steps: readonly CheckStep[]): CheckResult["verdict"] {
  const needed = steps.filter(({ optional }) => optional !== true);
  if (needed.some(({ seen }) => seen === "no")) return "cannot-fence";
  return needed.every(({ seen }) => seen === "yes") ? "fences" : "unproven";
}

function register(on: CheckSide, old: string, key: string): CheckCall {
  return command(on, { kind: "register", old, key, ...FLAGS });
}

function preempt(key: string, victim: string, abort: boolean): CheckCall {
  return command("second", { kind: "preempt", key, victim, type: TYPE, abort });
}

function command(on: CheckSide, what: ReservationCommand): CheckCall {
  return { on, call: "command", command: what };
}

function step(what: string, good: boolean, detail: string): CheckStep {
  return { what, seen: good ? "yes" : "no", detail };
}

function unseen(what: string, detail: string): CheckStep {
  return { what, seen: "unseen", detail };
}

function isFailure(answer: CheckAnswer): answer is DiskFailure {
  return answer !== null && "failure" in answer;
}

function isConflict(answer: CheckAnswer): boolean {
  return isFailure(answer) && answer.failure === "conflict";
}

function reportOf(answer: CheckAnswer): DiskReport | null {
  return answer !== null && "state" in answer ? answer : null;
}

function textOf(answer: CheckAnswer): string {
  if (answer === null) return "done";
  return isFailure(answer) ? answer.detail : `${answer.state.keys.length} registrations`;
}
