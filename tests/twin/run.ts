/** Plays a plan on a bed. @module */
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import { until } from "../../scripts/lab/shell.ts";
import { setUp } from "../support/set_up.ts";
import { NEEDS_RESTART } from "./actions/action.ts";
import { Bed, COMMAND_LIMIT_S, findPeer, finishAll } from "./bed/bed.ts";
import { type Fault, FAULTS } from "./faults.ts";
import type { Violation } from "./oracle.ts";
import { formatStep, splitIntoRounds, type Step } from "./plan.ts";
import { FACTS, type Service } from "./services.ts";
import { type Observer, Twin } from "./twin.ts";

/** The manual gives an edit ten seconds to reach the standby, and the status as long to notice. */
const SPREAD_MS = 20_000;

export interface RunOptions {
  readonly steps: readonly Step[];
  readonly services: readonly Service[];
  /** The Debian package under test. */
  readonly deb: string;
  /** An older package, which protects the services before the pair is upgraded. */
  readonly upgradeFrom?: string | undefined;
  readonly keepsGoing?: boolean;
  /** Takes the status, events and journals at the time of a violation. */
  showEvidence(text: string): void;
}

/** Ends a run at its first violation. */
class Stop extends Error {}

export class Run implements Observer {
  readonly #options: RunOptions;
  readonly #began = performance.now();
  readonly #found: string[] = [];
  #bed: Bed | null = null;
  #twins: Twin[] = [];
  /** The step that each service is in. */
  readonly #titles = new Map<Service, string>();
  #lastChange = 0;
  #closing = Promise.resolve();

  constructor(options: RunOptions) {
    this.#options = options;
  }

