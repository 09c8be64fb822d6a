/** The data worker's verbs for a disk with snapshots. @module */
import type { PoolVerbs } from "../../../base/snapshots/verbs.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { cancelPool, preparePool } from "./creation.ts";
import { relievePool } from "./relief.ts";
import { readPool, takeSnapshot } from "./snapshots.ts";

export const POOL_HANDLERS: Pick<VerbHandlers, keyof PoolVerbs> = {
  "read-pool": ({ root }) => readPool(root),
  "take-snapshot": ({ root, ...request }) => takeSnapshot(root, request),
  "relieve-pool": ({ volume }) => relievePool(volume),
  "prepare-pool": ({ root }) => preparePool(root),
  "cancel-pool": ({ root }) => cancelPool(root),
};
