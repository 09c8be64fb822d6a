/**
 * A test network on this host: each node has its own network namespace, and a bridge in another one
 * joins them. Links are cut by a packet filter (nftables), as on real hosts. Needs root, `ip`,
 * `nsenter` and `nft`.
 *
 * @module
 */

/**
 * Describes the requirements of {@link Namespaces} that this host lacks; null if there are none.
 */
export async function namespacesMissing(): Promise<string | null> {
  if (Deno.uid() !== 0) return "not root";
  for (const [program, ...args] of [["ip", "-V"], ["nsenter", "-V"], ["nft", "-v"]]) {
    if (program === undefined || !await runs(program, args)) return `no ${program}`;
  }
  const probe = `pentad-probe-${Deno.pid}`;
  if (!await runs("ip", ["netns", "add", probe])) return "no network namespaces";
  const filters = await runs("ip", ["netns", "exec", probe, "nft", "add", "table", "inet", "x"]);
  await runs("ip", ["netns", "del", probe]);
  return filters ? null : "the kernel has no nftables";
}

async function runs(program: string, args: readonly string[]): Promise<boolean> {
  try {
    return (await new Deno.Command(program, { args: [...args], stdin: "null" }).output()).success;
  } catch {
    return false;
  }
}

async function must(program: string, ...args: readonly string[]): Promise<void> {
  const { success, stderr } = await new Deno.Command(program, { args: [...args] }).output();
  if (success) return;
  throw new Error(`${program} ${args.join(" ")}: ${new TextDecoder().decode(stderr)}`);
}

/** Network namespaces for `count` nodes. The caller must close it. */
export class Namespaces {
  readonly #mark = `pt${Math.floor(Math.random() * 0xffffff).toString(16)}`;
  readonly #net = `10.${Math.floor(Math.random() * 200) + 20}.${Math.floor(Math.random() * 255)}`;
  readonly #count: number;
  readonly #isRouted: boolean;
  /** The addresses of the nodes that configure their own network, and so have none after `renew`. */
  readonly selfConfigured = new Set<string>();
  /** The gateway of a routed network. */
  readonly router = `${this.#net}.254`;

  private constructor(count: number, isRouted: boolean) {
    this.#isRouted = isRouted;
    this.#count = count;
  }

  /** If `isRouted`, the nodes have /32 addresses, and reach each other only through a router. */
  static async make(count: number, isRouted = false): Promise<Namespaces> {
    const network = new Namespaces(count, isRouted);
    try {
      await network.#build();
    } catch (error) {
      await network.close();
      throw error;
    }
    return network;
  }

  /** Address of a node, by index. */
  address(at: number): string {
    return `${this.#net}.${at + 1}`;
  }

  /** Address of a node's second link, which uses the same network card. */
  second(at: number): string {
    return `${this.#net}.${at + 101}`;
  }

  /** Command prefix that runs a command on the switch, which is also the router. */
  get switchPrefix(): readonly string[] {
    return ["nsenter", `--net=/run/netns/${this.#name("sw")}`];
  }

  /** Command prefix that runs a command on that node. */
  prefix(at: number): readonly string[] {
    return ["nsenter", `--net=/run/netns/${this.#name(at)}`];
  }

  /** Drops all packets from node `from` to node `at`. */
  async deafen(at: number, from: number): Promise<void> {
    await this.#nft(at, `add rule inet pentad in ip saddr ${this.address(from)} drop`);
  }

  /** Drops all packets from node `from` to node `at` on the second link. */
  async deafenSecond(at: number, from: number): Promise<void> {
    await this.#nft(at, `add rule inet pentad in ip saddr ${this.second(from)} drop`);
  }

  /** Drops the packets to that node that an expression of nftables matches. */
  async dropIncoming(at: number, match: string): Promise<void> {
    await this.#nft(at, `add rule inet pentad in ${match} drop`);
  }

  /** Cuts that node off from all others. */
  async isolate(at: number): Promise<void> {
    await this.#nft(at, "add rule inet pentad in iifname eth0 drop");
    await this.#nft(at, "add rule inet pentad out oifname eth0 drop");
  }

