/** Mutants: deliberate mistakes with a volume that is protected in place. @module */
import type { Mutant } from "../mutant.ts";

const TASKS = "tests/operations/protect/in_place_test.ts";
const DEVICES = "tests/daemon/copies/attachment_test.ts";
const LAYOUT = "tests/daemon/protect/volume_layout_test.ts";

export const IN_PLACE_MUTANTS: readonly Mutant[] = [
  {
    name: "in place: the volume is formatted",
    file: "operations/protect/group/disk_tasks.ts",
    find: "plan.inPlace ? [] : [formatTask",
    put: "[formatTask",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: an undo deletes the volume",
    file: "operations/protect/in_place/tasks.ts",
    find: 'verb: "return-volume", request }, cluster',
    put: 'verb: "delete-volume", request } as never, cluster',
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: the empty copy is the current one",
    file: "operations/protect/group/disk_tasks.ts",
    find: "current: [source],",
    put: "current: [standby],",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: the empty copy may be a source",
    file: "operations/protect/group/disk_tasks.ts",
    find: '{ [standby]: "incomplete" }',
    put: "{}",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: the standby may serve before an undo",
    file: "operations/protect/group/protect.ts",
    find: "if (!plan.inPlace) confineDisk",
    put: "confineDisk",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: an old copy is given back",
    file: "operations/protect/in_place/tasks.ts",
    find: "isCurrent && findCopy",
    put: "findCopy",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: an undo gives an old copy back",
    file: "operations/protect/group/disk_tasks.ts",
    find: "isBehind ? { wait } : null",
    put: "null",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: the disk is recreated",
    file: "operations/disks/recreate.ts",
    find: "disk.inPlace !== undefined",
    put: "false",
    shape: TASKS,
    seeds: 1,
  },
  {
    name: "in place: other data is overwritten",
    file: "daemon/copies/in_place/attachment.ts",
    find: 'content === "foreign"',
    put: "false",
    shape: DEVICES,
    seeds: 1,
  },
  {
    name: "in place: metadata vouches for an empty device",
    file: "daemon/copies/in_place/attachment.ts",
    find: 'content === "blank"',
    put: 'content === "blank" && !hasMetadata',
    shape: DEVICES,
    seeds: 1,
  },
  {
    name: "in place: a full volume without metadata is filled",
    file: "daemon/copies/in_place/attachment.ts",
    find: "isNew && current.includes(self)",
    put: "true",
    shape: DEVICES,
    seeds: 1,
  },
  {
    name: "in place: the user's entries are taken for copies",
    file: "host/linux/in_place/layout.ts",
    find: "if (isThere(marker)) {",
    put: 'if (isThere(content) || isThere(marker)) { await run("mkdir", "-p", marker);',
    shape: LAYOUT,
    seeds: 1,
  },
  {
    name: "in place: a rename replaces a file",
    file: "host/linux/in_place/layout.ts",
    find: '"--no-clobber"',
    put: '"--force"',
    shape: LAYOUT,
    seeds: 1,
  },
];
