/** Hosts without systemd, and a client that is part of their switch. @module */
import { must } from "../../../lab/shell.ts";
import { CLIENT_ADDRESS, FLOATING, hostAddress, macOf } from "../addresses.ts";
import type { Rig } from "../rig.ts";
import type { Topology } from "../rows.ts";
import { type Executable, Site } from "../site.ts";
import { BareHost } from "./bare_host.ts";

export class BareSite extends Site<BareHost> {
  readonly nodes: readonly [BareHost, BareHost, ...BareHost[]];
  readonly witness: BareHost | null;
  readonly floating = FLOATING;
  readonly rig: Rig;
  readonly #switch: BareHost;

  constructor(rig: Rig, topology: Topology) {
    super();
    const host = (name: string, index: number) =>
      new BareHost(name, hostAddress(index), rig.part(name));
    const pair = [host("nodeA", 0), host("nodeB", 1)] as const;
    this.rig = rig;
    this.#switch = new BareHost("client", CLIENT_ADDRESS, rig.part("client"));
    this.nodes = topology === "pair" ? pair : [...pair, host("nodeC", 2)];
    this.witness = topology === "pair" ? host("witness", 2) : null;
  }

  get client(): readonly string[] {
    return this.#switch.command();
  }

  async open(): Promise<void> {
    await this.#switch.boot();
    await this.#switch.shell(`
      ip link add br0 address ${macOf(CLIENT_ADDRESS)} type bridge
      ip address add ${CLIENT_ADDRESS}/24 dev br0
      ip link set br0 promisc on up`);
    for (const host of this.hosts) await this.powerOn(host);
  }

  async powerOn(host: BareHost): Promise<void> {
    await host.boot();
    const peer = `peer name eth0 address ${macOf(host.address)} netns ${host.pid}`;
    await this.#ip(`link add ${host.port} up master br0 type veth ${peer}`);
    await host.shell(`ip address add ${host.address}/24 dev eth0; ip link set eth0 up`);
    const names = this.hosts.map(({ address, name }) => `${address} ${name}\n`);
    await host.write("/etc/hosts", `127.0.0.1 localhost\n${names.join("")}`);
  }

  /** Unplugs a host first, so that the end of its processes sends no FIN and no RST. */
  async powerCut(host: BareHost): Promise<void> {
    await this.#ip(`link set ${host.port} nomaster`);
    await host.kill();
  }

  shutDown({ name }: BareHost): Promise<void> {
    throw new Error(`${name} has no systemd that could shut it down`);
  }

  providePentad({ file, cache }: Executable): Promise<readonly string[]> {
    return Promise.resolve(["env", `PENTAD_CACHE=${cache}`, file]);
  }

  /** Deletes the files in another process, so that this one goes on timing the other sites. */
  async close(): Promise<void> {
    await Promise.all([this.#switch, ...this.hosts].map((host) => host.kill()));
    await must("find", this.rig.folder, "-mindepth", "1", "-delete");
    this.rig[Symbol.dispose]();
  }

  /** Runs ip(8) in the switch's network, with the machine's process IDs. */
  async #ip(command: string): Promise<void> {
    await must(
      "nsenter",
      "--target",
      String(this.#switch.pid),
      "--net",
      "ip",
      ...command.split(" "),
    );
  }
}
