/** Mutants: deliberate mistakes in the search for the paths that a service uses. @module */
import type { Mutant } from "../mutant.ts";

const RULES = { shape: "tests/base/requirements/footprint_test.ts", seeds: 1 };
const LEFT = { shape: "tests/base/requirements/left_behind_test.ts", seeds: 1 };
const KERNEL = { shape: "tests/daemon/protect/observer_test.ts", only: "Debian 13", seeds: 1 };

export const PATH_MUTANTS: readonly Mutant[] = [
  {
    ...RULES,
    name: "paths: a home has a barrier inside",
    file: "base/requirements/places.ts",
    find: "barrier.startsWith(`${home}/`)",
    put: "barrier === home",
  },
  {
    ...RULES,
    name: "paths: a directory of the host's own moves",
    file: "base/requirements/places.ts",
    find: "HOST_OWN.includes(home) || ",
    put: "",
  },
  {
    ...RULES,
    name: "paths: a write-ahead log is harmless",
    file: "base/requirements/places.ts",
    find: "(?<=\\/logs?\\/)",
    put: "",
  },
  {
    ...RULES,
    name: "paths: state in /var/tmp is harmless",
    file: "base/requirements/places.ts",
    find: "tmp\\/systemd-private-[^/]+",
    put: "tmp",
  },
  {
    ...RULES,
    name: "paths: another package's directory is taken along",
    file: "base/requirements/classify.ts",
    find: "isTaken = !isOthers && ",
    put: "isTaken = ",
  },
  {
    ...RULES,
    name: "paths: a user's link chooses what moves",
    file: "base/requirements/classify.ts",
    find: "!isOnlyRead && untrustedLink === undefined",
    put: "!isOnlyRead",
  },
  {
    ...RULES,
    name: "paths: a hint makes a directory move",
    file: "base/requirements/classify.ts",
    find: 'use === "may use" && (',
    put: "false && (",
  },
  {
    ...RULES,
    name: "paths: a listed directory is not compared",
    file: "base/requirements/classify.ts",
    find: "{ need: needContent(path, home) }",
    put: "{}",
  },
  {
    ...RULES,
    name: "paths: an empty directory may be missing",
    file: "base/requirements/classify.ts",
    find: "DISPOSABLE.test(path)",
    put: "true",
  },
  {
    ...RULES,
    name: "paths: a comment names a path",
    file: "base/requirements/mentions.ts",
    find: 'line.replace(COMMENT, "")',
    put: "line",
  },
  {
    ...RULES,
    name: "paths: sightings are dropped in silence",
    file: "base/requirements/sightings.ts",
    find: "this.isFull = true;",
    put: "",
  },
  {
    ...LEFT,
    name: "paths: only the first mentions count",
    file: "base/requirements/mentions.ts",
    find: "new Set(paths)",
    put: "new Set(paths.slice(0, 200))",
  },
  {
    ...LEFT,
    name: "paths: logs are not listed",
    file: "base/requirements/sightings.ts",
    find: "if (isWrite) this.written.add(log);",
    put: "",
  },
  {
    ...LEFT,
    name: "paths: a listed directory silences its neighbors",
    file: "base/requirements/sightings.ts",
    find: "isHarmlessTree(directory)",
    put: "isHarmlessTree(path)",
  },
  {
    ...LEFT,
    name: "paths: what was not searched counts as empty",
    file: "host/linux/footprint/files.ts",
    find: "info.isFile || isCut",
    put: "info.isFile",
  },
  {
    ...LEFT,
    name: "paths: a service's disk is kept busy",
    file: "host/linux/footprint/coverage.ts",
    find: "moving.has(device)",
    put: "false",
  },
  {
    ...LEFT,
    name: "paths: an unwatched mount is no gap",
    file: "host/linux/footprint/coverage.ts",
    find: "else gaps.push(target);",
    put: "",
  },
  {
    ...KERNEL,
    name: "paths: a write at a stop is not placed",
    file: "host/linux/footprint/observer.ts",
    find: 'this.#known.get(mount) ?? "/"',
    put: '"/"',
  },
  {
    ...KERNEL,
    name: "paths: people's homes are not searched",
    file: "host/linux/footprint/path_survey.ts",
    find: " addPeople(paths);",
    put: " void addPeople;",
  },
];
