/** Two hosts with systemd and a directory as their witness, and a client's network next to them. */
import { until } from "../../../scripts/lab/shell.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { Namespaces } from "../../support/namespaces.ts";
import { executable } from "../../support/pentad_command.ts";
import { setUp } from "../../support/set_up.ts";
import { type Ran, SystemdHost } from "../../support/systemd_host.ts";
import { build } from "../built.ts";
import { DEBIAN_SERVERS } from "./debian_servers.ts";

const NAMES = ["nodeA", "nodeB"] as const;
/** Only so that a hang ends with a clear message. */
export const LIMIT_S = 300;
export const UNITS = DEBIAN_SERVERS.map(({ unit }) => unit.replace(/@.*/, ""));
const CLIENT = NAMES.length;

/** multi-user.target itself would also run this machine's init scripts. */
const BOOT = "systemctl start $(ls /etc/systemd/system/multi-user.target.wants)";
/** What the packages' scripts do at the installation. These hosts begin without enabled units. */
const INSTALL = `systemctl -q enable ${UNITS.join(" ")}\n${BOOT}`;

/** Two hosts of a cluster, on which Debian's servers run. `at` is 0 or 1. */
export interface Pair {
  readonly names: readonly string[];
  /** Returns an address in their network that no host has. */
  spareAddress(number: number): string;
  /** Runs a script that must succeed; returns its output. */
  on(at: number, script: string): Promise<string>;
  run(at: number, script: string): Promise<Ran>;
  /** Runs a script on a third machine in the same network. */
  onClient(script: string): Promise<Ran>;
  until(at: number, what: string, isSo: (status: StatusDocument) => boolean): Promise<void>;
  powerCut(at: number): Promise<void>;
  boot(at: number): Promise<void>;
}

/** The caller must open and close it. */
class DebianPair implements Pair {
  readonly names = NAMES;
  readonly #given = Deno.makeTempDirSync({ prefix: "pentad-debian-pair-" });
  readonly #disks = Deno.makeTempDirSync({ prefix: "pentad-debian-pair-", dir: "/dev/shm" });
  readonly #hosts: SystemdHost[] = [];
  readonly network: Namespaces;

  constructor(network: Namespaces) {
    this.network = network;
  }

  static async make(): Promise<DebianPair> {
    return new DebianPair(await Namespaces.make(NAMES.length + 1));
  }

  async open(): Promise<void> {
    const given = this.#given;
    Deno.copyFileSync(executable() ?? await build(`${given}/built`), `${given}/pentad`);
    Deno.mkdirSync(`${given}/witness`);
    for (const [at, name] of NAMES.entries()) {
      Deno.mkdirSync(`${this.#disks}/${name}`);
      await this.#powerOn(at);
      // These hosts have no watchdog device.
      await this.on(
        at,
        `/given/pentad install --no-start --name ${name} --address ${this.network.address(at)}
        sed -i 's/"auto"/"process"/' /etc/pentad/settings.json
        systemctl -q enable pentad\n${INSTALL}`,
      );
    }
    await this.on(0, "pentad init prod --no-padding");
    await this.on(1, `pentad join --ticket ${await this.on(0, "pentad join ticket new")}`);
    await this.until(0, "both vote", ({ nodes }) => {
      return nodes.filter(({ role, state }) => role === "voter" && state === "online").length === 2;
    });
    await this.on(0, "pentad storage witness set /given/witness");
  }

  spareAddress(number: number): string {
    return this.network.address(200 + number);
  }

  on(at: number, script: string): Promise<string> {
    return this.#host(at).must("sh", "-ec", script);
  }

  run(at: number, script: string): Promise<Ran> {
    return this.#host(at).run("sh", "-ec", script);
  }

  async onClient(script: string): Promise<Ran> {
    const [program = "", ...prefix] = this.network.prefix(CLIENT);
    const args = [...prefix, "sh", "-ec", script];
    const { code, stdout, stderr } = await new Deno.Command(program, { args, stdin: "null" })
      .output();
    const decoder = new TextDecoder();
    return { code, out: decoder.decode(stdout).trim(), err: decoder.decode(stderr) };
  }

  async until(at: number, what: string, isSo: (status: StatusDocument) => boolean): Promise<void> {
    await until(what, LIMIT_S, async () => {
      const { out } = await this.run(at, "sleep 1; pentad status --json");
      return out.startsWith("{") && "nodes" in JSON.parse(out) && isSo(JSON.parse(out));
    });
  }

  /** The network namespace outlives the host, and would keep answering for its addresses. */
  async powerCut(at: number): Promise<void> {
    await this.network.plug(at, false);
    await this.#host(at).close();
  }

  async boot(at: number): Promise<void> {
    await this.#powerOn(at);
    await this.network.plug(at, true);
    await this.on(at, BOOT);
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#hosts.map((host) => host.close()));
    await this.network.close();
    for (const folder of [this.#given, this.#disks]) Deno.removeSync(folder, { recursive: true });
  }

  async #powerOn(at: number): Promise<void> {
    const disk = `${this.#disks}/${NAMES[at]}`;
    const network = this.network.prefix(at);
    this.#hosts[at] = await SystemdHost.make({ given: this.#given, disk, network });
  }

  #host(at: number): SystemdHost {
    const host = this.#hosts[at];
    if (host === undefined) throw new Error(`There is no host ${at}`);
    return host;
  }
}

/** Runs `work` on a new pair, and prints the state of both hosts if it fails. */
export async function withDebianPair(work: (pair: Pair) => Promise<void>): Promise<void> {
  const pair = await DebianPair.make();
  try {
    await setUp(() => pair.open());
    await work(pair);
  } catch (error) {
    const report =
      "pentad status; pentad database list; journalctl -n 60; tail /run/pentad/databases/*";
    for (const at of NAMES.keys()) {
      console.log((await pair.run(at, `set +e; ${report}`).catch(() => null))?.out);
    }
    throw error;
  } finally {
    await pair.close();
  }
}
