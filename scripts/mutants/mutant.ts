/** The type of a mutant, and the simulated clusters that most mutants use. @module */

/** Simulator flags for a pair with a witness. */
export const PAIR = ["--nodes", "2", "--witness"];
/** Simulator flags for a cluster of three nodes. */
export const THREE = ["--nodes", "3"];

/** A deliberate mistake in the code, which a test must catch. */
export interface Mutant {
  readonly name: string;
  /** Path below `mod/`. */
  readonly file: string;
  /** The text that is replaced; it must occur exactly once in the file. */
  readonly find: string;
  /** The text that replaces `find`. */
  readonly put: string;
  /**
   * Further changes, correct in themselves, without which the deliberate mistake would hardly ever
   * have an effect.
   */
  readonly aids?: readonly { readonly file: string; readonly find: string; readonly put: string }[];
  /** Flags of the simulator that catches the mutant, or the path of the test that does. */
  readonly shape: readonly string[] | string;
  /** Only tests whose names contain this text are run. */
  readonly only?: string;
  /** The simulator that catches the mutant, as a path below `scripts/`; default `sim.ts`. */
  readonly simulator?:
    | "sim/pairs.ts"
    | "sim/disks.ts"
    | "sim/copies.ts"
    | "sim/volumes.ts"
    | "sim/checks.ts"
    | "sim/databases.ts";
  /** The simulator catches the mutant within this many seeds. */
  readonly seeds: number;
  /**
   * The first seed; default 1. A later first seed saves time if earlier seeds are known not to
   * catch the mutant.
   */
  readonly from?: number;
}
