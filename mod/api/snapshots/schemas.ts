/** The schemas of snapshots, in the status document and in their own routes. @module */
import * as z from "zod";
import { ORIGINS } from "../../base/snapshots/status.ts";

export function describeSnapshotFields() {
  const plain = z.strictObject({ service: z.string(), cause: z.string() });
  const copy = z.strictObject({ name: z.string(), node: z.string(), bytes: z.int() });
  return {
    snapshots: z.array(z.strictObject(buildStatusShape())).readonly().optional().meta({
      description: "The services that have snapshots",
    }),
    plain_disks: z.array(plain).readonly().optional().meta({
      description: "The services that could have them",
    }),
    restored_copies: z.array(copy).readonly().optional().meta({
      description: "The copies that restore --as has made, with the room that each takes",
    }),
  };
}

export function describeUnfitKernels() {
  const module = z.string().optional().meta({
    description: "What it lacks, if that is not DRBD 8.4",
  });
  return z.array(z.strictObject({ node: z.string(), kernel: z.string(), module })).optional()
    .meta({ description: "The kernels that its nodes would boot next, and that cannot serve it" });
}

export function buildStatusShape() {
  const thinning = z.strictObject({
    at: z.string(),
    count: z.int(),
    undo_lost: z.boolean().meta({ description: "True if a restore can no longer be undone" }),
    pinned_id: z.int().nullable().meta({
      description: "The snapshot that keeps its room because a rewrite has followed it",
    }),
  });
  return {
    service: z.string(),
    interval_s: z.int(),
    keep_hourly: z.int(),
    keep_daily: z.int(),
    count: z.int(),
    newest_at: z.string().nullable(),
    pool_bytes: z.int().nullable().meta({
      description: "The room of the service and its snapshots together",
    }),
    used_bytes: z.int().nullable(),
    missing_bytes: z.int().meta({
      description: "What the pool lacks to keep the newest snapshot through a rewrite of all files",
    }),
    thinned: thinning.optional().meta({
      description: "Present for a day after snapshots were deleted for lack of room",
    }),
    fault: z.string().nullable(),
  };
}

export function buildSnapshotShape() {
  return {
    id: z.int(),
    name: z.string().nullable(),
    taken_at: z.string(),
    origin: z.enum(ORIGINS).meta({ description: "restore: the state that a restore has replaced" }),
    pinned: z.boolean().meta({
      description: "True if it is kept because the service replaced many of its files afterwards",
    }),
  };
}
