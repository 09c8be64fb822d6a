/** A client on the lab's network that adds numbers to a set in Redis. @module */
import type { Lab } from "../../../scripts/lab/lab.ts";
import { type Ran, ran, until } from "../../../scripts/lab/shell.ts";
import { pause } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";

const PAUSE_MS = 500;
/** A host that has lost its power never ends a connection. */
const WRITE_SECONDS = 10;
const READ_SECONDS = 60;

export class Orders {
  readonly #lab: Lab;
  readonly #address: string;
  /** The numbers that the follower has acknowledged too. */
  readonly #confirmed: number[] = [];
  #running: Promise<void> | null = null;
  #isStopped = false;

  constructor(lab: Lab, address: string) {
    this.#lab = lab;
    this.#address = address;
  }

  get count(): number {
    return this.#confirmed.length;
  }

  start(): void {
    this.#running ??= this.#addAll();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Waits for `more` confirmed numbers. */
  async goOn(seconds: number, more: number): Promise<void> {
    const wanted = this.count + more;
    await until("the database confirms orders", seconds, () => this.count >= wanted);
  }

  /** Waits until the database accepts a write, which it also does without a follower. */
  async untilWritable(seconds: number): Promise<void> {
    await until("the database accepts a write", seconds, async () => {
      return (await this.#send("SET writable yes", WRITE_SECONDS)).out === "OK\n";
    });
  }

  /** Fails unless the database has every number that was confirmed before this call. */
  async assertWhole(): Promise<void> {
    const confirmed = [...this.#confirmed];
    const { code, out, err } = await this.#send("SMEMBERS orders", READ_SECONDS);
    if (code !== 0) throw new Error(`${this.#address} does not answer: exit ${code}: ${err}`);
    const found = new Set(out.split("\n").map(Number));
    const lost = confirmed.filter((number) => !found.has(number));
    promised(lost.length === 0, `the database has every confirmed order, but lacks ${lost.join()}`);
  }

  async #addAll(): Promise<void> {
    for (let number = 1; !this.#isStopped; number++) {
      const { out } = await this.#send(`SADD orders ${number}\nWAIT 1 5000`, WRITE_SECONDS);
      if (out === "1\n1\n") this.#confirmed.push(number);
      await pause(PAUSE_MS);
    }
  }

  /** Sends lines of commands over one connection, because `WAIT` covers only its own. */
  #send(commands: string, seconds: number): Promise<Ran> {
    const script = `echo "$0" | timeout ${seconds} redis-cli -h ${this.#address}`;
    return ran([...this.#lab.network.prefix, "sh", "-c", script, commands]);
  }
}
