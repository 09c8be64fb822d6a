/**
 * The JSON responses of the API as zod schemas, for the OpenAPI document. The compiler checks that
 * they match the TypeScript types of the responses. They are lazy, here and in the routes, so that
 * they take no memory until the document is requested.
 *
 * @module
 */
import { WATCHDOG_BASES } from "../base/platform/watchdog_proof.ts";
import * as z from "zod";
import { FINDING_KINDS } from "../base/requirements/record.ts";
import { CHECK_RESULT } from "./checks/result.ts";
import { VERIFIED_PARTS } from "../base/cluster/verify_report.ts";
import type { StoryLine } from "../ha/mod.ts";
import type { EventLine, PastEvent, StatusDocument } from "../node/view.ts";
import { STREAMS } from "../streams.ts";
import { protectionFields, verdictFields } from "./document/protection_schemas.ts";
import type { MemberRow } from "./node/membership_node.ts";
import type {
  BackupReport,
  HistoryEntry,
  HistoryList,
  RestoreReport,
  TransactionDetail,
  TreeEntry,
} from "./node/running_node.ts";
import { describeSnapshotFields, describeUnfitKernels } from "./snapshots/schemas.ts";
import { describeBackupFields } from "./document/backup_schemas.ts";
import { describeJobFields } from "./document/job_schemas.ts";

/** How soon other nodes can take over from a node. */
function outlookShape() {
  return {
    dead_in_ms: z.number().nullable().meta({
      description:
        "Time until the node's silence proves it dead; null if the node is not silent, or if " +
        "silence alone cannot prove its death",
    }),
    proofs: z.array(z.strictObject({
      proof: z.enum(["wait", "clean-stop", "self-fenced", "fence-agent", "storage", "confirmed"]),
      in_ms: z.number(),
    })).optional().meta({
      description:
        "If the node is silent: the ways to prove it dead that need no further command, and the " +
        "time remaining for each",
    }),
    own_proofs: z.array(z.strictObject({ id: z.string(), in_ms: z.number() })).optional().meta({
      description:
        "If the node is silent: the resources that need not wait for its death, such as " +
        "addresses, and the time remaining for each",
    }),
    protected_padding: z.literal(false).optional().meta({
      description: "Present if protected services alone leave this node without the padding",
    }),
    padding: z.literal(false).optional().meta({
      description: "Present if a takeover from the node waits only for its lease and its watchdog",
    }),
  };
}

const NODE = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    id: z.int(),
    self: z.boolean(),
    boot: z.string().nullable().meta({
      description: "Incarnation: identifies the current run of the node's daemon",
    }),
    role: z.enum(["voter", "learner"]),
    state: z.string(),
    vote: z.int(),
    failed: z.string().optional().meta({
      description: "Code of the problem that stopped the node, if it could report it",
    }),
    arming: z.literal(true).optional().meta({
      description: "Present until a node that is not armed knows whether it has a watchdog",
    }),
    links: z.string(),
    one_way: z.literal(true).optional().meta({
      description: "The responding node hears from this member, but not the other way around",
    }),
    links_out: z.array(z.string()).meta({
      description: "Heartbeat addresses at which this node cannot reach the member",
    }),
    losses: z.int().optional().meta({
      description: "How often this node lost contact with the member in the last ten minutes",
    }),
    clock_s: z.number().nullable().meta({
      description: "How many seconds the member's clock is ahead of this node's",
    }),
    ...outlookShape(),
    touches: z.array(z.string()).meta({
      description: "Members that exchange heartbeats with the node",
    }),
    rtt_ms: z.number().nullable(),
    silent_ms: z.number().nullable().meta({
      description: "Time since the node's last sign of life",
    }),
    disk_pulse_s: z.number().nullable(),
    armed: z.boolean().nullable(),
    load: z.number().nullable(),
    memory: z.number().nullable(),
    io_delay: z.number().nullable(),
    version: z.string().optional()
      .meta({ description: "The version and build that the node runs, such as 0.1.0+1da4955c" }),
    battery: z.enum(["battery", "low"]).optional()
      .meta({ description: "The node is running on UPS battery power" }),
    size: z.strictObject({
      cores: z.number(),
      memory_bytes: z.number(),
      usable_bytes: z.number().meta({
        description: "Memory left for resources after other programs have taken their share",
      }),
      free_bytes: z.number().meta({
        description:
          "Usable memory minus what the node's resources need; negative if they need more than " +
          "is available",
      }),
    }).optional().meta({ description: "Omitted if the node has not reported its capacity" }),
    resources: z.array(z.string()),
  }).meta({ id: "Node" })
);

