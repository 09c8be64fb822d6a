/** A simulated pair whose services pause: when they resume, when they end, and when the host is reset. */
import assert from "node:assert/strict";
import type { ReasonCode } from "../../../mod/base/reason.ts";
import { findNodeWait, protectionSummary, warningsOf } from "../../../mod/explain/mod.ts";
import { statusOf } from "../../sim/harness/status.ts";
import { drawLayout, type PairPlan } from "../../sim/harness/pairs/plan.ts";
import { PairStage, SERVICE_IDS } from "../../sim/harness/pairs/stage.ts";
import { type PairToggle, ROLES } from "../../sim/harness/pairs/topology.ts";

const PATIENCE_MS = 120_000;

/** A pair at rest, whose active host runs a program on a replicated disk, and a database. */
class Story {
  readonly stage: PairStage;
  readonly #log: string[] = [];
  readonly #first;

  constructor(seed: number, plan: Partial<PairPlan> = {}) {
    const layout = drawLayout(seed);
    const services = { disk: "active", database: "active" } as const;
    const world = { ...layout.world, pollScale: 2 };
    const stage = this.stage = new PairStage(
      { ...layout, services, world, ...plan },
      (line) => this.#log.push(line),
    );

    stage.cluster.bootAll();
    stage.defineData();
    stage.pass(10_000);
    stage.defineResources();
    this.until(() => stage.kinds.every((kind) => stage.hostOf(kind) !== null));
    stage.writeRules(() => ROLES);
    this.until(() => stage.findOldCopy() === null);
    this.pass(5000);
    this.#first = this.active.processes.get(SERVICE_IDS.disk);
  }

  get active() {
    return this.stage.node("active").host;
  }

  /** True if the program's first processes are running. */
  get hasResumed(): boolean {
    const isSame = this.active.processes.get(SERVICE_IDS.disk) === this.#first;
    return isSame && this.stage.hostOf("disk") === "active";
  }

  get wasReset(): boolean {
    return this.#log.some((line) => line.endsWith("host watchdog"));
  }

  hasLogged(code: ReasonCode): boolean {
    return this.#log.some((line) => line.endsWith(`(${code})`));
  }

  toggle(...parts: readonly PairToggle[]): void {
    this.stage.say(`=== ${parts}`);
    this.stage.connect(this.stage.topology.toggle(...parts));
  }

  pass(ms: number): void {
    this.stage.pass(ms);
    this.expect(true);
  }

  until(isDone: () => boolean, ms = PATIENCE_MS): void {
    this.stage.pass(ms, isDone);
    this.expect(isDone());
  }

  /** Waits until every service has confirmed another write. */
  awaitWrites(ms = PATIENCE_MS): void {
    const { stage } = this;
    const before = stage.kinds.map((kind) => stage.progressOf(kind));
    this.until(() => stage.kinds.every((kind, at) => stage.progressOf(kind) !== before[at]), ms);
  }

  expect(holds: boolean): void {
    const { violations } = this.stage.checks;
    const log = this.#log.slice(-70).join("\n");
    assert.ok(holds && violations.length === 0, `${JSON.stringify(violations)}\n${log}`);
  }
}

Deno.test("services answer within 5 s of a switch's return, with their memory", () => {
  for (const seed of [1, 2]) {
    const story = new Story(seed);
    for (const awayMs of [20_000, 90_000]) {
      story.toggle("switch");
      story.pass(awayMs + 270 * seed);
      story.expect(story.stage.hostOf("disk") === null && story.stage.hostOf("database") === null);

      story.toggle("switch");
      story.awaitWrites(5000);
      story.pass(45_000);
      story.expect(story.hasResumed && !story.wasReset && story.stage.findOldCopy() === null);
    }
  }
});

Deno.test("the status calls a paused service paused", () => {
  const story = new Story(1);
  story.toggle("switch");
  story.pass(20_000);

  const status = statusOf(story.stage.node("active").runtime ?? assert.fail());
  const { summary = "" } = protectionSummary(status, findNodeWait(status)) ?? {};
  assert.match(summary, /are NOT running: they are paused/);
  assert.deepEqual(new Set(status.resources.map((each) => each.standstill)), new Set(["paused"]));
  assert.equal(warningsOf(status)[0]?.code, "ha.paused");
  assert.match(JSON.stringify(status.streams), /"0\/(\d+) started, \1 paused, lease expired"/);
  assert.doesNotMatch(JSON.stringify([status.resources, warningsOf(status)]), /killed|takeover /);
});

Deno.test("a sole owner repeats a start that has failed, and the status says so", () => {
  const story = new Story(1, { hasWitness: false });
  story.toggle("standby");
  story.pass(12_000);

  const { server } = story.stage.copiesOn("active");
  const { start } = server;
  server.start = () => {};
  story.stage.cluster.site.plant.crashProcess(SERVICE_IDS.database);
  story.until(() => story.hasLogged("ha.start-failed"));
  story.pass(10_000);
  const status = statusOf(story.stage.node("active").runtime ?? assert.fail());
  const { summary = "" } = protectionSummary(status, findNodeWait(status)) ?? {};
  assert.match(summary, /^ocf:shop is NOT running: it is being restarted on this node/);

  server.start = start;
  story.awaitWrites();
});

