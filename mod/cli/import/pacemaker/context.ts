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

/** A CIB element that constraints can refer to, such as a resource, group, tag or template. */
export interface Target {
  /** IDs of the corresponding pentad resources, in the order in which they start. */
  readonly members: readonly string[];
  readonly stickiness: number;
  /**
   * True if the element's resources always run on the same node and start in order, as in a group;
   * false for a tag or template.
   */
  readonly isBound: boolean;
}

/** All elements that constraints can name, by their IDs in the CIB. */
export type Targets = ReadonlyMap<string, Target>;
