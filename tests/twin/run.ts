/** Plays a plan on a bed, and asks the oracle before and after every step. @module */
import assert from "node:assert/strict";
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import { setUp } from "../support/set_up.ts";
import { sees } from "./actions/action.ts";
import { LOOP_DEVICES, openBackupServer } from "./bed/backup_server.ts";
import { Bed, type BedOptions, findPeer, finishAll } from "./bed/bed.ts";
import { passNight } from "./lifecycle/job.ts";
import type { Scene } from "./lifecycle/procedure.ts";
import type { Violation } from "./oracle.ts";
import { findLane, formatStep, type ProcedureStep, splitIntoRounds, type Step } from "./plan.ts";
import { FACTS, type Service } from "./services/all.ts";
import { type Observer, Refusal, Twin } from "./twin.ts";

/** The manual gives an edit ten seconds to reach the standby, and the status as long to notice. */
const SPREAD_MS = 20_000;
const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const EVIDENCE_LINES = 600;

export interface RunOptions {
  readonly steps: readonly Step[];
  readonly services: readonly Service[];
  /** The Debian package under test. */
  readonly deb: string;
  /** An older package, which the pair has until the step `upgrade`. */
  readonly upgradeFrom?: string | undefined;
  /** Unless this says otherwise, the nodes differ in every way. */
  readonly bed?: BedOptions | undefined;
  readonly keepsGoing?: boolean;
  /** Asks for the evidence at the end too. */
  readonly wantsAllEvidence?: boolean;
  /** Takes the commands, status, events and journals at the time of a violation. */
  showEvidence(text: string): void;
}

/** Ends a run at its first violation. */
class Stop extends Error {}

function needsBackupServer(step: Step): boolean {
  return step.kind === "procedure" &&
    (step.procedure.needsBackupServer === true || step.during.some(needsBackupServer));
}

export class Run implements Observer {
  readonly #options: RunOptions;
  readonly #began = performance.now();
  readonly #found: string[] = [];
  #bed: Bed | null = null;
  #twins: Twin[] = [];
  /** The step that each service is in. */
  readonly #titles = new Map<string, string>();
  /** The steps that wait for the end of a fault. */
  readonly #postponed: Step[] = [];
  #closing = Promise.resolve();

  constructor(options: RunOptions) {
    this.#options = options;
  }

