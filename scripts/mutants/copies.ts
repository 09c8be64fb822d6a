/** Mutants: deliberate mistakes with the copies of replicated disks. @module */
import { type Mutant } from "./mutant.ts";

/** Flags of the simulator that plays clusters with a replicated disk. */
const SEEDS = { shape: [], simulator: "sim/copies.ts" } as const;
const DECISIONS = "tests/storage/copies/decisions_test.ts";
const decisions = "storage/copies/decisions.ts";
const JUDGE = "tests/storage/copies/judge_test.ts";
const file = "storage/copies/judge.ts";

export const COPIES_MUTANTS: readonly Mutant[] = [
  {
    name: "a copy goes on alone before the record says so",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "return { first: only(copies, self, now), answer: ANSWERS.goOn };",
    put: "return { first: null, answer: ANSWERS.goOn };",
  },
  {
    name: "late events of DRBD make an old copy current",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: 'if (gains && !(yield { step: "confirm", name })) return;',
    put: 'if (gains) yield { step: "confirm", name };',
  },
  {
    name: "a copy that was given up overwrites the one in use",
    ...{ file, shape: DECISIONS, seeds: 1 },
    find: "if (copies.rejected?.includes(source)) return",
    put: "if (copies.rejected?.includes(target)) return",
  },
  {
    name: "an old copy goes on alone",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "if (copies?.current.includes(self)) {",
    put: "if (copies !== null) {",
  },
  {
    name: "a record that already names the copy is not stored anew",
    ...{ file, shape: DECISIONS, seeds: 1 },
    find: "if (copies?.current.includes(self)) {",
    put: "if (copies?.current.join() === self) return { first: null, answer: ANSWERS.goOn };\n" +
      "  if (copies?.current.includes(self)) {",
  },
  {
    name: "both copies count as current on the word of the one that was overwritten",
    ...{ file, shape: DECISIONS, seeds: 1 },
    find: "if (peer === undefined || !copies.current.includes(self)) return null;",
    put: "if (peer === undefined || (!isConnected && !copies.current.includes(self))) return null;",
  },
  {
    name: "a copy is overwritten while it counts as current",
    ...{ file, shape: JUDGE, seeds: 1 },
    find:
      "if (copies.current.includes(self)) return { first: only(copies, source, now), answer: true };",
    put: "if (copies.current.includes(self)) return { first: null, answer: true };",
  },
  {
    name: "a node that has lost its peer names the copy there current",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "...(isConnected && theirs === CURRENT ? [peer] : []),",
    put: '...(theirs !== "Inconsistent" ? [peer] : []),',
  },
  {
    name: "DRBD is told that a copy is unreachable, not that it is in use",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "goOn: 4, beOld: 6",
    put: "goOn: 4, beOld: 5",
  },
  {
    name: "a forced copy counts as current",
    ...{ file, shape: DECISIONS, seeds: 1 },
    find: "if (peer === undefined || !copies.current.includes(self)) return null;",
    put: "if (peer === undefined || (isConnected && !copies.current.includes(self))) return null;",
  },
  {
    name: "a copy has its answer before the record is stored",
    ...{ file: decisions, ...SEEDS, seeds: 60 },
    find: "return isStored ? status : null;",
    put: "return status;",
  },
  {
    name: "a copy is promoted without a look at the record",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "answer: judgePromotion(disk, self, state)",
    put: "answer: true as const",
  },
  {
    name: "the answer to an earlier question about a copy serves for a new one",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "const { about, id } = question;",
    put: "const { about, event: id } = question;",
    aids: [{
      file: decisions,
      find: "questions.map(({ id }) => id)",
      put: "questions.map(({ event }) => event)",
    }],
  },
  {
    name: "a copy is overwritten before the record says so",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: ": judgeResync(disk, { self, target, now, isOverdue });",
    put: ": { first: null, answer: true as const };",
  },
  {
    name: "a copy is refused by a record that may be old",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: 'yield { step: "barrier" };\n    return this.#node.read(name).version',
    put: "return this.#node.read(name).version",
  },
  {
    name: "the writer of a copy is not heard again if its question has died",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "const isForgotten = isFrozen && !this.#asked.has(name);",
    put: "const isForgotten = false;",
  },
  {
    name: "a frozen writer that was replaced keeps the disk",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "if (!isIdle && !isReplaced) return",
    put: "if (!isIdle) return",
  },
  {
    name: "a copy that was disconnected stays old",
    ...{ file: decisions, ...SEEDS, seeds: 60 },
    find: "isStandAlone ? mayConnect && (!isFrozen || isForgotten) : isForgotten",
    put: "!isStandAlone && isForgotten",
  },
  {
    name: "nobody says that two copies have gone apart",
    ...{ file: decisions, ...SEEDS, seeds: 60 },
    find: "if (this.#split.has(name)) return;",
    put: "if (!this.#split.has(name)) return;",
  },
  {
    name: "a program starts away from the copy that it needs",
    ...{ file: "ha/ordering/gate.ts", ...SEEDS, seeds: 100 },
    find: "const isOfUse = !strict || !(ends(view, other) || areParted(view, id, other));",
    put: "const isOfUse = true;",
  },
  {
    name: "an old copy is forced into use although the newer one may still be used",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "return rejected.length > 0 && current.join() === self",
    put: "return current.join() === self",
  },
  {
    name: "a rejected copy has a say in the record",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "|| disk.rejected.includes(self)) return;",
    put: ") return;",
  },
];
