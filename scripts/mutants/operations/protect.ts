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
    file: "operations/protect/group/scripts.ts",
    find: "transfer --ignore-times --from0",
    put: "transfer --from0",
    shape: SCRIPTS,
    only: "keep a file's size and time",
    seeds: 1,
  },
  {
    name: "protect: the last copy trusts a path that leads to another file now",
    file: "operations/protect/group/scripts.ts",
    find: "comm -z -13",
    put: "comm -z -123",
    shape: SCRIPTS,
    only: "changed places",
    seeds: 1,
  },
  {
    name: "protect: a directory is set aside under its other users",
    file: "host/linux/data/set_aside.ts",
    find: "newPath: kept, isUrgent: false",
    put: "newPath: kept, isUrgent: true",
    shape: SCRIPTS,
    only: "with other writers",
    seeds: 1,
  },
];