  /** Returns the violations. Throws if the bed, the plain server or a story's own check fails. */
  async play(): Promise<readonly string[]> {
    const { steps, services } = this.#options;
    this.say(`--services ${services} --only ${steps.map(formatStep)}`);
    const interrupt = () =>
      void this.#showEvidence().finally(() => this.#close()).finally(() => Deno.exit(1));
    for (const signal of SIGNALS) Deno.addSignalListener(signal, interrupt);

    try {
      await this.#takeAll(await this.#open(), steps);

      this.#announce("the end", this.#twins);
      await this.#awaitSpread();
      await finishAll(this.#twins.map(async (twin) => {
        await twin.expectQuiet();
        await twin.expectSame();
        await twin.expectServing("at the end");
        await twin.expectNoErrors();
      }));
      if (this.#options.wantsAllEvidence) await this.#showEvidence();
    } catch (error) {
      if (!(error instanceof Stop)) {
        await this.#showEvidence();
        throw error;
      }
    } finally {
      await this.#close();
      for (const signal of SIGNALS) Deno.removeSignalListener(signal, interrupt);
    }
    return this.#found;
  }

  say(text: string): void {
    const seconds = ((performance.now() - this.#began) / 1000).toFixed(0).padStart(4);
    console.log(`${new Date().toISOString().slice(11, 19)} ${seconds} s  ${text}`);
  }

  async report(violations: readonly Violation[]): Promise<void> {
    if (violations.length === 0) return;
    for (const { rule, service, text } of violations) {
      this.#found.push(
        `${this.#titles.get(service) ?? "a story"}: ${service} breaks "${rule}": ${text}`,
      );
      this.say(`VIOLATION ${this.#found.at(-1)}`);
    }
    await this.#showEvidence();
    if (!this.#options.keepsGoing) throw new Stop();
  }

  /** Removes the bed. It may be called at any time, and more than once. */
  #close(): Promise<void> {
    const bed = this.#bed;
    this.#bed = null;
    if (bed !== null) {
      this.#closing = finishAll([...this.#twins.map((twin) => twin.stopWriting()), bed.close()]);
    }
    return this.#closing;
  }

  #announce(title: string, twins: readonly Twin[]): void {
    this.say(title);
    for (const { service } of twins) this.#titles.set(service, title);
  }

  async #open(): Promise<Bed> {
    const { services, deb, upgradeFrom, bed: options } = this.#options;
    const hasBackups = this.#options.steps.some(needsBackupServer);
    const bed = this.#bed = await Bed.make({
      differences: ["zone", "locale", "ids"],
      prepareBoot: () => hasBackups ? LOOP_DEVICES : "",
      ...options,
    });
    await setUp(() => bed.open(upgradeFrom ?? deb, services));
    await bed.openServers();
    if (hasBackups) await openBackupServer(bed);

    this.#twins = services.map((service) => new Twin(bed, service, this));
    for (const twin of this.#twins) {
      twin.startWriting();
      await twin.addProbes("its host", FACTS[twin.service].probes.map((each) => sees(each)));
    }
    return bed;
  }

  async #takeAll(bed: Bed, steps: readonly Step[]): Promise<void> {
    for (const round of splitIntoRounds(steps, this.#options.services)) {
      await finishAll(round.map(async (lane) => {
        for (const step of lane) await this.#take(bed, step);
      }));
      if (bed.isHealthy) await this.#takeAll(bed, this.#postponed.splice(0));
    }
  }

  async #take(bed: Bed, step: Step): Promise<void> {
    if (this.#found.length > 0 && !this.#options.keepsGoing) throw new Stop();
    const lane = findLane(step);
    const twins = this.#twins.filter(({ service, isBroken }) =>
      !isBroken && service === (lane ?? service)
    );
    this.#announce(formatStep(step), twins);
    if (this.#twins.length > 0) {
      if (twins.length === 0) return this.say("  left out, because the service is broken");
      if (!twins.some(({ isDue }) => isDue)) return void this.#postponed.push(step);
    }
    if (step.kind === "action") return await twins[0]?.act(step.action);

    await this.#prepare(bed, step, twins);
    const isDone = await this.#perform(bed, step, twins);
    await this.#expectRecovery(bed, twins, !isDone || step.procedure.isSeamless === true);
    const gaps = twins.map(({ service, ledger }) => `${service} ${ledger.takeLongestGap()} ms`);
    this.say(`  ${step.name} is judged; longest gaps: ${gaps.join(", ")}`);
    if (step.procedure.isTakeover) await finishAll(twins.map((twin) => twin.remedy()));
  }

  /** Brings the services into a state from which any later violation is the step's own. */
  async #prepare(bed: Bed, step: ProcedureStep, twins: readonly Twin[]): Promise<void> {
    const { isPerService, isSudden } = step.procedure;
    await finishAll(twins.map(async (twin) => {
      const endsCaveats = [step, ...step.during].some((each) =>
        each.kind === "procedure" && each.procedure.endsCaveats &&
        (findLane(each) ?? twin.service) === twin.service
      );
      // An unprotected service may go down with its host, which the plain server does not.
      const isExposed = !isPerService && !twin.pair.isProtected;
      if (bed.isHealthy && (endsCaveats || isExposed)) await twin.remedy();
      if (bed.isHealthy && !isPerService) await twin.awaitWarnings();
    }));
    if (isSudden) await this.#awaitSpread();

    await finishAll(twins.map(async (twin) => {
      await twin.expectQuiet();
      await twin.expectNoErrors();
      twin.ledger.takeLongestGap();
    }));
  }

  /** Returns false if pentad has refused the step, which then waits for the end of the fault. */
  async #perform(bed: Bed, step: ProcedureStep, twins: readonly Twin[]): Promise<boolean> {
    const due = twins.filter(({ isDue }) => isDue);
    const chosen = due.find(({ service }) => service === step.service) ?? due[0];
    if (chosen === undefined && twins.length > 0) return true;
    const active = await chosen?.pair.findNode() ?? "nodeA";
    if (findLane(step) === null) this.say(`  begins; the active node is ${active}`);

    const scene: Scene = {
      bed,
      observer: this,
      deb: this.#options.deb,
      twins: due,
      get chosen() {
        return chosen ?? assert.fail("This step needs one of the four services");
      },
      active,
      standby: findPeer(active),
      number: step.number ?? 0,
      meanwhile: async () => {
        if (step.during.length === 0) return;
        await this.#expectRecovery(bed, twins, false);
        await this.#takeAll(bed, step.during);
      },
    };
    try {
      await step.procedure.run(scene);
      return true;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.say(`  refused: ${error.message.replace(/\s+/g, " ")}`);
      this.#postponed.push(step);
      return false;
    }
  }

  #expectRecovery(bed: Bed, twins: readonly Twin[], isSeamless: boolean): Promise<void> {
    return finishAll(twins.map(async (twin) => {
      await twin.expectServing("afterwards");
      await twin.expectQuiet();
      await twin.expectServing("afterwards");
      if (isSeamless) await twin.expectNoErrors();
      else twin.excuseErrors();
      await twin.expectSame();

      await this.report(await passNight(bed, twin));
    }));
  }

  #awaitSpread(): Promise<void> {
    const waits = this.#twins.map(({ changedAt }) => changedAt + SPREAD_MS - performance.now());
    return pause(Math.max(0, ...waits));
  }

  async #showEvidence(): Promise<void> {
    if (this.#bed === null) return;
    this.#options.showEvidence(await this.#bed.collectEvidence(EVIDENCE_LINES));
  }
}
