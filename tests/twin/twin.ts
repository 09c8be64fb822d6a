/** One service on both sides: does actions to it, observes it, and asks the oracle. @module */
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import type { Action, Caveat, Probe, Work } from "./actions/action.ts";
import { type Bed, COMMAND_LIMIT_S, NODES } from "./bed/bed.ts";
import { Ledger } from "./ledger.ts";
import type { Past } from "./lifecycle/past/past.ts";
import {
  type Answers,
  judgeAnswers,
  judgeCommand,
  judgeErrors,
  judgeLedger,
  judgeQuiet,
  listComplaints,
  type Violation,
} from "./oracle.ts";
import type { Service } from "./services/all.ts";
import { Side } from "./side.ts";

/** How long each condition may take to come true: several times what an idle machine needs. */
const LIMITS_S = { serves: 100, quiet: 120, same: 30, named: 45 } as const;

/** pentad has refused a command while a fault lasts. The step is taken again afterwards. */
export class Refusal extends Error {}

/** Repeats a check until it finds nothing, or the time is up; returns what it found last. */
export async function poll<T>(seconds: number, check: () => T[] | Promise<T[]>): Promise<T[]> {
  const end = performance.now() + seconds * 1000;
  for (let waitMs = 200;; waitMs = Math.min(1000, waitMs * 1.5)) {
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

type ProbeSet = Pick<Action, "name" | "probes">;

export interface Observer {
  say(text: string): void;
  /** Throws, unless the run is to keep going. */
  report(violations: readonly Violation[]): Promise<void>;
}

export class Twin {
  readonly service: Service;
  readonly plain: Side;
  readonly plainLedger: Ledger;
  readonly pair: Side;
  readonly ledger: Ledger;
  /** True once the pair's service has not recovered, or a story has given it up. It takes no further step. */
  isBroken = false;
  /** Whether the nightly backup is installed. */
  hasJob = false;
  /** The options of the last `pentad protect` that began the protection. */
  protectOptions = "";
  /** When the administrator last changed something that the standby needs. */
  changedAt = -Infinity;
  /** What its disk and its repository hold of earlier times. It ends with the protection. */
  past: Past = {};
  readonly #bed: Bed;
  readonly #observer: Observer;
  readonly #named = new Set<string>();
  readonly #reported = new Set<string>();
  #done: ProbeSet[] = [];
  readonly #obstacles: Caveat[] = [];
  readonly #excused: RegExp[] = [];
  #rewinds: (() => void)[] = [];
  #caveats: OpenCaveat[] = [];

  constructor(
    bed: Bed,
    service: Service,
    observer: Observer,
    pair = new Side(bed, "pair", service),
  ) {
    this.#bed = bed;
    this.#observer = observer;
    this.service = service;
    this.plain = new Side(bed, "plain", service);
    this.pair = pair;
    this.plainLedger = new Ledger(this.plain);
    this.ledger = new Ledger(this.pair);
  }

  /** False while the host of an unprotected service is off, as one server would be. */
  get isDue(): boolean {
    return !this.isBroken && (this.pair.isProtected || this.#bed.rack.isOn(this.pair.home));
  }

  startWriting(): void {
    this.plainLedger.start();
    this.ledger.start();
  }

  async stopWriting(): Promise<void> {
    await Promise.all([this.plainLedger.stop(), this.ledger.stop()]);
  }

  async act(action: Action): Promise<void> {
    const { name, impact, caveat } = action;
    if (impact === "restarts") await this.remedy(({ isVolatile }) => isVolatile === true);
    await this.expectQuiet();
    await this.expectNoErrors();
    if (this.isBroken) return;
    if (impact === "offline") await this.stopWriting();
    const isDone = await this.doToBoth(name, action.run);
    if (impact === "offline") this.startWriting();
    await this.expectServing(`after ${name}`);
    if (impact !== undefined) this.excuseErrors();
    await this.expectNoErrors();
    if (caveat !== undefined) this.addCaveat(name, caveat);
    if (!isDone || this.isBroken) return;
    if (action.obstacle !== undefined) this.#obstacles.push(action.obstacle);
    await this.addProbes(name, action.probes);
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

  /** Asks these probes from now on, in place of earlier ones with that name. */
  async addProbes(name: string, probes: readonly Probe[]): Promise<void> {
    this.#done = [...this.#done.filter((each) => each.name !== name), { name, probes }];
    await this.#validateProbes({ name, probes });
  }

  /** Returns the function that goes back to the present probes, for when the files go back. */
  saveProbes(): () => void {
    const done = this.#done;
    return () => void (this.#done = done);
  }

  /** Takes a backup on both sides, and waits for a row that it lacks. */
  async backUp(work: Work): Promise<void> {
    this.#rewinds = [];
    await this.doToBoth("the backup", async (side) => {
      const ledger = side === this.pair ? this.ledger : this.plainLedger;
      this.#rewinds.push(await ledger.bracket(() => work(side)));
    });
    this.startWriting();
    await this.expectServing("after the backup");
  }

  /** Brings that backup back on both sides, while the application is stopped. */
  async restore(work: Work): Promise<void> {
    await this.stopWriting();
    if (!await this.doToBoth("the restore", work)) this.isBroken = true;
    for (const rewind of this.#rewinds) rewind();
    this.startWriting();
  }

  /** Accepts a warning about something that has happened, and that no remedy takes back. */
  excuseWarning(subject: RegExp): void {
    this.#excused.push(subject);
  }

  addCaveat(action: string, caveat: Caveat): void {
    this.#caveats.push({ ...caveat, action, since: performance.now() });
  }

  /**
   * Runs a command of pentad, and returns its output; null after a violation. If it refuses because
   * of a caveat or an obstacle that is not yet `removed`, remedies that and tries again.
   */
  async command(script: string, removed: readonly Caveat[] = []): Promise<string | null> {
    const ran = await this.#bed.run(await this.pair.findHost(), script, 2 * COMMAND_LIMIT_S);
    const said = ran.err + ran.out;
    const outcome = judgeCommand(ran, this.#bed.isHealthy);
    if (outcome === "done") return said;

    const isCause = ({ subject }: Caveat) => subject.test(said.replace(/\s+/g, " "));
    const obstacle = this.#obstacles.find((each) => isCause(each) && !removed.includes(each));
    if (obstacle !== undefined) {
      this.#observer.say(`  ${script} asks for a change: ${obstacle.subject.source}`);
      await this.doToBoth("the change", obstacle.remedy);
      return await this.command(script, [...removed, obstacle]);
    }

    if (outcome === "refused" && !this.pair.isUnmanaged) {
      throw new Refusal(`${script}: ${said}`);
    } else if (this.#caveats.some(isCause)) {
      await this.remedy(isCause);
      await this.expectQuiet();
    } else {
      await this.fail(`${script} exits with ${ran.code}: ${said}`);
      return null;
    }
    return this.isBroken ? null : await this.command(script, removed);
  }

  /** Gives the status its chance to name each difference. What it says after the move is too late. */
  async awaitWarnings(): Promise<void> {
    if (!this.pair.isProtected) return;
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
      await this.doToBoth(`the remedy for ${caveat.action}`, caveat.remedy);
      this.#caveats = this.#caveats.filter((each) => each !== caveat);
      this.#named.delete(caveat.action);
      await this.expectServing(`after the remedy for ${caveat.action}`);
      this.excuseErrors();
    }
  }

  /** Expects that a write which begins from now on is acknowledged. */
  async expectServing(when: string): Promise<void> {
    if (this.isDue && !await this.expectServingDespite(when)) this.isBroken = true;
  }

  /** The same while a fault lasts, after whose end the service may yet recover. */
  async expectServingDespite(when: string, seconds: number = LIMITS_S.serves): Promise<boolean> {
    if (!this.isDue) return false;
    const goals = [this.plainLedger, this.ledger].map((ledger) => ({ ledger, row: ledger.next }));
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
    if (!this.#bed.isHealthy || this.pair.isUnmanaged || this.isBroken) return;
    const subjects = [...this.#excused, ...this.#caveats.map(({ subject }) => subject)];
    for (const node of NODES) {
      if (this.#bed.isUnsteady(node)) subjects.push(new RegExp(`${node} keeps losing`));
    }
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
    if (!this.isDue) return;
    const acknowledged = [...this.ledger.acknowledged];
    const lost = judgeLedger(
      this.service,
      acknowledged,
      await this.ledger.list(),
      this.ledger.revoked,
    );
    await this.#observer.report(lost);
    if (lost.length > 0) {
      this.ledger.forgetFrom(0);
      this.ledger.revoked = [];
    }
    await this.#reportDifferences(await poll(LIMITS_S.same, () => this.#compare(this.#done)));
  }

  async expectNoErrors(): Promise<void> {
    const errors = { plain: this.plainLedger.takeErrors(), pair: this.ledger.takeErrors() };
    if (this.isDue) await this.#observer.report(judgeErrors(this.service, errors));
  }

  /** Ends an announced outage. */
  excuseErrors(): void {
    this.plainLedger.takeErrors();
    this.ledger.takeErrors();
  }

  fail(text: string): Promise<void> {
    return this.#observer.report([{ rule: "serves", service: this.service, text }]);
  }

  get #unnamed(): OpenCaveat[] {
    return this.#caveats.filter(({ action, isKept }) => !isKept && !this.#named.has(action));
  }

  /** Returns false after a violation. Throws if the work fails on one server. */
  async doToBoth(what: string, work: Work): Promise<boolean> {
    const [plain, pair] = await Promise.allSettled([work(this.plain), work(this.pair)]);
    this.changedAt = performance.now();
    if (plain.status === "rejected") {
      throw new Error(`${what} fails on one server: ${plain.reason}`);
    }
    if (pair.status === "fulfilled") return true;
    const text = `${what} works on one server, but not on the pair: ${pair.reason}`;
    await this.#observer.report([{ rule: "same", service: this.service, text }]);
    return false;
  }

  /** A probe with a typo would fail alike on both sides, and so pass for ever. */
  async #validateProbes({ name, probes }: ProbeSet): Promise<void> {
    for (const { ask, question, isRefused = false } of probes) {
      const [wrong] = await poll(
        LIMITS_S.same,
        async () => [await ask(this.plain)].filter(({ isOk }) => isOk === isRefused),
      );
      if (wrong !== undefined) {
        throw new Error(`${name}: on one server, ${question}: ${wrong.text}`);
      }
    }
  }

  async #compare(actions: readonly ProbeSet[]): Promise<Violation[]> {
    const all: Answers[] = [];
    for (const { name, probes } of actions) {
      for (const { question, ask } of probes) {
        const [plain, pair] = await Promise.all([ask(this.plain), ask(this.pair)]);
        all.push({ service: this.service, action: name, question, plain, pair });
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
    return [
      ...new Set(
        all.flatMap((status) => listComplaints(status, this.service, this.pair.isProtected)),
      ),
    ];
  }
}