export const RESOURCE = z.lazy(() =>
  z.strictObject({
    id: z.string(),
    state: z.string(),
    wanted: z.string(),
    node: z.string().nullable(),
    home: z.string().nullable().optional()
      .meta({
        description:
          "The node that the resource will return to as soon as that node can run it again",
      }),
    reason: z.string(),
    running_s: z.number().nullable().optional()
      .meta({
        description: "How long this node has seen the resource running without interruption",
      }),
    restarts: z.int().optional()
      .meta({ description: "How often the resource has failed since the daemons started" }),
    restarts_by_node: z.record(z.string(), z.int()).optional(),
    crash_loops: z.array(z.string()).readonly().optional()
      .meta({ description: "Nodes on which the resource kept failing in the last ten minutes" }),
    retries: z.int().optional()
      .meta({ description: "Retries after the state error since it last ran for a minute" }),
    detail: z.string().meta({ description: "Error message from the resource's last failure" }),
    size: z.strictObject({ memory_bytes: z.number(), cores: z.number() }).optional()
      .meta({ description: "The resource's requirements; 0 means unknown" }),
    standby: z.string().optional()
      .meta({ description: "Nodes that are currently unable to take over the resource, and why" }),
    instances: z.array(
      z.strictObject({
        node: z.string(),
        state: z.string(),
        reason: z.string(),
        detail: z.string(),
      }),
    ).readonly().optional().meta({
      description: "For a resource that runs on several nodes. Its node is then null, and it is " +
        "started while at least one instance is running",
    }),
    endpoint: z.string().optional()
      .meta({ description: "Where clients find the resource: its address or mount point" }),
    ...verdictFields(),
  }).meta({ id: "ResourceStatus" })
);

export const GROUP_MEMBERS = z.lazy(() =>
  z.strictObject({
    id: z.string().meta({ description: "For example, group:shop" }),
    members: z.array(z.string()).meta({
      description: "IDs of its resources, in the order in which they start",
    }),
  }).meta({ id: "GroupMembers" })
);

/** An error in a user-edited file in the replicated tree. */
export const FAULT = z.lazy(() =>
  z.strictObject({
    file: z.string(),
    line: z.int(),
    why: z.string(),
  }).meta({ id: "FileFault" })
);

export const MISNAMED = z.lazy(() => z.strictObject({ file: z.string(), meant: z.string() }));

export const STATUS = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.status/1"),
    cluster: z.strictObject({ name: z.string(), id: z.string(), profile: z.string() }).nullable(),
    node: z.strictObject({ name: z.string(), id: z.int(), boot: z.string() }).nullable(),
    at: z.string().meta({ format: "date-time" }),
    quorate: z.boolean(),
    votes: z.strictObject({ present: z.int(), expected: z.int(), needed: z.int() }),
    padding: z.literal(false).optional().meta({
      description: "Present if the padding of the standard profile is turned off",
    }),
    armed: z.boolean(),
    watchdog: z.string(),
    watchdog_why: z.string().optional().meta({ description: "Why there is no watchdog" }),
    watchdog_proof: z.strictObject({ basis: z.enum(WATCHDOG_BASES), text: z.string() }).optional()
      .meta({ description: "What the proof of this node's death rests on" }),
    guard: z.strictObject({
      state: z.enum(["held", "lapsed", "suspended"]),
      margin_ms: z.number(),
      left: z.string().optional().meta({
        description:
          "Leftover processes on this node that cannot be killed; until they are gone, nothing " +
          "starts here",
      }),
    }),
    dc: z.string().nullable(),
    dc_epoch: z.int(),
    leader: z.string().nullable(),
    nodes: z.array(NODE),
    ...protectionFields(),
    streams: z.array(z.strictObject({
      name: z.enum(STREAMS),
      state: z.enum(["ok", "degraded", "failed", "idle"]),
      now: z.string(),
    })),
    resources: z.array(RESOURCE),
    groups: z.array(GROUP_MEMBERS).optional().meta({
      description:
        "Resource groups; the members of a group run on the same node and start in order",
    }),
    ...configFields(),
    ...troubleFields(),
    ...copyFields(),
    ...describeSnapshotFields(),
    ...describeBackupFields(),
    mount: z.strictObject({
      path: z.string().nullable(),
      state: z.enum(["mounted", "off", "failed"]),
      why: z.string().nullable(),
    }),
    ...haFields(),
    failed: z.string().nullable().meta({
      description: "Code of the problem that keeps this node from taking part in the cluster",
    }),
    starting_ms: z.number().nullable().meta({
      description: "Time since startup, if the node is still starting",
    }),
    interfaces: z.array(
      z.strictObject({ address: z.string(), name: z.string().nullable(), up: z.boolean() }),
    ).meta({
      description:
        "Network interfaces used by this node's links; up means enabled and with a carrier",
    }),
  })
);

