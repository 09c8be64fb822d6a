/** What a node stores about its copies, what it tells DRBD, and in which order. */
import assert from "node:assert/strict";
import { ALREADY_WRITER } from "../../../mod/base/cluster/replicated_disk.ts";
import {
  type CopyDecision,
  CopyDecisions,
  type CopyEvent,
  type CopyQuestion,
  type CopyStep,
} from "../../../mod/storage/copies/decisions.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";

const DISK = replicatedDisk(["a", "b"]);

/** Node `a`, and what DRBD shows there. */
class Scene {
  disk = DISK;
  clock = 0;
  isContested = () => false;
  isAdjusting = () => false;
  readonly self = "a";
  readonly boot = "1".repeat(16);
  readonly decisions = new CopyDecisions<CopyQuestion>(this);

  read() {
    return { disk: this.disk, version: 7 };
  }

  now() {
    return this.clock;
  }

  /** Sets the state of DRBD: role and what is frozen, connection, own copy, the peer's copy. */
  show(role: string, suspended: string, connection: string, own: string, peer: string): void {
    const replication = connection === "Connected" ? "Established" : "Off";
    for (
      const line of [
        `resource name:data role:${role} suspended:${suspended}`,
        `connection name:data connection:${connection}`,
        `device name:data minor:200 disk:${own}`,
        `peer-device name:data replication:${replication} peer-disk:${peer}`,
      ]
    ) this.decisions.states.take(`change ${line}`);
  }

  /** Asks about the disk; `id` distinguishes requests about the same event. */
  ask(event: CopyEvent, ...ids: readonly string[]): CopyDecision<CopyQuestion> {
    const all = ids.length === 0 ? ["1"] : ids;
    return this.decisions.answerAll(all.map((id) => ({ event, about: "data", id })));
  }

  /** The steps that one check of DRBD's state leads to, if each succeeds. */
  look(): readonly CopyStep<CopyQuestion>[] {
    return stepsOf(this.decisions.record("data"));
  }
}

function stepsOf(decision: CopyDecision<CopyQuestion>): readonly CopyStep<CopyQuestion>[] {
  const steps: CopyStep<CopyQuestion>[] = [];
  for (let next = decision.next(); next.done !== true; next = decision.next(true)) {
    steps.push(next.value);
  }
  return steps;
}

Deno.test("DRBD gets no answer until a majority has stored the record", () => {
  const scene = new Scene();
  scene.show("Primary", "fencing", "Connecting", "UpToDate", "DUnknown");
  const asked = scene.ask("fence-peer");
  const first = asked.next().value;
  assert.ok(first?.step === "change" && first.change.disk.current.join() === "a");
  assert.equal(asked.next(false).done, true, "the record was not stored, so there is no answer");
  const [, answer] = stepsOf(scene.ask("fence-peer"));
  assert.ok(answer?.step === "answer" && answer.status === 4);
});

Deno.test("only a writer continues without the copy that a guest elsewhere may be using", () => {
  const scene = new Scene();
  scene.isContested = () => true;
  const ask = (role: string) => {
    scene.show(role, "no", "Connecting", "UpToDate", "DUnknown");
    return stepsOf(scene.ask("fence-peer", role)).map((it) =>
      it.step === "answer" ? it.status : it.step
    );
  };
  assert.deepEqual(ask("Secondary"), ["barrier", 1]);
  assert.deepEqual(ask("Primary"), ["change", 4]);
});

Deno.test("the record is stored again even if its content is already correct", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["a"] };
  scene.show("Primary", "fencing", "Connecting", "UpToDate", "DUnknown");
  const steps = stepsOf(scene.ask("fence-peer"));
  assert.deepEqual(steps.map(({ step }) => step), ["change", "answer"]);
});

Deno.test("events that are older than an answer do not make the peer's copy current again", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["a"] };
  scene.show("Primary", "no", "Connected", "UpToDate", "UpToDate");
  const late = scene.decisions.record("data");
  assert.deepEqual(late.next().value, { step: "confirm", name: "data" });
  assert.equal(late.next(false).done, true);
  const [, change] = scene.look();
  assert.ok(change?.step === "change" && change.change.disk.current.join() === "a,b");
});

