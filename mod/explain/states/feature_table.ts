/**
 * What each feature of a pair does in each state of that pair. A feature that is written for a
 * healthy pair may stop in a degraded one, and nobody would notice. So every feature has a row here,
 * `pentad status` names each one that does not work, and tests try every cell on real daemons. Pure.
 *
 * @module
 */

/** The columns of the table, with their headings in the manual. */
export const PAIR_STATES = {
  "healthy": "healthy",
  "no-standby": "no standby",
  "no-witness": "no witness",
  "sole-survivor": "neither of them",
  "never-witnessed": "no standby, never a witness",
  "disarmed": "disarmed",
  "moving": "during a move",
} as const;

export type PairState = keyof typeof PAIR_STATES;

/**
 * `waits`: the work is not done now, and needs no new command when the state ends. `refuses`: the
 * command fails with an error, and changes nothing.
 */
export type Availability = "works" | "waits" | "refuses";

/** What a cluster must have before a feature matters to its administrator. */
export type Prerequisite =
  | "resources"
  | "services"
  | "jobs"
  | "disks"
  | "copies"
  | "machines"
  | "backups";

export interface Feature {
  /** Its name in the manual and in `pentad status`. The name of a feature that waits is a plural. */
  readonly title: string;
  readonly needs: Prerequisite | null;
  /** The operations that belong to it, by their names in `operations/all.ts`. */
  readonly operations: readonly string[];
  readonly cells: Readonly<Record<PairState, Availability>>;
}

/** The cells of a feature that a node provides by itself. */
const ALWAYS = {
  "healthy": "works",
  "no-standby": "works",
  "no-witness": "works",
  "sole-survivor": "works",
  "never-witnessed": "works",
  "disarmed": "works",
  "moving": "works",
} as const;

/** The cells of a command that stores something, which takes a majority of the votes. */
const WITH_MAJORITY = {
  ...ALWAYS,
  "sole-survivor": "refuses",
  "never-witnessed": "refuses",
} as const;

/** The cells of background work in which the standby takes part. */
const WITH_STANDBY = {
  ...ALWAYS,
  "no-standby": "waits",
  "sole-survivor": "waits",
  "never-witnessed": "waits",
} as const;

