/** Types shared by the modules that import a CIB. @module */
import type { CibIndex, CibValue } from "./values.ts";
import type { PlanWriter } from "../plan.ts";

/** The context needed to import any part of a CIB. */
export interface CibContext {
  readonly writer: PlanWriter;
  readonly file: string;
  readonly index: CibIndex;
  readonly resourceDefaults: ReadonlyMap<string, CibValue>;
  readonly operationDefaults: ReadonlyMap<string, CibValue>;
}

/** An element that constraints can name. */
export interface Target {
  /** IDs of pentad's resources, in the order in which they start. */
  readonly members: readonly string[];
  readonly stickiness: number;
  /** True if its resources run together and in order anyway; false for those of a tag or template. */
  readonly isBound: boolean;
}

/** All elements that constraints can name, by their IDs in the CIB. */
export type Targets = ReadonlyMap<string, Target>;
