/** One service on both sides: does actions to it, observes it, and asks the oracle. @module */
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import type { Action, Caveat, Work } from "./actions/action.ts";
import { type Bed, NODES } from "./bed/bed.ts";
import { Ledger } from "./ledger.ts";
import {
  type Answers,
  judgeAnswers,
  judgeErrors,
  judgeLedger,
  judgeQuiet,
  listComplaints,
  type Violation,
} from "./oracle.ts";
import { FACTS, type Service } from "./services.ts";
import { Side } from "./side.ts";

/** How long each condition may take to come true: several times what an idle machine needs. */
const LIMITS_S = { serves: 100, quiet: 120, same: 30, named: 45 } as const;

/** Repeats a check until it finds nothing, or the time is up; returns what it found last. */
async function poll<T>(seconds: number, check: () => T[] | Promise<T[]>): Promise<T[]> {
  const end = performance.now() + seconds * 1000;
  for (let waitMs = 200;; waitMs = Math.min(1500, waitMs * 1.5)) {
    const isLast = performance.now() >= end;
    const found = await check();
    if (found.length === 0 || isLast) return found;
    await pause(waitMs);
  }
}

interface OpenCaveat extends Caveat {
  readonly action: string;
  readonly since: number;
}

export interface Observer {
  say(text: string): void;
  /** Throws, unless the run is to keep going. */
  report(violations: readonly Violation[]): Promise<void>;
}

export class Twin {
  readonly service: Service;
  readonly pair: Side;
  readonly ledger: Ledger;
  /** True once the pair's service has not recovered, so that further steps would show nothing. */
  isBroken = false;
  readonly #bed: Bed;
  readonly #observer: Observer;
  readonly #plain: Side;
  readonly #plainLedger: Ledger;
  readonly #named = new Set<string>();
  readonly #reported = new Set<string>();
  #done: Action[] = [];
  #caveats: OpenCaveat[] = [];

  constructor(bed: Bed, service: Service, observer: Observer) {
    this.#bed = bed;
    this.#observer = observer;
    this.service = service;
    this.#plain = new Side(bed, "plain", service);
    this.pair = new Side(bed, "pair", service);
    this.#plainLedger = new Ledger(this.#plain);
    this.ledger = new Ledger(this.pair);
  }

  startWriting(): void {
    this.#plainLedger.start();
    this.ledger.start();
  }

