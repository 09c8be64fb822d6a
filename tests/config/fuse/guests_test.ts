/** A VMID is unique in the whole cluster. */
import assert from "node:assert/strict";
import { GuestIndex, guestOf } from "../../../mod/config/state/vmid_index.ts";
import { Tree } from "../../../mod/config/state/tree.ts";
import { requestId } from "../../../mod/base/id.ts";
import type { Operation } from "../../../mod/streams.ts";
import { Bench, word } from "./bench.ts";
import { CUT, System } from "./system.ts";

const [A, B] = ["nodes/node1/qemu-server", "nodes/node2/lxc"];

function desk(nodes = 2): Bench {
  const bench = new Bench(nodes);
  for (const path of ["nodes", "nodes/node1", "nodes/node2", A, B]) {
    bench.elsewhere({ op: "mkdir", path });
  }
  return bench;
}

Deno.test("guestOf() recognizes a guest's file by its path alone", () => {
  const qemu = { vmid: "100", node: "a", kind: "qemu" };
  assert.deepEqual(guestOf("nodes/a/qemu-server/100.conf"), qemu);
  assert.deepEqual(guestOf("nodes/a/lxc/7.conf"), { vmid: "7", node: "a", kind: "lxc" });
  const none = [
    ...["nodes/a/qemu-server/0100.conf", "nodes/a/qemu-server/100.conf.tmp.1", "nodes/a/100.conf"],
    ...["nodes/a/openvz/100.conf", "nodes/a/qemu-server/x/100.conf", "nodes/a/lxc/x.conf"],
    ...["a/nodes/b/lxc/1.conf", "nodes/a/toString/1.conf", "qemu-server/100.conf", ""],
  ];
  for (const path of none) assert.equal(guestOf(path), null, path);
});

Deno.test("if two nodes create the same VMID at once, all nodes refuse the second log entry", () => {
  const bench = desk();
  const [here, there] = [new System(bench.seat(1)), new System(bench.seat(2))];
  const fds = [here.opened(`${A}/100.conf`, CUT, true), there.opened(`${B}/100.conf`, CUT, true)];
  bench.auto = false;
  const flushes = fds.map((fd, at) => bench.seat(at + 1).ask(fd.node, { call: "fsync", ...fd }));
  bench.commitAll();
  assert.equal(word(bench.seat(1).answers.get(flushes[0] ?? 0)), "ok");
  assert.equal(word(bench.seat(2).answers.get(flushes[1] ?? 0)), "EEXIST");
  for (const seat of bench.seats) {
    assert.ok(seat.replica.tree.find(`${A}/100.conf`));
    assert.equal(seat.replica.tree.find(`${B}/100.conf`), null);
  }
  assert.equal(bench.seat(1).replica.crc, bench.seat(2).replica.crc);
});

Deno.test("if two nodes move the same guest at once, only one succeeds", () => {
  const bench = desk();
  const [here, there] = [new System(bench.seat(1)), new System(bench.seat(2))];
  here.put(`${A}/100.conf`, "x");
  const calls = [here.renameCall(`${A}/100.conf`, `${B}/100.conf`)];
  calls.push(there.renameCall(`${A}/100.conf`, "100.conf"));
  const at = here.node(A);
  bench.auto = false;
  const asked = calls.map((call, seat) => bench.seat(seat + 1).ask(at, call));
  bench.commitAll();
  assert.equal(word(bench.seat(1).answers.get(asked[0] ?? 0)), "ok");
  assert.equal(word(bench.seat(2).answers.get(asked[1] ?? 0)), "ENOENT");
});

Deno.test("a pending file reserves no VMID, and cannot be committed if its VMID was taken since", () => {
  const bench = desk();
  const system = new System(bench.first);
  const fd = system.opened("tmp", CUT, true);
  assert.equal(system.rename("tmp", `${A}/100.conf`), "ok");
  bench.elsewhere({ op: "create", path: `${B}/100.conf` });
  assert.equal(system.fsync(fd), "EEXIST");
  assert.equal(system.rename(`${A}/100.conf`, `${A}/101.conf`), "ok");
  assert.equal(system.fsync(fd), "ok");
});

