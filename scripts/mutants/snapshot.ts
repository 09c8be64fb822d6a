/**
 * Mutants: deliberate mistakes in snapshots, log compaction, and the repair of diverged replicas.
 *
 * @module
 */
import { type Mutant, THREE } from "./mutant.ts";

export const SNAPSHOT_MUTANTS: readonly Mutant[] = [
  {
    name: "snapshot acknowledged before it is durable",
    file: "config/snapshot/receiver.ts",
    find:
      '      raft.send(from, { kind: "snapshot-reply", term: raft.term, transfer, next, done });',
    put:
      '      raft.send(from, { kind: "snapshot-reply", term: raft.term, transfer, next, done }, true);',
    shape: "tests/config/wire/install_test.ts",
    seeds: 1,
  },
  {
    name: "snapshot installed without the request memory",
    file: "config/snapshot/receiver.ts",
    find: "this.#replica.restore({ applied: index, stateCrc, rows, requests, locks });",
    put: "this.#replica.restore({ applied: index, stateCrc, rows, requests: [], locks });",
    shape: THREE,
    seeds: 400,
  },
  {
    name: "compaction beyond applied",
    file: "config/core.ts",
    find: "const ask = { log: raft.log, applied: raft.applied, needed",
    put: "const ask = { log: raft.log, applied: raft.log.last, needed",
    aids: [{
      file: "config/raft/state.ts",
      find: '    assert(index <= this.applied, "Only applied entries are compacted");\n',
      put: "",
    }],
    shape: THREE,
    seeds: 100,
  },
  {
    name: "snapshot of an older term or index accepted over newer state",
    file: "config/snapshot/receiver.ts",
    find: "return !forced && index <= this.#raft.commit;",
    put: "return !forced && index < 0;",
    shape: "tests/config/wire/install_test.ts",
    seeds: 1,
  },
  {
    name: "log kept behind an installed snapshot that it does not match",
    file: "config/raft/state.ts",
    find: "log.termAt(base.index) === base.term && log.chainAt(base.index) === base.chain;",
    put: "log.last > base.index;",
    aids: [{
      file: "config/raft/log.ts",
      find:
        '      assert(this.chainAt(base.index) === base.chain, "A retained log contains the new base");\n',
      put: "",
    }],
    shape: "tests/config/wire/install_test.ts",
    seeds: 1,
  },
  {
    name: "log dropped behind an installed snapshot that it matches",
    file: "config/raft/state.ts",
    find: "log.termAt(base.index) === base.term && log.chainAt(base.index) === base.chain;",
    put: "log.last < base.index;",
    shape: "tests/config/wire/install_test.ts",
    seeds: 1,
  },
  {
    name: "chunk of another snapshot accepted",
    file: "config/snapshot/receiver.ts",
    find: "known.transfer === transfer) return known;",
    put: "known.transfer > 0) return known;",
    shape: "tests/config/wire/install_test.ts",
    seeds: 1,
  },
  {
    name: "diverged replica rebuilt from a replica that may itself be wrong",
    file: "config/raft/divergence.ts",
    find: 'if (isOdd(raft)) condemn(raft, reason("config.odd", { node: raft.name(raft.self) }));',
    put: "if (isOdd(raft)) raft.effects.push();",
    shape: "tests/config/resync_test.ts",
    seeds: 1,
  },
];
