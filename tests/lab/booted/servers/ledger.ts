/** The client that checks a server's two promises: one holder of its address, and no lost write. @module */
import assert from "node:assert/strict";
import type { Lab } from "../../../../scripts/lab/lab.ts";
import { must, until } from "../../../../scripts/lab/shell.ts";
import { promised } from "../../../support/promised.ts";
import { BEGIN_SECONDS } from "../../forming.ts";

const CLIENT = new URL("../../../twin/servers/client.py", import.meta.url).pathname;

/** Makes the Redis of a machine flush each write before it confirms that. */
export const CONFIGURE_REDIS = `cat >> /etc/redis/redis.conf <<END
bind 0.0.0.0
protected-mode no
appendonly yes
appendfsync always
save ""
END`;

/** It writes and asks ten times a second, until it is disposed of. */
export class Ledger implements AsyncDisposable {
  readonly #lab: Lab;
  readonly #address: string;
  readonly #folder: string;
  readonly #client: Deno.ChildProcess;

  private constructor(lab: Lab, address: string) {
    this.#lab = lab;
    this.#address = address;
    this.#folder = Deno.makeTempDirSync({ dir: lab.folder, prefix: "ledger-" });
    for (const name of ["confirmed", "twice"]) {
      Deno.writeTextFileSync(`${this.#folder}/${name}`, "");
    }

    const command = [...lab.network.prefix, "python3", CLIENT, address, "br1", this.#folder];
    this.#client = new Deno.Command("setpriv", { args: ["--pdeathsig=KILL", ...command] }).spawn();
  }

  static async start(lab: Lab, address: string): Promise<Ledger> {
    // The answers go to MACs that the bridge does not have.
    await must(...lab.network.prefix, "ip", "link", "set", "br1", "promisc", "on");
    return new Ledger(lab, address);
  }

  /** Waits until writes are confirmed again, and checks both promises. Returns a line for the log. */
  async check(): Promise<string> {
    const { length } = this.#read("confirmed");
    await until(
      "the client writes",
      BEGIN_SECONDS,
      () => this.#read("confirmed").length > length + 3,
    );

    const confirmed = this.#read("confirmed").map((line) => line.split(" "));
    const list = ["timeout", "60", "redis-cli", "-h", this.#address, "lrange", "ledger", "0", "-1"];
    const stored = new Set((await must(...this.#lab.network.prefix, ...list)).split("\n"));
    const lost = confirmed.filter(([number = ""]) => !stored.has(number));
    promised(lost.length === 0, `${lost.length} of ${confirmed.length} confirmed writes are lost`);

    const twice = this.#read("twice");
    const holder = confirmed.at(-1)?.[1];
    promised(twice.length === 0, `two machines had the address: ${twice[0]}`);
    assert.notEqual(holder, "unknown", "the client hears who has the address");
    return `${confirmed.length} confirmed writes are there, and only ${holder} has the address`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#client.kill();
    await this.#client.status;
  }

  #read(name: string): string[] {
    return Deno.readTextFileSync(`${this.#folder}/${name}`).split("\n").slice(0, -1);
  }
}
