/** Two hosts with systemd and a directory as their witness, and a client's network next to them. */
import { until } from "../../../scripts/lab/shell.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { executable } from "../../support/pentad_command.ts";
import { Rack } from "../../support/rack.ts";
import { setUp } from "../../support/set_up.ts";
import type { Ran } from "../../support/systemd_host.ts";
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

class DebianPair implements Pair {
  readonly names = NAMES;
  readonly #rack: Rack;

  constructor(rack: Rack) {
    this.#rack = rack;
  }

  async open(net?: string): Promise<void> {
    const { given } = this.#rack;
    Deno.copyFileSync(executable() ?? await build(`${given}/built`), `${given}/pentad`);
    Deno.mkdirSync(`${given}/witness`);
    for (const [at, name] of NAMES.entries()) {
      await this.#rack.boot(name);
      const address = net === undefined ? this.#rack.address(name) : `${net}.${at + 1}`;
      if (net !== undefined) await this.on(at, `ip address add ${address}/24 dev eth0`);
      // These hosts have no watchdog device.
      await this.on(
        at,
        `/given/pentad install --no-start --name ${name} --address ${address}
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
    return this.#rack.spareAddress(number);
  }

  on(at: number, script: string): Promise<string> {
    return this.#rack.host(findName(at)).must("sh", "-ec", script);
  }

  run(at: number, script: string): Promise<Ran> {
    return this.#rack.host(findName(at)).run("sh", "-ec", script);
  }

  async onClient(script: string): Promise<Ran> {
    const [program = "", ...prefix] = this.#rack.network.prefix(CLIENT);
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

  /** It flushes first, because the tests edit files just before. The twin loses unflushed writes. */
  async powerCut(at: number): Promise<void> {
    await this.on(at, "sync -f /");
    await this.#rack.cutPower(findName(at));
  }

  async boot(at: number): Promise<void> {
    await this.#rack.boot(findName(at));
    await this.on(at, BOOT);
  }
}

function findName(at: number): string {
  return NAMES[at] ?? `host ${at}`;
}

/**
 * Runs `work` on a new pair, and prints the state of both hosts if it fails. With `net`, the
 * heartbeats use that further /24, which does not outlast a boot.
 */
export async function withDebianPair(
  work: (pair: Pair) => Promise<void>,
  net?: string,
): Promise<void> {
  const rack = await Rack.make({ names: [...NAMES, "client"] });
  const pair = new DebianPair(rack);
  try {
    await setUp(() => pair.open(net));
    await work(pair);
  } catch (error) {
    const report =
      "pentad status; pentad database list; journalctl -n 60; tail /run/pentad/databases/*";
    for (const at of NAMES.keys()) {
      if (!rack.isOn(findName(at))) continue;
      console.log((await pair.run(at, `set +e; ${report}`).catch(() => null))?.out);
    }
    throw error;
  } finally {
    await rack.close();
  }
}
