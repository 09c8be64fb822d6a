/** The routes for the snapshots and the growth of a volume. @module */
import { volumeSize } from "../../operations/volumes/add.ts";
import { done, type Route, route } from "../route.ts";
import { CALL, declareCall, flag, SNAPSHOT } from "./calls.ts";

export const snapshotRoutes: readonly Route[] = [
  declareCall("resize", "Enlarges a volume", () => ({ size_bytes: volumeSize() })),
  declareCall("snapshot", "Takes a snapshot of each current copy of a volume", () => ({
    snapshot: SNAPSHOT,
    local: flag("Only of this node's copy, which is enough for a backup"),
  })),
  declareCall("rollback", "Returns an unused volume to a snapshot", () => ({
    snapshot: SNAPSHOT,
    dry_run: flag("Only check that this is possible"),
  })),
  route({
    ...CALL,
    method: "DELETE",
    path: "/v1/volumes/{name}/snapshots/{snapshot}",
    summary: "Deletes a snapshot, if it exists",
    async handle({ node, parameters: { name = "", snapshot = "" } }) {
      await node.callVolume(name, { verb: "delete-snapshot", snapshot });
      return done();
    },
  }),
];