/** The fields of the status that describe the configuration and its backup. */
function configFields() {
  return {
    config: z.strictObject({
      version: z.int(),
      term: z.int(),
      index: z.int(),
      crc32: z.string(),
      content: z.string().meta({
        description: "Hash of the replicated tree and its locks at this log index",
      }),
      writable: z.boolean(),
      free_bytes: z.int().nullable().meta({
        description: "Free space on the file system of the state directory",
      }),
      state_directory: z.string().optional().meta({
        description: "Path of this node's state directory",
      }),
      verified: z.strictObject({ age_ms: z.int(), rows: z.int(), damaged: z.array(z.string()) })
        .nullable().meta({ description: "The last verification of the database" }),
    }),
    backup: z.strictObject({
      state: z.enum(["none", "ok", "failed"]),
      at: z.string().nullable(),
      file: z.string().nullable(),
      why: z.string().nullable(),
      next: z.string().nullable(),
    }).nullable(),
  };
}

/** The fields of the status that report trouble on this node or its links. */
function troubleFields() {
  return {
    death: z.strictObject({ at: z.string(), why: z.string(), ran: z.array(z.string()) }).optional()
      .meta({ description: "The last time that this node's daemon stopped unexpectedly" }),
    incident: z.strictObject({
      from: z.string(),
      to: z.string(),
      because: z.string(),
      moved: z.string(),
    }).optional().meta({ description: "The newest incident since this node's daemon started" }),
    stall: z.strictObject({ at: z.string(), held_ms: z.int(), what: z.string() }).optional()
      .meta({
        description: "The last stall that delayed this node's heartbeats and lease renewal",
      }),
    state_disk_wait_ms: z.int().optional().meta({
      description: "How long the state directory's disk has not responded; absent unless it hangs",
    }),
    state_disk_fault: z.string().optional().meta({
      description: "node.disk-full or node.disk-read-only while this node can store nothing",
    }),
    log_flood: z.strictObject({ at: z.string(), id: z.string(), bytes: z.int() }).optional().meta({
      description: "The last time that a resource on this node printed more than its log can keep",
    }),
    serves_proxmox: z.literal(true).optional().meta({
      description: "Present if this node serves Proxmox VE in place of pmxcfs",
    }),
    console_fault: z.string().optional().meta({
      description: "Why this node does not serve the web console; absent unless it should",
    }),
    health_url_fault: z.string().optional().meta({
      description: "Why this node does not answer the health URLs; absent unless it should",
    }),
    ...proxmoxTroubleFields(),
    narrow_paths: z.array(z.strictObject({
      node: z.string(),
      link: z.string(),
      sends: z.int(),
      takes: z.int(),
    })).optional().meta({
      description:
        "Network paths to other members on which this host's largest packets are lost (sizes in bytes)",
    }),
    new_addresses: z.array(z.strictObject({
      node: z.string(),
      known: z.strictObject({ links: z.array(z.string()), peer: z.string() }),
      actual: z.strictObject({ links: z.array(z.string()), peer: z.string() }),
    })).optional().meta({ description: "Members whose addresses the cluster does not know yet" }),
    ungated: z.array(z.strictObject({ id: z.string(), why: z.string().optional() })).optional()
      .meta({ description: "The servers and guests whose takeover no network gate shortens" }),
    lossy_paths: z.array(z.strictObject({
      node: z.string(),
      link: z.string(),
      lost_percent: z.int(),
    })).optional().meta({
      description: "Links on which this node misses many of the heartbeats that a member sends",
    }),
    low_space: z.array(z.string()).optional().meta({
      description: "Other members whose state directory is low on disk space",
    }),
  };
}

