/**
 * The lab's network: a namespace with one bridge for each subnet, and a tap device for each
 * interface of a host. In each subnet, this machine has the address 10.77.NIC.254. No route leads
 * out of the namespace.
 *
 * @module
 */
import { must, ran } from "./shell.ts";

export class LabNetwork {
  readonly name: string;
  readonly nics: number;

  constructor(name: string, nics: number) {
    this.name = name;
    this.nics = nics;
  }

  /** The prefix that makes a command run in the lab's network. */
  get prefix(): readonly string[] {
    return ["nsenter", `--net=/run/netns/${this.name}`, "--"];
  }

  /** A host's address in a subnet. */
  address(host: string, nic: number): string {
    return `10.77.${nic}.${host.slice(1)}`;
  }

  /** This machine's own address in a subnet. */
  outside(nic: number): string {
    return `10.77.${nic}.254`;
  }

  async build(): Promise<void> {
    await must("ip", "netns", "add", this.name);
    await this.#must("ip", "link", "set", "lo", "up");
    for (let nic = 0; nic < this.nics; nic++) {
      await this.#must("ip", "link", "add", `br${nic}`, "type", "bridge");
      await this.#must("ip", "link", "set", `br${nic}`, "up");
      await this.#must("ip", "addr", "add", `${this.outside(nic)}/24`, "dev", `br${nic}`);
    }
    await this.#must(
      "nft",
      "add table bridge lab; add chain bridge lab cut { type filter hook forward priority 0; }",
    );
  }

  /** Adds a host's tap devices and connects them to the bridges. */
  async addHost(host: string): Promise<void> {
    for (let nic = 0; nic < this.nics; nic++) {
      await this.#must("ip", "tuntap", "add", `${host}.${nic}`, "mode", "tap");
      await this.plug(host, nic);
    }
  }

  /**
   * Drops the packets that `from` sends to `to` in one subnet, in that direction only; "any" means
   * every host.
   */
  async block(from: string, to: string, nic = 1): Promise<void> {
    const source = from === "any" ? "" : `iifname ${from}.${nic} `;
    const target = to === "any" ? "" : `oifname ${to}.${nic} `;
    if (source + target === "") throw new Error("One of the two must be a host");
    await this.#must("nft", `add rule bridge lab cut ${source}${target}drop`);
  }

  /** Removes all blocks. */
  async unblock(): Promise<void> {
    await this.#must("nft", "flush chain bridge lab cut");
  }

  /** Disconnects an interface of a host, in both directions. */
  async unplug(host: string, nic = 1): Promise<void> {
    await this.#must("ip", "link", "set", `${host}.${nic}`, "nomaster");
  }

  async plug(host: string, nic = 1): Promise<void> {
    await this.#must("ip", "link", "set", `${host}.${nic}`, "master", `br${nic}`, "up");
  }

  async close(): Promise<void> {
    await ran(["ip", "netns", "del", this.name]);
  }

  async #must(...command: readonly string[]): Promise<void> {
    await must(...this.prefix, ...command);
  }
}