Deno.test("each request is judged separately, and its answer is repeated while it waits", () => {
  const scene = new Scene();
  scene.show("Primary", "fencing", "Connecting", "UpToDate", "DUnknown");
  stepsOf(scene.ask("fence-peer", "1"));
  const steps = stepsOf(scene.ask("fence-peer", "1", "2"));
  assert.deepEqual(steps.map(({ step }) => step), ["answer", "change", "answer"]);
});

Deno.test("a copy is overwritten only after the record no longer lists it as current", () => {
  for (const event of ["before-resync-source", "before-resync-target"] as const) {
    const scene = new Scene();
    const [first, answer] = stepsOf(scene.ask(event));
    const source = event === "before-resync-source" ? "a" : "b";
    assert.ok(first?.step === "change" && first.change.disk.current.join() === source);
    assert.ok(answer?.step === "answer" && answer.status === 0);
  }
});

Deno.test("a source that is not current is refused if the target stays listed as current", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["b"] };
  assert.deepEqual(stepsOf(scene.ask("before-resync-source")), []);
  scene.clock += 10_000;
  const [barrier, answer] = stepsOf(scene.ask("before-resync-source"));
  assert.equal(barrier?.step, "barrier");
  assert.ok(answer?.step === "answer" && answer.status !== 0);
  assert.deepEqual(stepsOf(scene.ask("before-resync-source", "2")), [], "a new question waits");
});

Deno.test("a promotion permit states whether the node is already the writer", () => {
  for (const [role, status] of [["Secondary", 0], ["Primary", ALREADY_WRITER]] as const) {
    const scene = new Scene();
    scene.show(role, "no", "Connected", "UpToDate", "UpToDate");
    const [, answer] = stepsOf(scene.ask("before-promotion"));
    assert.equal(answer?.step === "answer" && answer.status, status);
  }
});

Deno.test("a rejected copy never overwrites the other one", () => {
  const cases = [["before-resync-target", "b"], ["before-resync-source", "a"]] as const;
  for (const [event, givenUp] of cases) {
    const scene = new Scene();
    scene.disk = { ...DISK, current: [givenUp === "a" ? "b" : "a"], rejected: [givenUp] };
    const [barrier, answer] = stepsOf(scene.ask(event));
    assert.equal(barrier?.step, "barrier");
    assert.ok(answer?.step === "answer" && answer.status !== 0);
  }
});

Deno.test("when copies have diverged, only the current one waits for a connection", () => {
  for (const [current, verbs] of [["a", ["connect"]], ["b", []]] as const) {
    const scene = new Scene();
    scene.disk = { ...DISK, current: [current] };
    scene.show("Secondary", "no", "StandAlone", "UpToDate", "DUnknown");
    scene.decisions.states.take("call helper name:data helper:split-brain");
    scene.look();
    scene.clock += 10_000;
    assert.deepEqual(scene.look().flatMap((each) => "verb" in each ? each.verb : []), verbs);
  }
});

Deno.test("a promotion waits while both copies are equal and the other node is about to record that", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["b"] };
  scene.show("Secondary", "no", "Connected", "UpToDate", "UpToDate");
  assert.deepEqual(stepsOf(scene.ask("before-promotion")), []);
  scene.show("Secondary", "no", "Connecting", "UpToDate", "DUnknown");
  const steps = stepsOf(scene.ask("before-promotion"));
  assert.deepEqual(steps.map(({ step }) => step), ["barrier", "answer"]);
});

Deno.test("a node cannot declare its own copy current after it was overwritten", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["b"] };
  scene.show("Secondary", "no", "Connected", "UpToDate", "UpToDate");
  assert.deepEqual(scene.look(), []);
  scene.disk = { ...DISK, current: ["a"] };
  const [, step] = scene.look();
  assert.ok(step?.step === "change" && step.change.disk.current.join() === "a,b");
});

