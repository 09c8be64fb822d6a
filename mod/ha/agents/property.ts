/**
 * Describes the properties of resources as plain data. The API's schemas, the options of `ha add`
 * and `ha set`, and the keys of `ha/resources.cfg` are all derived from these descriptions.
 *
 * @module
 */
import { MEMBERS_MAX } from "../../base/id.ts";

/** The values that a client may give a property. */
export type PropertyType =
  | { readonly type: "text"; readonly isNeverEmpty?: true }
  /** Words that are quoted as in a shell; the option takes each as an argument of its own. */
  | { readonly type: "words" }
  | { readonly type: "integer"; readonly min: number; readonly max: number }
  /** A whole number from 1, or the word `all`. */
  | { readonly type: "count"; readonly max: number }
  /** A positive number that may have a fraction. */
  | { readonly type: "number"; readonly max: number }
  /** 0 or 1; the file may also use Proxmox VE's other spellings, such as `yes`. */
  | { readonly type: "switch" }
  | { readonly type: "choice"; readonly choices: readonly string[] };

/** The command-line option that sets a property. */
export interface PropertyOption {
  /** As Commander takes them, such as `--cidr <bits>`. */
  readonly flags: string;
  /** Absent if it is the same as the description of the property. */
  readonly help?: string;
  /** The help lists the option before that of this property, instead of with those of its kind. */
  readonly before?: string;
}

/** One property of a resource. */
export type Property = PropertyType & {
  /** Its description in the OpenAPI document. */
  readonly description?: string;
  /** Absent if only the API and the file can set it. */
  readonly option?: PropertyOption;
  /** A change takes effect only when the resource next starts. */
  readonly appliesAtStart?: true;
  /** It decides which programs run, so a change is checked with `ResourceKind.refusal`. */
  readonly choosesProgram?: true;
  /** It is a command line, in which typographic quotes and dashes are probably mistakes. */
  readonly isCommand?: true;
  /** The API can change it, but not remove it. */
  readonly isPermanent?: true;
};

/** Properties by their names in `ha/resources.cfg`. */
export type Properties = Readonly<Record<string, Property>>;

/** The property `command`, which several kinds have. */
export const COMMAND: Property = {
  type: "text",
  isNeverEmpty: true,
  description: "exec: the command to run; container: overrides the image's command",
  option: {
    flags: "--command <text>",
    help: "exec: command to run; container: overrides the image's command",
  },
  appliesAtStart: true,
  choosesProgram: true,
  isCommand: true,
  isPermanent: true,
};

/** The property `monitor`, which several kinds have. */
export const MONITOR: Property = {
  type: "text",
  description: "exec, container: a command that checks the service; exit status 0 means healthy",
  option: {
    flags: "--monitor <text>",
    help: "exec, container: command that checks the service; exit status 0 means healthy",
    before: "monitor_interval",
  },
  isCommand: true,
};

/** The property `reload`, for the kinds whose programs pentad knows nothing about. */
export const RELOAD: Property = {
  type: "text",
  description: "exec, container: the signal (HUP, USR1 or USR2) or the command that makes the " +
    "service read its configuration again",
  option: {
    flags: "--reload <signal|text>",
    help: "exec, container: signal (HUP, USR1, USR2) or command for ha reload",
    before: "monitor_interval",
  },
  isCommand: true,
};

/** The property `instances`, which the kinds have that may run on several nodes at once. */
export const INSTANCES: Property = {
  type: "count",
  max: MEMBERS_MAX,
  description: "exec, ocf, systemd, container: on how many nodes the resource runs, once on " +
    "each: a number, or all; default 1",
  option: {
    flags: "--instances <all|n>",
    help: "exec, ocf, systemd, container: run on every node, or on this many; default: 1",
    before: "state",
  },
};

/** The property `network_gate`, for whole servers and guests. */
export const NETWORK_GATE: Property = {
  type: "switch",
  description: "server, vm, ct: 1: its host's kernel drops its packets once the lease has ended, " +
    "so a takeover need not wait for the watchdog; default 0",
  option: {
    flags: "--network-gate <0|1>",
    help: "server, vm, ct: 1: silence it when the lease ends, which shortens a takeover",
    before: "monitor_interval",
  },
};

/** A number of attempts to start or to move a resource, as in Proxmox VE. */
const TRIES = { type: "integer", min: 0, max: 100 } as const;
const SECONDS = { type: "integer", min: 1, max: 86_400 } as const;
const WEIGHT = { type: "integer", min: 0, max: 999_999 } as const;