  /** Pulls the cable out of that node's network card, or plugs it in again. */
  async plug(at: number, isIn: boolean): Promise<void> {
    await must("ip", "-n", this.#name("sw"), "link", "set", `p${at}`, isIn ? "up" : "down");
  }

  /** Makes that node forget its sockets, added addresses and filter rules, as a boot does. */
  async renew(at: number): Promise<void> {
    await must("ip", "-n", this.#name("sw"), "link", "delete", `p${at}`);
    await must("ip", "netns", "del", this.#name(at));
    await this.#addNode(at);
  }

  /** Drops outgoing datagrams of that node; its TCP connections keep working. */
  async mute(at: number): Promise<void> {
    await this.#nft(at, "add rule inet pentad out oifname eth0 meta l4proto udp drop");
  }

  /**
   * From now on all nodes send jumbo frames, and the switch silently drops every packet above 1500
   * bytes. `heal` does not undo this.
   */
  async mismatchMtu(): Promise<void> {
    const hub = this.#name("sw");
    for (let at = 0; at < this.#count; at++) {
      await must("ip", "-n", hub, "link", "set", `p${at}`, "mtu", "9000");
      const card = ["-n", this.#name(at), "link", "set", "eth0"];
      await must("ip", ...card, "mtu", "9000");
      // One segment per packet: otherwise segmentation offload hands several to the switch as one
      // long packet, which no real cable carries.
      await must("ip", ...card, "gso_max_segs", "1");
    }
    await must("ip", "-n", hub, "link", "set", "br0", "mtu", "9000");
    for (
      const command of [
        "add table bridge pentad",
        "add chain bridge pentad long { type filter hook forward priority 0; }",
        "add rule bridge pentad long meta length > 1500 drop",
      ]
    ) await must("ip", "netns", "exec", hub, "nft", command);
  }

  /** Removes all packet filter rules. */
  async heal(): Promise<void> {
    for (let at = 0; at < this.#count; at++) await this.#nft(at, "flush table inet pentad");
  }

  /** Removes all namespaces; the nodes' processes must have exited. */
  async close(): Promise<void> {
    for (let at = 0; at < this.#count; at++) await runs("ip", ["netns", "del", this.#name(at)]);
    await runs("ip", ["netns", "del", this.#name("sw")]);
  }

  #name(at: number | "sw"): string {
    return `${this.#mark}-${at}`;
  }

  async #build(): Promise<void> {
    const hub = this.#name("sw");
    await must("ip", "netns", "add", hub);
    const inHub = (...args: string[]) => must("ip", "-n", hub, ...args);
    await inHub("link", "add", "br0", "type", "bridge");
    await inHub("link", "set", "br0", "up");
    if (this.#isRouted) {
      await inHub("addr", "add", `${this.router}/24`, "dev", "br0");
      // A bridge otherwise takes the address of one of its ports, which come and go.
      await inHub("link", "set", "br0", "address", "02:00:00:00:00:fe");
      const script = `cd /proc/sys/net/ipv4; echo 1 > ip_forward
        for each in conf/*/send_redirects; do echo 0 > $each; done`;
      await must("ip", "netns", "exec", hub, "sh", "-ec", script);
    }
    for (let at = 0; at < this.#count; at++) await this.#addNode(at);
  }

  async #addNode(at: number): Promise<void> {
    const hub = this.#name("sw");
    const own = this.#name(at);
    await must("ip", "netns", "add", own);
    const pair = ["type", "veth", "peer", "name", `p${at}`, "netns", hub];
    const mac = `02:00:00:00:00:${(at + 1).toString(16).padStart(2, "0")}`;
    await must("ip", "link", "add", "eth0", "address", mac, "netns", own, ...pair);
    await must("ip", "-n", hub, "link", "set", `p${at}`, "master", "br0", "up");
    const ip = (space: string, line: string) => must("ip", "-n", space, ...line.split(" "));
    const isBare = this.selfConfigured.has(this.address(at));
    for (const address of isBare ? [] : [this.address(at), this.second(at)]) {
      await ip(own, `addr add ${address}/${this.#isRouted ? 32 : 24} dev eth0`);
    }
    for (const link of ["eth0", "lo"]) await must("ip", "-n", own, "link", "set", link, "up");
    if (this.#isRouted) {
      await ip(hub, `link set p${at} type bridge_slave isolated on`);
      await ip(own, `route add default via ${this.router} dev eth0 onlink`);
    }
    await this.#nft(at, "add table inet pentad");
    for (const [chain, hook] of [["in", "input"], ["out", "output"]]) {
      const type = `{ type filter hook ${hook} priority 0; }`;
      await this.#nft(at, `add chain inet pentad ${chain} ${type}`);
    }
  }

  async #nft(at: number, command: string): Promise<void> {
    const [program = "", ...rest] = this.prefix(at);
    await must(program, ...rest, "nft", command);
  }
}