Deno.test("a copy that was forced into use does not count as current, and is reported once", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["b"] };
  scene.show("Primary", "no", "Connecting", "UpToDate", "Outdated");
  assert.deepEqual(scene.look().map(({ step }) => step), ["report"]);
  assert.deepEqual(scene.look(), []);
});

Deno.test("copies that DRBD finds diverged are reported, and not reconnected", () => {
  const scene = new Scene();
  scene.show("Secondary", "no", "StandAlone", "UpToDate", "DUnknown");
  scene.decisions.states.take("call helper name:data volume:0 minor:200 helper:split-brain");
  assert.deepEqual(scene.look().map(({ step }) => step), ["report"]);
  scene.clock += 60_000;
  assert.deepEqual(scene.look(), []);
});

Deno.test("a connection that DRBD has given up is retried after a while", () => {
  const scene = new Scene();
  scene.show("Secondary", "no", "StandAlone", "Outdated", "DUnknown");
  assert.deepEqual(scene.look(), []);
  scene.clock += 60_000;
  assert.deepEqual(scene.look(), [{ step: "command", name: "data", verb: "connect" }]);
  assert.deepEqual(scene.look(), [], "one attempt at a time");
});

Deno.test("a copy that takes long to attach is left to the command that will connect it", () => {
  const scene = new Scene();
  scene.isAdjusting = () => true;
  scene.show("Secondary", "no", "StandAlone", "Attaching", "DUnknown");
  scene.look();
  scene.clock += 60_000;
  assert.deepEqual(scene.look(), []);

  scene.isAdjusting = () => false;
  assert.deepEqual(scene.look(), [], "DRBD's report of that connection may still be on its way");
  scene.clock += 60_000;
  assert.deepEqual(scene.look(), [{ step: "command", name: "data", verb: "connect" }]);
});

Deno.test("a frozen writer asks again if its request has died, but not if it is still pending", () => {
  const scene = new Scene();
  scene.show("Primary", "fencing", "Connecting", "UpToDate", "DUnknown");
  assert.equal(scene.ask("fence-peer").next().value?.step, "change");
  const looks = () => {
    scene.look();
    scene.clock += 60_000;
    return scene.look();
  };
  assert.deepEqual(looks(), []);
  stepsOf(scene.decisions.answerAll([]));
  assert.deepEqual(looks(), [{ step: "command", name: "data", verb: "disconnect" }]);
});

Deno.test("a frozen writer that was replaced releases the disk, or reports that it cannot", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, current: ["b"] };
  scene.show("Primary", "fencing", "Connecting", "UpToDate", "DUnknown");
  assert.deepEqual(stepsOf(scene.ask("fence-peer")), [], "the other node may not have gone on yet");
  const later = () => {
    scene.clock += 60_000;
    return scene.look().map((step) => step.step === "command" ? step.verb : step.step);
  };
  assert.deepEqual(scene.look(), []);
  assert.deepEqual([later(), later(), later()], [
    ["secondary"],
    ["secondary", "report"],
    ["secondary"],
  ]);
  scene.show("Primary", "fencing", "StandAlone", "UpToDate", "DUnknown");
  assert.deepEqual(later(), ["secondary", "connect"]);
  scene.show("Secondary", "fencing", "Connecting", "UpToDate", "DUnknown");
  const steps = stepsOf(scene.ask("fence-peer", "1"));
  assert.deepEqual(steps.map(({ step }) => step), ["barrier", "answer"], "its copy is old now");
  assert.deepEqual(later(), []);
});

Deno.test("an old copy chosen by an administrator is forced on DRBD once a majority confirms it", () => {
  const scene = new Scene();
  scene.disk = replicatedDisk(["a", "b"], { current: ["a"], rejected: ["b"] });
  scene.show("Secondary", "no", "Connecting", "Outdated", "DUnknown");
  assert.deepEqual(scene.look().map(({ step }) => step), ["barrier", "use-old"]);
  scene.disk = replicatedDisk(["a", "b"], { current: ["b"], rejected: ["a"] });
  scene.show("Secondary", "no", "StandAlone", "Outdated", "DUnknown");
  for (const clock of [0, 60_000]) {
    scene.clock = clock;
    assert.deepEqual(scene.look(), [], "a rejected copy is not connected again");
  }
  scene.show("Secondary", "no", "Connecting", "Outdated", "DUnknown");
  scene.disk = replicatedDisk(["a", "b"], { current: ["a"] });
  assert.deepEqual(scene.look(), [], "without a person, DRBD decides");
});