/** The fields of the status that only an adopted Proxmox VE host has. */
function proxmoxTroubleFields() {
  return {
    proxmox_ipc_fault: z.string().optional().meta({
      description: "Why the IPC server for Proxmox VE is not listening; absent unless it should be",
    }),
    proxmox_host_faults: z.array(z.strictObject({ what: z.string(), fix: z.string() })).optional()
      .meta({
        description: "What pentad check finds wrong with this Proxmox VE host; absent if nothing",
      }),
    proxmox_notification_fault: z.string().optional().meta({
      description:
        "Why this node could not send Proxmox VE's notification about a fenced host that is still away",
    }),
    guests_outside_ha: z.array(z.string()).optional().meta({
      description: "The running guests of Proxmox VE that are not under HA; absent if none",
    }),
  };
}

function databasesSchema() {
  return z.array(z.strictObject({
    name: z.string(),
    writer: z.string().nullable().meta({
      description: "The node that most recently became the writer; the state of the database " +
        "resource shows whether it is currently running",
    }),
    nodes: z.array(z.string()),
    current: z.array(z.string()),
    since: z.string(),
    sole_owner: z.string().optional(),
    waits: z.literal(true).optional(),
    kept_apart: z.array(z.string()),
    refusals: z.array(z.strictObject({ node: z.string(), why: z.string() })).optional(),
    findings: findingsSchema().optional(),
    faults: z.array(z.strictObject({ node: z.string(), why: z.string() })),
  })).optional().meta({
    description: "Replicated databases, each with its writer and the nodes that have every " +
      "transaction",
  });
}

/** The fields of the status that describe replicated data. */
function copyFields() {
  return {
    disks: z.array(z.strictObject({
      name: z.string(),
      device: z.string(),
      nodes: z.array(z.string()),
      current: z.array(z.string()),
      since: z.string(),
      size_bytes: z.int().nullable(),
      writer: z.string().nullable(),
      waits: z.boolean(),
      work: z.strictObject({
        doing: z.enum(["copying", "comparing"]),
        percent: z.number(),
        left_ms: z.int().nullable(),
        left_bytes: z.int().optional(),
        bytes_per_second: z.int().optional(),
        waiting: z.boolean().optional(),
      }).nullable(),
      faults: z.array(z.strictObject({ node: z.string(), why: z.string() })),
      pools: z.array(z.strictObject({ node: z.string(), name: z.string(), percent: z.int() }))
        .optional().meta({ description: "Thin pools; each has reached 0, 80, 90 or 100 percent" }),
      flaws: z.array(
        z.strictObject({ node: z.string(), flaw: z.enum(["incomplete", "rolled-back"]) }),
      ).optional(),
      volume: z.string().optional(),
      wrong_sectors: z.array(z.strictObject({ node: z.string(), bytes: z.int(), wanted: z.int() }))
        .optional().meta({ description: "The copies whose sector size differs from the disk's" }),
      unfit_kernels: describeUnfitKernels(),
      public_addresses: z.array(z.string()).optional(),
      sole_owner: z.string().optional(),
      kept_copy: keptCopySchema(),
      missing_snapshots: z.array(
        z.strictObject({ volume: z.string(), snapshot: z.string(), node: z.string() }),
      ).optional(),
      last_current: z.array(z.string()).optional(),
    })).optional().meta({
      description: "Disks that are replicated between two nodes, and which copies contain all data",
    }),
    databases: databasesSchema(),
    services: servicesSchema().optional(),
    services_unreadable: z.literal(true).optional().meta({
      description: "Present while the record of the protected services is damaged",
    }),
    server_differences: serverDifferencesSchema().optional(),
    record_faults: z.array(z.strictObject({
      kind: z.enum(["disk", "database"]),
      name: z.string(),
      path: z.string(),
      fault: z.enum(["unreadable", "unconfirmed"]),
      why: z.string().optional(),
    })).optional().meta({
      description: "Disks and databases whose record cannot be read, or names no current copy",
    }),
    failed_boot_tests: z.array(z.strictObject({
      ...{ id: z.string(), node: z.string(), at: z.string(), said: z.string() },
    })).optional().meta({
      description: "Virtual machines that failed their latest test boot from the disk copy on " +
        "another node",
    }),
    drive_faults: driveFindings("Of the guests of Proxmox VE on replicated disks"),
    drive_notes: driveFindings("Why such drives are slower than they could be"),
    replicas: z.array(z.strictObject({ id: z.string(), node: z.string(), as_of: z.string() }))
      .optional().meta({ description: "The copies that Proxmox VE's replication has made" }),
    scheduled_copies: scheduledCopies(),
    ...describeJobFields(),
  };
}

