/** A pair with a witness, a plain server with the same packages and data, and a client. @module */
import assert from "node:assert/strict";
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { programsMissing } from "../../support/skip.ts";
import { type Ran, systemdHostMissing } from "../../support/systemd_host.ts";
import { FACTS, type Service, SERVICES } from "../services/all.ts";
import { Client } from "./client.ts";
import { provideDebianRoot } from "./debian_root.ts";
import { Rack } from "../../support/rack.ts";
import { NEW_IDS, NEW_LOCALE, OLD_ZONE } from "./differences.ts";
import { INSTALL_MAPPER, Mapper } from "./mapper/mapper.ts";
import { Repository, USE_REPOSITORY } from "./repository.ts";
import { INSTALL_DRBD, SharedDisks } from "./shared_disk.ts";

export const NODES = ["nodeA", "nodeB"] as const;
export type Node = typeof NODES[number];
const HOSTS = [...NODES, "plain", "client"];
/** How long a command of an administrator may take on a busy machine. */
export const COMMAND_LIMIT_S = 240;
/** pentad distrusts a node that has gone off this often in this time. */
export const UNSTEADY = { times: 3, withinMs: 620_000 } as const;
/** This folder has a `pentad` that does what each command means on one server. */
export const ONE_SERVER = "/given/one-server";

