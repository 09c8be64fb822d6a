/**
 * Records which lab host answers for an address. The observer sits on the bridge itself, so it
 * reaches a host that is cut off from all the others.
 *
 * @module
 */
import type { Lab } from "../../../scripts/lab/lab.ts";
import { TextLineStream } from "../../host/lines.ts";
import type { Answer } from "../programs/observer_main.ts";

const PROGRAM = new URL("../programs/observer_main.ts", import.meta.url).pathname;

/** A period in which only one host answered. Times in milliseconds since 1970. */
export interface Turn {
  readonly host: string;
  readonly from: number;
  to: number;
}

/** See the module's documentation. The caller must stop it. */
export class Observer {
  readonly #turns = new Map<string, Turn[]>();
  readonly #child: Deno.ChildProcess;
  readonly #reading: Promise<void>;

  constructor(lab: Lab, addresses: readonly string[]) {
    const pairs = addresses.map((each) =>
      `${each}=${each.includes(":") ? "fe80::fe" : lab.network.outside(1)}`
    );
    const [program = "", ...prefix] = lab.network.prefix;
    const args = [...prefix, Deno.execPath(), "run", "-A", "--no-check", PROGRAM, "br1", ...pairs];
    this.#child = new Deno.Command(program, { args, stdin: "null", stdout: "piped" }).spawn();
    this.#reading = this.#read();
  }

  /** The turns that have lasted beyond `since`. Two hosts that answer at once take many. */
  turns(address: string, since: number): readonly Turn[] {
    return this.#turns.get(address)?.filter(({ to }) => to >= since) ?? [];
  }

  async end(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.status;
    await this.#reading;
  }

  async #read(): Promise<void> {
    const lines = this.#child.stdout.pipeThrough(new TextDecoderStream())
      .pipeThrough(new TextLineStream());
    for await (const line of lines) {
      const { address, mac, at } = JSON.parse(line) as Answer;
      // A lab host's MAC address ends in the host's number.
      const host = `h${Number.parseInt(mac.slice(-2), 16)}`;
      const turns = this.#turns.get(address) ?? [];
      this.#turns.set(address, turns);
      const last = turns.at(-1);
      if (last?.host === host) last.to = at;
      else turns.push({ host, from: at, to: at });
    }
  }
}
