/** A pair with a witness, a plain server with the same packages and data, and a client. @module */
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { FACTS, type Service, SERVICES } from "../services.ts";
import { Client } from "./client.ts";
import { provideDebianRoot } from "./debian_root.ts";
import { Rack } from "../../support/rack.ts";
import { INSTALL_DRBD, SharedDisks } from "./shared_disk.ts";

export const NODES = ["nodeA", "nodeB"] as const;
export type Node = typeof NODES[number];
const HOSTS = [...NODES, "plain", "client"];
/** How long a command of an administrator may take on a busy machine. */
export const COMMAND_LIMIT_S = 240;

/** Says what this machine lacks for a bed; null if nothing. */
export async function findMissing(): Promise<string | null> {
  return await namespacesMissing() ?? programsMissing("debootstrap", "mkfs.ext4", "perl") ??
    (infoAt("/dev/loop-control") === null ? "no loop devices" : await systemdHostMissing());
}

export function findPeer(node: Node): Node {
  return node === "nodeA" ? "nodeB" : "nodeA";
}

/** Like `Promise.all`, but nothing is still running when it throws. */
export async function finishAll(works: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(works);
  await Promise.all(works);
}

/** The caller must open and close it. */
export class Bed {
  readonly rack: Rack;
  readonly #disk: SharedDisks;
  #client: Client | null = null;

  private constructor(rack: Rack, disks: number) {
    this.rack = rack;
    this.#disk = new SharedDisks(rack, disks);
  }

  /** `packages` are installed besides the usual ones. */
  static async make({ packages = "", disks = 1, isRouted = false } = {}): Promise<Bed> {
    return new Bed(
      await Rack.make({ names: HOSTS, root: await provideDebianRoot(packages), isRouted }),
      disks,
    );
  }

  get client(): Client {
    return this.#client ??= new Client(this.rack.host("client"));
  }

  /** Forms the cluster from the package `deb`. The services run, but are not protected yet. */
  async open(deb: string, services: readonly Service[]): Promise<void> {
    const { rack } = this;
    await this.#disk.open();
    this.givePackage(deb);
    await finishAll(HOSTS.map(async (host) => {
      await this.boot(host);
      if (host === "client") return await this.#installWitness();
      for (const service of services) {
        const { seed, units: [unit] } = FACTS[service];
        await rack.must(host, host === "nodeB" ? `systemctl start ${unit}` : seed);
        await rack.must(host, `systemctl -q --no-reload add-wants multi-user.target ${unit}`);
      }
      if (host !== "plain") await this.#installNode(host);
    }));
    await rack.must("nodeA", "pentad init prod; pentad join ticket new > /given/join");
    await rack.must("nodeB", "pentad join --ticket - < /given/join");
    await until("both nodes vote", COMMAND_LIMIT_S, async () => {
      const nodes = (await this.readStatus("nodeA"))?.nodes ?? [];
      return nodes.filter(({ role, state }) => role === "voter" && state === "online").length === 2;
    });
    await rack.must("nodeA", "pentad storage witness set - < /given/witness");
    for (const node of NODES) await rack.must(node, "sync -f /");
  }

  /** Shows a package to all hosts, as /given/pentad.deb. */
  givePackage(deb: string): void {
    Deno.copyFileSync(deb, `${this.rack.given}/pentad.deb`);
  }

  /** The address that moves with a protected service. */
  address(service: Service): string {
    return this.rack.spareAddress(SERVICES.indexOf(service));
  }

  boot(host: string): Promise<void> {
    return this.rack.boot(
      host,
      `${this.#disk.attachment}
      mkdir -p /var/log/journal; mount --make-rshared /; target=multi-user.target`,
    );
  }

  async cutPower(node: Node): Promise<void> {
    await this.rack.cutPower(node, this.#disk.mounts);
    await this.#disk.release(node);
  }

  /** Puts a new machine in the place of a node that is off. It has the packages, but is no member. */
  async renew(node: Node): Promise<void> {
    await this.rack.wipe(node);
    await this.boot(node);
    await this.#installNode(node);
  }

  /** The first half of a reboot. Returns false if it hung, and the power had to be cut. */
  async shutDown(node: Node): Promise<boolean> {
    const late = Promise.withResolvers<boolean>();
    const timer = setTimeout(() => late.resolve(false), COMMAND_LIMIT_S * 1000);
    const ended = this.rack.host(node).shutDown("reboot").then(() => true);
    const hasEnded = await Promise.race([ended, late.promise]);
    clearTimeout(timer);
    await this.cutPower(node);
    return hasEnded;
  }

  /** What `pentad status` shows on a node; null if its daemon does not answer. */
  readStatus(node: Node): Promise<StatusDocument | null> {
    return this.readApi(node, "/v1/status?advice=true");
  }

  async readApi<Answer>(node: Node, route: string): Promise<Answer | null> {
    if (!this.rack.isOn(node)) return null;
    const path = this.rack.host(node).resolvePath("/run/pentad/api.sock");
    try {
      using client = Deno.createHttpClient({ proxy: { transport: "unix", path } });
      const signal = AbortSignal.timeout(20_000);
      const response = await fetch(`http://localhost${route}`, { client, signal });
      const answer = await response.json() as Answer;
      return response.ok ? answer : null;
    } catch {
      return null;
    }
  }

  /** Returns the node on which a protected service runs. */
  async findActive(service: Service, among: readonly Node[] = NODES): Promise<Node> {
    let active: Node = "nodeA";
    await until(`${service} runs on a node`, COMMAND_LIMIT_S / 2, async () => {
      active = among.find((node) => node !== active) ?? active;
      return (await this.readStatus(active))?.resources.some(({ id, state, node }) =>
        id === FACTS[service].resources[1] && state === "started" && node === active
      ) ?? false;
    });
    return active;
  }

  /** The status, events and logs of both nodes. */
  async collectEvidence(): Promise<string> {
    const script = `set +e; exec 2>&1; pentad status; pentad events | tail -n 80
      journalctl -q -n 250 -o short-precise
      tail -n 40 /run/pentad/databases/*.log /var/log/postgresql/*.log /var/log/redis/*.log`;
    const parts = await Promise.all(NODES.map(async (node) => {
      const text = this.rack.isOn(node) ? (await this.rack.run(node, script, 60)).out : "is off";
      return `===== ${node}\n${text}`;
    }));
    return parts.join("\n");
  }

  async close(): Promise<void> {
    await this.#client?.close();
    await this.rack.close();
    await this.#disk.close();
  }

  /** The settings come first, because these hosts have neither a default route nor a watchdog. */
  async #installNode(name: string): Promise<void> {
    const address = this.rack.address(name);
    const links = [`${address}:5405`];
    const settings = { name, links, peer: `${address}:5406`, watchdog: "process", softdog: false };
    await this.rack.must(
      name,
      `${INSTALL_DRBD}
      echo '${JSON.stringify(settings)}' | install -D -m 600 /dev/stdin /etc/pentad/settings.json
      dpkg -i /given/pentad.deb`,
    );
  }

  async #installWitness(): Promise<void> {
    await this.rack.must(
      "client",
      `dpkg -x /given/pentad.deb /root/package; cd /root/package/usr/bin; ./pentad witness install
      ./pentad witness ticket --address ${this.rack.address("client")} > /given/witness`,
    );
  }
}
