/** A copy proves that it holds the recorded data before it is used, or overwrites the other one. */
import assert from "node:assert/strict";
import { newestCopies } from "../../../mod/base/cluster/disk_facts.ts";
import {
  parseDisk,
  printDisk,
  type ReplicatedDisk,
} from "../../../mod/base/cluster/replicated_disk.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { DISK_KIND } from "../../../mod/operations/disks/kind.ts";
import { describeDispute, withComparison } from "../../../mod/storage/copies/comparison.ts";
import {
  type CopyDecision,
  CopyDecisions,
  type CopyEvent,
  type CopyQuestion,
} from "../../../mod/storage/copies/decisions.ts";
import { parseMetadata } from "../../../mod/storage/copies/disk_proofs.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";

/** What `drbdsetup get-gi` of DRBD 8.4.11 prints for one disk: at first, alone, and invalidated. */
const FIRST = "B72482E65A6539E5:0000000000000000:0000000000000000:0000000000000000:1:1:1:1:0:0:0\n";
const ALONE = "51ED64564CE41BC3:B72482E65A6539E5:0000000000000000:0000000000000000:1:1:1:0:0:1:0\n";
const HALF = "51ED64564CE41BC2:0000000000000000:B72582E65A6539E4:B72482E65A6539E5:0:0:0:0:0:0:0\n";
/** After `primary --force` of an outdated copy, which has forgotten the generation from before. */
const FORCED =
  "E8B77602EE8DC190:BDCE6C4082A0743D:0000000000000000:0000000000000000:1:1:0:0:0:1:0\n";
const [OLD, NEW] = ["b72482e65a6539e4", "51ed64564ce41bc2"];
const [EARLY_BOOT, LAST_BOOT, THIS_BOOT] = ["1".repeat(16), "2".repeat(16), "3".repeat(16)];
const REFUSED = 6;

/** Node `a`, with a majority that stores each change through the record's own format. */
class Node {
  readonly self = "a";
  readonly boot = THIS_BOOT;
  readonly decisions = new CopyDecisions<CopyQuestion>(this);
  disk: ReplicatedDisk;
  metadata = FIRST;
  clock = 0;
  inspections = 0;
  #version = 1;

  constructor(parts: Partial<ReplicatedDisk>) {
    this.disk = replicatedDisk(["a", "b"], parts);
  }

  read() {
    return { disk: this.disk, version: this.#version };
  }

  now() {
    return this.clock;
  }

  show(own: string, { peer = "DUnknown", replication = "Off", event = "change", role = "" } = {}) {
    const connection = replication === "Off" ? "Connecting" : "Connected";
    for (
      const line of [
        "resource name:data role:Secondary suspended:no",
        `connection name:data connection:${connection} role:${role}`,
        `device name:data minor:200 disk:${own}`,
        `peer-device name:data replication:${replication} peer-disk:${peer}`,
      ]
    ) this.decisions.states.take(`${event} ${line}`);
  }

  check(): void {
    this.#carryOut(this.decisions.proofs.check("data"));
  }

  record(): void {
    this.#carryOut(this.decisions.record("data"));
  }

  /** Returns the answer to a new request after ten seconds; null if there is none. */
  ask(event: CopyEvent): number | null {
    const question = [{ event, about: "data", id: String(this.clock) }];
    const early = this.#carryOut(this.decisions.answerAll(question));
    this.clock += 10_000;
    return early ?? this.#carryOut(this.decisions.answerAll(question));
  }

  #carryOut(decision: CopyDecision<CopyQuestion>): number | null {
    let status = null;
    for (let next = decision.next(); next.done !== true; next = decision.next(true)) {
      const step = next.value;
      if (step.step === "answer") status = step.status;
      if (step.step === "inspect") {
        this.inspections++;
        step.take(this.metadata);
      }
      if (step.step !== "change") continue;
      const stored = parseDisk(printDisk(step.change.disk));
      assert.ok(stored !== null, "each record parses");
      this.disk = stored;
      this.#version++;
    }
    return status;
  }
}

