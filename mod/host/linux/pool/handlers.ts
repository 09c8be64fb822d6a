/** The data worker's verbs for a disk with snapshots. @module */
import type { PoolVerbs } from "../../../base/snapshots/verbs.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { cancelPool, growPool, preparePool } from "./creation.ts";
import { relievePool } from "./relief.ts";
import { dropSnapshots, measureHeld, readPool, takeSnapshot } from "./snapshots.ts";

export const POOL_HANDLERS: Pick<VerbHandlers, keyof PoolVerbs> = {
  "read-pool": ({ root }) => readPool(root),
  "take-snapshot": ({ root, ...request }) => takeSnapshot(root, request),
  "drop-snapshots": ({ root, ids }) => dropSnapshots(root, ids),
  "measure-snapshots": ({ root, ids }) => measureHeld(root, ids),
  "relieve-pool": ({ volume }) => relievePool(volume),
  "grow-pool": ({ root }) => growPool(root),
  "prepare-pool": ({ root }) => preparePool(root),
  "cancel-pool": ({ root }) => cancelPool(root),
};
