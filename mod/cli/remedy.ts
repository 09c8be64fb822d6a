/**
 * Remedies that depend on what the user typed. The registry has one remedy for each code, which
 * must fit every cause; the command line sometimes knows the likely one.
 *
 * @module
 */
import { type Problem, ProblemError, PROBLEMS } from "../base/problem/problem.ts";

/** A problem that may have its own remedy, which replaces the general one of its code. */
export interface AdvisedProblem extends Problem {
  readonly remedy?: string | undefined;
  /** Replaces the title of a code that is named after another command. */
  readonly title?: string;
}

/** Gives an error its own remedy; if that is undefined, the general one still applies. */
export function withRemedy(error: ProblemError, remedy: string | undefined): ProblemError {
  const problem: AdvisedProblem = { ...error.problem, remedy };
  return Object.assign(error, { problem });
}

/** If `error` leaves it unknown whether a change was applied, says how to retry that safely. */
export function withRetryRemedy(error: unknown, request: string): unknown {
  if (!(error instanceof ProblemError)) return error;
  const { code, remedy = PROBLEMS[code].remedy }: AdvisedProblem = error.problem;
  const retry = `retry with --request ${request}, which applies the change at most once`;
  if (code === "config.unknown-outcome") return withRemedy(error, `see pentad status; ${retry}`);
  const isOpen = code === "node.timeout" || code === "node.unreachable";
  return isOpen ? withRemedy(error, `${remedy}; then ${retry}`) : error;
}

/** The remedy for a transaction number that is missing or malformed. */
export const FIND_TRANSACTION = "run pentad config history to find the transaction's number";

/** The remedy for a service's name that is missing or unknown. */
export const FIND_SERVICE = "run pentad list to find the service's name";

/** The remedy for a missing node name. */
export const FIND_NODE = "run pentad node list to find the node's name";

/**
 * Remedies for the arguments that name something which already exists. Each pattern is matched
 * against a command's words, followed by the name of the argument.
 */
const LOOKUPS: readonly (readonly [RegExp, string])[] = [
  [/^config (show|undo|diff) (txn|from|to)$/, FIND_TRANSACTION],
  [/^config (get|rm) path$/, "run pentad config ls to find the path"],
  [/ node$/, FIND_NODE],
  [/^node fence-device \S+ device$/, "run pentad node fence-device show to find the device's name"],
  [/^(start|stop|restart|logs|shell|move|restore) name$/, FIND_SERVICE],
  [/^ha (?!add )\S+ id$/, "run pentad ha list to find the resource's ID"],
  [/^ha rules (set|remove) name$/, "run pentad ha rules list to find the rule's name"],
  [/^disk (?!add |adopt )\S+ name$/, "run pentad disk list to find the disk's name"],
  [/^database (?!add )\S+ name$/, "run pentad database list to find the database's name"],
  [/^notify (remove|test) name$/, "run pentad notify list to find the target's name"],
  [/^join ticket revoke id$/, "run pentad join ticket list to find the ticket's ID"],
  [/^witness remove id$/, "run pentad witness list to find the volume's ID"],
];

/** Says how to find a value for a command's missing argument; undefined if no command lists any. */
export function lookupFor(words: readonly string[], argument: string): string | undefined {
  const line = [...words, argument].join(" ");
  return LOOKUPS.find(([pattern]) => pattern.test(line))?.[1];
}
