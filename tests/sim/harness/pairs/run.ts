/**
 * One simulated run about a pair: its parts are lost and return in a given order, while clients
 * write. Then everything is repaired, and every service and copy must return by itself.
 *
 * @module
 */
import type { Millis } from "../../../../mod/base/time.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import type { DaemonBuild } from "../build.ts";
import type { Violation } from "../../../../mod/sim/checks.ts";
import { PairActions } from "./actions.ts";
import { PairOracle } from "./oracle.ts";
import { type PairOutcome, watchOutcome } from "./outcome.ts";
import { type PairPlan, type PairStep, printOrder } from "./plan.ts";
import { PairStage } from "./stage.ts";
import { PairTopology, ROLES, TOGGLES } from "./topology.ts";

/** Hosts that are apart get the time in which a lease, a watchdog and the wait for a death run out. */
const APART_MS: Millis = 23_000;
/** A pair has settled once it has owed nothing, and done nothing, for this long. */
const QUIET_MS: Millis = 2500;
/** This is enough for a witness to lose its vote and to get it back. */
const SETTLE_MAX_MS: Millis = 180_000;

export interface PairOptions {
  /** Receives each line of the log. */
  readonly hear?: ((line: string) => void) | undefined;
  /** The code of the hosts that the plan lists as `released`. */
  readonly release?: DaemonBuild | undefined;
}

export interface PairResult {
  readonly violations: readonly Violation[];
  /** The state after the last step, before the repair. */
  readonly outcome: PairOutcome;
  readonly trace: number;
  readonly simulatedMs: Millis;
  readonly longestPauseMs: Millis;
  /** How many times each kind of event took effect. */
  readonly seen: ReadonlyMap<string, number>;
}

/** Runs a plan until its end or its first violation. */
export function playPair(plan: PairPlan, options: PairOptions = {}): PairResult {
  return new PairRun(plan, options).play();
}

class PairRun {
  readonly #stage: PairStage;
  readonly #oracle: PairOracle;
  readonly #actions: PairActions;
  #changedAt: Millis = 0;

  constructor(plan: PairPlan, { hear, release }: PairOptions) {
    const stage = this.#stage = new PairStage(plan, hear);
    this.#oracle = new PairOracle(stage);
    this.#actions = new PairActions(stage, this.#oracle);
    if (release === undefined) return;

    stage.copies.otherBuild = release.CopyDaemon;
    stage.instances.otherBuild = release.DatabaseDaemon;
    for (const role of plan.released) stage.node(role).build = release;
  }

  play(): PairResult {
    const { plan, cluster: { world }, checks: { violations } } = this.#stage;
    this.#begin();
    const readOutcome = watchOutcome(this.#stage, this.#oracle);
    for (const step of plan.steps) if (violations.length === 0) this.#take(step);
    const outcome = readOutcome();
    if (violations.length === 0 && !this.#actions.overrulings.isFinal) this.#repair();

    const { longestPauseMs } = this.#oracle;
    const { seen } = this.#stage;
    return {
      violations,
      outcome,
      trace: world.trace,
      simulatedMs: world.now,
      longestPauseMs,
      seen,
    };
  }

  #begin(): void {
    const stage = this.#stage;
    const { cluster } = stage;
    cluster.bootAll();
    stage.defineData();
    stage.pass(SETTLE_MAX_MS, () => Boolean(cluster.node(0).runtime?.node.config.stat(RULES_FILE)));
    stage.defineResources();
    stage.pass(SETTLE_MAX_MS, () => stage.kinds.every((kind) => stage.hostOf(kind) !== null));
    stage.writeRules(() => ROLES);
    this.#settle();
  }

  #take(step: PairStep): void {
    const stage = this.#stage;
    stage.say(`=== ${printOrder([step])}`);
    const toggles = TOGGLES.filter((each) => step.events.includes(each));
    const before = stage.topology.key;
    stage.connect(stage.topology.toggle(...toggles));
    const done = step.events.filter((event) => this.#actions.carryOut(event));
    for (const event of done) stage.count(event.replace(/-(active|standby)$/, ""));
    if (stage.topology.key !== before || done.some((event) => event !== "fail")) {
      this.#changedAt = stage.cluster.world.now;
    }

    if (step.waitMs !== undefined) stage.pass(step.waitMs);
    else if (step.reactions !== undefined) this.#awaitReactions(step.reactions);
    else this.#settle();
  }

  #repair(): void {
    const stage = this.#stage;
    stage.say("=== everything is repaired");
    stage.connect(new PairTopology(stage.plan.hasWitness));
    this.#settle();
  }

  #awaitReactions(count: number): void {
    const stage = this.#stage;
    const { world } = stage.cluster;
    const wanted = stage.reactions + count;
    const end = world.now + APART_MS;
    while (stage.reactions < wanted && world.now < end && stage.checks.violations.length === 0) {
      world.step();
      this.#oracle.observe();
    }
  }

  #settle(): void {
    const stage = this.#stage;
    const { world } = stage.cluster;
    const earliest = this.#changedAt + (stage.topology.isTogether ? 0 : APART_MS);
    let busyAt = world.now;
    stage.pass(SETTLE_MAX_MS, () => {
      this.#actions.overrulings.announceWitness();
      this.#actions.overrulings.overwriteDisputed();
      if (this.#oracle.findDebt() !== null || !this.#hasReacted()) busyAt = world.now;
      return world.now >= Math.max(earliest, busyAt + QUIET_MS);
    });

    const debt = this.#oracle.findDebt();
    if (debt !== null) stage.checks.fail("what can run returns by itself", debt);
    else this.#oracle.onSettled();
  }

  /**
   * True once the daemons say that they have adapted to the state of the parts. This only ends the
   * wait early, so a daemon that is wrong here makes the oracle stricter.
   */
  #hasReacted(): boolean {
    const stage = this.#stage;
    const { topology } = stage;
    return ROLES.filter((role) => topology.isUp(role)).every((role) => {
      const { runtime, host } = stage.node(role);
      if (runtime === null || host.paused) return false;
      const { ha, storage } = runtime.node;
      if (topology.isRedundant) {
        return runtime.spec.witness !== null && !ha.isSoleOwner &&
          storage.view().degraded.length === 0;
      }
      const isServing = stage.kinds.some((kind) => stage.hostOf(kind) === role);
      return !isServing || ha.isSoleOwner || !this.#oracle.isJudging;
    });
  }
}