/** The properties that resources of every kind can have. */
export const COMMON_PROPERTIES: Properties = {
  state: {
    type: "choice",
    choices: ["started", "stopped", "disabled", "ignored"],
    option: { flags: "--state <state>", help: "wanted state" },
    isPermanent: true,
  },
  max_restart: {
    ...TRIES,
    option: {
      flags: "--max-restart <n>",
      help: "number of restarts on one node before the resource moves to another; default: 1",
    },
  },
  max_relocate: {
    ...TRIES,
    option: {
      flags: "--max-relocate <n>",
      help: "number of moves to other nodes before the resource counts as failed; default: 1",
    },
  },
  failback: {
    type: "switch",
    description: "1 (default): the resource automatically returns to its previous node, or to " +
      "one that a rule prefers",
    option: {
      flags: "--failback <0|1>",
      help: "1 (default): move the resource back to its previous or preferred node; 0: leave it " +
        "in place",
    },
  },
  failback_delay: {
    type: "integer",
    min: 0,
    max: 86_400,
    description: "Seconds for which a move back must have been possible before it is made",
    option: {
      flags: "--failback-delay <s>",
      help: "seconds for which a node must be available before the resource moves back to it",
    },
  },
  recover_on: {
    type: "choice",
    choices: ["death", "storage"],
    option: {
      flags: "--recover-on <proof>",
      help: "what must be proven before it starts elsewhere: death (its node is dead), or " +
        "storage (its node can no longer write to the shared disks, or to its replicated disk)",
    },
  },
  monitor_interval: {
    ...SECONDS,
    option: { flags: "--monitor-interval <s>", help: "seconds between checks" },
  },
  monitor_timeout: {
    ...SECONDS,
    option: { flags: "--monitor-timeout <s>", help: "time limit for a check, in seconds" },
  },
  failure_threshold: {
    type: "integer",
    min: 1,
    max: 100,
    description: "Consecutive failed checks before the resource counts as failed; default 1, or " +
      "2 for a new resource whose checks can be slow",
    option: {
      flags: "--failure-threshold <n>",
      help: "consecutive failed checks before the resource counts as failed; checks run more " +
        "often after the first failure",
    },
  },
  start_timeout: {
    ...SECONDS,
    option: {
      flags: "--start-timeout <s>",
      help: "time limit for a start, and then for its first check to pass, in seconds; default: " +
        "120 for the check; for the start 10 (ip), 20 (exec), 100 (systemd), what the agent " +
        "recommends (ocf), otherwise 60",
    },
  },
  stop_timeout: {
    ...SECONDS,
    option: { flags: "--stop-timeout <s>", help: "time limit for a stop, in seconds" },
  },
  on_stop_failure: {
    type: "choice",
    choices: ["fence", "block"],
    description:
      "If a stop fails: fence the node, or block (leave the resource there, and try again)",
    option: {
      flags: "--on-stop-failure <policy>",
      help: "if a stop fails: fence the node, or block (leave the resource there, and try again)",
    },
  },
  on_start: {
    type: "text",
    description: "A command that runs on the resource's node once the resource is running",
    option: {
      flags: "--on-start <text>",
      help: "command to run on the resource's node once the resource is running",
    },
    isCommand: true,
  },
  on_stop: {
    type: "text",
    description: "A command that runs on the resource's node after the resource has gone down",
    option: {
      flags: "--on-stop <text>",
      help: "command to run on the resource's node after the resource has stopped or failed",
    },
    isCommand: true,
  },
  memory: {
    type: "text",
    isNeverEmpty: true,
    description: "Memory that the resource needs, such as 512M or 4G; nodes with less available " +
      "memory are skipped. Default: the size of its virtual machine, or its measured usage",
    option: {
      flags: "--memory <size>",
      help: "required memory, such as 512M or 4G; nodes with less memory available are avoided; " +
        "default: the resource's measured usage",
    },
  },
  cores: {
    type: "number",
    max: 4096,
    description: "Processor cores that the resource needs, such as 2 or 0.5",
    option: { flags: "--cores <n>", help: "required CPU cores, such as 2 or 0.5" },
  },
  "auto-rebalance": {
    type: "switch",
    description: "Whether rebalancing may move the resource: 1 allows it even if that " +
      "requires a restart, 0 forbids it; by default, only live migration is allowed",
    option: {
      flags: "--auto-rebalance <0|1>",
      help: "1: rebalancing may move the resource, even with a restart; 0: never; default: only " +
        "by live migration",
    },
  },
  comment: { type: "text", option: { flags: "--comment <text>", help: "free-form comment" } },
  group: { type: "text", description: "The resource's group of nodes in ha/groups.cfg" },
  priority: { ...WEIGHT, description: "Resources with a higher priority are placed first" },
  luns: { type: "text", description: "The UUIDs of the shared disks that the resource uses" },
  disk_lock: {
    ...WEIGHT,
    description: "The weight of each of the resource's disks in a tie-break between two nodes",
  },
  adopt: {
    type: "text",
    description: "The cluster manager from which the running resource is being taken over",
  },
};