function driveFindings(description: string) {
  return z.array(z.strictObject({ code: z.string(), what: z.string(), fix: z.string() }))
    .optional().meta({ description });
}

function keptCopySchema() {
  return z.strictObject({ source: z.string(), bytes: z.int() }).optional().meta({
    description: "Present if it only keeps a copy of a machine, for the next protect",
  });
}

function scheduledCopies() {
  return z.array(z.strictObject({
    name: z.string(),
    path: z.string(),
    source: z.string(),
    every_ms: z.int().optional(),
    max_loss_ms: z.int(),
    copies: z.array(z.strictObject({
      node: z.string(),
      as_of: z.string().nullable(),
      fault: z.string().nullable(),
    })),
  })).optional().meta({
    description: "Directories that one node periodically sends to other nodes as snapshots",
  });
}

/** The field of the status that describes HA as a whole. */
function haFields() {
  return {
    operations: z.array(
      z.strictObject({
        id: z.string(),
        title: z.string(),
        status: z.string(),
        node: z.string(),
        progress: z.string(),
      }),
    ).optional().meta({ description: "Those that are running or being undone" }),
    ...adviceFields(),
    notification_faults: z.array(z.strictObject({ target: z.string().nullable(), why: z.string() }))
      .optional().meta({
        description:
          "Notification targets whose last delivery failed; target is null for an invalid definition",
      }),
    ha: z.strictObject({
      mode: z.enum(["armed", "disarmed", "arming"]),
      unguarded: z.array(z.string()).meta({
        description: "Nodes that only an administrator can confirm as dead",
      }),
      sole_owners: z.array(z.string()).optional().meta({
        description:
          "Nodes that keep their resources without a quorum; nothing is taken over from them",
      }),
      unwitnessed: z.literal(true).optional().meta({
        description:
          "Present while the witness cannot show that the other node has not gone on alone",
      }),
      confirmed_dead: z.array(z.string()).readonly().optional().meta({
        description: "Nodes whose death has been confirmed, but whose lease may still last",
      }),
      still_electable: z.string().optional().meta({
        description: "A node that was removed by force, and that its witness would still elect",
      }),
      dead: z.array(z.string()).meta({ description: "Members that are proven dead" }),
      out: z.array(z.string()).meta({
        description:
          "Nodes that were removed by force; no resource starts until they are confirmed dead",
      }),
      faults: z.array(FAULT).meta({
        description: "Invalid lines in HA files; the last valid definitions stay in force",
      }),
      remarks: z.array(FAULT).optional().meta({
        description:
          "Rules in force that name a node or a resource that does not exist, and resources whose " +
          "names differ only in letter case",
      }),
      misnamed: z.array(MISNAMED).optional().meta({
        description:
          "Files that pentad ignores, each with the file name that was probably intended",
      }),
      fence_devices: z.array(
        z.strictObject({ name: z.string(), node: z.string(), why: z.string() }),
      ).optional().meta({ description: "Fence devices that failed this node's test" }),
      checks: z.array(CHECK_RESULT).optional().meta({
        description: "The result of each health check on each node",
      }),
    }),
  };
}

export const EVENT = z.lazy(() =>
  z.strictObject({
    seq: z.int(),
    at: z.string().meta({ format: "date-time" }),
    node: z.string(),
    stream: z.enum([...STREAMS, "node"]),
    text: z.string(),
    routine: z.boolean(),
    code: z.string().nullable(),
  }).meta({ id: "Event" })
);

export const PAST_EVENT = z.lazy(() =>
  z.strictObject({
    seq: z.int().meta({ description: "Sequence number in this node's event history" }),
    at: z.string().meta({ format: "date-time" }),
    node: z.string().nullable().meta({
      description: "The member on which the event occurred; null for this node's own events",
    }),
    stream: z.enum([...STREAMS, "node"]),
    text: z.string(),
    code: z.string().nullable(),
    args: z.record(z.string(), z.union([z.string(), z.number()])).meta({
      description: "The values that appear in the event's text, keyed by name",
    }),
  }).meta({ id: "PastEvent" })
);

