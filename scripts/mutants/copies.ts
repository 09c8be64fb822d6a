/** Mutants: deliberate mistakes with the copies of replicated disks. @module */
import { type Mutant } from "./mutant.ts";

/** Flags of the simulator for clusters with a replicated disk. */
const SEEDS = { shape: [], simulator: "sim/copies.ts" } as const;
const DECISIONS = "tests/storage/copies/decisions_test.ts";
const decisions = "storage/copies/decisions.ts";
const JUDGE = "tests/storage/copies/judge_test.ts";
const file = "storage/copies/judge.ts";

export const COPIES_MUTANTS: readonly Mutant[] = [
  {
    name: "a copy continues alone before that is recorded",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "return { first: only(copies, self, now), answer: ANSWERS.goOn };",
    put: "return { first: null, answer: ANSWERS.goOn };",
  },
  {
    name: "late DRBD events mark an old copy as current",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: 'if (gains && !(yield { step: "confirm", name })) return;',
    put: 'if (gains) yield { step: "confirm", name };',
  },
  {
    name: "a rejected copy overwrites the copy in use",
    ...{ file, shape: DECISIONS, seeds: 1 },
    find: "if (copies.rejected?.includes(source)) return",
    put: "if (copies.rejected?.includes(target)) return",
  },
  {
    name: "an old copy continues alone",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "if (copies?.current.includes(self)) {",
    put: "if (copies !== null) {",
  },
  {
    name: "a record that already lists the copy is not stored again",
    ...{ file, shape: DECISIONS, seeds: 1 },
    find: "if (copies?.current.includes(self)) {",
    put: "if (copies?.current.join() === self) return { first: null, answer: ANSWERS.goOn };\n" +
      "  if (copies?.current.includes(self)) {",
  },
  {
    name: "both copies count as current based on the overwritten copy's report",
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
    name: "a disconnected node records its peer's copy as current",
    ...{ file, shape: JUDGE, seeds: 1 },
    find: "...(isConnected && theirs === CURRENT ? [peer] : []),",
    put: '...(theirs !== "Inconsistent" ? [peer] : []),',
  },
  {
    name: "DRBD is told that the peer's copy is unreachable instead of in use",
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
    name: "DRBD gets its answer before the record is stored",
    ...{ file: decisions, ...SEEDS, seeds: 60 },
    find: "return isStored ? status : null;",
    put: "return status;",
  },
  {
    name: "a copy is promoted without checking the record",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "answer: judgePromotion(disk, self, state)",
    put: "answer: true as const",
  },
  {
    name: "the answer to an earlier DRBD request is reused for a new one",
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
    name: "a copy is overwritten before it is recorded as old",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: ": judgeResync(disk, { self, target, now, isOverdue });",
    put: ": { first: null, answer: true as const };",
  },
  {
    name: "a copy is refused based on a possibly stale record",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: 'yield { step: "barrier" };\n    return this.#node.read(name).version',
    put: "return this.#node.read(name).version",
  },
  {
    name: "a frozen writer is not reconnected after its DRBD request was lost",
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
    name: "diverged copies are not reported",
    ...{ file: decisions, ...SEEDS, seeds: 60 },
    find: "if (this.#split.has(name)) return;",
    put: "if (!this.#split.has(name)) return;",
  },
  {
    name: "a program starts on a different node than the copy that it needs",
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
    name: "a rejected copy may change the record",
    ...{ file: decisions, shape: DECISIONS, seeds: 1 },
    find: "|| disk.rejected.includes(self)) return;",
    put: ") return;",
  },
];
