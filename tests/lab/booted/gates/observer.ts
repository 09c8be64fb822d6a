/** A client on the lab's bridge that sees each frame of the server and the guest, on each host's port. @module */
import { ROUTER } from "../../../../scripts/lab/debian/machines.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";
import { SERVER_ADDRESS } from "./site.ts";

export interface Frame {
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly node: NodeName | undefined;
  /** `macvlan` is the interface that the server has made itself. */
  readonly sender: "server" | "macvlan" | "guest";
  readonly kind: "arp" | "udp" | "tcp" | "ipv6";
  /** The number that the sender found on its disk when it booted, and the last one that it has written. */
  readonly found: number | undefined;
  readonly confirmed: number | undefined;
  /** The server counts the frames that have these numbers. */
  readonly sequence: number | undefined;
}

export class Observer implements AsyncDisposable {
  readonly #site: BootedSite;
  readonly #path: string;
  readonly #process: Deno.ChildProcess;

  private constructor(site: BootedSite, mac: string) {
    this.#site = site;
    this.#path = Deno.makeTempFileSync({ dir: site.lab.folder, prefix: "frames-" });
    const program = ["python3", `${import.meta.dirname}/observer.py`, SERVER_ADDRESS, ROUTER, mac];
    const command = ["sh", "-c", 'exec "$@" > "$0"', this.#path, ...program];
    const args = ["--pdeathsig=KILL", ...site.lab.network.prefix, ...command];
    this.#process = new Deno.Command("setpriv", { args }).spawn();
  }

  static async start(site: BootedSite): Promise<Observer> {
    const shown = await must(...site.lab.network.prefix, "ip", "-json", "link", "show", "br1");
    return new Observer(site, JSON.parse(shown)[0].address);
  }

  /** Returns the frames since a time, in the order of their arrival. */
  read(since: number): Frame[] {
    const lines = Deno.readTextFileSync(this.#path).split("\n").slice(0, -1);
    return lines.filter((line) => parseInt(line) >= since).map((line) => {
      const [at, port, sender, kind, ...numbers] = line.split(" ");
      const [found, confirmed, sequence] = numbers.map(Number);
      const node = NODE_NAMES.find((name) => port === `${this.#site.host(name).name}.1`);
      return { at: Number(at), node, sender, kind, found, confirmed, sequence } as Frame;
    });
  }

  /** Waits until both the server and the guest confirm writes on this node. */
  async awaitWrites(node: NodeName): Promise<void> {
    const since = Date.now();
    await this.#site.until(`both write on ${node}`, () => {
      const frames = this.read(since).filter((frame) => frame.node === node && frame.confirmed);
      return ["server", "guest"].every((sender) => {
        const own = frames.filter((frame) => frame.sender === sender);
        return own[0]?.confirmed !== own.at(-1)?.confirmed;
      });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill();
    await this.#process.status;
  }
}
