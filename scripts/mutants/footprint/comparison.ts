/** Mistakes that let two different hosts pass for equal. @module */
import type { Mutant } from "../mutant.ts";

const HOSTS = { shape: "tests/host/footprint/compare_test.ts", only: "what they mean", seeds: 1 };
const FIREWALL = { ...HOSTS, only: "a firewall" };
const RECORD = { shape: "tests/node/findings_test.ts", seeds: 1 };
const JOBS = { shape: "tests/base/jobs/findings_test.ts", seeds: 1 };

export const COMPARISON_MUTANTS: readonly Mutant[] = [
  {
    name: "comparison: an account's home is not compared",
    file: "base/requirements/accounts.ts",
    find: '"group", "home", "shell"]',
    put: '"group", "shell"]',
    ...HOSTS,
  },
  {
    name: "comparison: a tree that is too large equals any other such",
    file: "base/requirements/compare.ts",
    find: "if (digest === UNHASHED)",
    put: 'if (digest === "")',
    ...HOSTS,
  },
  {
    name: "comparison: a tree's names are not compared",
    file: "host/linux/footprint/values/digests.ts",
    find: "path.slice(top.length),",
    put: "",
    ...HOSTS,
  },
  {
    name: "comparison: a database's certificate only has to exist",
    file: "host/linux/footprint/host_view.ts",
    find: "const isOwn = !isPackagePath(real)",
    put: "const isOwn = isPackagePath(real)",
    ...HOSTS,
  },
  {
    name: "comparison: any name in /etc/hosts counts as the host's own",
    file: "host/linux/footprint/values/host_settings.ts",
    find: "hosts?.own.has(name) ? value",
    put: "hosts ? value",
    ...HOSTS,
  },
  {
    name: "comparison: missing NAT is no difference",
    file: "base/requirements/firewall.ts",
    find: "NAT.test(line) || ",
    put: "",
    ...FIREWALL,
  },
  {
    name: "comparison: a chain's policy is ignored",
    file: "base/requirements/firewall.ts",
    find: "last?.verb ?? policy",
    put: "last?.verb",
    ...FIREWALL,
  },
  {
    name: "comparison: needs crowd out findings",
    file: "base/requirements/record.ts",
    find: "[...open, ...needs, ...people]",
    put: "[...needs, ...open, ...people]",
    ...RECORD,
  },
  {
    name: "comparison: waived findings crowd out open ones",
    file: "base/requirements/record.ts",
    find: 'return "accepted";',
    put: 'return "open";',
    ...RECORD,
  },
  {
    name: "comparison: forgotten paths are no gap",
    file: "base/requirements/record.ts",
    find: "isForgetful ? [FORGOTTEN]",
    put: "isForgetful ? []",
    ...RECORD,
  },
  {
    name: "comparison: a job's newer file is replaced by an older one",
    file: "base/jobs/findings.ts",
    find: "(own[key] ?? 0) <= (other",
    put: "(own[key] ?? 0) >= (other",
    ...JOBS,
  },
];
