/**
 * The input and the result of a simulation. The schemas are lazy, so that a daemon builds them only
 * when it is asked to simulate. Pure.
 *
 * @module
 */
import * as z from "zod";
import { isNodeName, isResourceId, MEMBERS_MAX } from "../base/id.ts";
import { PROFILE_NAMES } from "../base/timing.ts";

export const SECONDS_MAX = 3600;

const FRACTION = z.number().min(0).max(1).default(0);
const NODE_NAME = z.string().refine(isNodeName, "must be a node name");
const RESOURCE_ID = z.string().refine(isResourceId, "must be kind:name");
const AT = z.number().min(0).max(SECONDS_MAX).optional()
  .meta({ description: "Seconds after the start; default: the time of the previous event" });
const ON_OFF = z.enum(["on", "off"]);

const PROPERTIES = z.record(
  z.string().regex(/^[a-z][a-z0-9_-]*$/),
  z.string().regex(/^[^\p{Cc}]*$/u),
);

export const SIMULATED_EVENT = z.lazy(() =>
  z.discriminatedUnion("event", [
    z.strictObject({ at: AT, event: z.literal("power"), node: NODE_NAME, to: ON_OFF }),
    z.strictObject({ at: AT, event: z.literal("network"), node: NODE_NAME, to: ON_OFF }),
    z.strictObject({
      at: AT,
      event: z.literal("disk"),
      node: NODE_NAME,
      to: z.enum(["ok", "hung", "failing"]),
    }),
    z.strictObject({
      event: z.literal("delay"),
      seconds: z.number().min(0).max(SECONDS_MAX).meta({
        description: "Seconds until the next event",
      }),
    }),
    z.strictObject({
      at: AT,
      event: z.literal("service"),
      id: RESOURCE_ID,
      state: z.enum(["started", "stopped", "disabled", "ignored"]),
    }),
    z.strictObject({
      at: AT,
      event: z.literal("define"),
      id: RESOURCE_ID,
      properties: PROPERTIES.meta({
        description: "The properties to change; an empty value removes one",
      }),
    }),
    z.strictObject({ at: AT, event: z.literal("remove"), id: RESOURCE_ID }),
    z.strictObject({
      at: AT,
      event: z.literal("rules"),
      text: z.string().meta({ description: "The text of ha/rules.cfg" }),
    }),
    z.strictObject({
      at: AT,
      event: z.literal("check"),
      name: z.string().max(64).meta({ description: "The name of a health check" }),
      node: NODE_NAME,
      to: z.enum(["passing", "failing"]),
    }),
    z.strictObject({ at: AT, event: z.literal("migrate"), id: RESOURCE_ID, node: NODE_NAME }),
    z.strictObject({
      at: AT,
      event: z.literal("maintenance"),
      node: NODE_NAME,
      to: ON_OFF,
      stay: z.literal(true).optional()
        .meta({
          description: "When maintenance is turned off, resources that were moved away from " +
            "the node do not return to it",
        }),
    }),
    z.strictObject({
      at: AT,
      event: z.literal("shutdown"),
      node: NODE_NAME,
      how: z.enum(["reboot", "poweroff", "restart", "stop"]).default("stop"),
    }),
    z.strictObject({ at: AT, event: z.literal("confirm-dead"), node: NODE_NAME }),
    z.strictObject({ at: AT, event: z.literal("ha"), to: z.enum(["armed", "disarmed"]) }),
  ])
);

function simulatedResource() {
  return z.strictObject({
    id: RESOURCE_ID,
    node: NODE_NAME.optional().meta({
      description: "The node that the resource is on; default: the manager chooses one",
    }),
    nodes: z.array(NODE_NAME).max(MEMBERS_MAX).optional().meta({
      description: "For a resource with instances, instead of node: the nodes that have one",
    }),
    home: NODE_NAME.optional()
      .meta({ description: "The node that the resource was moved from and will return to" }),
    failed: z.string().optional()
      .meta({
        description: "Why the resource has already failed; if this is set, it is not retried",
      }),
    failed_on: z.array(NODE_NAME).max(MEMBERS_MAX).optional().meta({
      description: "For a resource with instances: the nodes on which its instance has failed, " +
        "and does not start until an event starts or changes the resource",
    }),
    copies: z.array(NODE_NAME).min(2).max(MEMBERS_MAX).optional().meta({
      description: "For a database or a replicated disk: the nodes whose copies are current",
    }),
    not_ready: z.record(NODE_NAME, z.string().max(1000)).optional().meta({
      description: "By node: what the node lacks, so that the resource cannot start there",
    }),
    causes: z.record(NODE_NAME, z.string().max(64)).optional().meta({
      description: "By node: the cause of not_ready, which decides whether the node is tried " +
        "anyway, and whether a migration removes it",
    }),
    properties: PROPERTIES.default({}).meta({ description: "As in ha/resources.cfg" }),
  });
}

