/** Mutants: deliberate mistakes in the printed remedies, and in `service fetch`. @module */
import type { Mutant } from "../mutant.ts";

const TEXTS = "tests/base/requirements/remedies_test.ts";
const FETCH = "tests/host/footprint/fetch_test.ts";

export const REMEDY_MUTANTS: readonly Mutant[] = [
  {
    name: "remedies: a taken ID gets a command",
    file: "base/requirements/remedies.ts",
    find: "host.findAccount(type, id) !== null",
    put: "false",
    shape: TEXTS,
    seeds: 1,
  },
  {
    name: "remedies: useradd makes an empty home",
    file: "base/requirements/remedies.ts",
    find: '"--no-create-home"',
    put: '"--create-home"',
    shape: TEXTS,
    seeds: 1,
  },
  {
    name: "remedies: three commands are not too many",
    file: "base/requirements/course.ts",
    find: "steps.length > STEPS_MAX",
    put: "false",
    shape: TEXTS,
    seeds: 1,
  },
  {
    name: "remedies: the whole server's command ignores other resources",
    file: "base/requirements/course.ts",
    find: "if (hasOtherResources)",
    put: "if (false)",
    shape: TEXTS,
    seeds: 1,
  },
  {
    name: "remedies: a doubt in the plan does not lead to the whole server",
    file: "operations/protect/advice.ts",
    find: 'gap.kind === "doubt" && ',
    put: "false && ",
    shape: "tests/operations/protect/protect_test.ts",
    only: "a plan recommends the whole server",
    seeds: 1,
  },
  {
    name: "remedies: a path with two dots is fetched",
    file: "base/requirements/fetchable.ts",
    find: "isPlain && ",
    put: "",
    shape: TEXTS,
    seeds: 1,
  },
  {
    name: "remedies: a file in a user's directory is handed out",
    file: "host/linux/footprint/fetch.ts",
    find: "!isFetchablePath(path) || await isRedirectable(path)",
    put: "!isFetchablePath(path)",
    shape: FETCH,
    seeds: 1,
  },
  {
    name: "remedies: a file is written into a user's directory",
    file: "host/linux/footprint/fetch.ts",
    find: "await isRedirectable(path) || !isFetchablePath(real)",
    put: "!isFetchablePath(real)",
    shape: FETCH,
    seeds: 1,
  },
  {
    name: "remedies: root's password is fetched",
    file: "host/linux/footprint/fetch.ts",
    find: "Number(id) === 0",
    put: "false",
    shape: FETCH,
    seeds: 1,
  },
];
