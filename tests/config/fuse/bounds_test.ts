/** No call waits forever, and no program gets a wrong answer. */
import assert from "node:assert/strict";
import type { RequestId } from "../../../mod/base/id.ts";
import { problem } from "../../../mod/base/problem/problem.ts";
import { after } from "../../../mod/base/time.ts";
import type { MountParts } from "../../../mod/config/fuse/context.ts";
import { SIGNAL_RATIO } from "../../../mod/config/fuse/limits.ts";
import { Shared } from "../../../mod/config/fuse/parts.ts";
import type { FuseRequest } from "../../../mod/config/fuse/protocol/requests.ts";
import type { PatchProposal } from "../../../mod/config/state/patch.ts";
import { CALL_MS, ROOT, word } from "./bench.ts";
import { desk, flush } from "./desk.ts";
import { CUT, READ, WRITE } from "./system.ts";

Deno.test("a close that reaches no leader in time returns EAGAIN, and is definitely not committed", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "new");
  [bench.auto, bench.reachable] = [false, false];
  const unique = flush(seat, fd);
  bench.pass(CALL_MS - 1);
  assert.equal(seat.answers.get(unique), undefined);
  assert.equal(seat.mount.deadline(), CALL_MS);
  bench.pass(1);
  assert.equal(word(seat.answers.get(unique)), "EAGAIN");
  assert.equal(bench.waiting.length, 0, "it was taken back");
});

Deno.test("a close that may have been committed returns ETIMEDOUT, never ok or 'not done'", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "new");
  bench.auto = false;
  const unique = flush(seat, fd);
  bench.pass(CALL_MS);
  assert.equal(word(seat.answers.get(unique)), "ETIMEDOUT");
  system.release(fd);
  bench.commit();
  assert.equal(seat.text("f"), "new", "it was");
});

Deno.test("a write with an unknown outcome is resent under its request id, and applied only once", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...WRITE, append: true });
  system.write(fd, "er");
  bench.auto = false;
  const first = flush(seat, fd);
  const sent = bench.waiting[0];
  bench.refuse("config.unknown-outcome");
  assert.equal(word(seat.answers.get(first)), "ETIMEDOUT");
  const second = flush(seat, fd);
  assert.equal(bench.waiting[0]?.transaction, sent?.transaction, "the very same one");
  bench.commit();
  assert.equal(word(seat.answers.get(second)), "ok");
  assert.equal(seat.text("f"), "older");
  assert.equal(system.flush(fd), "ok");
});

Deno.test("an unknown outcome is resolved when the original write is applied", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...WRITE, append: true });
  system.write(fd, "er");
  bench.auto = false;
  const first = flush(seat, fd);
  const sent = bench.waiting[0];
  assert.ok(sent);
  bench.refuse("config.unknown-outcome");
  assert.equal(word(seat.answers.get(first)), "ETIMEDOUT");
  bench.propose(sent);
  bench.commit();
  assert.equal(system.flush(fd), "ok", "nothing is left to commit");
  assert.equal(seat.text("f"), "older");
});

Deno.test("a retry succeeds only once later writes are committed too", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...WRITE, append: true });
  system.write(fd, "er");
  bench.auto = false;
  flush(seat, fd);
  bench.refuse("config.unknown-outcome");
  system.write(fd, "!");
  const second = flush(seat, fd);
  bench.commit();
  assert.equal(seat.text("f"), "older");
  assert.equal(seat.answers.get(second), undefined);
  bench.commit();
  assert.equal(word(seat.answers.get(second)), "ok");
  assert.equal(seat.text("f"), "older!");
});

Deno.test("a call queued behind a commit with an unknown outcome is not told that it failed", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...WRITE, append: true });
  system.write(fd, "er");
  bench.auto = false;
  flush(seat, fd);
  bench.refuse("config.unknown-outcome");
  const [second, third] = [flush(seat, fd), flush(seat, fd)];
  bench.pass(CALL_MS);
  assert.deepEqual([second, third].map((unique) => word(seat.answers.get(unique))), [
    ...["ETIMEDOUT", "ETIMEDOUT"],
  ]);
  bench.commit();
  assert.equal(seat.text("f"), "older");
});

Deno.test("losing quorum before the leader gets a write returns EROFS; a later sync may still commit it", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "new");
  bench.auto = false;
  const first = flush(seat, fd);
  bench.refuse("config.no-quorum");
  assert.equal(word(seat.answers.get(first)), "EROFS");
  bench.auto = true;
  assert.equal(system.fsync(fd), "ok");
  assert.equal(seat.text("f"), "new");
});