  /** Returns the violations. Throws if the bed or the plain server fails. */
  async play(): Promise<readonly string[]> {
    const { steps, services } = this.#options;
    this.say(`--services ${services} --only ${steps.map(formatStep)}`);
    try {
      let bed = await this.#open();
      for (const round of splitIntoRounds(steps)) {
        if (this.#working.length <= services.length / 2) {
          this.say("too many services are broken; a new bed");
          await this.#protect(bed = await this.#open());
        }
        await finishAll(round.map(async (lane) => {
          for (const step of lane) await this.#take(bed, step);
        }));
      }
      this.#announce("the end");
      await this.#awaitSpread();
      await this.#each(async (twin) => {
        await twin.expectQuiet();
        await twin.expectSame();
        await twin.expectServing("at the end");
        await twin.expectNoErrors();
      });
    } catch (error) {
      if (!(error instanceof Stop)) {
        await this.#showEvidence();
        throw error;
      }
    } finally {
      await this.close();
    }
    return this.#found;
  }

  say(text: string): void {
    console.log(`${((performance.now() - this.#began) / 1000).toFixed(0).padStart(4)} s  ${text}`);
  }

  async report(violations: readonly Violation[]): Promise<void> {
    if (violations.length === 0) return;
    for (const { rule, service, text } of violations) {
      this.#found.push(`${this.#titles.get(service)}: ${service} breaks "${rule}": ${text}`);
      this.say(`VIOLATION ${this.#found.at(-1)}`);
    }
    await this.#showEvidence();
    if (!this.#options.keepsGoing) throw new Stop();
  }

  /** May be called at any time, and more than once. */
  close(): Promise<void> {
    const bed = this.#bed;
    this.#bed = null;
    if (bed !== null) {
      this.#closing = finishAll([...this.#twins.map((twin) => twin.stopWriting()), bed.close()]);
    }
    return this.#closing;
  }

  get #working(): Twin[] {
    return this.#twins.filter(({ isBroken }) => !isBroken);
  }

  #announce(title: string, services = this.#options.services): void {
    this.say(title);
    for (const service of services) this.#titles.set(service, title);
  }

  #each(work: (twin: Twin) => Promise<void>): Promise<void> {
    return finishAll(this.#working.map(work));
  }

  async #open(): Promise<Bed> {
    const { services, deb, upgradeFrom } = this.#options;
    await this.close();
    const bed = this.#bed = await Bed.make();
    await setUp(() => bed.open(upgradeFrom ?? deb, services));
    this.#twins = services.map((service) => new Twin(bed, service, this));
    for (const twin of this.#twins) twin.startWriting();
    return bed;
  }

  async #take(bed: Bed, step: Step): Promise<void> {
    if (this.#found.length > 0 && !this.#options.keepsGoing) throw new Stop();
    const title = `step ${this.#options.steps.indexOf(step)} ${formatStep(step)}`;
    this.#announce(title, step.kind === "action" ? [step.action.service] : undefined);
    if (step.kind === "protect") return await this.#protect(bed);
    if (step.kind === "fault") return await this.#disturb(bed, FAULTS[step.fault], step.service);
    const twin = this.#working.find(({ service }) => service === step.action.service);
    if (twin === undefined) return this.say("  left out, because the service is broken");
    await twin.act(step.action);
    this.#lastChange = performance.now();
  }

  async #protect(bed: Bed): Promise<void> {
    for (const twin of this.#twins) {
      const { service } = twin;
      const options = `${FACTS[service].protectOptions} --address ${bed.address(service)}/24 --yes`;
      // 3 means done, but not protected, which the oracle judges by the status.
      twin.pair.isProtected = await twin.command(
        `pentad protect ${service} ${options} || [ $? = 3 ]`,
      );
      twin.isBroken = !twin.pair.isProtected;
    }
    await this.#expectRecovery("after protect");
    if (this.#options.upgradeFrom !== undefined) await this.#upgrade(bed);
  }

  /** A newer package "upgrades the node without touching its services", so no write may fail. */
  async #upgrade(bed: Bed): Promise<void> {
    bed.givePackage(this.#options.deb);
    for (const twin of this.#twins) {
      if (twin.service !== "nginx") twin.addCaveat(`${twin.service}'s old process`, NEEDS_RESTART);
    }
    for (const node of ["nodeB", "nodeA"] as const) {
      this.#announce(`upgrade of ${node}`);
      const readVersion = async () =>
        (await bed.readStatus(findPeer(node)))?.nodes
          .find(({ name, state }) => name === node && state === "online")?.version;
      const old = await readVersion();
      await bed.rack.must(
        node,
        "apt-get install -y --no-install-recommends /given/pentad.deb; sync -f /",
      );
      await until(
        `${node} runs the new version`,
        COMMAND_LIMIT_S,
        async () => (await readVersion() ?? old) !== old,
      );
      await pause(SPREAD_MS);
      await this.#each(async (twin) => {
        await twin.expectServing("after the upgrade");
        await twin.expectNoErrors();
        await twin.expectSame();
      });
    }
    if (!this.#options.services.includes("nginx")) return;
    await until("the record has lost its checksums", COMMAND_LIMIT_S, async () => {
      const record = await bed.rack.must("nodeA", "pentad config get ha/protected.json");
      return record.includes('"version": 2') && !/[0-9a-f]{64}/.test(record);
    });
  }

  async #disturb(bed: Bed, fault: Fault, service: Service | null): Promise<void> {
    if (fault.isSudden) await this.#awaitSpread();
    await this.#each(async (twin) => {
      await twin.awaitWarnings();
      await twin.expectQuiet();
      await twin.expectNoErrors();
    });
    const twins = this.#working;
    const chosen = twins.find((twin) => twin.service === service) ?? twins[0];
    if (chosen === undefined) return;
    const active = await bed.findActive(chosen.service);
    this.say(`  begins; ${chosen.service} runs on ${active}`);
    const takeGaps = () =>
      twins.map(({ service, ledger }) => `${service} ${ledger.takeLongestGap()} ms`).join(", ");
    takeGaps();
    await fault.run({ bed, twins, chosen, active, standby: findPeer(active) });
    this.say(`  is over; longest gaps: ${takeGaps()}`);
    await this.#expectRecovery("after the fault");
    this.say(`  recovered; longest gaps: ${takeGaps()}`);
    if (!fault.isTakeover) return;
    await this.#each((twin) => twin.remedy());
    this.#lastChange = performance.now();
  }

  #expectRecovery(when: string): Promise<void> {
    return this.#each(async (twin) => {
      await twin.expectServing(when);
      await twin.expectQuiet();
      await twin.expectServing(when);
      twin.excuseErrors();
      await twin.expectSame();
    });
  }

  #awaitSpread(): Promise<void> {
    return pause(Math.max(0, this.#lastChange + SPREAD_MS - performance.now()));
  }

  async #showEvidence(): Promise<void> {
    if (this.#bed !== null) this.#options.showEvidence(await this.#bed.collectEvidence());
  }
}
