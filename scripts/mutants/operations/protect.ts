/** Mutants: deliberate mistakes in `protect` and `unprotect`. @module */
import type { Mutant } from "../mutant.ts";

const INTERRUPTED = "tests/operations/interrupted/interrupted_test.ts";
const SCRIPTS = "tests/daemon/protect/scripts_test.ts";

export const PROTECT_MUTANTS: readonly Mutant[] = [
  {
    name: "protect: a cancellation takes back a service that has started on the disk",
    file: "operations/protect/task_list.ts",
    find: "if (!isPast && !task.isPointOfNoReturn) return",
    put: "if (!isPast) return",
    shape: "tests/operations/protect/protect_test.ts",
    only: "cancelled while",
    seeds: 1,
  },
  {
    name: "protect: a task runs on whichever node has the operation",
    file: "operations/protect/task_list.ts",
    find: "if (node === undefined || node === status.node?.name) return null;",
    put: 'if (node === undefined || node === status.node?.name || node === "nodeA") return null;',
    shape: INTERRUPTED,
    only: "protect (the disk fills up",
    seeds: 1,
  },
  {
    name: "unmanage: the service may still move",
    file: "operations/protect/handover/tasks.ts",
    find: "allowNodes(transfer, plan.source, cluster);",
    put: "",
    shape: "tests/operations/protect/protect_test.ts",
    only: "is pinned",
    seeds: 1,
  },
  {
    name: "protect: the last copy trusts a file's size and time",
    file: "host/linux/data/tree_copy.ts",
    find: '["--ignore-times", "--ignore-missing-args"]',
    put: '["--ignore-missing-args"]',
    shape: SCRIPTS,
    only: "keep a file's size and time",
    seeds: 1,
  },
  {
    name: "protect: the last copy trusts a path that leads to another file now",
    file: "host/linux/data/tree_copy.ts",
    find: '"-13"',
    put: '"-123"',
    shape: SCRIPTS,
    only: "changed places",
    seeds: 1,
  },
  {
    name: "links: a link counts as root's although a user can rename its directory",
    file: "host/linux/fs/resolver.ts",
    find: "[...this.placers, ...writers]",
    put: "writers",
    shape: "tests/host/fs/resolver_test.ts",
    only: "a user can rename",
    seeds: 1,
  },
  {
    name: "links: rsync may follow links",
    file: "host/linux/data/copy_sandbox.ts",
    find: "bind,nosymfollow,",
    put: "bind,",
    shape: "tests/host/fs/user_links_test.ts",
    only: "can follow no link",
    seeds: 1,
  },
  {
    name: "links: the agent gets a mount point that a user can redirect",
    file: "host/linux/process/mount_guard.ts",
    find: "if (!isOurs) return null;",
    put: "return null;",
    shape: "tests/host/fs/own_mounts_test.ts",
    only: "follows a user's link",
    seeds: 1,
  },
  {
    name: "protect: a directory is set aside under its other users",
    file: "host/linux/data/set_aside.ts",
    find: "await mustBeUnused([path], isLeftBehind);\n    await displace(",
    put: "await displace(",
    shape: SCRIPTS,
    only: "with other writers",
    seeds: 1,
  },
];
