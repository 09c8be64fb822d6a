/** Schemas of the verdict on the resources, and of the witness, in the status. @module */
import * as z from "zod";
import { VERDICT_CODES } from "../../ha/mod.ts";

function gapFields() {
  return {
    cause: z.string().meta({ description: "A stable word, such as quorum or unit-missing" }),
    reason: z.string(),
    remedy: z.string().meta({ description: "Empty if there is nothing to do" }),
  };
}

const PROTECTION = z.lazy(() =>
  z.strictObject({
    code: z.enum(VERDICT_CODES),
    ...gapFields(),
    service: z.string().meta({
      description: "The resource's group, or the first of the resources that must share its node",
    }),
    takeover_node: z.string().nullable().meta({
      description: "A node that could run it, whether or not the host's death could be proven",
    }),
    outage_s: z.number().nullable().meta({
      description: "From the loss of the host until the start elsewhere begins, if it is protected",
    }),
    loss_s: z.number().optional().meta({
      description: "The age of the replica from which a takeover would start a Proxmox VE guest",
    }),
    stranded: z.string().optional().meta({
      description: "Why no other node could start it, while it waits for a silent node",
    }),
    obstacles: z.array(z.strictObject({ node: z.string(), ...gapFields() })).readonly().optional()
      .meta({ description: "What other nodes lack to run it with its group; at most 8" }),
  }).meta({ id: "Protection" })
);

/** The fields of a resource that carry its verdict. */
export function verdictFields() {
  return {
    protected: z.boolean().optional()
      .meta({ description: "Whether the resource survives the loss of its host" }),
    protection: PROTECTION.optional(),
    standstill: z.enum(["paused", "blocked"]).optional()
      .meta({
        description: "Present if it serves nobody, whatever its state; only its node knows",
      }),
    disks: z.array(z.string()).readonly().optional()
      .meta({ description: "The names of a guest's replicated disks" }),
    readiness: z.array(z.strictObject({
      node: z.string(),
      state: z.enum(["ready", "not-ready", "checking", "unreported", "unknown"]),
      reason: z.string(),
      remedy: z.string(),
    })).readonly().optional()
      .meta({ description: "Whether each node could start it; only if it alone was asked for" }),
  };
}

/** The fields of the status that say what the loss of a host would mean. */
export function protectionFields() {
  return {
    witness: z.strictObject({
      places: z.array(z.string()).meta({ description: "Its address, or the paths of its disks" }),
      votes: z.boolean().meta({ description: "It has a vote beside exactly two voters" }),
      held: z.boolean().meta({ description: "This node holds that vote" }),
      reached_by: z.array(z.string()).meta({
        description: "The nodes that could claim the vote; empty if this node does not reach it",
      }),
    }).optional(),
    protection: z.strictObject({
      protected: z.boolean().meta({
        description: "At least one service is protected, and all others are pinned",
      }),
      services: z.int().meta({ description: "Those that should run; a group counts as one" }),
      unprotected: z.int().meta({
        description: "Includes those that are not running, or about which too little is known",
      }),
      pinned: z.int(),
      summary: z.string(),
      remedy: z.string(),
    }).optional().meta({ description: "Omitted if no service should run" }),
  };
}
