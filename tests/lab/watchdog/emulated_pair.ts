/**
 * A pair with a witness server. The node `guest` is an emulated host with default settings. The node
 * `peer` and the witness run on this machine, in network namespaces.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { BOOT_ID } from "../../../mod/host/witness/machine_mark.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { must, ran, until } from "../../../scripts/lab/shell.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { Namespaces } from "../../support/namespaces.ts";
import { EmulatedHost, SLOW_SECONDS } from "./emulated_host.ts";
import type { BootImage } from "./image.ts";

export const SERVICE = "exec:beacon";
const SLOW_MS = 1000 * SLOW_SECONDS;
/** The places in the network. The guest's address has no namespace. */
const [PEER, WITNESS, GUEST] = [0, 1, 2];

/** What a pair is made of. */
export interface EmulatedPairOptions {
  readonly image: BootImage;
  /** The command that starts pentad on this machine. */
  readonly command: readonly [string, ...string[]];
  readonly chipResets: boolean;
}

/** The caller must close it. */
export class EmulatedPair {
  readonly host: EmulatedHost;
  readonly peer: LocalNode;
  readonly #network: Namespaces;
  readonly #cluster: LocalCluster;
  readonly #command: readonly string[];
  readonly #folder: string;
  #witness: Deno.ChildProcess | null = null;

  private constructor(network: Namespaces, folder: string, options: EmulatedPairOptions) {
    const { image, command, chipResets } = options;
    this.#network = network;
    this.#folder = folder;
    this.#command = command;
    const names = ["peer"];
    this.#cluster = new LocalCluster({ names, disk: false, watchdog: "process", network, command });
    this.peer = this.#cluster.node(PEER);
    this.host = new EmulatedHost({ image, folder, chipResets, prefix: network.switchPrefix });
  }

  /** Switches the emulated host on. */
  static async make(options: EmulatedPairOptions): Promise<EmulatedPair> {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-emulated-" });
    await must("mkfs.ext4", "-q", `${folder}/disk`, "4G");
    const network = await Namespaces.make(2);
    await must(...network.switchPrefix, "ip", "tuntap", "add", "tap0", "mode", "tap");
    await must(...network.switchPrefix, "ip", "link", "set", "tap0", "master", "br0", "up");
    return new EmulatedPair(network, folder, options);
  }

  /** Waits for the guest's boot, and meanwhile founds the cluster, without padding. */
  async boot(): Promise<void> {
    await this.peer.start();
    await this.peer.run("init", "emulated");
    await this.peer.run("heartbeat", "padding", "off");
    await this.host.start();
  }

  /** Gives the guest its address, and settings that hold only its name, its addresses and `more`. */
  async configure(more: Readonly<Record<string, unknown>> = {}): Promise<void> {
    const address = this.#network.address(GUEST);
    const settings = { name: "guest", links: [`${address}:5405`], peer: `${address}:5406` };
    const text = JSON.stringify({ ...settings, ...more });
    await this.host.must(`ip address add ${address}/24 dev eth0`);
    await this.host.must(`echo '${text}' > /etc/pentad/settings.json`);
  }

  /** Installs this build of the image on the guest, and starts its daemon. */
  async startDaemon(build: string): Promise<void> {
    await this.host.must(`ln -sf /opt/${build} /usr/local/bin/pentad`);
    await this.host.must("setsid pentad daemon >> /tmp/daemon.log 2>&1 & daemon=$!");
    await this.host.must("until [ -S /run/pentad/api.sock ]; do sleep 1; done");
  }

  /** Lets the guest join, adds the witness, and starts the service on the guest. */
  async form(): Promise<void> {
    const { peer, host } = this;
    const witnessTicket = await this.#startWitness();
    await host.must(`pentad --wait 200 join --ticket ${await peer.run("join", "ticket", "new")}`);
    await this.until("both vote", ({ nodes }) => {
      return nodes.filter(({ role, state }) => role === "voter" && state === "online").length === 2;
    });
    await peer.run("storage", "witness", "set", witnessTicket);
    await until(
      "the witness votes",
      SLOW_SECONDS,
      async () => (await peer.witness()).votes === true,
    );

    // The folder exists only on this machine, so only a start on the peer leaves the file.
    const command = `/bin/sh -c 'date +%s%3N >> ${this.#folder}/starts; exec sleep 86400'`;
    await peer.run("ha", "add", SERVICE, "--command", command, "--state", "stopped");
    const rule = ["node-affinity", "home", "--resources", SERVICE, "--nodes", "guest"];
    await peer.run("ha", "rules", "add", ...rule);
    await peer.run("--wait", `${SLOW_SECONDS}`, "ha", "set", SERVICE, "--state", "started");
    await this.runsOn("guest");
  }

  /** Waits until the peer's status shows something. */
  until(what: string, wanted: (status: StatusDocument) => boolean): Promise<StatusDocument> {
    return this.peer.until(what, wanted, SLOW_MS);
  }

  async runsOn(name: string): Promise<void> {
    await this.until(`the service runs on ${name}`, ({ resources }) => {
      return resources.some(({ state, node }) => state === "started" && node === name);
    });
  }

  /** When the service has started on the peer, in milliseconds since 1970. */
  startsOnPeer(): number[] {
    const path = `${this.#folder}/starts`;
    return existsSync(path) ? (Deno.readTextFileSync(path).match(/\d+/g) ?? []).map(Number) : [];
  }

  /** The guest's own status. */
  async guestStatus(): Promise<StatusDocument> {
    return JSON.parse((await this.host.run("pentad status --json")).out);
  }

  async close(): Promise<void> {
    await this.host.close();
    this.#witness?.kill("SIGKILL");
    await this.#witness?.status;
    await this.#cluster.close();
    await this.#network.close();
    await Deno.remove(this.#folder, { recursive: true });
  }

  /** Returns a ticket. A witness must be another machine, so it gets a boot ID of its own. */
  async #startWitness(): Promise<string> {
    const state = ["--state", `${this.#folder}/witness`];
    const address = `${this.#network.address(WITNESS)}:5407`;
    const id = `${this.#folder}/boot_id`;
    Deno.writeTextFileSync(id, `${crypto.randomUUID()}\n`);
    const [program = "", ...args] = [
      ...this.#network.prefix(WITNESS),
      ...["unshare", "--mount", "sh", "-c", `mount --bind "$0" ${BOOT_ID} && exec "$@"`, id],
      ...[...this.#command, "witness", "serve", "--listen", address, ...state],
    ];
    this.#witness = new Deno.Command(program, { args, stdin: "null", stderr: "null" }).spawn();

    let ticket = "";
    await until("the witness gives a ticket", SLOW_SECONDS, async () => {
      const { out } = await ran([
        ...this.#command,
        "witness",
        "ticket",
        "--address",
        address,
        ...state,
      ]);
      ticket = out.trim();
      return ticket !== "";
    });
    return ticket;
  }
}
