/** The routes of the storage plugin for Proxmox VE. Creating a volume is an operation. @module */
import * as z from "zod";
import {
  BASE_SNAPSHOT,
  DEVICE_PREFIX,
  nameDevice,
  PHASES,
  VOLUME_NAME,
} from "../../base/volumes/volume.ts";
import { listMissing } from "../../base/volumes/snapshot.ts";
import { readDisk } from "../../operations/disks/stored.ts";
import { listVolumes } from "../../operations/volumes/stored.ts";
import { done, json, type Route, route } from "../route.ts";
import { CALL, declareCall, flag, SNAPSHOT } from "./calls.ts";
import { restoreRoute } from "./restore_routes.ts";
import { snapshotRoutes } from "./snapshot_routes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { parseVmid } from "../../base/volumes/labels.ts";
import { chooseIdentity, findVolume } from "../../operations/volumes/identity.ts";
import { readLatest } from "./disk_names.ts";

const LIST = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.volume-list/1"),
    volumes: z.array(z.strictObject({
      name: z.string(),
      disk: z.string().meta({ description: "Its replicated disk, whose name never changes" }),
      storage: z.string(),
      vmid: z.int(),
      size_bytes: z.int(),
      created_at: z.string().nullable(),
      snapshots: z.array(z.string()),
      missing_snapshots: z.array(z.strictObject({ snapshot: z.string(), node: z.string() })).meta({
        description: "The snapshots that a node with a copy lacks",
      }),
      claim: z.strictObject({ node: z.string(), phase: z.enum(PHASES) }).nullable().meta({
        description: "The node that is waiting for the volume",
      }),
      deleted: z.boolean().meta({ description: "A node has yet to delete its copy" }),
    })),
  })
);

const DEVICE = z.lazy(() =>
  z.strictObject({ schema: z.literal("pentad.volume-device/1"), path: z.string() })
);

export const volumeRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/volumes",
    summary: "Lists the volumes of Proxmox VE's storages of the type pentad",
    answer: { status: 200, content: LIST },
    problems: ["join.not-a-member"],
    async handle({ node }) {
      const files = await readLatest(node);
      const volumes = listVolumes(files).map(({ disk, volume }) => ({
        name: volume.name,
        disk,
        storage: volume.storage,
        vmid: parseVmid(volume.name),
        size_bytes: volume.bytes,
        created_at: volume.createdAt ? new Date(volume.createdAt).toISOString() : null,
        snapshots: volume.snapshots.filter(({ state }) => state === "complete").map(({ name }) =>
          name
        ),
        missing_snapshots: listMissing(volume.snapshots, readDisk(files, disk)?.nodes ?? []),
        claim: volume.claim && { node: volume.claim.node, phase: volume.claim.phase },
        deleted: volume.remains !== null,
      }));
      return json({ schema: "pentad.volume-list/1", volumes });
    },
  }),
  route({
    method: "GET",
    path: "/v1/volumes/{name}/device",
    summary: "Returns the path at which a volume is activated, or would be if it were created now",
    answer: { status: 200, content: DEVICE },
    problems: ["storage.no-volume", "join.not-a-member"],
    async handle({ node, parameters: { name = "" } }) {
      if (!VOLUME_NAME.test(name)) {
        throw new ProblemError("storage.no-volume", `"${name}" is not the name of a volume`);
      }
      const files = await readLatest(node);
      const found = findVolume(files, name);
      const device = found ? nameDevice(found.volume) : chooseIdentity(files, name).device;
      return json({ schema: "pentad.volume-device/1", path: `${DEVICE_PREFIX}${device}` });
    },
  }),
  declareCall(
    "activate",
    "Provides the device of a volume, or of its snapshot, on this node",
    () => ({
      snapshot: SNAPSHOT.optional(),
      incoming: flag("The guest in its name is about to migrate to this node"),
      arriving: z.array(z.int()).max(1000).optional().meta({
        description: "All guests that are about to migrate to this node",
      }),
    }),
  ),
  declareCall("deactivate", "Removes that device, unless it is in use", () => ({
    snapshot: SNAPSHOT.optional(),
  })),
  declareCall(
    "migration",
    "Lets a live migration from this node go on, if the volume (or all of vm:ID) can follow",
    () => ({
      phase: z.enum(["sending", "sent"]).meta({
        description: "Before or after the guest's memory",
      }),
    }),
  ),
  declareCall(
    "prepare-clone",
    `Gives a template's volume the snapshot ${BASE_SNAPSHOT}`,
    () => ({}),
  ),
  ...snapshotRoutes,
  restoreRoute,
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