Deno.test("parseMetadata() ignores the bit of the role, and refuses other output", () => {
  assert.deepEqual(parseMetadata(ALONE)?.generations.slice(0, 2), [NEW, OLD]);
  assert.deepEqual([ALONE, HALF].map((text) => parseMetadata(text)?.isWhole), [true, false]);
  for (const text of ["", "200: Failure", ALONE.slice(0, 60)]) {
    assert.equal(parseMetadata(text), null);
  }
});

Deno.test("a record of version 0.1.0 gains its generation, and follows the next one", () => {
  const released =
    '{"minor":200,"port":5420,"at":1,"current":["a","b"],"isNew":false,"size":null,' +
    '"devices":{"a":"/dev/sdb","b":"/dev/sdb"},"faults":{},"comparison":null,"rejected":[],' +
    '"overwritten":[],"addresses":{},"offered":{}}\n';
  const node = new Node({ ...parseDisk(encodeText(released)) });
  node.show("UpToDate", { event: "exists" });
  assert.equal(node.ask("before-promotion"), 0);
  node.check();
  assert.deepEqual([node.disk.generations, node.disk.unverified], [{ a: OLD }, []]);
  node.check();
  // DRBD begins the new generation after its last event.
  node.metadata = ALONE;
  node.clock += 1000;
  node.check();
  assert.deepEqual(node.disk.generations, { a: NEW });
});

Deno.test("a copy is used only once it is proven, and an answer then reads no metadata", () => {
  const node = new Node({ generations: { a: OLD, b: OLD } });
  node.show("Consistent");
  assert.deepEqual([node.ask("before-promotion"), node.ask("fence-peer")], [REFUSED, null]);
  node.check();
  assert.deepEqual([node.ask("before-promotion"), node.ask("fence-peer")], [0, 4]);
  assert.equal(node.inspections, 1);
  node.show("Diskless");
  node.show("Consistent");
  assert.equal(node.ask("before-promotion"), null, "it may have been exchanged meanwhile");
});

Deno.test("the only current copy is not refused because its host is slow to attach it", () => {
  const node = new Node({ current: ["a"], generations: { a: OLD } });
  assert.equal(node.ask("before-promotion"), null);
  node.show("UpToDate");
  node.check();
  assert.equal(node.ask("before-promotion"), 0);
});

Deno.test("one of two current copies waits to be attached too, unless that has failed", () => {
  const record = { current: ["a", "b"], generations: { a: OLD, b: OLD } };
  const node = new Node(record);
  assert.equal(node.ask("before-promotion"), null);
  node.show("Diskless");
  assert.equal(node.ask("before-promotion"), null);
  node.show("UpToDate");
  node.check();
  assert.equal(node.ask("before-promotion"), 0);

  const failed = new Node({ ...record, faults: { a: "its device is missing" } });
  assert.equal(failed.ask("before-promotion"), REFUSED);
});

Deno.test("a copy that was emptied or restored is not current, and the newest one is named", () => {
  const both = { generations: { a: NEW, b: NEW } };
  const only = { current: ["a"], generations: { a: NEW, b: OLD } };
  const cases = [
    [both, FIRST, "rolled-back", ["b"], ["b"]],
    [{ generations: { b: NEW } }, FIRST, "rolled-back", ["b"], ["b"]],
    [both, HALF, "incomplete", ["b"], ["b"]],
    [only, FIRST, "rolled-back", [], ["b"]],
    [only, HALF, "incomplete", [], ["b"]],
    [{ ...only, flaws: { b: "incomplete" } }, FIRST, "rolled-back", [], ["a"]],
    [{ ...only, flaws: { b: "incomplete" } }, HALF, "incomplete", [], []],
  ] as const;
  for (const [parts, metadata, flaw, current, newest] of cases) {
    const node = new Node(parts);
    node.metadata = metadata;
    node.show(metadata === HALF ? "Inconsistent" : "UpToDate");
    node.check();
    const { disk } = node;
    assert.deepEqual([disk.flaws.a, disk.current, newestCopies(disk)], [flaw, current, newest]);
    for (const event of ["before-promotion", "fence-peer", "before-resync-source"] as const) {
      assert.equal(node.ask(event), REFUSED, event);
    }
  }
});

