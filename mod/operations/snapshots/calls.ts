/** What a client or a member can ask a node about a service's snapshots. Pure. @module */
import { type Infer, option, struct, text, union } from "../../base/codec/schema.ts";

const NAME = text(64);

/** The tags are part of the wire format. */
export const SNAPSHOT_CALL = union({
  take: [1, struct({ name: option(NAME) })],
  /** `snapshot` is a name or an ID. */
  remove: [2, struct({ snapshot: NAME })],
  /** Reads the catalog again after another part has changed it, and updates the summary. */
  refresh: [3, struct({})],
});
export type SnapshotCall = Infer<typeof SNAPSHOT_CALL>;
