/** Mutants: deliberate mistakes in the jobs that follow a service. @module */
import type { Mutant } from "../mutant.ts";

const RULES = { file: "base/jobs/runs.ts", shape: "tests/base/jobs/runs_test.ts", seeds: 1 };
const GRANTS = {
  file: "daemon/jobs/record_store.ts",
  shape: "tests/base/jobs/grant_test.ts",
  seeds: 1,
};

export const JOB_MUTANTS: readonly Mutant[] = [
  {
    ...RULES,
    name: "jobs: every missed time is made up",
    find: "<= now ? now : entry.claimedUntil",
    put: "<= now ? findDue(entry) : entry.claimedUntil",
  },
  {
    ...RULES,
    name: "jobs: a slower clock takes a claim back",
    find: "> now + CORRECTION_MS",
    put: "> now",
  },
  {
    ...RULES,
    name: "jobs: an edited line forgets the claims",
    find: "old.claimedUntil : since",
    put: "old.claimedUntil : now",
  },
  {
    ...RULES,
    name: "jobs: each host has its own time zone",
    find: "(record.zone?.node ?? node) === node",
    put: "true",
  },
  {
    ...RULES,
    name: "jobs: a run starts although its claim was refused",
    file: "daemon/jobs/scheduler.ts",
    find: "!await replace(",
    put: "null === await replace(",
  },
  {
    ...RULES,
    name: "jobs: a run starts under a move that has overtaken its claim",
    file: "daemon/jobs/scheduler.ts",
    find: "isActive() && !isPaused()",
    put: "isActive()",
  },
  {
    ...GRANTS,
    name: "jobs: a grant leaves the due times open to an older version",
    file: "base/jobs/grant.ts",
    find: "({ ...each, claimedUntil: RESERVED_UNTIL })",
    put: "each",
  },
  {
    ...GRANTS,
    name: "jobs: the next host makes up for the runs of a grant's holder",
    file: "base/jobs/grant.ts",
    find: "due.at > now",
    put: "true",
  },
  {
    ...GRANTS,
    name: "jobs: the next host ends a grant at once",
    file: "daemon/jobs/scheduler.ts",
    find: "if (this.#awaitsGrant(before)) return;",
    put: "",
  },
  {
    ...GRANTS,
    name: "jobs: a host claims alone after it has proposed to give its grant back",
    find: "{ ...note, isHeld: false }",
    put: "note",
  },
  {
    ...GRANTS,
    name: "jobs: a claim without a majority is not written to the disk",
    find: "await this.#writeNote(changed);",
    put: "this.#note = changed;",
  },
  {
    ...GRANTS,
    name: "jobs: an ordinary commit drops a grant that has arrived late",
    find: "isCurrent() && !this.holdsGrant",
    put: "isCurrent()",
  },
  {
    ...GRANTS,
    name: "jobs: a grant is written off without being revoked first",
    file: "daemon/jobs/scheduler.ts",
    find: "revoked !== null",
    put: "false",
  },
  {
    ...GRANTS,
    name: "jobs: an outdated note counts",
    find: "note.serial >= grant.serial",
    put: "true",
  },
  {
    name: "jobs: a planned move cuts a run off",
    file: "operations/jobs/waiting.ts",
    find: "isStored && running.length === 0",
    put: "isStored",
    shape: "tests/operations/jobs/waiting_test.ts",
    // A move looks for running jobs a second time, and would go round in circles.
    only: "/v1/unprotect",
    seeds: 1,
  },
  {
    name: "jobs: cron gets a job back before its data is in place",
    file: "operations/protect/unprotect.ts",
    find: "removeRecord(files, plan, null)",
    put: "removeRecord(files, plan)",
    shape: "tests/operations/jobs/release_test.ts",
    seeds: 1,
  },
  {
    name: "jobs: the first protect does not wait for a run",
    file: "operations/jobs/hold.ts",
    find: "busy.length > 0",
    put: "false",
    shape: "tests/operations/jobs/hold_test.ts",
    seeds: 1,
  },
  {
    name: "jobs: the data is unmounted under a run",
    file: "ha/ownership/job_runs.ts",
    find: "if (!resources.includes(resource)) continue;",
    put: "if (resources[0] !== resource) continue;",
    shape: "tests/base/jobs/stop_test.ts",
    seeds: 1,
  },
];
