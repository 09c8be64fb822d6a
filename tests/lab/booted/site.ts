/**
 * A pair with a witness on machines that boot Debian 13, with pentad's package and default settings.
 * Setting one up takes minutes, so all scenes share it, and a directory may keep it between runs.
 * Only this class switches hosts, so a host that is off without its knowledge has been reset.
 *
 * @module
 */
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import {
  type DebianImage,
  provideImage,
  provideMinimalImage,
} from "../../../scripts/lab/debian/image.ts";
import {
  bootMachines,
  editDisk,
  findHost,
  MACHINE_NAMES,
  type MachineName,
  type MachinesOptions,
} from "../../../scripts/lab/debian/machines.ts";
import type { LabHost } from "../../../scripts/lab/host.ts";
import { Lab } from "../../../scripts/lab/lab.ts";
import { must, until } from "../../../scripts/lab/shell.ts";
import { shellWord } from "../../../mod/base/text/shell_word.ts";
import { writeGuest } from "../../host/guests.ts";
import { buildPackage } from "../../twin/packages.ts";
import { BEGIN_SECONDS, isWhole } from "../forming.ts";
import { LabNode } from "../lab_node.ts";
import { INSTALL_PLAIN_SERVER, SERVICE_NAMES, type ServiceName, SERVICES } from "./services.ts";

export const NODE_NAMES = ["nodeA", "nodeB"] as const;
export type NodeName = typeof NODE_NAMES[number];

const PACKAGES = ["nginx", "postgresql", "qemu-system-x86"];
const INSTALL_PENTAD = "dpkg --force-unsafe-io -i /mnt/pentad.deb";
/** A command that takes this long hangs. */
const COMMAND_SECONDS = 600;

export interface BootedSiteOptions {
  /** The path of pentad's Debian package. */
  readonly deb: string;
  /** The directory that keeps the site. Without one, it ends with this process. */
  readonly folder?: string;
}

interface BareSiteOptions
  extends
    BootedSiteOptions,
    Pick<MachinesOptions, "secondDisk" | "memory">,
    Partial<Pick<MachinesOptions, "files">> {
  /** By default, the minimal one. */
  readonly image?: DebianImage;
  /** These run on the machines' disks before their first boot. */
  readonly scripts?: Readonly<Partial<Record<MachineName, string>>>;
}

export class BootedSite {
  readonly lab: Lab;
  readonly nodes: Readonly<Record<NodeName, LabNode>>;
  readonly #switchedOff: Set<MachineName>;

  private constructor(lab: Lab) {
    this.lab = lab;
    this.nodes = { nodeA: new LabNode(lab, 1), nodeB: new LabNode(lab, 2) };
    this.#switchedOff = new Set(MACHINE_NAMES.filter((name) => this.host(name).pid() === null));
  }

  /** Boots new machines that have the package and the services installed, but no cluster yet. */
  static async make(options: BootedSiteOptions): Promise<BootedSite> {
    const recommended = await must("dpkg-deb", "--field", options.deb, "Recommends");
    const guest = Deno.makeTempFileSync({ prefix: "pentad-guest-" });
    const installs = Object.values(SERVICES).map(({ install }) => install);
    const node = [INSTALL_PENTAD, INSTALL_PLAIN_SERVER, ...installs].join("\n");
    try {
      writeGuest(guest, "counts");
      const lab = await bootMachines({
        ...options,
        image: await provideImage("services", [recommended.trim(), ...PACKAGES]),
        files: { "pentad.deb": options.deb, "guest.raw": guest },
        scripts: {
          nodeA: node,
          nodeB: node,
          witness: `${INSTALL_PENTAD}; systemctl disable nginx pentad`,
        },
      });
      return new BootedSite(lab);
    } finally {
      Deno.removeSync(guest);
    }
  }

  /** Boots new machines that have only the package, in a lab with room for `spares` further ones. */
  static async makeBare(options: BareSiteOptions, spares: number): Promise<BootedSite> {
    const script = (name: MachineName) => `${INSTALL_PENTAD}\n${options.scripts?.[name] ?? ""}`;
    const witness = `${script("witness")}\nsystemctl disable pentad`;
    const lab = await bootMachines({
      ...options,
      spares,
      image: options.image ?? await provideMinimalImage(),
      files: { ...options.files, "pentad.deb": options.deb },
      scripts: { nodeA: script("nodeA"), nodeB: script("nodeB"), witness },
    });
    return new BootedSite(lab);
  }

  /** Returns the site that `folder` keeps; null if there is no such directory. */
  static async open(folder: string): Promise<BootedSite | null> {
    return infoAt(folder) === null ? null : new BootedSite(await Lab.open(folder));
  }

  host(name: MachineName): LabHost {
    return findHost(this.lab, name);
  }

  /** Runs a script on a machine until one of its commands fails, and returns its output. */
  run(name: MachineName, script: string): Promise<string> {
    return this.host(name).must(
      `cd /; exec timeout ${COMMAND_SECONDS} sh -ec ${shellWord(script)}`,
    );
  }

  /** Forms the cluster and protects these services, unless an earlier run has done that. */
  async protect(services: readonly ServiceName[]): Promise<void> {
    await this.cutPower(...this.listResets());
    await this.#restore();
    const { cluster } = await this.nodes.nodeA.until("it answers", () => true, BEGIN_SECONDS);
    if (cluster === null) await this.#form();

    const present = listServices(
      await this.nodes.nodeA.until("it is whole", isWhole, BEGIN_SECONDS),
    );
    for (const service of services.filter((each) => !present.includes(each))) {
      await this.run("nodeA", `${SERVICES[service].protect}\nsync`);
    }
  }

