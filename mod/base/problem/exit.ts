/** Exit codes, and the fields of an entry in the error registry. @module */

/** The exit codes of all commands; part of the stable interface. */
export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  degraded: 3,
  noQuorum: 4,
  unreachable: 5,
  changed: 6,
  unsafe: 7,
  timeout: 8,
  notFound: 9,
  changes: 10,
  bug: 70,
} as const;

/** The meaning of each code, for scripts; also printed in the manual. */
export const EXIT_MEANINGS: Readonly<Record<keyof typeof EXIT, string>> = {
  ok: "success",
  failed: "failed",
  usage: "invalid arguments, settings or input",
  degraded:
    "finished with warnings: something is not working properly, or the result is incomplete",
  noQuorum: "this node has no quorum",
  unreachable: "the daemon or a node is not reachable",
  changed: "conflict: the data has changed since it was read",
  unsafe: "refused as unsafe; if the error names a risk, --accept-risk allows it",
  timeout: "not finished in time (see --wait)",
  notFound: "not found",
  changes: "--dry-run: the command would change something",
  bug: "a bug in pentad",
};

/** An entry in the error registry. */
export interface ProblemKind {
  /** What failed, in a few words. */
  readonly title: string;
  readonly remedy: string;
  readonly status: number;
  readonly exit: number;
}