/** The schema of the whole simulation file. */
export const SIMULATION_FILE = z.lazy(() =>
  z.strictObject({
    profile: z.enum(PROFILE_NAMES).default("standard"),
    padding: z.boolean().optional().meta({
      description: "False: a takeover waits only for the silent node's lease and watchdog. " +
        "If absent, only that of a protected service does",
    }),
    protected: z.array(z.string().max(256)).max(1024).optional().meta({
      description: "The groups and resources that pentad protect has set up",
    }),
    seed: z.int().min(0).max(2 ** 31).default(1).meta({
      description: "Seed for random delays; a different number gives a different run",
    }),
    witness: z.union([z.boolean(), z.literal("remote")]).default(false).meta({
      description:
        'Where the third vote is: true for a shared disk, "remote" for another host, a folder or ' +
        "a bucket",
    }),
    nodes: z.array(z.strictObject({
      name: NODE_NAME,
      load: FRACTION.meta({
        description: "One-minute load average, divided by the number of processors",
      }),
      memory: FRACTION,
      io_delay: FRACTION,
      size: z.strictObject({
        memory_bytes: z.number().positive().max(2 ** 50),
        cores: z.number().positive().max(4096),
      }).optional().meta({
        description: "The node's capacity; if omitted, resource sizes are ignored on this node",
      }),
      watchdog: z.boolean().default(true)
        .meta({ description: "Without a watchdog, a timeout cannot prove that the node is dead" }),
      fence_device: z.boolean().optional()
        .meta({
          description: "A fence device can switch the node off, which immediately proves that " +
            "it is dead",
        }),
      proxmox: z.boolean().optional().meta({
        description: "The host runs Proxmox VE, so its guests cannot start on any other node",
      }),
      maintenance: z.boolean().optional().meta({
        description: "The node is in maintenance, and runs no resources",
      }),
      failing_checks: z.array(z.string().max(64)).max(256).optional().meta({
        description: "The health checks that fail on the node from the start",
      }),
    })).min(1).max(MEMBERS_MAX),
    resources: z.array(simulatedResource()).max(10_000).default([]),
    rules: z.string().default("").meta({ description: "The text of ha/rules.cfg" }),
    checks: z.string().optional().meta({
      description: "The text of ha/checks.cfg; a check passes unless it is said to fail",
    }),
    datacenter: z.string().default("").meta({ description: "The text of datacenter.cfg" }),
    events: z.array(SIMULATED_EVENT.unwrap()).max(1000).default([]),
    seconds: z.number().min(1).max(SECONDS_MAX).optional()
      .meta({ description: "How many seconds to continue after the last event" }),
  })
);
/** The content of a simulation file, including defaults. */
export type SimulationFile = z.infer<typeof SIMULATION_FILE>;

/** Events, and the cluster in which they happen; without one, that is the current cluster. */
export interface SimulationRequest {
  readonly cluster?: SimulationFile | undefined;
  readonly events: SimulationFile["events"];
}

export const SIMULATION_DOCUMENT = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.simulation/1"),
    lines: z.array(z.strictObject({
      seconds: z.number().meta({ description: "Negative while the cluster is being set up" }),
      node: z.string().nullable(),
      text: z.string(),
      code: z.string().nullable(),
      why: z.string().nullable(),
      args: z.record(z.string(), z.union([z.string(), z.number()])).meta({
        description: "The values that appear in the reason",
      }),
    })).readonly(),
    resources: z.array(z.strictObject({
      id: z.string(),
      state: z.string(),
      node: z.string().nullable(),
      nodes: z.array(z.string()).readonly().optional().meta({
        description: "For a resource with instances: the nodes on which one runs",
      }),
      why: z.string(),
      runs: z.boolean(),
      wanted: z.boolean(),
    })).readonly(),
    faults: z.array(z.string()).readonly(),
    fenced: z.array(z.string()).readonly(),
    quorate: z.boolean(),
    violations: z.array(z.string()).readonly(),
  })
);
export type SimulationDocument = z.infer<typeof SIMULATION_DOCUMENT>;
