/** The routes of the storage plugin for Proxmox VE. Creating a volume is an operation. @module */
import * as z from "zod";
import { parseVmid, PHASES } from "../../base/volumes/volume.ts";
import { listVolumes } from "../../operations/volumes/stored.ts";
import { groundOf } from "../operations/attempt.ts";
import { done, json, type Route, route } from "../route.ts";
import { CALL, declareCall, flag, SNAPSHOT } from "./calls.ts";
import { snapshotRoutes } from "./snapshot_routes.ts";

const LIST = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.volume-list/1"),
    volumes: z.array(z.strictObject({
      name: z.string(),
      storage: z.string(),
      vmid: z.int(),
      size_bytes: z.int(),
      snapshots: z.array(z.string()),
      claim: z.strictObject({ node: z.string(), phase: z.enum(PHASES) }).nullable().meta({
        description: "The node that is waiting for the volume",
      }),
      deleted: z.boolean().meta({ description: "Its name is taken until both copies are gone" }),
    })),
  })
);

export const volumeRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/volumes",
    summary: "Lists the volumes of Proxmox VE's storages of the type pentad",
    answer: { status: 200, content: LIST },
    problems: ["join.not-a-member"],
    async handle({ node }) {
      // The other node may have created or claimed one a moment ago.
      if (node.stamp().quorate) await node.barrier();
      const volumes = listVolumes((await groundOf(node)).files).map((volume) => ({
        name: volume.name,
        storage: volume.storage,
        vmid: parseVmid(volume.name),
        size_bytes: volume.bytes,
        snapshots: volume.snapshots.filter(({ state }) => state === "complete").map(({ name }) =>
          name
        ),
        claim: volume.claim,
        deleted: volume.remains !== null,
      }));
      return json({ schema: "pentad.volume-list/1", volumes });
    },
  }),
  declareCall(
    "activate",
    "Provides the device of a volume, or of its snapshot, on this node",
    () => ({
      snapshot: SNAPSHOT.optional(),
      incoming: flag("Its guest is about to migrate to this node"),
    }),
  ),
  declareCall("deactivate", "Removes that device, unless it is in use", () => ({
    snapshot: SNAPSHOT.optional(),
  })),
  declareCall(
    "migration",
    "Lets a live migration from this node go on, if the volume can follow",
    () => ({
      phase: z.enum(["sending", "sent"]).meta({
        description: "Before or after the guest's memory",
      }),
    }),
  ),
  ...snapshotRoutes,
  route({
    ...CALL,
    method: "DELETE",
    path: "/v1/volumes/{name}",
    summary: "Deletes an unused volume with its data and its snapshots, if it exists",
    async handle({ node, parameters: { name = "" } }) {
      await node.callVolume(name, { verb: "delete" });
      return done();
    },
  }),
];
