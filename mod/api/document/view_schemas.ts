/**
 * Schemas of the views of the cores. The views are internal state for diagnosis, so their fields
 * keep the names that they have in the source.
 *
 * @module
 */
import { WATCHDOG_BASES } from "../../base/platform/watchdog_proof.ts";
import * as z from "zod";
import { CHECK_RESULT } from "../checks/result.ts";
import { FAULT, MISNAMED } from "../schemas.ts";

function instant() {
  return z.number().nullable().meta({
    description: "Milliseconds on this node's monotonic clock; null for never",
  });
}

export const HEARTBEAT_VIEW = z.lazy(() =>
  z.strictObject({
    received: z.int(),
    sent: z.int(),
    refused: z.record(z.string(), z.int()).meta({ description: "Dropped packets, by reason" }),
    peers: z.array(z.strictObject({
      node: z.int(),
      lastHeard: instant(),
      twin: z.string().nullable().meta({ description: "A second host with the same identity" }),
      clockAhead: z.number().nullable().meta({ description: "In seconds" }),
      online: z.array(z.int()).meta({ description: "The members that the peer considers online" }),
      isUpgraded: z.boolean(),
      build: z.strictObject({ version: z.string(), build: z.string().nullable() }).nullable(),
      losses: z.int(),
      links: z.array(z.strictObject({
        link: z.int(),
        up: z.boolean(),
        heard: z.boolean(),
        heardBack: z.boolean(),
        rttMs: z.number().nullable(),
        lost: z.int(),
        lossy: z.number().nullable(),
      })),
    })),
  }).meta({ id: "HeartbeatView" })
);

export const HA_VIEW = z.lazy(() =>
  z.strictObject({
    dc: z.int().nullable().meta({ description: "The node that runs the manager" }),
    epoch: z.int(),
    guard: z.strictObject({
      held: z.boolean(),
      suspended: z.boolean(),
      until: instant(),
      left: z.string().nullable(),
      paused: z.array(z.string()).optional(),
    }).meta({ description: "This node's lease" }),
    armed: z.boolean(),
    mode: z.enum(["armed", "disarmed", "arming"]),
    isPaddingOff: z.boolean(),
    hasUnpaddedServices: z.boolean(),
    listsGuests: z.boolean().meta({ description: "True if guests here end with the lease" }),
    watchdog: z.string().nullable(),
    watchdogWhy: z.string().nullable(),
    watchdogProof: z.strictObject({ basis: z.enum(WATCHDOG_BASES), text: z.string() }).optional(),
    resources: z.array(z.strictObject({
      id: z.string(),
      state: z.string(),
      node: z.int().nullable(),
      home: z.int().nullable(),
      wanted: z.string(),
      reason: z.string(),
      runsSince: instant(),
      detail: z.string(),
      standby: z.string().optional(),
      instances: z.array(
        z.strictObject({
          node: z.int(),
          state: z.string(),
          reason: z.string(),
          detail: z.string(),
        }),
      ).optional(),
    })),
    undecided: z.array(z.string()).meta({ description: "Resources that are not placed yet" }),
    nodes: z.array(managedNode()),
    faults: z.array(FAULT),
    misnamed: z.array(MISNAMED),
    out: z.array(z.strictObject({ node: z.int(), name: z.string() })),
    fenceDevices: z.array(z.strictObject({
      name: z.string(),
      node: z.string(),
      agent: z.string(),
      level: z.int(),
      state: z.enum(["unknown", "on", "off", "failed"]),
      why: z.string(),
      isUnsafe: z.literal(true).optional(),
      at: instant(),
      tookMs: z.number().nullable(),
    })),
    checks: z.array(CHECK_RESULT),
    batteries: z.strictObject({}).meta({ description: "Always empty; see the status" }),
    failures: z.array(z.strictObject({ node: z.int(), code: z.string() })),
  }).meta({ id: "HaView" })
);

/** What the manager has decided about a node. */
function managedNode() {
  return z.strictObject({
    node: z.int(),
    state: z.enum(["online", "fence", "dead"]),
    maintenance: z.boolean(),
    armed: z.boolean(),
    confirmed: z.boolean(),
    proof: z.string().nullable(),
    shutdown: z.strictObject({
      how: z.enum(["freeze", "migrate"]),
      boot: z.string(),
      reboot: z.literal(true).optional(),
    }).nullable(),
    unguarded: z.boolean(),
    sole: z.enum(["granted", "revoked"]).optional(),
    unwitnessed: z.literal(true).optional(),
    restart: z.string().optional(),
    boot: z.string().optional(),
    why: z.strictObject({
      code: z.string(),
      args: z.record(z.string(), z.union([z.string(), z.number()])),
    }).nullable(),
  });
}

export const STORAGE_VIEW = z.lazy(() =>
  z.strictObject({
    disks: z.array(z.strictObject({
      path: z.string(),
      uuid: z.string().nullable(),
      kind: z.string().nullable(),
      role: z.enum(["witness", "data"]),
      state: z.enum(["opening", "ready", "lost", "unregistered"]),
      detail: z.string(),
      group: z.array(z.string()).meta({ description: "The disks that form one witness with it" }),
      heard: z.array(z.strictObject({ node: z.int(), ageMs: z.number() })),
      reservation: z.strictObject({
        generation: z.int(),
        keys: z.array(z.string()),
        holder: z.string().nullable(),
        type: z.int().nullable(),
      }).nullable(),
      test: z.strictObject({ ...diskTest(), ageMs: z.int(), former: z.boolean() }).nullable(),
    })),
    degraded: z.array(z.string()),
    witnessHeld: z.boolean(),
    witnessReachedBy: z.array(z.int()),
    pulses: z.array(z.strictObject({ node: z.int(), seq: z.int(), ageMs: z.number() })),
    verdict: z.string().meta({ description: "Which node would win a tie-break now, and why" }),
    words: z.enum(["none", "clean-stop", "self-fenced"]).meta({
      description: "This node's shutdown marker",
    }),
    tests: z.strictObject({
      checks: z.array(z.strictObject({ path: z.string(), unit: z.string(), ...diskTest() })),
      faults: z.array(z.string()),
    }),
  }).meta({ id: "StorageView" })
);

/** The fields of a test of whether a disk can fence. */
function diskTest() {
  return {
    by: z.enum(["daily", "check"]),
    at: z.string().meta({ format: "date-time" }),
    verdict: z.enum(["fences", "unproven", "cannot-fence"]),
    failed: z.array(z.string()),
    steps: z.array(z.strictObject({
      what: z.string(),
      seen: z.enum(["yes", "no", "unseen"]),
      detail: z.string(),
    })),
  };
}