Deno.test("saving by rename replaces a guest's definition, whether or not it is committed", () => {
  for (const dir of [A, B]) {
    const system = new System(desk().first);
    system.put(`${dir}/100.conf`, "old");
    system.put(`${dir}/sedTmp`, "new");
    assert.equal(system.rename(`${dir}/sedTmp`, `${dir}/100.conf`), "ok");
    assert.equal(system.cat(`${dir}/100.conf`), "new");
    const fd = system.opened(`${dir}/100.conf.tmp`, CUT, true);
    assert.equal(system.write(fd, "newer"), "ok");
    assert.equal(system.rename(`${dir}/100.conf.tmp`, `${dir}/100.conf`), "ok");
    assert.equal(system.fsync(fd), "ok");
    assert.equal(system.cat(`${dir}/100.conf`), "newer");
    // The VMID stays taken for any other file.
    system.put(`${dir}/101.conf`, "other");
    const other = dir === A ? B : A;
    assert.equal(system.rename(`${dir}/101.conf`, `${other}/100.conf`), "EEXIST");
  }
});

class Rules {
  readonly tree: Tree;
  #index: number;

  constructor(tree = new Tree([]), index = 0) {
    this.tree = tree;
    this.#index = index;
  }

  apply(...operations: Operation[]): string | null {
    const transaction = {
      ...{ request: requestId("0".repeat(16)), base: 0, expect: [], operations },
      ...{ author: "", reason: "", time: 1 },
    };
    const result = this.tree.apply(transaction, { index: ++this.#index, writer: 1 });
    return "code" in result ? result.code : null;
  }

  /** The same tree on a replica that was restarted. */
  restarted(): Rules {
    return new Rules(new Tree(this.tree.all().rows), this.#index);
  }
}

Deno.test("the VMID rule checks the result of a transaction, and survives refusals and a restart", () => {
  let rules = new Rules();
  for (const path of ["nodes", "nodes/node1", "nodes/node2", A, B]) {
    assert.equal(rules.apply({ op: "mkdir", path }), null);
  }
  const [first, second] = [`${A}/100.conf`, `${B}/100.conf`];
  assert.equal(rules.apply({ op: "create", path: first }), null);
  for (let incarnation = 0; incarnation < 2; incarnation++) {
    assert.equal(rules.apply({ op: "create", path: second }), "config.guest-exists");
    assert.equal(rules.tree.find(second), null);
    assert.equal(rules.apply({ op: "create", path: "x" }), null);
    const rename: Operation = { op: "rename", path: "x", to: second };
    assert.equal(rules.apply(rename), "config.guest-exists");
    assert.equal(rules.apply({ op: "remove", path: "x" }), null);
    // A refused transaction is undone, so the file is there again and its VMID is taken.
    const undone: Operation[] = [
      { op: "remove", path: first },
      { op: "rmdir", path: A },
      { op: "rmdir", path: "none" },
    ];
    assert.equal(rules.apply(...undone), "config.not-found");
    assert.equal(rules.apply({ op: "create", path: second }), "config.guest-exists");
    rules = rules.restarted();
  }
  const swap: Operation[] = [{ op: "create", path: second }, { op: "remove", path: first }];
  assert.equal(rules.apply(...swap), null, "in the end there is one");
  assert.equal(rules.apply({ op: "create", path: first }), "config.guest-exists");
  assert.equal(rules.apply({ op: "remove", path: second }), null);
  assert.equal(rules.apply({ op: "create", path: first }), null);
  const write: Operation = { op: "truncate", path: first, size: 10 };
  assert.equal(rules.apply(write), null, "writing to the one that is there is fine");
});

Deno.test("a tree that predates the rule may have a duplicate VMID: it can be repaired, but not made worse", () => {
  const index = new GuestIndex();
  const guest = { vmid: "1", node: "a", kind: "qemu" } as const;
  index.add(1, guest);
  index.add(2, { ...guest, node: "b" });
  assert.deepEqual([...index.places("1")], [1, 2]);
  index.delete(1);
  index.delete(1);
  assert.deepEqual([...index.places("1")], [2]);
  index.delete(2);
  assert.deepEqual([...index.places("1")], []);
  assert.deepEqual([...index.all()], []);
});