Deno.test("a new disk can be used once one copy is complete", () => {
  const scene = new Scene();
  const offers = [{}, { a: 100 }, { a: 100, b: 90 }, { a: 100, b: 99 }];
  scene.show("Secondary", "no", "Connected", "Inconsistent", "Inconsistent");
  for (const offered of offers) {
    assert.deepEqual(scene.look(), [], "the devices are not known, or differ");
    scene.disk = replicatedDisk(["a", "b"], { current: ["a"], isNew: true, offered });
  }
  assert.deepEqual(scene.look().map(({ step }) => step), ["first-sync"]);
  scene.show("Secondary", "no", "Connected", "UpToDate", "Inconsistent");
  const [stored] = scene.look();
  assert.ok(stored?.step === "change");
  assert.deepEqual([stored.change.disk.isNew, stored.change.disk.current], [false, ["a"]]);
});

Deno.test("the peer of a sole owner is neither promoted nor a source, although it is listed as current", () => {
  for (const event of ["before-promotion", "fence-peer", "before-resync-source"] as const) {
    const scene = new Scene();
    scene.disk = { ...DISK, sole: { node: "b", id: "1" } };
    scene.show("Secondary", "no", "Connecting", "UpToDate", "DUnknown");
    assert.deepEqual(stepsOf(scene.ask(event)), [], "the release may be on its way");
    scene.clock = 10_000;
    const answer = stepsOf(scene.ask(event)).at(-1);
    assert.ok(answer?.step === "answer" && answer.status === 6, event);
  }
});

Deno.test("the peer of a sole owner waits for the release while they are connected, and records nothing", () => {
  const scene = new Scene();
  scene.disk = { ...DISK, sole: { node: "b", id: "1" } };
  scene.show("Secondary", "no", "Connected", "UpToDate", "Diskless");
  for (const clock of [0, 20_000]) {
    scene.clock = clock;
    assert.deepEqual([...stepsOf(scene.ask("before-promotion")), ...scene.look()], []);
  }
});

Deno.test("a new disk does not inherit the overdue retry of a removed one", () => {
  const scene = new Scene();
  scene.show("Secondary", "no", "StandAlone", "Outdated", "DUnknown");
  scene.look();
  scene.decisions.forget("data");
  scene.clock += 60_000;
  assert.deepEqual(scene.look(), []);
});

Deno.test("a new disk starts only once the devices that it uses are recorded", () => {
  const table = [
    ["Connected", { b: "pve++data" }, false],
    ["Connected", {}, true],
    ["Connecting", { a: "pve++data" }, false],
    ["Connecting", { b: "pve++data" }, true],
  ] as const;
  for (const [connection, unrecorded, starts] of table) {
    const scene = new Scene();
    const devices = { ...DISK.devices, ...unrecorded };
    scene.disk = { ...DISK, devices, size: 4096, isNew: true, current: ["a"], relocating: ["b"] };
    scene.show("Secondary", "no", connection, "Inconsistent", "Inconsistent");
    assert.equal(scene.look().some(({ step }) => step === "first-sync"), starts);
  }
});

Deno.test("a volume in place starts without the other node, but the empty side never does", () => {
  for (const holder of ["a", "b"]) {
    const scene = new Scene();
    const inPlace = { uuid: "", unit: "" };
    scene.disk = { ...DISK, size: 4096, isNew: true, current: [holder], inPlace };
    scene.show("Secondary", "no", "Connecting", "Inconsistent", "DUnknown");
    assert.equal(scene.look().some(({ step }) => step === "first-sync"), holder === "a");
  }
});
