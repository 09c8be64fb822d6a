/** A pair with real systemd and a witness, on which a service is protected as the manual says. @module */
import { UNIT } from "../../../mod/cli/install/places.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { Lab, type LabOptions } from "../../../scripts/lab/lab.ts";
import { type Ran, until } from "../../../scripts/lab/shell.ts";
import { setUp } from "../../support/set_up.ts";
import { BEGIN_SECONDS, formPair, isWhole, serveWitness, useWitness } from "../forming.ts";
import { LabNode } from "../lab_node.ts";

/** Room for the daemon, systemd, a service and a command. */
const MEMORY = "768M";
const DISK_BYTES = 4 * 1024 ** 3;
const PREAMBLE = `set -e; cd /
pentad() { /lab/pentad.sh --wait ${BEGIN_SECONDS} "$@"; }`;

/** Runs under pentad's own unit, whose weights keep the lease alive next to a busy service. */
class UnitNode extends LabNode {
  override async install(options: { local?: boolean }): Promise<void> {
    await super.install(options);
    await this.host.must(`mv /disk/boot.sh /disk/daemon.sh
cat > /etc/systemd/system/pentad.service <<'END'
${UNIT.replace(/^ExecStart=.*/m, "ExecStart=/disk/daemon.sh")}END
printf '%s\\n' '#!/bin/sh' 'systemctl start --no-block pentad' > /disk/boot.sh
chmod +x /disk/boot.sh; systemctl daemon-reload; sync`);
  }
}

export class Site {
  readonly lab: Lab;
  readonly nodes: readonly [LabNode, LabNode];
  readonly #began = performance.now();

  private constructor(lab: Lab) {
    this.lab = lab;
    this.nodes = [new UnitNode(lab, 1), new UnitNode(lab, 2)];
  }

  /**
   * Forms the pair, calls `play`, and removes the lab. With PENTAD_LAB_HOLD, a failure leaves the
   * hosts running until this process is interrupted.
   */
  static async use(
    play: (site: Site) => Promise<void>,
    options: Pick<LabOptions, "memory" | "kernel"> = {},
  ): Promise<void> {
    const lab = await Lab.make({
      hosts: 3,
      memory: MEMORY,
      diskBytes: DISK_BYTES,
      systemd: [1, 2],
      ...options,
    });
    const site = new Site(lab);
    try {
      await setUp(() => site.#form());
      site.tell("the pair is formed");
      await play(site);
    } catch (error) {
      for (const node of site.nodes) console.log(`${node.log()}\n${await node.events()}`);
      if (Deno.env.has("PENTAD_LAB_HOLD")) {
        console.log(error, `\nheld: PENTAD_LAB=${lab.folder} deno task lab shell h1`);
        // A signal listener alone does not keep the process alive.
        const timer = setInterval(() => {}, 60_000);
        await new Promise<void>((resume) => Deno.addSignalListener("SIGINT", resume));
        clearInterval(timer);
      }
      throw error;
    } finally {
      for (const node of site.nodes) node.hangUp();
      await lab.close();
    }
  }

  /** Prints what has been seen, and when. */
  tell(what: string): void {
    console.log(`${((performance.now() - this.#began) / 1000).toFixed(0)} s: ${what}`);
  }

  async #form(): Promise<void> {
    const [first] = this.nodes;
    await serveWitness(this.lab);
    await formPair(this.nodes, { profile: "standard", local: true });
    for (const node of this.nodes) await node.until("the pair is whole", isWhole, BEGIN_SECONDS);
    await useWitness(this.lab, first);
    await first.ask("PUT", "/v1/heartbeat/padding", { padding: false }, BEGIN_SECONDS);
    await this.whole();
  }

  /** Boots a host that is off, and waits until both nodes and the witness vote. */
  async whole(): Promise<void> {
    for (const node of this.nodes) if (node.host.pid() === null) await node.boot();
    for (const node of this.nodes) {
      await node.until("the pair is whole", isWhole, BEGIN_SECONDS);
      await until("the witness counts", BEGIN_SECONDS, async () => {
        return (await node.ask("GET", "/v1/storage/witness")).votes === true;
      });
    }
  }

  /** Makes the calls of `deploy --replace` for h1, which is off. `equip` installs the new machine. */
  async replaceFirst(equip: () => Promise<unknown>): Promise<void> {
    const [first, second] = this.nodes;
    await first.host.erase();
    await first.boot();
    await equip();
    await first.install({ local: true });
    await first.start();
    await first.until("the daemon answers", () => true, BEGIN_SECONDS);
    await this.run(second, `pentad node confirm-dead ${first.name} --yes`);
    await second.ask("POST", `/v1/config-members/${first.name}/replace`, {}, BEGIN_SECONDS);
    const { ticket } = await second.ask("POST", "/v1/join/tickets", {});
    await first.ask("POST", "/v1/join", { ticket }, BEGIN_SECONDS);
    await this.whole();
  }

  /** Runs a script on a host, until one of its commands fails. */
  try({ host }: LabNode, script: string): Promise<Ran> {
    return host.run(`${PREAMBLE}\n${script}`);
  }

  async run(node: LabNode, script: string): Promise<Ran> {
    const result = await this.try(node, script);
    if (result.code === 0) return result;
    throw new Error(`${node.name}: ${script}: exit ${result.code}: ${result.err}${result.out}`);
  }

  /**
   * Checks the resources only once an hour. Each check costs a lab host seconds, and those of a large
   * group would leave it no time for its heartbeats.
   */
  async slowDownMonitors(): Promise<void> {
    const [first] = this.nodes;
    for (const { id } of (await first.mustStatus()).resources) {
      if (!/^(?:ocf|systemd|container):/.test(id)) continue;
      await first.ask("PATCH", `/v1/ha/resources/${id}`, { monitor_interval: 3600 }, BEGIN_SECONDS);
    }
  }

  /** Waits until `node` says that there is a service, and that it survives the loss of any host. */
  async untilProtected(node: LabNode): Promise<void> {
    const isProtected = ({ protection }: StatusDocument) => protection?.protected === true;
    await node.until("the service is protected", isProtected, BEGIN_SECONDS);
  }
}
