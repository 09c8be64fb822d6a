/** Mutants of the backups of services. @module */
import type { Mutant } from "../mutant.ts";

const RETENTION = { file: "base/backups/retention.ts", seeds: 1 };
const RETENTION_TEST = "tests/base/backups/retention_test.ts";
const RESTIC_TEST = "tests/host/restic/save_test.ts";
const SET_TEST = "tests/operations/backups/set_test.ts";

export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    ...RETENTION,
    name: "backups: retention removes those of other services",
    find: "content.backups.filter(isOfSeries(terms.series))",
    put: "content.backups",
    shape: RETENTION_TEST,
  },
  {
    ...RETENTION,
    name: "backups: ransomware pushes the last good one out",
    find: "...pickAroundRewrites(backups, now),",
    put: "",
    shape: RETENTION_TEST,
  },
  {
    name: "backups: an incomplete one counts",
    file: "host/linux/restic/runner.ts",
    find: "if (status?.success)",
    put: "if (status?.success || status?.code === 3)",
    shape: RESTIC_TEST,
    only: "lacks a file",
    seeds: 1,
  },
  {
    name: "backups: a run removes the locks of other services",
    file: "host/linux/restic/save.ts",
    find: '["unlock"]',
    put: '["unlock", "--remove-all"]',
    shape: RESTIC_TEST,
    only: "the locks of a dead run",
    seeds: 1,
  },
  {
    name: "backups: a directory of one host is accepted",
    file: "operations/backups/set.ts",
    find: "new Set(found).size === 1",
    put: "found.length < 2 || found[1] !== null || found[0] === null",
    shape: SET_TEST,
    seeds: 1,
  },
  {
    name: "backups: a refusal leaves a repository on one host",
    file: "operations/backups/set.ts",
    find: "if (isFound) return beginCreating(state);",
    put: "if (!isFound || isFound) return beginCreating(state);",
    shape: SET_TEST,
    seeds: 1,
  },
  {
    name: "backups: an export shows the password",
    file: "daemon/history/archive.ts",
    find: "path.startsWith(`${BACKUP_SECRETS_FOLDER}/`)",
    put: "false",
    shape: SET_TEST,
    seeds: 1,
  },
];
