/** Three confined hosts with systemd, an installed pentad and the profile `fast`. @module */
import { until } from "../../lab/shell.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { Namespaces } from "../../../tests/support/namespaces.ts";
import { SystemdHost } from "../../../tests/support/systemd_host.ts";
import type { Confinement } from "./confinement.ts";

export const NODES = ["nodeA", "nodeB", "nodeC"] as const;
/** The nodes that run a process and an address each. The third one runs nothing. */
const SERVING = [0, 1] as const;
const KEEPER_LOG = "/run/pentad/keeper.log";
const SET_UP_SECONDS = 120;
/** Notes each start of a service in the folder that all hosts share. */
const SERVICE = "#!/bin/sh\necho started >> /given/starts\nexec sleep infinity\n";

/** What must not happen. */
export interface Harm {
  /** How often a watchdog has fired. */
  readonly resets: number;
  readonly processRestarts: number;
  readonly addressLosses: number;
}

/** The caller must open and close it. */
export class Site {
  readonly #given: string;
  readonly #hosts: SystemdHost[] = [];
  readonly #monitors: Deno.ChildProcess[] = [];
  #network: Namespaces | null = null;
  #addressChanges = "";

  /** `given` contains the program, as `pentad` and as `next`. */
  constructor(given: string) {
    this.#given = given;
  }

  async open(confinement: Confinement): Promise<void> {
    const network = this.#network = await Namespaces.make(NODES.length);
    for (const [at, name] of NODES.entries()) {
      const disk = `${confinement.disk}/${name}`;
      Deno.mkdirSync(disk);
      const prefix = [...confinement.prefix("nodes", name), ...network.prefix(at)];
      this.#hosts.push(await SystemdHost.make({ given: this.#given, disk, network: prefix }));
      await this.#install(at, network.address(at));
    }
    await this.pentad(0, "init", "soak", "--profile", "fast");
    for (const at of [1, 2]) {
      await this.pentad(at, "join", "--ticket", await this.pentad(0, "join", "ticket", "new"));
    }
    Deno.writeTextFileSync(`${this.#given}/service`, SERVICE, { mode: 0o755 });
    await until("all nodes vote", SET_UP_SECONDS, async () => {
      const { nodes } = await this.#status();
      return nodes.every(({ role, state, armed }) =>
        role === "voter" && state === "online" && armed
      );
    });
    await this.#serve(network);
    Deno.writeTextFileSync(`${this.#given}/starts`, "");
    for (const at of SERVING) this.#watchAddresses(network.prefix(at));
  }

  /**
   * Runs a command as a child of the host's systemd, so that it is confined and its files count
   * against the shared memory. It stands for an administrator, and need not wait like a neighbour.
   */
  pentad(at: number, ...words: readonly string[]): Promise<string> {
    const run = ["systemd-run", "--quiet", "--wait", "--pipe", "--collect", "--nice=-10"];
    return this.#host(at).must(
      ...run,
      "--",
      ...(words[0]?.startsWith("/") ? [] : ["pentad"]),
      ...words,
    );
  }

  async harm(): Promise<Harm> {
    const logs = await Promise.all(this.#hosts.map((host) => host.run("cat", KEEPER_LOG)));
    const starts = Deno.readTextFileSync(`${this.#given}/starts`);
    return {
      resets: logs.map(({ out }) => out).join("\n").match(/(bit|found) daemon/g)?.length ?? 0,
      processRestarts: starts.match(/started/g)?.length ?? 0,
      addressLosses: this.#addressChanges.match(/^Deleted.* inet /gm)?.length ?? 0,
    };
  }

  /** The lines of all hosts' journals that match, each after the name of its host. */
  async logged(pattern: RegExp): Promise<string[]> {
    const logs = await Promise.all(this.#hosts.map((_, at) => this.#journal(at)));
    return logs.flatMap((log, at) =>
      log.split("\n").filter((line) => pattern.test(line)).map((line) => `${NODES[at]} ${line}`)
    );
  }

  /** The IDs of the resources that are not running. */
  async down(): Promise<string[]> {
    const { resources } = await this.#status();
    return resources.filter(({ state }) => state !== "started").map(({ id }) => id);
  }

  async close(): Promise<void> {
    for (const monitor of this.#monitors) monitor.kill("SIGKILL");
    await Promise.all(this.#hosts.map((host) => host.close()));
    await this.#network?.close();
  }

  #host(at: number): SystemdHost {
    const host = this.#hosts[at];
    if (host === undefined) throw new Error(`There is no host ${at}`);
    return host;
  }

  /** The command also prints the status if it has warnings, which change its exit code. */
  async #status(): Promise<StatusDocument> {
    return JSON.parse((await this.#host(2).run("pentad", "status", "--json")).out);
  }

  #journal(at: number): Promise<string> {
    return this.#host(at).must("journalctl", "--no-pager", "--no-hostname", "-u", "pentad");
  }

  /** The keeper stands in for the watchdog device, which would reset the whole machine. */
  async #install(at: number, address: string): Promise<void> {
    const where = ["--name", NODES[at] ?? "", "--address", address];
    await this.pentad(at, "/given/pentad", "install", "--no-start", ...where);
    const host = this.#host(at);
    await host.must("sed", "-i", 's/"auto"/"process"/', "/etc/pentad/settings.json");
    await host.must("systemctl", "enable", "--now", "pentad");
  }

  async #serve(network: Namespaces): Promise<void> {
    const rules = SERVING.map((at) =>
      `node-affinity: on${at}\n\tresources exec:web${at},ip:front${at}\n\tnodes ${NODES[at]}\n`
    );
    const resources = SERVING.flatMap((at) => [
      `exec: web${at}\n\tcommand /given/service\n`,
      `ip: front${at}\n\taddress ${network.address(NODES.length + at)}/24\n`,
    ]);
    await this.#host(0).must("pentad", "config", "set", "ha/rules.cfg", rules.join("\n"));
    await this.#host(0).must("pentad", "config", "set", "ha/resources.cfg", resources.join("\n"));
    await until("all resources run on their nodes", SET_UP_SECONDS, async () => {
      const placed = (await this.#status()).resources.filter(({ id, state, node }) =>
        state === "started" && node === NODES[Number(id.at(-1))]
      );
      return placed.length === resources.length;
    });
  }

  async #watchAddresses([program = "", ...prefix]: readonly string[]): Promise<void> {
    const args = [...prefix, "ip", "-oneline", "monitor", "address"];
    const monitor = new Deno.Command(program, { args, stdin: "null", stdout: "piped" }).spawn();
    this.#monitors.push(monitor);
    for await (const text of monitor.stdout.pipeThrough(new TextDecoderStream())) {
      this.#addressChanges += text;
    }
  }
}