/** The rows of the table, in the order in which the manual and `pentad status` list them. */
export const FEATURES = {
  "takeover": {
    title: "takeovers",
    needs: "resources",
    operations: [],
    cells: { ...WITH_STANDBY, "no-witness": "waits", "disarmed": "waits" },
  },
  "crash-restart": {
    title: "restarts after a crash",
    needs: "resources",
    operations: [],
    cells: { ...ALWAYS, "disarmed": "waits" },
  },
  "jobs": {
    title: "scheduled jobs",
    needs: "jobs",
    operations: [],
    cells: { ...ALWAYS, "disarmed": "waits", "moving": "waits" },
  },
  "snapshots": { title: "snapshots", needs: "services", operations: [], cells: ALWAYS },
  "health-checks": { title: "health checks", needs: null, operations: [], cells: ALWAYS },
  "service-checks": {
    title: "runs of protect --check",
    needs: "services",
    operations: [],
    cells: { ...ALWAYS, "moving": "waits" },
  },
  "inspection": {
    title: "inspections of services",
    needs: "services",
    operations: [],
    cells: { ...ALWAYS, "moving": "waits" },
  },
  "notifications": { title: "notifications", needs: null, operations: [], cells: ALWAYS },
  "metrics": { title: "metrics", needs: null, operations: [], cells: ALWAYS },
  "console": { title: "the console", needs: null, operations: [], cells: ALWAYS },
  "logs": { title: "logs of services", needs: null, operations: [], cells: ALWAYS },
  "history": { title: "events and history", needs: null, operations: [], cells: ALWAYS },
  "health-urls": {
    title: "health URLs",
    needs: null,
    operations: [],
    cells: ALWAYS,
  },
  "config-backup": {
    title: "backups of the configuration",
    needs: null,
    operations: [],
    cells: ALWAYS,
  },
  "backups": {
    title: "scheduled backups",
    needs: "backups",
    operations: [],
    cells: { ...ALWAYS, "disarmed": "waits", "moving": "waits" },
  },
  "backup-trials": {
    title: "scheduled trials of backups",
    needs: "backups",
    operations: [],
    cells: { ...WITH_STANDBY, "disarmed": "waits", "moving": "waits" },
  },
  "scheduled-copies": {
    title: "scheduled copies",
    needs: "copies",
    operations: [],
    cells: WITH_STANDBY,
  },
  "rehearsals": {
    title: "scheduled drills",
    needs: "resources",
    operations: ["drill rehearse"],
    cells: { ...WITH_STANDBY, "no-witness": "waits", "disarmed": "waits", "moving": "waits" },
  },
  "boot-tests": {
    title: "boot tests",
    needs: "machines",
    operations: ["drill boot"],
    cells: WITH_STANDBY,
  },
  "config-changes": {
    title: "changes of the configuration",
    needs: null,
    operations: [
      "apply",
      "import",
      "ha check add",
      "ha check set",
      "ha check remove",
      "ha health-url",
      "heartbeat padding",
      "drill schedule",
      "drill boot --nightly",
      "job remove",
      "snapshot set",
      "backup set",
      "backup unset",
      "backup password",
      "backup key",
      "disk tune",
      "disk use",
      "database use",
      "database overwrite",
      "database waive",
      "volume rename",
    ],
    cells: WITH_MAJORITY,
  },
  "start-stop": {
    title: "start/stop commands",
    needs: "resources",
    operations: ["ha remove", "disk remove", "database remove"],
    cells: { ...WITH_MAJORITY, "disarmed": "waits", "moving": "waits" },
  },
  "restart": {
    title: "restart commands",
    needs: "resources",
    operations: ["ha restart", "ha update"],
    cells: { ...WITH_MAJORITY, "disarmed": "refuses", "moving": "refuses" },
  },
  "moves": {
    title: "moves",
    needs: "resources",
    operations: ["deferred move", "ha switchover", "node drain"],
    cells: {
      ...WITH_MAJORITY,
      "no-standby": "refuses",
      "disarmed": "refuses",
      "moving": "refuses",
    },
  },
  "job-run": {
    title: "job run commands",
    needs: "jobs",
    operations: ["job run"],
    cells: { ...WITH_MAJORITY, "disarmed": "waits", "moving": "waits" },
  },
  "backup-run": {
    title: "backup run commands",
    needs: "backups",
    operations: ["backup run", "backup trial"],
    cells: { ...WITH_MAJORITY, "disarmed": "waits", "moving": "waits" },
  },
  "comparisons": {
    title: "comparisons of disks",
    needs: "disks",
    operations: ["disk verify", "database compare"],
    cells: { ...WITH_MAJORITY, "no-standby": "refuses" },
  },
  "growth": {
    title: "enlargements of disks",
    needs: "disks",
    operations: ["disk grow"],
    cells: { ...WITH_MAJORITY, "no-standby": "waits" },
  },
  "protect": {
    title: "protect",
    needs: null,
    operations: [
      "protect",
      "recover",
      "service fetch",
      "disk add",
      "disk adopt",
      "disk move",
      "disk replace",
      "disk recreate",
      "disk discard",
      "database add",
      "volume add",
      "storage link",
    ],
    cells: { ...WITH_MAJORITY, "no-standby": "refuses", "disarmed": "refuses" },
  },
  "unprotect": {
    title: "unprotect",
    needs: "services",
    operations: ["unprotect", "service unmanage", "service manage"],
    cells: { ...WITH_MAJORITY, "disarmed": "refuses", "moving": "refuses" },
  },
  "restore": {
    title: "restores of services",
    needs: "services",
    operations: ["restore", "restore import"],
    cells: { ...WITH_MAJORITY, "disarmed": "refuses", "moving": "waits" },
  },
  "restore-paths": {
    title: "restores of files",
    needs: "services",
    operations: ["restore paths", "restore copy"],
    cells: { ...WITH_MAJORITY, "moving": "waits" },
  },
  "update": {
    title: "update",
    needs: null,
    operations: ["update", "node drain --reboot"],
    cells: { ...WITH_MAJORITY, "no-standby": "refuses", "disarmed": "refuses", "moving": "waits" },
  },
  "drills": {
    title: "failure drills",
    needs: null,
    operations: ["drill kill", "drill cut", "drill hang", "node fence-device test"],
    cells: {
      ...WITH_MAJORITY,
      "no-standby": "refuses",
      "no-witness": "refuses",
      "disarmed": "refuses",
      "moving": "refuses",
    },
  },
  "profile": {
    title: "changes of the timing profile",
    needs: null,
    operations: ["heartbeat profile"],
    cells: { ...WITH_MAJORITY, "no-standby": "refuses", "moving": "refuses" },
  },
} as const satisfies Readonly<Record<string, Feature>>;

export type FeatureName = keyof typeof FEATURES;
