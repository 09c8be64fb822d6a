/** A change that a user asks for, described as steps that any node can take. Pure. @module */
import type * as z from "zod";
import { type Problem, type ProblemCode, ProblemError } from "../base/problem/problem.ts";
import type { StatusDocument } from "../node/view.ts";
import type { Asking } from "./calls.ts";
import type { Draft } from "./draft.ts";

/** What a step sees, and where it puts its changes. */
export interface Cluster {
  /** Whatever the step writes here is committed together with its new state, or not at all. */
  readonly files: Draft;
  /** As the node that takes the step sees it, which may lag behind `files`. */
  readonly status: StatusDocument;
  /** Milliseconds since 1970. */
  readonly now: number;
  /** How long this node has been waiting in the current state. */
  readonly waitedMs: number;
  /** True if that is longer than the request's `timeout_s`. */
  readonly isOverdue: boolean;
  /** True if some node may have started this step before. */
  readonly isRepeat: boolean;
  readonly isDryRun: boolean;
  /**
   * The request, for an input that is too large or too secret to be stored. Only the daemon that
   * accepted it has it, so it is absent once the operation has been resumed.
   */
  readonly request?: { readonly input: unknown; readonly author: string } | undefined;
  /** The jobs that this operation keeps from starting. */
  readonly pausedJobs?: readonly JobPause[] | undefined;
  /** Adds a sentence for the user, which is kept if the step is committed. */
  note(text: string): void;
  /** Formats a time for such a sentence, in the node's time zone. */
  localDate(ms: number): string;
}

/** The part of it that is enough to read and edit definitions. */
export type Ground = Pick<Cluster, "files" | "status">;

/** The operation goes on from `state`, which is stored as JSON and must hold no secret. */
export interface Advance<State, Result> {
  readonly state: State;
  /** What happens next, such as "checking the instances". The history shows it too. */
  readonly progress: string;
  /** Shown as the result until there is one: what a dry run would do, or what is done so far. */
  readonly preview?: Result;
  /** Replaces `preview` in the answer to the request. It is not stored, so it may be large. */
  readonly firstPreview?: Result;
  /** The member that takes the next step, which must know this kind. Not for a first step. */
  readonly node?: string;
}

/** The operation is complete. */
export interface Finish<Result> {
  readonly result: Result;
  /** Added to the reason in the history. `planned` also marks the record as that of a dry run. */
  readonly did?: string;
}

/** Nothing to do yet; `wait` says what is missing. The step must not have written anything. */
export interface Wait {
  readonly wait: string;
  /** Present in a wait for jobs, which the runner limits. It first stores `pauses`, if there are any. */
  readonly jobs?: {
    readonly pauses: readonly JobPause[] | null;
    readonly notes: readonly string[];
  };
}

/** A job that starts no run on `node`, or on any node if that is null. */
export interface JobPause {
  readonly name: string;
  readonly node: string | null;
}

/** Ends the operation with a problem, without calling `undo`. The step's writes are committed. */
export interface GiveUp {
  readonly problem: Problem;
  /** True if nothing is left of the operation. Otherwise it ends as `failed`. */
  readonly isUndone: boolean;
}

/** A step has waited too long. Other timeouts only make the runner try the step again. */
export class OverdueError extends ProblemError {
  constructor(why: string) {
    super("node.timeout", why);
  }
}

/** Waits for `what`, and fails the step once it is overdue. */
export function waitOrFail({ isOverdue }: Pick<Cluster, "isOverdue">, what: string): Wait {
  if (isOverdue) throw new OverdueError(what);
  return { wait: what };
}

/** Waits for `what`. Once that is overdue, the operation ends, and its work so far stays. */
export function waitOrGiveUp(
  { isOverdue }: Pick<Cluster, "isOverdue">,
  what: string,
): Wait | GiveUp {
  if (!isOverdue) return { wait: what };
  return { problem: { code: "node.timeout", why: what }, isUndone: false };
}

/** Everything that the operation had done is taken back. */
export const UNDONE = { isUndone: true } as const;

export type FirstStep<State, Result> = Advance<State, Result> | Finish<Result>;
export type Step<State, Result> = FirstStep<State, Result> | Wait | GiveUp;
/** An operation that has gone too far to be undone finishes instead. */
export type UndoStep<State, Result> = Step<State, Result> | typeof UNDONE;

/** A step that needs the node is a generator. */
export type Stepping<Step> = Step | Asking<Step>;

/**
 * A step refuses by throwing a ProblemError, and then writes nothing. If `next` throws, or a user
 * cancels the operation, `undo` takes over from the stored state.
 */
export interface OperationKind<Shape extends z.ZodRawShape, State, Result> {
  /** The command's words, such as "database add". Stored, so it never changes. */
  readonly name: string;
  readonly method: "POST" | "PUT" | "PATCH" | "DELETE";
  /** A field of the input that appears here, as in `{name}`, is taken from the path. */
  readonly path: string;
  readonly summary: string;
  /** Functions, so that a daemon builds only the schemas that it needs. */
  input(): Shape;
  result(): z.ZodType<Result>;
  readonly problems: readonly ProblemCode[];
  /** The default for `timeout_s`, if a minute is too short. */
  readonly timeoutS?: number;
  /** Set if the input may have a password, which its stored digest must not let anybody guess. */
  readonly hasSecrets?: true;
  /** What the operation is about, such as the name of a disk; may be empty. */
  subject(input: InputOf<Shape>): string;
  /** Names such as "database shop". An operation is refused while an open one holds any of its own. */
  locks(input: InputOf<Shape>): readonly string[];
  /** If this finishes the operation, it is one transaction and is not recorded. */
  begin(input: InputOf<Shape>, cluster: Cluster): Stepping<FirstStep<State, Result>>;
  /** Absent if `begin` always finishes. */
  readonly steps?: {
    next(state: State, cluster: Cluster): Stepping<Step<State, Result>>;
    /** Takes back only what `state` lists as this operation's own work. */
    undo(state: State, cluster: Cluster): Stepping<UndoStep<State, Result>>;
  };
}

export type InputOf<Shape extends z.ZodRawShape> = z.output<z.ZodObject<Shape>>;

/** A kind with its types erased, so that all fit in one table. */
export type AnyOperation = OperationKind<z.ZodRawShape, unknown, unknown>;

/** Declares a kind of operation; exists so that its types are inferred. */
export function operation<Shape extends z.ZodRawShape, State, Result>(
  kind: OperationKind<Shape, State, Result>,
): AnyOperation {
  return kind as unknown as AnyOperation;
}
