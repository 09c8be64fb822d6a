/** Mutants: deliberate mistakes with scheduled copies. @module */
import { type Mutant } from "./mutant.ts";

const MODEL = "tests/storage/copies/scheduled_test.ts";
const file = "storage/copies/scheduled.ts";

export const SCHEDULED_MUTANTS: readonly Mutant[] = [
  {
    name: "a resource starts before its node has stored the record again",
    ...{ file, shape: MODEL, seeds: 1 },
    find: 'if (start === "claimed") return { step: "answer", refusal: null };',
    put: 'if (start !== "none") return { step: "answer", refusal: null };',
    aids: [{
      file,
      find: 'if (start === "asked") {',
      put: 'if (start === "asked" && !copy.hasRun) {',
    }],
  },
  {
    name: "an old copy is taken over without permission",
    ...{ file, shape: MODEL, seeds: 1 },
    find: "const isPermitted = !isSourceAlive && age >= 0 && age <= maxLossMs;",
    put: "const isPermitted = !isSourceAlive;",
  },
  {
    name: "the age of a copy is measured with the source's clock",
    ...{ file, shape: MODEL, seeds: 1 },
    find: "return Math.max(0, askedAt - Math.max(0, sourceNow - takenAt));",
    put: "return takenAt;",
  },
  {
    name: "a restarted source still counts as completely copied",
    ...{ file, shape: MODEL, seeds: 1 },
    find: "const opened = { ...copy, isFinal: false, accepted: null };",
    put: "const opened = { ...copy, accepted: null };",
  },
  {
    name: "read-only data counts as taken over although its last snapshot was not",
    ...{ file, shape: MODEL, seeds: 1 },
    find: 'return isWhole && data === "read-only" && last !== undefined && last === origin;',
    put: 'return data === "read-only" && last !== undefined && last === origin;',
  },
  {
    name: "a snapshot with abandoned writes is used later",
    ...{ file, shape: MODEL, seeds: 1 },
    find: "return [node, isNewer ? null : held];",
    put: "return [node, held];",
  },
  {
    name: "a snapshot of a former source is recorded as a copy",
    ...{ file, shape: MODEL, seeds: 1 },
    find: "return partsOf(id).term === copy.term && (own === null ||",
    put: "return partsOf(id).term > 0 && (own === null ||",
  },
  {
    name: "a snapshot is removed while its record may still be in flight",
    ...{ file, shape: MODEL, seeds: 1 },
    find: "!named.includes(id) && compareSnapshots(id, own.id) < 0",
    put: "!named.includes(id)",
  },
];
