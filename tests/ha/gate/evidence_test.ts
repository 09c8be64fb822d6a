/** What a node reports about its gates, and when the manager believes it. */
import assert from "node:assert/strict";
import { type BootId, bootId, nodeId, resourceId } from "../../../mod/base/id.ts";
import { after, instant, NEVER } from "../../../mod/base/time.ts";
import type { DriverPorts, StartSpec } from "../../../mod/ha/agents/agent_driver.ts";
import { HaContext } from "../../../mod/ha/context.ts";
import { HaFiles } from "../../../mod/ha/files/ha_files.ts";
import { GateDriver, type GateState } from "../../../mod/ha/gate/gate_driver.ts";
import { GateReports } from "../../../mod/ha/gate/reports.ts";
import { UnguardedMarks } from "../../../mod/ha/node/unguarded_marks.ts";
import type { GateCoverage, GatePort, NetworkGate } from "../../../mod/host/ports.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { specOf } from "../desk.ts";
import { BOOT, sceneOf, section } from "../scene.ts";

const [ID, HOLDER] = [resourceId("vm:100"), nodeId(2)];
const START = { spec: specOf(3), now: instant(0) };

/** The versions of the two files that define the guest. */
function filesAt(resources: number, machine: number): HaFiles {
  const files = new HaFiles();
  const write = (path: string, version: number, text: string) =>
    ({ path, kind: "file", version, data: encodeText(text), writer: HOLDER }) as const;
  const changes = [
    write("ha/resources.cfg", resources, section("vm 100 network_gate=1")),
    write("nodes/n2/qemu-server/100.conf", machine, ""),
  ];
  files.apply({ changes, index: 9, whole: false }, START.now);
  return Object.assign(files, { statusVersion: 7 });
}

Deno.test("a report counts for its incarnation and its definitions, unless a mark may have followed", () => {
  const sender = new HaContext(HOLDER, BOOT, START);
  const own = { files: filesAt(3, 4), marks: new UnguardedMarks(), health: () => null };
  new GateReports(sender, own).onOwn([{ id: ID, flaw: "" }]);
  const [effect] = sender.take();
  assert.ok(effect?.kind === "frame");

  const judge = (files: HaFiles, { boot = BOOT as BootId | null, unguarded = false } = {}) => {
    const { status, health } = sceneOf({ nodes: { 2: { unguarded } } });
    const [marks, known] = [new UnguardedMarks(), health(HOLDER)];
    marks.onApplied(Object.assign(files, { status }), false);
    const parts = { files, marks, health: () => known && { ...known, boot } };
    const reports = new GateReports(new HaContext(nodeId(1), BOOT, START), parts);
    reports.onFrame(HOLDER, effect.bytes);
    return reports.flawOf(HOLDER, ID);
  };
  assert.equal(judge(filesAt(3, 4)), "");
  assert.equal(judge(filesAt(5, 4)), null);
  assert.equal(judge(filesAt(3, 5)), null);
  assert.equal(judge(filesAt(3, 4), { unguarded: true }), null);
  assert.equal(judge(filesAt(3, 4), { boot: bootId("00000000000000bb") }), null);
  assert.equal(judge(filesAt(3, 4), { boot: null }), null);
});

/** A driver on a kernel whose answers the test sets. */
class Bench {
  now = instant(1000);
  coverage: GateCoverage = "complete";
  exit: string | null = null;
  refuses = false;
  sweeps = 0;
  note: string | null = "";
  gate: NetworkGate | null = null;
  told: readonly GateState[] = [];
  readonly driver: GateDriver;
  readonly #kind = { listLinks: () => ({ names: /x/ }), findExit: () => this.exit };

  constructor({ hasLease = true } = {}) {
    const gate: GatePort = {
      inherit: () => new Map(),
      forgetLost: () => this.sweeps++,
      create: (_id, _links, deadline) =>
        this.refuses
          ? "no"
          : this.gate = { program: 1, deadline, cover: () => this.coverage, release() {} },
      isClosed: () => this.now >= (this.gate?.deadline ?? NEVER),
      listMountsBelow: () => [],
    };
    const ports = { gate, process: { note: () => this.note } } as unknown as DriverPorts;
    this.driver = new GateDriver(ports, (gates) => this.told = gates);
    if (hasLease) this.renew();
  }

  get flaws(): string[] {
    return this.told.map(({ flaw }) => flaw);
  }

  renew(): void {
    this.driver.follow(after(this.now, 10_000));
  }

  begin() {
    return this.driver.begin({ id: ID, hasGate: true } as StartSpec, this.#kind);
  }

  review(hasGate?: boolean) {
    return this.driver.review({ id: ID, hasGate } as StartSpec, this.#kind);
  }
}

Deno.test("a gate is reported only while it has a deadline, covers all links, and has no way past it", () => {
  const bench = new Bench();
  bench.begin();
  assert.deepEqual(bench.flaws, []);
  bench.review();
  assert.deepEqual(bench.flaws, [""]);
  bench.driver.follow(NEVER);
  assert.deepEqual(bench.flaws, []);
  bench.renew();
  assert.deepEqual(bench.flaws, [""]);

  bench.exit = "a mount";
  bench.review();
  assert.deepEqual(bench.flaws, ["a mount"]);
  [bench.exit, bench.coverage] = [null, "mended"];
  bench.review();
  bench.coverage = "complete";
  bench.review();
  assert.match(bench.flaws.join(), /without the gate/);
});

Deno.test("the gates that a predecessor has lost are forgotten with the first lease", () => {
  const bench = new Bench({ hasLease: false });
  assert.equal(bench.sweeps, 0);
  bench.renew();
  bench.renew();
  assert.equal(bench.sweeps, 1);
});

Deno.test("a start fails without its gate only if that has been reported before", () => {
  const bench = new Bench();
  bench.refuses = true;
  assert.equal(bench.begin(), undefined);
  bench.refuses = false;
  bench.review(true);
  bench.driver.end(ID, false);
  bench.refuses = true;
  assert.equal(typeof bench.begin(), "string");

  [bench.refuses, bench.coverage] = [false, { failure: "full" }];
  const gate = bench.begin();
  assert.equal(typeof gate === "object" && gate.cover(), "full");
});

Deno.test("a gate opens for good only after its report is withdrawn, or when its guest leaves HA", () => {
  const bench = new Bench();
  bench.review(true);
  bench.review(false);
  assert.deepEqual([bench.flaws, bench.gate?.deadline === NEVER], [[], false]);
  bench.review(false);
  assert.equal(bench.gate?.deadline, NEVER);

  bench.review(true);
  assert.deepEqual(bench.flaws, [""]);
  bench.driver.end(ID, true);
  assert.deepEqual([bench.flaws, bench.gate?.deadline], [[], NEVER]);
});

Deno.test("a closed gate fails its resource, and only a resume or a new start opens one", () => {
  const bench = new Bench();
  bench.review(true);
  bench.now = after(bench.now, 10_000);
  bench.renew();
  assert.equal(bench.review(true)?.state, "failed");
  bench.driver.resume(ID);
  assert.equal(bench.review(true), null);

  [bench.now, bench.note] = [after(bench.now, 10_000), null];
  const killed = bench.gate;
  bench.driver.onKilled();
  bench.renew();
  bench.begin();
  assert.deepEqual([killed?.deadline, bench.review(true)], [bench.now, null]);
});