export const STORY_LINE = z.lazy(() =>
  z.strictObject({
    txn_id: z.int(),
    time: z.int(),
    author: z.string(),
    about: z.enum(["resource", "node", "order", "definition"]),
    text: z.string(),
    code: z.string().nullable().meta({ description: "Reason code" }),
    why: z.string(),
    cause: z.int().nullable().meta({
      description: "Index, in this list, of the line that caused this one",
    }),
  }).meta({ id: "ResourceLogLine" })
);

export const ENTRY = z.lazy(() =>
  z.strictObject({
    path: z.string(),
    kind: z.enum(["file", "directory"]),
    size: z.int(),
    version: z.int(),
    mtime: z.int(),
    writer: z.string(),
  }).meta({ id: "TreeEntry" })
);

export const HISTORY_ENTRY = z.lazy(() =>
  z.strictObject({
    txn_id: z.int(),
    term: z.int(),
    author: z.string(),
    reason: z.string(),
    time: z.int(),
    diff: z.array(z.string()),
    problem: z.string().nullable(),
    damaged: z.string().optional().meta({
      description: "Why this entry cannot be read; its other fields are empty",
    }),
  }).meta({ id: "HistoryEntry" })
);

/** The result of verifying the database. */
export const VERIFIED = z.lazy(() =>
  z.strictObject({
    rows: z.strictObject({
      ...{ log: z.int(), tree: z.int(), locks: z.int(), requests: z.int(), history: z.int() },
    }),
    applied: z.int().meta({ description: "Log index of the state that was verified" }),
    damaged: z.array(z.strictObject({
      part: z.enum(VERIFIED_PARTS),
      at: z.int().nullable().meta({ description: "Log index or inode number of the damaged row" }),
      why: z.string(),
    })),
    count: z.int().meta({ description: "Total number of damaged rows; the list may be shorter" }),
  })
);

export const MEMBER = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    id: z.int(),
    self: z.boolean(),
    role: z.enum(["voter", "learner"]),
    leader: z.boolean(),
    state: z.string(),
    lag: z.int().nullable(),
    note: z.string(),
    version: z.string().optional().meta({ description: "The version and build that it runs" }),
  }).meta({ id: "Member" })
);

const CONTENT = z.lazy(() => z.strictObject({ size: z.int(), crc32: z.string() }).nullable());

/** The difference between two versions of one path, as human-readable text. */
export const FILE_DIFF = z.lazy(() =>
  z.strictObject({
    path: z.string(),
    change: z.enum(["added", "removed", "changed"]),
    kind: z.enum(["file", "directory"]),
    before: CONTENT,
    after: CONTENT,
    binary: z.boolean(),
    diff: z.string().nullable().meta({
      description: "Unified diff; null if the content is not text",
    }),
  }).meta({ id: "FileDiff" })
);
/** The fields common to all responses that contain a configuration diff. */
export const DIFFS = {
  files: z.array(FILE_DIFF),
  omitted: z.int().meta({ description: "Number of additional paths that are not listed" }),
};

export const TRANSACTION = z.lazy(() =>
  z.strictObject({
    ...HISTORY_ENTRY.unwrap().shape,
    node: z.string(),
    request: z.string(),
    why: z.string().nullable(),
    operations: z.array(z.strictObject({
      op: z.enum(["create", "write", "truncate", "rename", "remove", "mkdir", "rmdir", "utime"]),
      path: z.string(),
      to: z.string().nullable(),
      offset: z.int().nullable(),
      size: z.int().nullable(),
      mtime: z.int().nullable(),
    })),
    kept: z.boolean(),
    ...DIFFS,
  })
);

export const HISTORY = z.lazy(() =>
  z.strictObject({
    entries: z.array(HISTORY_ENTRY),
    next: z.int().nullable(),
    oldest: z.int().nullable(),
    since: z.int(),
    limits: z.strictObject({ bytes: z.int(), seconds: z.int(), kept: z.int() }),
  })
);

export const BACKUP = z.lazy(() =>
  z.strictObject({
    file: z.string(),
    bytes: z.int(),
    txn_id: z.int(),
    at: z.string().meta({ format: "date-time" }),
  })
);