export interface BedOptions {
  /** These are installed besides the usual ones. */
  readonly packages?: string;
  /** The hosts' files, in place of the usual root with those packages. */
  readonly root?: string;
  /** The files of single hosts, by their names. */
  readonly roots?: Readonly<Record<string, string>>;
  /** The names of further plain servers. */
  readonly moreHosts?: readonly string[];
  readonly disks?: number;
  readonly diskMib?: number;
  /** Gives the hosts a device mapper, without which their disks have no snapshots. */
  readonly hasMapper?: boolean;
  readonly hostDiskGib?: number;
  /** Returns shell lines that run on a host before each of its boots. */
  readonly prepareBoot?: (host: string, rack: Rack) => string;
  readonly isRouted?: boolean;
  /** In what the second node differs from the first; by default in nothing. */
  readonly differences?: readonly ("zone" | "locale" | "ids")[];
}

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
  readonly repository: Repository;
  /** True while a fault lasts that leaves both nodes on. */
  isTroubled = false;
  /** When each node has gone off. */
  readonly #outages: Record<Node, number[]> = { nodeA: [], nodeB: [] };
  /** What configuration management has run on every host, and so runs on a new one. */
  readonly provisioning: string[] = [];
  readonly #disk: SharedDisks;
  readonly #root: string;
  readonly #options: BedOptions;
  readonly #transcript: string[] = [];
  readonly #lastActive = new Map<Service, Node>();
  #client: Client | null = null;
  #mapper: Mapper | null = null;
  #turn: Promise<unknown> = Promise.resolve();

  private constructor(rack: Rack, root: string, options: BedOptions) {
    this.rack = rack;
    this.repository = new Repository(rack);
    this.#disk = new SharedDisks(rack, options.disks ?? 1, options.diskMib);
    this.#root = root;
    this.#options = options;
  }

  static async make(options: BedOptions = {}): Promise<Bed> {
    const { packages, isRouted = false, hostDiskGib: diskGib } = options;
    const root = options.root ?? await provideDebianRoot(packages);
    const names = [...HOSTS, ...options.moreHosts ?? []];
    return new Bed(await Rack.make({ names, root, isRouted, diskGib }), root, options);
  }

  get liveNodes(): Node[] {
    return NODES.filter((node) => this.rack.isOn(node));
  }

  get isHealthy(): boolean {
    return !this.isTroubled && this.liveNodes.length === NODES.length;
  }

  isUnsteady(node: Node): boolean {
    const since = this.#outages[node].at(-UNSTEADY.times) ?? -Infinity;
    return performance.now() - since < UNSTEADY.withinMs;
  }

  get client(): Client {
    return this.#client ??= new Client(this.rack.host("client"));
  }

  get hasMapper(): boolean {
    return this.#options.hasMapper === true;
  }

  get mapper(): Mapper {
    return this.#mapper ?? assert.fail("This bed needs the option hasMapper");
  }

  /** Forms the cluster from the package `deb`. The services run, but are not protected yet. */
  async open(deb: string, services: readonly Service[]): Promise<void> {
    const { rack } = this;
    await this.#disk.open();
    if (this.hasMapper) {
      this.#disk.letGrow();
      this.#mapper = await Mapper.start(rack);
    }
    this.givePackage(deb);
    await finishAll([...HOSTS, ...this.#options.moreHosts ?? []].map(async (host) => {
      await this.boot(host, this.#scriptDifferences(host === "nodeB"));
      if (host === "client") return await this.#installWitness();
      for (const service of services) {
        const { seed, units: [unit] } = FACTS[service];
        await rack.must(host, host === "nodeB" ? `systemctl start ${unit}` : seed);
        await rack.must(host, `systemctl -q --no-reload add-wants multi-user.target ${unit}`);
      }
      if (NODES.some((node) => node === host)) await this.#installNode(host);
    }));
    await this.formCluster();
  }

  /** Makes a cluster of two nodes that have only the package. */
  async formCluster(): Promise<void> {
    const { rack } = this;
    await rack.must(
      "client",
      `cd /root/package/usr/bin; ./pentad witness ticket --address ${
        rack.address("client")
      } > /given/witness`,
    );
    await rack.must("nodeA", "pentad init prod; pentad join ticket new > /given/join");
    await rack.must("nodeB", "pentad join --ticket - < /given/join");
    await until("both nodes vote", COMMAND_LIMIT_S, async () => {
      const nodes = (await this.readStatus("nodeA"))?.nodes ?? [];
      return nodes.filter(({ role, state }) => role === "voter" && state === "online").length === 2;
    });
    await rack.must("nodeA", "pentad storage witness set - < /given/witness");
    for (const node of NODES) await rack.must(node, "sync -f /");
  }

  /** Gives each side a file server at /mnt/backup, and all servers the repository. */
  async openServers(): Promise<void> {
    this.repository.open(this.#root);
    Deno.copyFileSync(
      new URL("one_server.sh", import.meta.url),
      `${this.rack.given}/one_server.sh`,
    );
    await this.rack.must(
      "plain",
      `install -D /given/one_server.sh ${ONE_SERVER}/pentad; ln -s ${ONE_SERVER}/pentad /usr/bin/
      mkdir /mnt/backup /given/backup; ${USE_REPOSITORY}`,
    );

    const script = `ln -s /given/backup /mnt/; ${USE_REPOSITORY}`;
    this.provisioning.push(script);
    await finishAll(NODES.map((node) => this.shell(node, script)));
  }

  /** Runs a script, and keeps its output for the evidence. */
  async run(host: string, script: string, limitS = COMMAND_LIMIT_S): Promise<Ran> {
    const readClock = () => new Date().toISOString().slice(11, 21);
    const head = `${readClock()} ${host}# ${script}`;
    const at = this.#transcript.push(head) - 1;
    const ran = await this.rack.run(host, script, limitS);
    const said = `${ran.err.slice(-4000)}${ran.out.slice(-4000)}`;
    this.#transcript[at] = `${head}\n${said}\n[exit ${ran.code} at ${readClock()}]`;
    return ran;
  }

  /** Runs a script that must succeed, and flushes. Returns both of its outputs. */
  async shell(host: string, script: string): Promise<string> {
    const { code, out } = await this.run(host, `exec 2>&1\n${script}\nsync -f /`);
    if (code !== 0) throw new Error(`${host}# ${script}\nexit ${code}: ${out}`);
    return out;
  }

  /** Waits for the earlier callers, because pentad changes one service at a time. */
  inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => {});
    return result;
  }

  /** Shows a package to all hosts, as /given/pentad.deb. */
  givePackage(deb: string): void {
    Deno.copyFileSync(deb, `${this.rack.given}/pentad.deb`);
  }

  /** The address that moves with a protected service. */
  address(service: Service): string {
    return this.rack.spareAddress(SERVICES.indexOf(service));
  }

  boot(host: string, prepare = ""): Promise<void> {
    return this.rack.boot(
      host,
      `${this.#disk.attachment}
      ${this.hasMapper ? INSTALL_MAPPER : ""}
      ${this.#options.prepareBoot?.(host, this.rack) ?? ""}
      ${prepare}
      mkdir -p /var/log/journal; mount --make-rshared /; target=multi-user.target`,
      this.#options.roots?.[host],
    );
  }

  async cutPower(node: Node): Promise<void> {
    this.#outages[node].push(performance.now());
    this.rack.host(node).freeze();
    await this.#mapper?.cutPower(node);
    await this.rack.cutPower(node, this.#disk.mounts);
    await this.#disk.release(node);
  }

  /** Puts a new machine in the place of a node that is off. It has the packages, but is no member. */
  async renew(node: Node): Promise<void> {
    await this.rack.wipe(node);
    await this.boot(node, this.#scriptDifferences(true));
    for (const script of this.provisioning) await this.shell(node, script);
    await this.#installNode(node);
  }

  /** Destroys both nodes with all their data, and the witness. New machines form a new cluster. */
  async replaceCluster(): Promise<void> {
    for (const node of this.liveNodes) await this.cutPower(node);
    await this.#disk.erase();
    await this.rack.must(
      "client",
      "systemctl stop pentad-witness; rm -r /var/lib/pentad-witness/*",
    );

    await finishAll([this.#installWitness(), ...NODES.map((node) => this.renew(node))]);
    await this.formCluster();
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
    // Most probes call this, so it asks the likely node first, and spares the daemon its advice.
    let active = findPeer(this.#lastActive.get(service) ?? "nodeA");
    await until(`${service} runs on a node`, COMMAND_LIMIT_S / 2, async () => {
      active = among.find((node) => node !== active) ?? active;
      const status = await this.readApi<StatusDocument>(active, "/v1/status");
      return status?.resources.some(({ id, state, node }) =>
        id === FACTS[service].resources[1] && state === "started" && node === active
      ) ?? false;
    });
    this.#lastActive.set(service, active);
    return active;
  }

  /** Waits until `node` calls all services protected, and warns of nothing. */
  async expectQuiet(node: Node): Promise<void> {
    let said: unknown;
    await until("the status is quiet", COMMAND_LIMIT_S, async () => {
      const { protection, advice = [] } = await this.readStatus(node) ?? {};
      said = [protection, advice];
      return protection?.protected === true && advice.every(({ grade }) => grade === "note");
    }).catch((error) => assert.fail(`${error}: ${JSON.stringify(said, null, 1)}`));
  }

  /** Waits for a warning, and returns its remedy. */
  async expectWarning(node: Node, subject: RegExp): Promise<string> {
    let fix: string | undefined;
    await until(`the status warns of ${subject}`, COMMAND_LIMIT_S / 2, async () => {
      const { advice = [] } = await this.readStatus(node) ?? {};
      fix = advice.find(({ grade, what }) => grade !== "note" && subject.test(what))?.fix;
      return fix !== undefined;
    });
    return fix ?? "";
  }

  /** Waits until a script succeeds. */
  async expectTrue(host: string, script: string): Promise<void> {
    await until(`${host}# ${script}`, COMMAND_LIMIT_S / 2, async () => {
      return (await this.rack.run(host, `sleep 0.5; ${script}`, 30)).code === 0;
    });
  }

  async expectAllOn(host: Node): Promise<void> {
    await until(`${host} runs everything`, COMMAND_LIMIT_S, async () => {
      const resources = (await this.readStatus(host))?.resources;
      return resources?.every(({ state, node }) => state === "started" && node === host) ?? false;
    });
  }

  /** Returns the commands since the last call, and the status, events and logs of both nodes. */
  async collectEvidence(lines = 250): Promise<string> {
    const script = `set +e; exec 2>&1; export TZ=UTC; cat /proc/loadavg; pentad status
      pentad operation list; pentad job list; pentad events | grep -Ev 'txn_id=|ack=0x' | tail -n ${lines}
      journalctl -q -n ${4 * lines} -o short-precise | grep -v pam_unix | tail -n ${lines}
      tail -n 60 /run/pentad/databases/*.log /var/log/postgresql/*.log /var/log/redis/*.log \\
        /var/log/mysql/*.log /var/log/pentad-update.log`;
    const parts = await Promise.all(NODES.map(async (node) => {
      const text = this.rack.isOn(node) ? (await this.rack.run(node, script, 60)).out : "is off";
      return `===== ${node}\n${text}`;
    }));
    return ["===== commands", ...this.#transcript.splice(0), ...parts].join("\n");
  }

  async close(): Promise<void> {
    await this.#client?.close();
    await this.#mapper?.close();
    await this.rack.close();
    await this.#disk.close();
  }

  /** The option with which a unit is protected although its hosts differ. Databases need none. */
  get zoneWaiver(): string {
    return this.#options.differences?.includes("zone") ? "--waive time-zone" : "";
  }

  #scriptDifferences(isNew: boolean): string {
    const scripts = isNew
      ? { zone: "", locale: NEW_LOCALE, ids: NEW_IDS }
      : { zone: OLD_ZONE, locale: "", ids: "" };
    return (this.#options.differences ?? []).map((each) => scripts[each]).join("\n");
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
      `dpkg -x /given/pentad.deb /root/package; cd /root/package/usr/bin; ./pentad witness install`,
    );
  }
}
