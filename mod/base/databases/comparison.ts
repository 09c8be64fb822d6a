/** What the nodes of a database ask of each other when they compare their copies. Pure. @module */
import { bool, type Infer, struct, text, u32, union } from "../codec/schema.ts";

const NAME = text(256);
const TABLE = struct({ schema: NAME, name: NAME, hasSnapshots: bool });
export type ComparedTable = Infer<typeof TABLE>;

/** The writer's node takes `run`, and asks the follower's for the rest. The tags are wire format. */
export const COMPARISON_STEP = union({
  /** Begins or continues the comparison `key`. When it is done, the answer is its report as JSON. */
  run: [1, struct({ key: NAME, follower: NAME })],
  /** Waits for the writer's transactions up to `position`, and begins a table's checksum. */
  open: [2, struct({ table: TABLE, position: text(4096), waitS: u32 })],
  /** The answer is that checksum. */
  read: [3, struct({ table: TABLE })],
  record: [4, struct({ areEqual: bool })],
  /** Has a follower that differs get a new copy. The answer is `pending` until it has one. */
  renew: [5, struct({})],
});
export type ComparisonStep = Infer<typeof COMPARISON_STEP>;

export interface ComparisonReport {
  /** How many tables were compared. */
  readonly tables: number;
  /** How many of them differ. */
  readonly differing: number;
  /** Describes the first of those. */
  readonly differences: readonly string[];
}