Deno.test("a write reported as not committed is never committed behind the program's back", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", CUT);
  system.write(fd, "new");
  bench.auto = false;
  flush(seat, fd);
  bench.refuse("api.busy");
  bench.auto = true;
  system.release(fd);
  bench.commitAll();
  assert.equal(seat.text("f"), "old");
  assert.deepEqual(seat.notices.filter((each) => each.notice === "inode").length > 0, true);
});

Deno.test("a truncation refused at close is not applied when quorum returns", () => {
  const { system, seat } = desk();
  const fd = system.opened("f", CUT);
  seat.setFrozen(true);
  assert.equal(system.flush(fd), "EROFS");
  seat.setFrozen(false);
  system.release(fd);
  assert.equal(seat.text("f"), "old");
});

Deno.test("a failed commit that no program waits for is logged", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("new", WRITE, true);
  assert.equal(system.flush(fd), "ok");
  bench.auto = false;
  system.release(fd);
  bench.refuse("config.full");
  assert.deepEqual(seat.sayings, ["new was closed but not committed"]);
  assert.equal(system.stat("new"), "ENOENT");
  const gone = { notice: "delete", directory: 1, child: fd.node, name: "new" };
  assert.deepEqual(seat.notices.filter(({ notice }) => notice === "delete"), [gone]);
});

Deno.test("a write is logged as dropped only if it is dropped after its file was closed", () => {
  const cases = [
    { synced: "", refusal: "config.full", text: "old", isSaid: true },
    { synced: "N", refusal: null, text: "Nld", isSaid: true },
    { synced: "New", refusal: null, text: "New", isSaid: false },
  ] as const;
  for (const { synced, refusal, text, isSaid } of cases) {
    const { bench, system, seat } = desk();
    const fd = system.opened("f", WRITE);
    bench.auto = false;
    if (synced !== "") {
      system.write(fd, synced);
      seat.ask(fd.node, { call: "fsync", handle: fd.handle });
    }
    if (synced !== "New") system.write(fd, "New");
    const closing = flush(seat, fd);
    bench.pass(CALL_MS);
    assert.equal(word(seat.answers.get(closing)), "ETIMEDOUT");
    system.release(fd);
    if (refusal === null) bench.commitAll();
    else bench.refuse(refusal);
    assert.equal(seat.text("f"), text);
    assert.deepEqual(seat.sayings, isSaid ? ["f was closed but not committed"] : []);
  }
});

Deno.test("every waiting call is answered within its time limit", () => {
  const { bench, system, seat } = desk();
  [bench.auto, bench.reachable] = [false, false];
  const { node } = system.opened("f", READ);
  const exclusive = { ...WRITE, exclusive: true };
  const uniques = [
    seat.ask(1, { call: "mkdir", name: "d", mode: 0 }),
    seat.ask(1, { call: "unlink", name: "f" }),
    seat.ask(1, system.renameCall("f", "g")),
    seat.ask(1, { call: "create", name: "x", flags: exclusive, mode: 0 }),
    seat.ask(node, { call: "setattr", handle: null, set: { size: 0 } }),
    seat.ask(node, { call: "setattr", handle: null, set: { mtime: 1 } }),
  ];
  assert.ok(uniques.every((unique) => seat.answers.get(unique) === undefined));
  bench.pass(CALL_MS);
  assert.deepEqual(
    uniques.map((unique) => word(seat.answers.get(unique))),
    Array(6).fill("EAGAIN"),
  );
  assert.equal(bench.waiting.length, 0);
  assert.equal(seat.mount.deadline(), Infinity);
});

Deno.test("a request that waits for another request's commit has one timeout for both", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("tmp", CUT, true);
  system.write(fd, "x");
  bench.auto = false;
  flush(seat, fd);
  const unlink = seat.ask(1, { call: "unlink", name: "tmp" });
  bench.pass(CALL_MS - 10);
  bench.commit();
  assert.equal(bench.waiting.length, 1, "now it is sent");
  bench.pass(10);
  assert.equal(word(seat.answers.get(unlink)), "ETIMEDOUT");
});

Deno.test("a signal interrupts the wait with EINTR; data already sent is committed at most once", () => {
  const { bench, system, seat } = desk();
  const fd = system.opened("f", { ...WRITE, append: true });
  system.write(fd, "er");
  bench.auto = false;
  const first = flush(seat, fd);
  seat.ask(fd.node, { call: "interrupt", target: first });
  bench.pass(CALL_MS * SIGNAL_RATIO);
  assert.equal(word(seat.answers.get(first)), "EINTR");
  const second = flush(seat, fd);
  assert.equal(bench.waiting.length, 1, "the retry waits for the same transaction");
  bench.commit();
  assert.equal(word(seat.answers.get(second)), "ok");
  assert.equal(seat.text("f"), "older");
  seat.ask(fd.node, { call: "interrupt", target: 12345 });
  seat.ask(fd.node, { call: "interrupt", target: first });
});