Deno.test("an old copy that was chosen is not taken for a restored one after its forced promotion", () => {
  const node = new Node({ current: ["a"], rejected: ["b"] });
  node.show("Outdated");
  node.check();
  node.metadata = FORCED;
  node.show("UpToDate");
  node.check();
  assert.deepEqual([node.disk.flaws, node.ask("before-promotion")], [{}, 0]);

  node.metadata = FIRST;
  node.show("Outdated");
  node.check();
  assert.deepEqual(node.disk.flaws, { a: "rolled-back" }, "an image from before is still noticed");
});

Deno.test("a copy with a flaw never overwrites the other one, and an unproven one yields nothing", () => {
  const flawed = new Node({ current: ["a"], flaws: { b: "rolled-back" } });
  assert.equal(flawed.ask("before-resync-target"), REFUSED);
  const unproven = new Node({ current: ["a"], generations: { a: NEW } });
  unproven.show("Outdated", { peer: "UpToDate", replication: "WFBitMapT" });
  assert.equal(unproven.ask("before-resync-target"), REFUSED);
  unproven.show("UpToDate", { peer: "UpToDate", replication: "Established" });
  unproven.record();
  assert.deepEqual(unproven.disk.current, ["a"]);
});

Deno.test("a target counts as incomplete from before its first block until it is current", () => {
  const source = new Node({ current: ["a"], generations: { b: OLD } });
  assert.equal(source.ask("before-resync-source"), 0);
  assert.deepEqual([source.disk.flaws, source.disk.generations], [{ b: "incomplete" }, {}]);
  source.show("UpToDate", { peer: "UpToDate", replication: "Established" });
  source.record();
  assert.deepEqual([source.disk.current, source.disk.flaws], [["a", "b"], {}]);

  const target = new Node({ current: ["b"], flaws: { a: "incomplete" } });
  target.show("Outdated", { peer: "UpToDate", replication: "WFBitMapT" });
  target.check();
  assert.equal(target.disk.flaws.a, "incomplete", "DRBD is about to begin");
  target.show("Outdated");
  target.check();
  assert.deepEqual(target.disk.flaws, {}, "the source was lost before it began");
});

Deno.test("a copy that is given up does not become current again", () => {
  for (const givenUp of [{ overwritten: ["b"] }, { rejected: ["b"] }, { relocating: ["b"] }]) {
    const node = new Node({ current: ["a"], ...givenUp });
    node.show("UpToDate", { peer: "UpToDate", replication: "Established" });
    const { disk } = node;
    node.record();
    assert.equal(node.disk, disk);
  }
});

Deno.test("after a restore, a copy is used only once DRBD has compared two whole copies", () => {
  const restored = (parts: Partial<ReplicatedDisk> = {}) =>
    new Node({
      ...DISK_KIND.afterRestore(replicatedDisk(["a", "b"], { current: ["b"] })),
      ...parts,
    });
  const alone = restored();
  alone.show("UpToDate");
  alone.record();
  assert.equal(alone.ask("before-promotion"), REFUSED);

  const lost = { flaws: { b: "rolled-back" } } as const;
  const sources = [[{}, "Outdated", ["a"]], [{}, "Inconsistent", []], [
    lost,
    "Outdated",
    [],
  ]] as const;
  for (const [parts, peer, current] of sources) {
    const node = restored(parts);
    node.show("UpToDate", { peer, replication: "WFBitMapS" });
    assert.equal(node.ask("before-resync-source"), current.length === 0 ? REFUSED : 0);
    assert.deepEqual(node.disk.current, current);
  }
  const equals = [[{}, "Secondary", ["a", "b"]], [{}, "Primary", []], [
    lost,
    "Secondary",
    [],
  ]] as const;
  for (const [parts, role, current] of equals) {
    const node = restored(parts);
    node.show("UpToDate", { peer: "UpToDate", replication: "Established", role });
    node.record();
    assert.deepEqual(node.disk.current, current);
  }
});