export const RESTORED = z.lazy(() =>
  z.strictObject({
    cluster: z.string(),
    id: z.string(),
    txn_id: z.int(),
    at: z.string().meta({ format: "date-time" }),
    missing: z.array(z.strictObject({
      kind: z.enum(["disk", "database", "member", "witness"]),
      name: z.string(),
      remedy: z.string(),
    })).meta({ description: "What a backup lacks, in the order in which to bring it back" }),
  })
);

type DeepReadonly<T> = T extends object ? { readonly [K in keyof T]: DeepReadonly<T[K]> } : T;
type Same<A, B> = [DeepReadonly<A>] extends [DeepReadonly<B>]
  ? [DeepReadonly<B>] extends [DeepReadonly<A>] ? true : never
  : never;
/** Makes the compiler check that the schemas match the TypeScript types. */
export const SCHEMAS_AGREE: readonly [
  Same<z.infer<typeof STATUS>, StatusDocument>,
  Same<z.infer<typeof EVENT>, EventLine>,
  Same<z.infer<typeof PAST_EVENT>, PastEvent>,
  Same<z.infer<typeof ENTRY>, TreeEntry>,
  Same<z.infer<typeof HISTORY_ENTRY>, HistoryEntry>,
  Same<z.infer<typeof MEMBER>, MemberRow>,
  Same<z.infer<typeof TRANSACTION>, TransactionDetail>,
  Same<z.infer<typeof HISTORY>, HistoryList>,
  Same<z.infer<typeof BACKUP>, BackupReport>,
  Same<z.infer<typeof RESTORED>, RestoreReport>,
  Same<z.infer<typeof STORY_LINE>, StoryLine>,
] = [true, true, true, true, true, true, true, true, true, true, true];

function findingsSchema() {
  return z.array(z.strictObject({
    kind: z.enum(FINDING_KINDS),
    key: z.string(),
    what: z.string(),
    remedy: z.string(),
    node: z.string().nullable(),
    waived: z.boolean(),
  })).meta({ description: "What a move would lose, or a node lacks" });
}

function servicesSchema() {
  return z.array(z.strictObject({
    name: z.string(),
    resource: z.string(),
    members: z.array(z.string()),
    directories: z.array(z.string()),
    inspected_by: z.array(z.string()),
    ports: z.array(z.string()).optional().meta({ description: "Such as tcp/*:80" }),
    stays_behind: z.array(z.string()).optional().meta({
      description: "The paths that it writes to and that a takeover leaves behind",
    }),
    answered_at: z.record(z.string(), z.string()).optional().meta({
      description: "When it last answered a client, by the node that ran it",
    }),
    direct_clients: z.array(z.string()).optional().meta({
      description: "The clients that use its host's own address",
    }),
    used_percent: z.int().optional().meta({
      description: "Of its disk; on other nodes, to within 5",
    }),
    findings: findingsSchema(),
    disk: z.strictObject({
      size_bytes: z.int(),
      free_bytes: z.int(),
      inodes: z.int(),
      free_inodes: z.int(),
    }).optional().meta({ description: "Only on the node that runs the service" }),
  })).meta({ description: "The other services that pentad protect has set up" });
}

function serverDifferencesSchema() {
  return z.array(z.strictObject({
    name: z.string(),
    resource: z.string(),
    waived: z.array(z.string()).meta({ description: "The keys that --waive has accepted" }),
    lost: z.array(z.string()).meta({ description: "What its plan has named as lost" }),
  })).meta({ description: "The whole servers that differ from their sources" });
}

function adviceFields() {
  const situation = z.strictObject({
    grade: z.enum(["bad", "warn", "note", "good"]),
    cause: z.string(),
    facts: z.array(z.string()),
    activity: z.string(),
    steps: z.array(z.string()),
  }).meta({ id: "Situation" });
  return {
    advice: z.array(
      z.strictObject({
        grade: z.enum(["bad", "warn", "note"]),
        code: z.string(),
        cause: z.string().optional(),
        what: z.string(),
        fix: z.string(),
      }).meta({ id: "Advice" }),
    ).optional().meta({ description: "What needs attention; only with advice=true" }),
    situations: z.array(situation).optional().meta({
      description: "The first lines of pentad status, by cause; only with advice=true",
    }),
    notes: z.array(situation).optional().meta({
      description: "What is worth knowing, but needs no attention; only with advice=true",
    }),
  };
}