Deno.test("a write that may be committed is not reported as failed when it cannot be resent", () => {
  for (const code of ["config.no-quorum", "api.busy", "config.expired-request"] as const) {
    const { bench, system, seat } = desk();
    const fd = system.opened("f", { ...WRITE, append: true });
    system.write(fd, "er");
    bench.auto = false;
    const first = flush(seat, fd);
    const [sent] = bench.waiting;
    bench.refuse("config.unknown-outcome");
    assert.equal(word(seat.answers.get(first)), "ETIMEDOUT");
    const second = flush(seat, fd);
    bench.refuse(code);
    assert.equal(word(seat.answers.get(second)), "ETIMEDOUT", code);
    // The leader had the first attempt in its log after all.
    bench.waiting.push(sent ?? assert.fail());
    bench.commit();
    bench.auto = true;
    assert.equal(system.close(fd), "ok");
    assert.equal(seat.text("f"), "older", "it is there once");
  }
});

Deno.test("a signal withdraws a write that was not sent yet", () => {
  const { bench, seat } = desk();
  [bench.auto, bench.reachable] = [false, false];
  const unique = seat.ask(1, { call: "mkdir", name: "d", mode: 0 });
  seat.ask(1, { call: "interrupt", target: unique });
  bench.pass(CALL_MS * SIGNAL_RATIO);
  assert.equal(word(seat.answers.get(unique)), "EINTR");
  assert.equal(bench.waiting.length, 0);
});

Deno.test("a signal during the creation of a lock does not hide from the caller that it holds the lock", () => {
  const { bench, seat } = desk();
  bench.auto = false;
  const unique = seat.ask(1, { call: "mkdir", name: "lock", mode: 0 });
  seat.ask(1, { call: "interrupt", target: unique });
  bench.commit();
  assert.equal(word(seat.answers.get(unique)), "ok");
});

Deno.test("the outcome of a previous mount's write is not mistaken for the answer to a new one", () => {
  const { bench, system, seat } = desk();
  bench.auto = false;
  const write = (path: string) => {
    const fd = system.opened(path, CUT, true);
    system.write(fd, "x");
    return flush(seat, fd);
  };
  write("old");
  const before = bench.waiting.shift();
  assert.ok(before);
  seat.ask(1, { call: "init", major: 7, minor: 41, flags: 0n, maxReadahead: 0 });
  const asked = write("new");
  seat.mount.onOutcome(before.tag, { ok: true, index: 0, crc32: 0 }, bench.now);
  seat.drain();
  assert.equal(word(seat.answers.get(asked)), "waits");
  bench.commitAll();
  assert.deepEqual([word(seat.answers.get(asked)), seat.text("new")], ["ok", "x"]);
});

Deno.test("a transaction with an unknown outcome is forgotten even if its call has timed out", () => {
  const { bench, seat } = desk();
  const proposals: { readonly tag: string; readonly request: RequestId }[] = [];
  const parts = {
    ...{ self: seat.id, tree: () => seat.replica.tree, applied: () => seat.replica.applied },
    ...{ locks: seat.courier, cluster: () => seat.cluster, wallSeconds: () => 1 },
    ...{ callMs: () => CALL_MS, nextId: () => bench.nextId(), withdraw: () => false },
    propose: ({ tag, transaction: { request } }: PatchProposal) =>
      void proposals.push({ tag, request }),
  } as unknown as MountParts;
  const shared = new Shared(parts, bench.now);
  const request: FuseRequest = {
    ...{ call: "unlink", name: "f", unique: 2, node: 1, caller: ROOT },
  };
  const operations = [{ op: "remove", path: "f" }] as const;
  const plan = () => ({ expect: [], operations, reason: "" });
  shared.transact(request, { plan, retry: false, holds: [], then: () => ({ reply: "ok" }) });
  const [sent] = proposals;
  assert.ok(sent && shared.flights.isOurs(sent.request));
  shared.clock.now = after(bench.now, CALL_MS);
  shared.calls.expire();
  assert.equal(shared.calls.take().length, 1, "the call has its answer");
  const unknown = problem("config.unknown-outcome", "test");
  shared.flights.onOutcome(sent.tag, { ok: false, problem: unknown });
  assert.ok(!shared.flights.isOurs(sent.request));
});