Deno.test("a standby that reaches the witness a little earlier takes nothing over", () => {
  const story = new Story(1, { witnessPath: "failing" });
  story.toggle("switch");
  story.pass(30_000);
  story.toggle("standby-link");
  story.until(() => story.stage.node("standby").runtime?.node.storage.view().degraded.length === 0);
  story.pass(4000);
  story.toggle("link", "active-link");
  story.until(() => story.hasResumed);
});

Deno.test("services resume with the witness alone, and after an ejection from it", () => {
  const alone = new Story(2);
  alone.toggle("switch", "standby");
  alone.pass(30_000);
  alone.toggle("active-link");
  alone.awaitWrites();
  alone.expect(alone.hasResumed);

  const ejected = new Story(2, { services: { disk: "active" }, active: 1 });
  ejected.toggle("link", "active-link");
  ejected.pass(13_000);
  ejected.toggle("link", "active-link");
  ejected.pass(40_000);
  ejected.expect(ejected.hasResumed && !ejected.wasReset);
});

Deno.test("services that were taken over end without a reset, and their copies catch up", () => {
  for (const restartsDaemon of [false, true]) {
    const story = new Story(3);
    story.toggle("link", "active-link");
    story.until(() => story.stage.hostOf("disk") === "standby");
    if (restartsDaemon) story.active.crashDaemon();
    story.awaitWrites();

    story.toggle("link", "active-link");
    story.until(() => story.stage.findOldCopy() === null);
    story.expect(story.active.processes.all().length === 0 && !story.wasReset);
  }
});

Deno.test("the next daemon resumes what its predecessor has paused", () => {
  const story = new Story(4);
  story.toggle("switch");
  story.pass(20_000);
  story.active.crashDaemon();
  story.pass(30_000);
  story.toggle("switch");
  story.awaitWrites();
  story.expect(story.hasResumed && !story.wasReset);
});

Deno.test("services stay paused if the keeper refuses to resume them, until the next lease", () => {
  const story = new Story(4, { services: { disk: "active" } });
  const { keeper } = story.active;
  const { resume } = keeper;
  story.toggle("switch");
  story.pass(20_000);
  story.expect(story.hasLogged("ha.paused"));

  keeper.resume = (done) => done("the keeper is busy");
  story.toggle("switch");
  story.until(() => story.hasLogged("ha.resume-failed"));
  story.expect(!story.hasResumed && !story.hasLogged("ha.resumed"));

  keeper.resume = resume;
  story.awaitWrites();
  story.expect(story.hasResumed && story.hasLogged("ha.resumed") && !story.wasReset);
});

Deno.test("a service that is restarting on a suspended disk ends without a reset", () => {
  const story = new Story(1);
  const database = story.active.processes.get(SERVICE_IDS.database);
  story.toggle("switch");
  story.pass(2000);
  story.stage.node("active").runtime?.request({
    request: "ha.restart-resources",
    tag: "restart",
    ids: [SERVICE_IDS.disk],
    key: "1",
  });
  story.pass(30_000);
  story.expect(story.active.processes.get(SERVICE_IDS.disk) === null && !story.wasReset);

  story.toggle("switch");
  story.awaitWrites();
  story.expect(story.active.processes.get(SERVICE_IDS.database) === database && !story.wasReset);
});

Deno.test("an unconfirmed pause is left to the watchdog", () => {
  const story = new Story(5, { services: { disk: "active" } });
  story.active.keeper.isFreezerStuck = true;
  story.toggle("link", "active-link");
  story.until(() => story.wasReset, 20_000);
});

Deno.test("a paused writer makes way if DRBD stays connected", () => {
  const story = new Story(6, { services: { disk: "active" } });
  story.toggle("switch");
  story.pass(20_000);
  story.toggle("udp", "link");
  story.until(() => story.active.processes.all().length === 0, 20_000);
  story.expect(story.hasLogged("ha.pause-ended"));
  story.toggle("udp");
  story.awaitWrites();
  story.expect(!story.wasReset);
});

Deno.test("a sole owner whose daemon has stalled or died resumes without a majority", () => {
  for (
    const [hasWitness, dies] of [[true, false], [false, false], [true, true], [
      false,
      true,
    ]] as const
  ) {
    const story = new Story(7, { hasWitness });
    story.toggle("standby");
    story.pass(30_000);
    if (hasWitness) story.toggle("witness");
    story.pass(20_000);

    // A watchdog would fire before the lease ends.
    story.active.watchdog.powerOff();
    story.active.pauseDaemon(12_000);
    story.until(() => story.stage.hostOf("disk") === null);
    if (dies) story.active.crashDaemon();
    story.until(() => story.hasResumed);
    story.awaitWrites();
  }
});
