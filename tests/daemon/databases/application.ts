/** A client of one of Debian's database servers. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { pause } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import { LIMIT_S, type Pair } from "./debian_pair.ts";
import { DEBIAN_SERVERS, type DebianServer } from "./debian_servers.ts";

const WRITE_PAUSE_MS = 400;

/** One server's application, which writes numbers and remembers the confirmed ones. */
export class Application {
  readonly confirmed = [0];
  /** The host whose own server it uses; null if it runs elsewhere, and uses the address. */
  local: number | null = 0;
  /** How many followers must have a number before it counts. */
  copies = 0;
  #password = "";
  #next = 1;

  constructor(readonly pair: Pair, readonly server: DebianServer) {}

  get address(): string {
    return this.pair.spareAddress(DEBIAN_SERVERS.indexOf(this.server));
  }

  /** Returns the manual's line for this server, with an address of this network. */
  command(block: string): string {
    const line = block.split("\n").find((each) => each.split(" ")[2] === this.server.name);
    return `${line?.replace(/192\.0\.2\.\d+/, this.address)} --yes`;
  }

  /** Gives the server on the first host its data. */
  async install(): Promise<void> {
    await this.pair.on(0, this.server.fill);
    await this.learnPassword(0);
  }

  async learnPassword(at: number): Promise<void> {
    this.#password = await this.pair.on(at, this.server.password);
  }

  async write(): Promise<boolean> {
    const number = this.#next++;
    const isConfirmed = (await this.ask(`number=${number}\n${this.server.write}`)).code === 0;
    if (isConfirmed) this.confirmed.push(number);
    return isConfirmed;
  }

  /** Waits until a write succeeds, and checks that none of the earlier ones is missing. */
  async check(): Promise<void> {
    const { name, read } = this.server;
    await until(`${name} accepts a write`, LIMIT_S, async () => {
      return await this.write() || await pause(WRITE_PAUSE_MS).then(() => false);
    });
    const { code, out, err } = await this.ask(read);
    assert.equal(code, 0, err);
    const kept = new Set(out.split("\n").map(Number));
    const lost = this.confirmed.filter((number) => !kept.has(number));
    promised(lost.length === 0, `${name} has the confirmed records ${lost}`);
  }

  ask(script: string, password = this.#password) {
    const host = this.local === null ? this.address : "127.0.0.1";
    const whole = `host=${host} password=${password} copies=${this.copies}\n${script}`;
    const limited = `exec timeout 20 sh -ec '${whole.replaceAll("'", "'\\''")}'`;
    return this.local === null ? this.pair.onClient(limited) : this.pair.run(this.local, limited);
  }
}

export async function whileWriting(
  applications: readonly Application[],
  work: () => Promise<unknown>,
): Promise<void> {
  let isOver = false;
  const writing = applications.map(async (application) => {
    for (; !isOver; await pause(WRITE_PAUSE_MS)) await application.write();
  });
  await work().finally(() => {
    isOver = true;
    return Promise.all(writing);
  });
}
