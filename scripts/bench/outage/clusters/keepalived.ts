/** keepalived with one address. It has no votes, so the witness of a pair stays idle. @module */
import { FLOATING } from "../addresses.ts";
import type { Host } from "../host.ts";
import type { Site } from "../site.ts";
import { type Cluster, eventually } from "./cluster.ts";

const PATH = "/etc/keepalived.conf";
/** Far apart, so that two backups do not take over at the same moment. */
const PRIORITIES = [200, 150, 100];

export class KeepalivedCluster implements Cluster {
  readonly hasAddress = true;
  readonly cycleMs = 1000;
  readonly #site: Site;
  readonly #lines: readonly string[];

  /** `lines` are added to the VRRP instance. */
  constructor(site: Site, lines: readonly string[]) {
    this.#site = site;
    this.#lines = lines;
  }

  async form(): Promise<void> {
    for (const node of this.#site.nodes) await this.start(node);
  }

  /** With `nopreempt`, a node that returns leaves the address where it is, as in the other products. */
  async start(node: Host): Promise<void> {
    const lines = [
      "state BACKUP",
      "nopreempt",
      "interface eth0",
      "virtual_router_id 7",
      `priority ${PRIORITIES[this.#site.nodes.indexOf(node)]}`,
      ...this.#lines,
      `virtual_ipaddress {\n${FLOATING}/24\n}`,
    ];
    await node.write(PATH, `vrrp_instance front {\n${lines.join("\n")}\n}\n`);
    const starts = () => node.log().split("Entering BACKUP STATE").length;
    const before = starts();
    await node.start("keepalived", "--dont-fork", "--log-console", "--vrrp", "--use-file", PATH);
    await eventually(`${node.name} is a backup`, () => Promise.resolve(starts() > before), 50);
  }

  async serving(): Promise<Host | null> {
    const holders: Host[] = [];
    for (const node of this.#site.nodes) {
      if (await node.run("ip", "address", "show", "to", FLOATING) !== "") holders.push(node);
    }
    return holders.length === 1 ? holders[0] ?? null : null;
  }

  /** A master that stops advertises the priority 0, at which a backup takes over. */
  async move(from: Host): Promise<void> {
    await from.shell(`
      read -r pid </run/keepalived.pid
      kill $pid
      while kill -0 $pid 2>/dev/null; do sleep 0.2; done`);
    await eventually("a backup takes over", () => this.serving());
    await this.start(from);
  }
}