  async stopWriting(): Promise<void> {
    await Promise.all([this.#plainLedger.stop(), this.ledger.stop()]);
  }

  async act(action: Action): Promise<void> {
    const { name, impact, caveat } = action;
    if (impact === "restarts") await this.remedy(({ isVolatile }) => isVolatile === true);
    await this.expectQuiet();
    await this.expectNoErrors();
    if (this.isBroken) return;
    if (impact === "offline") await this.stopWriting();
    const isDone = await this.#doToBoth(name, action.run);
    if (impact === "offline") this.startWriting();
    await this.expectServing(`after ${name}`);
    if (impact !== undefined) this.excuseErrors();
    await this.expectNoErrors();
    if (caveat !== undefined) this.addCaveat(name, caveat);
    if (!isDone || this.isBroken) return;
    this.#done.push(action);
    await this.#validateProbes(action);
    await this.#reportDifferences(
      await poll(LIMITS_S.named, async () => {
        if (caveat !== undefined) await this.#noteWarnings();
        return await this.#compare([action]);
      }),
    );
    if (caveat?.isUrgent) {
      await this.awaitWarnings();
      await this.remedy(({ action }) => action === name && this.#named.has(name));
    }
  }

  addCaveat(action: string, caveat: Caveat): void {
    this.#caveats.push({ ...caveat, action, since: performance.now() });
  }

  /** Runs a command of pentad. If it refuses because of a caveat, remedies that and tries again. */
  async command(script: string): Promise<boolean> {
    const refusal = await this.pair.inspect(script).then(() => null, String);
    if (refusal === null) return true;
    const isCause = ({ subject }: Caveat) => subject.test(refusal);
    if (!this.#caveats.some(isCause)) {
      await this.fail(refusal);
      return false;
    }
    await this.remedy(isCause);
    await this.expectQuiet();
    return await this.command(script);
  }

  /** Gives the status its chance to name each difference. What it says after the move is too late. */
  async awaitWarnings(): Promise<void> {
    await poll(LIMITS_S.named, async () => {
      await this.#noteWarnings();
      return this.#unnamed.filter(({ since }) => performance.now() < since + LIMITS_S.named * 1000);
    });
  }

  /** Applies remedies, after which their warnings and differences are no longer excused. */
  async remedy(isDue: (caveat: OpenCaveat) => boolean = () => true): Promise<void> {
    // The volatile ones come first, because another remedy may restart the server.
    const due = this.#caveats.filter(isDue).sort((a, b) =>
      Number(!a.isVolatile) - Number(!b.isVolatile)
    );
    for (const caveat of due) {
      if (!caveat.isUrgent) await this.expectQuiet();
      if (this.isBroken) return;
      this.#observer.say(`  remedy for ${caveat.action}`);
      await this.#doToBoth(`the remedy for ${caveat.action}`, caveat.remedy);
      this.#caveats = this.#caveats.filter((each) => each !== caveat);
      this.#named.delete(caveat.action);
      await this.expectServing(`after the remedy for ${caveat.action}`);
      this.excuseErrors();
    }
  }

  /** Expects that a write which begins from now on is acknowledged. */
  async expectServing(when: string): Promise<void> {
    if (!await this.expectServingDespite(when)) this.isBroken = true;
  }

  /** The same while a fault lasts, after whose end the service may yet recover. */
  async expectServingDespite(when: string, seconds: number = LIMITS_S.serves): Promise<boolean> {
    if (this.isBroken) return false;
    const goals = [this.#plainLedger, this.ledger].map((ledger) => ({ ledger, row: ledger.next }));
    const [late] = await poll(
      seconds,
      () => goals.filter(({ ledger, row }) => !ledger.hasReached(row)),
    );
    if (late === undefined) return true;
    const text = `no write for ${seconds} s ${when}: ${late.ledger.lastError}`;
    if (late.ledger !== this.ledger) throw new Error(`The plain ${this.service} took ${text}`);
    await this.fail(text);
    return false;
  }

  async expectQuiet(): Promise<void> {
    if (!this.pair.isProtected || this.isBroken) return;
    const subjects = this.#caveats.map(({ subject }) => subject);
    const found = await poll(LIMITS_S.quiet, async () => {
      const complaints = (await this.#readComplaints()).filter((text) => !this.#reported.has(text));
      return judgeQuiet(this.service, complaints, subjects);
    });
    await this.#observer.report(found);
    for (const { text } of found) this.#reported.add(text);
    if (found.some(({ text }) => text.startsWith("not protected"))) this.isBroken = true;
  }

  /** Asks the probes of all actions so far, and looks for every acknowledged row. */
  async expectSame(): Promise<void> {
    if (this.isBroken) return;
    const acknowledged = [...this.ledger.acknowledged];
    const lost = judgeLedger(
      this.service,
      acknowledged,
      await this.pair.ask(FACTS[this.service].list),
    );
    await this.#observer.report(lost);
    if (lost.length > 0) this.ledger.forgetFrom(0);
    await this.#reportDifferences(await poll(LIMITS_S.same, () => this.#compare(this.#done)));
  }

  async expectNoErrors(): Promise<void> {
    const errors = { plain: this.#plainLedger.takeErrors(), pair: this.ledger.takeErrors() };
    if (!this.isBroken) await this.#observer.report(judgeErrors(this.service, errors));
  }

  /** Ends an announced outage. */
  excuseErrors(): void {
    this.#plainLedger.takeErrors();
    this.ledger.takeErrors();
  }

  fail(text: string): Promise<void> {
    return this.#observer.report([{ rule: "serves", service: this.service, text }]);
  }

  get #unnamed(): OpenCaveat[] {
    return this.#caveats.filter(({ action, isKept }) => !isKept && !this.#named.has(action));
  }

  async #doToBoth(what: string, work: Work): Promise<boolean> {
    const [plain, pair] = await Promise.allSettled([work(this.#plain), work(this.pair)]);
    if (plain.status === "rejected") {
      throw new Error(`${what} fails on one server: ${plain.reason}`);
    }
    if (pair.status === "fulfilled") return true;
    const text = `${what} works on one server, but not on the pair: ${pair.reason}`;
    await this.#observer.report([{ rule: "same", service: this.service, text }]);
    return false;
  }

  /** A probe with a typo would fail alike on both sides, and so pass for ever. */
  async #validateProbes({ name, probes }: Action): Promise<void> {
    for (const { ask, question, isRefused = false } of probes) {
      const [wrong] = await poll(
        LIMITS_S.same,
        async () => [await ask(this.#plain)].filter(({ isOk }) => isOk === isRefused),
      );
      if (wrong !== undefined) {
        throw new Error(`${name}: on one server, ${question}: ${wrong.text}`);
      }
    }
  }

  async #compare(actions: readonly Action[]): Promise<Violation[]> {
    const all: Answers[] = [];
    for (const { name, service, probes } of actions) {
      for (const { question, ask } of probes) {
        const [plain, pair] = await Promise.all([ask(this.#plain), ask(this.pair)]);
        all.push({ service, action: name, question, plain, pair });
      }
    }
    return judgeAnswers(all, this.#named);
  }

  async #reportDifferences(found: readonly Violation[]): Promise<void> {
    await this.#observer.report(found);
    this.#done = this.#done.filter(({ name }) => !found.some(({ action }) => action === name));
  }

  async #noteWarnings(): Promise<void> {
    const unnamed = this.#unnamed;
    if (!this.pair.isProtected || unnamed.length === 0) return;
    const complaints = await this.#readComplaints();
    for (const { action, subject } of unnamed) {
      const warning = complaints.find((text) => subject.test(text));
      if (warning === undefined) continue;
      this.#named.add(action);
      this.#observer.say(`  status names ${action}: ${warning}`);
    }
  }

  async #readComplaints(): Promise<string[]> {
    const all = await Promise.all(NODES.map((node) => this.#bed.readStatus(node)));
    return [...new Set(all.flatMap((status) => listComplaints(status, this.service)))];
  }
}