  /** Installs another package while the machines are off, so that no process of the old one remains. */
  async replacePackage(deb: string): Promise<void> {
    await this.cutPower(...MACHINE_NAMES);
    await Deno.copyFile(deb, `${this.lab.share}/pentad.deb`);
    await Promise.all(MACHINE_NAMES.map((name) => editDisk(this.lab, name, INSTALL_PENTAD)));
  }

  async cutPower(...names: readonly MachineName[]): Promise<void> {
    for (const name of names) this.#switchedOff.add(name);
    await Promise.all(names.map((name) => this.host(name).cut()));
  }

  async shutDown(name: MachineName): Promise<void> {
    const host = this.host(name);
    this.#switchedOff.add(name);
    await host.run("systemctl poweroff");
    await until(`${name} shuts down`, 2 * BEGIN_SECONDS, () => {
      if (host.watchdogFired()) throw new Error(`${name} was reset while it shut down`);
      return host.pid() === null;
    });
  }

  async boot(name: MachineName): Promise<void> {
    await (name === "witness" ? this.host(name) : this.nodes[name]).boot();
    this.#switchedOff.delete(name);
  }

  async unplug(...names: readonly MachineName[]): Promise<void> {
    for (const name of names) await this.lab.network.unplug(this.host(name).name);
  }

  async plug(...names: readonly MachineName[]): Promise<void> {
    for (const name of names) await this.lab.network.plug(this.host(name).name);
  }

  /** Cuts a machine off from the others. The clients still reach it. */
  async isolate(name: MachineName): Promise<void> {
    await this.lab.network.block(this.host(name).name, "any");
    await this.lab.network.block("any", this.host(name).name);
  }

  /** Returns the machines that went off by themselves, or whose watchdog has fired. */
  listResets(): readonly MachineName[] {
    return MACHINE_NAMES.filter((name) => !this.#switchedOff.has(name))
      .filter((name) => this.host(name).pid() === null || this.host(name).watchdogFired());
  }

  /** Waits for a condition, and fails at once if a machine is reset meanwhile. */
  until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    return until(what, BEGIN_SECONDS, () => {
      this.#assertNoReset();
      return holds();
    });
  }

  /** Gives all machines power and network again, and returns the status once everything is protected. */
  async heal(): Promise<StatusDocument> {
    await this.#restore();
    const check = () => Promise.resolve(this.#assertNoReset());
    await this.nodes.nodeB.until("everything is protected", isProtected, BEGIN_SECONDS, check);
    return await this.nodes.nodeA.until(
      "everything is protected",
      isProtected,
      BEGIN_SECONDS,
      check,
    );
  }

  /** Closes the connections to the nodes, and leaves the machines running. */
  hangUp(): void {
    for (const node of Object.values(this.nodes)) node.hangUp();
  }

  #assertNoReset(): void {
    const resets = this.listResets();
    if (resets.length > 0) throw new Error(`reset: ${resets.join(", ")}`);
  }

  async #restore(): Promise<void> {
    await this.lab.network.unblock();
    await this.plug(...MACHINE_NAMES);
    await Promise.all([...this.#switchedOff].map((name) => this.boot(name)));
  }

  async #form(): Promise<void> {
    const key = await this.run("nodeA", "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub");
    await this.nodes.nodeB.until("it answers", () => true, BEGIN_SECONDS);
    await this.run("nodeA", "pentad init prod");
    await this.run("nodeB", `pentad join nodeA --fingerprint ${key.split(" ")[1]}`);

    const printed = await this.run("witness", "pentad witness install --ticket; sync");
    const [ticket] = /^pentad-witness-\S+$/m.exec(printed) ?? [];
    await this.run("nodeA", `pentad storage witness set ${ticket}`);
  }
}

/** Returns the site that `keep` has, with the `package` if one is given; or else a new one. */
export async function provideSite(
  { keep, package: given }: { readonly keep?: string; readonly package?: string },
  make: (options: BootedSiteOptions) => Promise<BootedSite>,
): Promise<BootedSite> {
  const kept = keep === undefined ? null : await BootedSite.open(keep);
  if (kept !== null) {
    if (given !== undefined) await kept.replacePackage(given);
    return kept;
  }

  const work = Deno.makeTempDirSync({ prefix: "pentad-scenes-" });
  try {
    const deb = given ?? await buildPackage(work);
    return await make(keep === undefined ? { deb } : { deb, folder: keep });
  } finally {
    Deno.removeSync(work, { recursive: true });
  }
}

/** Returns the services that the cluster manages. */
export function listServices({ resources }: StatusDocument): readonly ServiceName[] {
  return SERVICE_NAMES.filter((name) => resources.some(({ id }) => id === SERVICES[name].resource));
}

/** Returns the node on which a service has started. */
export function findNode({ resources }: StatusDocument, service: ServiceName): NodeName | null {
  const resource = resources.find(({ id }) => id === SERVICES[service].resource);
  return NODE_NAMES.find((name) => resource?.state === "started" && resource.node === name) ?? null;
}

/** Scenes follow each other closely, so a node may rightly count as unsteady, for ten minutes. */
function isProtected(status: StatusDocument): boolean {
  const { protection, resources, disks = [], databases = [] } = status;
  const isUnsteady = protection?.summary.endsWith("keeps losing its lease") === true;
  return isWhole(status) && (protection?.protected === true || isUnsteady) &&
    [...disks, ...databases].every(({ current }) => current.length === NODE_NAMES.length) &&
    resources.every(({ state }) => state === "started") && disks.every(({ work }) => work === null);
}
