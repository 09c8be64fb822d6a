/** The table of features against states is complete, and the manual and `pentad status` follow it. */
import assert from "node:assert/strict";
import type { Running } from "../../mod/daemon/lifecycle/running.ts";
import { FEATURES_LIMITED, notesOf, warningsOf } from "../../mod/explain/mod.ts";
import {
  type Feature,
  type FeatureName,
  FEATURES,
  PAIR_STATES,
} from "../../mod/explain/states/feature_table.ts";
import type { StatusDocument } from "../../mod/node/view.ts";
import { OPERATIONS } from "../../mod/operations/all.ts";
import { healthy } from "../api/fakes/healthy.ts";
import * as localTrials from "../daemon/states/local_trials.ts";
import {
  CHANGING_TRIALS,
  RESTORE_TRIALS,
  ROUTES,
  UPDATE_TRIAL,
  WATCHING_TRIALS,
} from "../twin/states/trials.ts";

const ROOT = new URL("../../", import.meta.url).pathname;
const ROWS: readonly Feature[] = Object.values(FEATURES);

/** The rows of a part of the daemon. `foundation`: it does nothing by itself that a user asks for. */
type Rows = readonly [FeatureName, ...FeatureName[]] | "foundation";

/** A new service of a running member fails the type check until it has its rows. */
const SERVICES: Readonly<Record<keyof Running, Rows>> = {
  runtime: ["takeover", "crash-restart", "health-checks", "start-stop", "moves"],
  member: ["config-changes"],
  membership: ["config-changes", "profile"],
  addresses: ["config-changes"],
  tickets: ["config-changes"],
  disks: ["takeover"],
  tests: "foundation",
  renewal: ["config-changes"],
  desk: ["history"],
  backups: ["config-backup"],
  captures: ["history"],
  copies: ["comparisons", "growth"],
  volumes: ["growth", "protect"],
  scheduled: ["scheduled-copies"],
  databases: ["takeover", "crash-restart", "inspection"],
  services: ["inspection", "service-checks"],
  jobs: ["jobs", "job-run"],
  snapshots: ["snapshots"],
  serviceBackups: ["backups", "backup-trials", "backup-run"],
  control: ["logs", "restart"],
  proxmox: ["start-stop", "moves", "config-changes", "notifications"],
  ports: "foundation",
  folders: "foundation",
  mounting: ["config-changes"],
};

/** Some services belong to the daemon, and not to its member. Each has a folder in `mod/daemon`. */
const FOLDERS: Readonly<Record<string, Rows>> = {
  backup: SERVICES.backups,
  boot_tests: ["boot-tests"],
  console: ["console"],
  control: SERVICES.control,
  copies: SERVICES.copies,
  databases: SERVICES.databases,
  disks: SERVICES.disks,
  drill: ["rehearsals", "drills"],
  history: SERVICES.desk,
  incarnation: "foundation",
  jobs: SERVICES.jobs,
  lifecycle: "foundation",
  members: SERVICES.membership,
  network: ["health-urls"],
  protect: ["protect", "unprotect", "update"],
  recorder: ["history"],
  requirements: SERVICES.services,
  snapshots: SERVICES.snapshots,
  service_backups: SERVICES.serviceBackups,
  volumes: SERVICES.volumes,
};

Deno.test("every operation belongs to exactly one row", () => {
  assert.deepEqual(
    ROWS.flatMap(({ operations }) => operations).toSorted(),
    OPERATIONS.map(({ name }) => name).toSorted(),
  );
});

Deno.test("every part of the daemon has its rows", () => {
  const entries = [...Deno.readDirSync(`${ROOT}mod/daemon`)];
  const folders = entries.filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
  assert.deepEqual(Object.keys(FOLDERS).toSorted(), folders.toSorted());
});

Deno.test("every row has exactly one trial, and the twin visits every state", () => {
  const groups = [
    ...Object.values(localTrials),
    WATCHING_TRIALS,
    CHANGING_TRIALS,
    RESTORE_TRIALS,
    UPDATE_TRIAL,
  ];
  assert.deepEqual(groups.flatMap(Object.keys).toSorted(), Object.keys(FEATURES).toSorted());
  assert.deepEqual(ROUTES.flat().toSorted(), Object.keys(PAIR_STATES).toSorted());
});

Deno.test("the manual prints the table", () => {
  const formatRow = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  const states = Object.keys(PAIR_STATES) as (keyof typeof PAIR_STATES)[];
  const table = [
    formatRow(["feature", ...Object.values(PAIR_STATES)]),
    `|${"---|".repeat(1 + states.length)}`,
    ...ROWS.map(({ title, cells }) => {
      const words = states.map((state) => cells[state]);
      return formatRow([title, ...words.map((word) => word === "works" ? word : `**${word}**`)]);
    }),
  ].join("\n");
  const page = Deno.readTextFileSync(`${ROOT}docs/reference/states.md`);
  assert.ok(
    page.includes(`\n\n${table}\n\n`),
    `docs/reference/states.md must have this table:\n${table}`,
  );
});

/** Returns the status of a pair with one resource, whose second node is in this state. */
function describePair(peerState: string, changes: Partial<StatusDocument> = {}): StatusDocument {
  const status = healthy();
  const [own] = status.nodes.filter(({ self }) => self);
  assert.ok(own !== undefined);
  const nodes = [own, { ...own, name: "other", self: false, state: peerState, links: "1/1" }];
  const witness = { places: ["nas"], votes: true, held: false, reached_by: [own.name, "other"] };
  return { ...status, nodes, witness, ...changes };
}

function listLimits(status: StatusDocument): string[] {
  return notesOf(status).filter(({ code }) => code === FEATURES_LIMITED).map(({ what }) => what);
}

Deno.test("status names only what the cluster uses, and nothing while it is healthy", () => {
  assert.deepEqual(listLimits(describePair("online")), []);
  assert.deepEqual(listLimits(describePair("down")), [
    "until other is back, takeovers and scheduled drills wait; pentad refuses moves, protect, " +
    "update, failure drills and changes of the timing profile",
  ]);
});

Deno.test("two causes get a note each, and no feature is named twice", () => {
  const ha = { ...healthy().ha, mode: "disarmed" } as const;
  const [, second, ...rest] = listLimits(describePair("down", { ha }));
  assert.equal(
    second,
    "while HA is disarmed, restarts after a crash and start/stop commands wait; " +
      "pentad refuses restart commands",
  );
  assert.deepEqual(rest, []);
});

Deno.test("a move is named, but is no warning", () => {
  const resources = healthy().resources.map((each) => ({ ...each, state: "relocate" }));
  const status = describePair("online", { resources });
  assert.match(listLimits(status).join(), /^during the move of exec:web, /);
  assert.deepEqual(warningsOf(status), []);
});