Deno.test("a copy that was detached is compared, and until then overwrites no differing block", () => {
  const node = new Node({});
  node.show("Attaching");
  node.show("Consistent");
  node.check();
  assert.deepEqual([node.disk.unverified, node.disk.comparison?.ended], [["a"], null]);
  const outcomes = [["b", 4096, []], ["a", 0, []], ["a", 4096, ["b"]]] as const;
  for (const [self, differed, rejected] of outcomes) {
    const next = withComparison(node.disk, { self, asked: 0, differed, now: 1 });
    assert.deepEqual([next.rejected, next.unverified], [rejected, []]);
    assert.deepEqual(parseDisk(printDisk(next))?.disputed, rejected);
  }
});

function bootWithSeal(seal: string | null, parts: Partial<ReplicatedDisk> = {}): Node {
  const node = new Node({ boots: { a: LAST_BOOT }, ...parts });
  node.decisions.proofs.seals.noteSeal("data", seal);
  node.show("Consistent");
  return node;
}

Deno.test("only the seal of the recorded boot spares a copy the comparison", () => {
  const cases = [
    [LAST_BOOT, {}, []],
    [LAST_BOOT, { unverified: ["a"] }, ["a"]],
    [LAST_BOOT, { boots: {} }, ["a"]],
    [LAST_BOOT, { boots: { a: THIS_BOOT } }, ["a"]],
    [EARLY_BOOT, {}, ["a"]],
    [null, {}, ["a"]],
    [null, { boots: {} }, ["a"]],
  ] as const;
  for (const [seal, parts, unverified] of cases) {
    const node = bootWithSeal(seal, parts);
    node.check();
    assert.deepEqual([node.disk.unverified, node.disk.boots], [unverified, { a: THIS_BOOT }]);
  }
});

Deno.test("a seal vouches for one attachment", () => {
  const node = bootWithSeal(LAST_BOOT);
  node.show("Diskless");
  node.show("Consistent");
  node.check();
  assert.deepEqual(node.disk.unverified, ["a"]);
});

Deno.test("a copy is neither used nor sealed until its attachment is recorded", () => {
  const node = bootWithSeal(LAST_BOOT, { current: ["a"] });
  const { seals } = node.decisions.proofs;
  assert.deepEqual([node.ask("before-promotion"), seals.maySeal("data")], [null, false]);
  node.check();
  assert.deepEqual([node.ask("before-promotion"), seals.maySeal("data")], [0, true]);
  node.show("Diskless");
  assert.equal(seals.maySeal("data"), false);
});

Deno.test("a restored host is caught, although its own replica of the record matches its seal", () => {
  const node = bootWithSeal(EARLY_BOOT, { boots: { a: EARLY_BOOT } });
  // The majority refuses this change, because it has a newer version.
  node.decisions.proofs.seals.enterAttachment("data", node.disk, true);
  node.disk = { ...node.disk, boots: { a: LAST_BOOT } };
  node.check();
  assert.deepEqual(node.disk.unverified, ["a"]);
});

Deno.test("a restart of the daemon neither hides a boot nor counts as one", () => {
  for (const [boot, unverified] of [[LAST_BOOT, ["a"]], [THIS_BOOT, []]] as const) {
    const node = new Node({ boots: { a: boot } });
    node.show("UpToDate", { event: "exists" });
    node.check();
    assert.deepEqual(node.disk.unverified, unverified);
  }
});

Deno.test("the advice for a disputed copy begins with the choice that keeps the latest writes", () => {
  const faults = { b: describeDispute("d".repeat(32), "n".repeat(40)) };
  const stored = parseDisk(printDisk(replicatedDisk(["a", "b"], { faults })));
  assert.match(stored?.faults.b ?? "", /disk replace .* disk use, which drops the latest writes$/);
});
