/** The application's steady work: it writes numbered rows, and remembers the acknowledged ones. @module */
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import type { Reply } from "./bed/client.ts";
import { FACTS } from "./services/all.ts";
import type { Side } from "./side.ts";

const INTERVAL_MS = 300;
/** Larger than any other number in nginx's listing of a directory. */
const FIRST_ROW = 1_000_000;

/** What a copy holds. A row that was written while it was taken may be in it or not. */
export interface Moment {
  readonly present: readonly number[];
  readonly absent: readonly number[];
  /** This row and all later ones are absent too. */
  readonly firstLater: number;
}

export class Ledger {
  acknowledged: number[] = [];
  /** The rows that a restore has taken back. */
  revoked: number[] = [];
  lastError = "no answer";
  /** The row that is sent next. */
  next = FIRST_ROW;
  readonly #side: Side;
  #errors: string[] = [];
  #isOn = false;
  #longestGapMs = 0;
  #writing = Promise.resolve();
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(side: Side) {
    this.#side = side;
  }

  start(): void {
    if (this.#isOn) return;
    this.#isOn = true;
    this.#writing = this.#write();
  }

  stop(): Promise<void> {
    this.#isOn = false;
    return this.#writing;
  }

  hasReached(row: number): boolean {
    return (this.acknowledged.at(-1) ?? 0) >= row;
  }

  /** Returns the errors since the last call. */
  takeErrors(): string[] {
    return this.#errors.splice(0);
  }

  /** Returns the longest time from a write to the next acknowledgement, since the last call. */
  takeLongestGap(): number {
    const ms = Math.round(this.#longestGapMs);
    this.#longestGapMs = 0;
    return ms;
  }

  /** No longer expects this row and the later ones so far. */
  forgetFrom(row: number): void {
    this.acknowledged = this.acknowledged.filter((each) => each < row);
  }

  /** Takes a backup with `work`. Returns the function to call when that backup has been restored. */
  async bracket(work: () => Promise<unknown>): Promise<() => void> {
    const endMoment = this.beginMoment();
    await work();
    const moment = endMoment();
    return () => this.returnTo(moment, this.beginMoment()());
  }

  /** Returns the function that ends the time within which a copy is taken. */
  beginMoment(): () => Moment {
    const [present, absent] = [[...this.acknowledged], [...this.revoked]];
    return () => ({ present, absent, firstLater: this.next });
  }

  /** Expects the rows of `target` again. Within the moment `replaced`, its copy has been restored. */
  returnTo(target: Moment, replaced: Moment): void {
    const between = [...replaced.present, ...replaced.absent]
      .filter((row) => row >= target.firstLater);
    const since = this.acknowledged.filter((row) => row >= replaced.firstLater);
    this.revoked = [...target.absent, ...between];
    this.acknowledged = [...target.present, ...since];
  }

  /** Asks the service for the rows that it has. */
  list(): Promise<Reply> {
    return this.#takeTurn(() => this.#side.ask(FACTS[this.#side.service].list));
  }

  /** nginx breaks a listing off if an upload's temporary file vanishes from it, so the two take turns. */
  #takeTurn(request: () => Promise<Reply>): Promise<Reply> {
    if (this.#side.service !== "nginx") return request();
    const reply = this.#lastTurn.then(request);
    this.#lastTurn = reply.catch(() => {});
    return reply;
  }

  async #write(): Promise<void> {
    const { service } = this.#side;
    // A reload of nginx closes idle connections, which a browser would not notice.
    const session = service === "nginx" ? undefined : "ledger";
    let since: number | null = null;
    while (this.#isOn) {
      since ??= performance.now();
      const row = this.next++;
      const { isOk, text } = await this.#takeTurn(() =>
        this.#side.ask(FACTS[service].write(row), { session })
      );
      if (isOk) this.acknowledged.push(row);
      else this.#errors.push(this.lastError = text);
      this.#longestGapMs = Math.max(this.#longestGapMs, performance.now() - since);
      if (isOk) since = null;
      await pause(INTERVAL_MS);
    }
  }
}
