/**
 * The three machines of README's first section, each of which boots its own Debian 13 disk. No script of
 * the lab takes part in a boot: systemd, udev and ifupdown do what they do on any server.
 *
 * @module
 */
import { dirname } from "node:path";
import type { LabHost } from "../host.ts";
import { Lab } from "../lab.ts";
import { must } from "../shell.ts";
import { chrootCommand, runWithPrivateMounts } from "./chroot.ts";
import type { DebianImage } from "./image.ts";

/** The host names of h1, h2 and h3. */
export const MACHINE_NAMES = ["nodeA", "nodeB", "witness"] as const;
export type MachineName = typeof MACHINE_NAMES[number];

/** This machine's address in the network under test. */
export const ROUTER = "192.0.2.254";
/** A bridge without a MAC address of its own changes it when a host is unplugged. */
const ROUTER_MAC = "52:54:00:77:01:fe";

/** Spares the first boot the rebuilding of caches, which the packages have built already. */
export const MARK_UPDATED = "/usr/lib/systemd/systemd-update-done";

export interface MachinesOptions {
  readonly image: DebianImage;
  /** The files that the scripts find in /mnt, by their names there. */
  readonly files: Readonly<Record<string, string>>;
  /** What the administrator has done to each disk before its first boot. */
  readonly scripts: Readonly<Record<MachineName, string>>;
  /** The size of an empty second disk for each machine, such as `1G`. */
  readonly secondDisk?: string;
  /** The memory of each machine; by default `1G`. */
  readonly memory?: string;
  /** The number of further hosts, which the caller makes. */
  readonly spares?: number;
  /** With a directory, the lab outlives this process. */
  readonly folder?: string;
}

/** Returns a machine's address in the network under test. */
export function findAddress(name: MachineName): string {
  return `192.0.2.${MACHINE_NAMES.indexOf(name) + 1}`;
}

/** Returns the lab host that has this host name. */
export function findHost(lab: Lab, name: MachineName): LabHost {
  return lab.host(MACHINE_NAMES.indexOf(name) + 1);
}

/** Installs and boots the machines. Root on nodeB may log in to the others. */
export function bootMachines(options: MachinesOptions): Promise<Lab> {
  const installDisks = async (lab: Lab) => {
    await must(...lab.network.prefix, "ip", "link", "set", "br1", "address", ROUTER_MAC);
    await must(...lab.network.prefix, "ip", "addr", "add", `${ROUTER}/24`, "dev", "br1");
    for (const [name, path] of Object.entries(options.files)) {
      await Deno.copyFile(path, `${lab.share}/${name}`);
    }
    for (const name of MACHINE_NAMES) {
      await installDisk(lab, name, { ...options, script: options.scripts[name] });
    }
  };
  const { kernel } = options.image;
  const hosts = MACHINE_NAMES.length + (options.spares ?? 0);
  return Lab.make({ memory: "1G", ...options, hosts, kernel, installDisks });
}

/** Runs a script on the disk of a machine that is off, with the lab's shared directory at /mnt. */
export async function editDisk(lab: Lab, name: MachineName, script: string): Promise<void> {
  const host = findHost(lab, name);
  if (host.pid() !== null) throw new Error(`${name} is on`);

  // pentad's package looks for the host's name and address.
  const identity = `hostname ${name}; ip link add vec1 up type veth; ip link set veth0 up
    ip addr add ${findAddress(name)}/24 dev vec1; ip route add default via ${ROUTER}`;
  const root = `${host.disk}.mounted`;
  await runWithPrivateMounts([
    ["mount", "--mkdir", "-o", "loop", host.disk, root],
    ["mount", "--bind", lab.share, `${root}/mnt`],
    ["unshare", "--net", ...chrootCommand(root, `${identity}; cd /root\n${script}`)],
    ["umount", "--recursive", root],
  ]);
}

/** Gives a machine that is off a new disk, and runs a script on it. */
export async function installDisk(
  lab: Lab,
  name: MachineName,
  options: Pick<MachinesOptions, "image" | "secondDisk"> & { readonly script: string },
): Promise<void> {
  if (findHost(lab, name).pid() !== null) throw new Error(`${name} is on`);
  for (const [path, text] of Object.entries(listIdentityFiles(lab, name))) {
    const staged = `${lab.share}/${name}${path}`;
    Deno.mkdirSync(dirname(staged), { recursive: true });
    Deno.writeTextFileSync(staged, text, { mode: text.includes("PRIVATE KEY") ? 0o600 : 0o644 });
  }

  if (options.secondDisk) {
    await must("truncate", "-s", options.secondDisk, findHost(lab, name).secondDisk);
  }
  await must("cp", "--sparse=always", options.image.disk, findHost(lab, name).disk);
  await editDisk(lab, name, `cp -rT /mnt/${name} /\n${options.script}\n${MARK_UPDATED}`);
}

/** Returns the files in which the machines differ, by their paths. */
function listIdentityFiles(lab: Lab, name: MachineName): Record<string, string> {
  const host = findHost(lab, name);
  const readKey = (file: string) => Deno.readTextFileSync(`${lab.share}/keys/${file}`);
  const neighbours = MACHINE_NAMES.map((each) => `${findAddress(each)} ${each}\n`).join("");
  const files: Record<string, string> = {
    "/etc/hostname": `${name}\n`,
    "/etc/hosts": `127.0.0.1 localhost\n${neighbours}`,
    "/etc/machine-id": `${crypto.randomUUID().replaceAll("-", "")}\n`,
    "/etc/network/interfaces": `auto lo
iface lo inet loopback
auto vec0 vec1
iface vec0 inet static
  address ${lab.network.address(host.name, 0)}/24
iface vec1 inet static
  address ${findAddress(name)}/24
  gateway ${ROUTER}
`,
    "/etc/ssh/ssh_host_ed25519_key": readKey(host.name),
    "/etc/ssh/ssh_host_ed25519_key.pub": readKey(`${host.name}.pub`),
    "/root/.ssh/authorized_keys": readKey("lab.pub"),
  };
  if (name === "nodeB") {
    files["/root/.ssh/id_ed25519"] = readKey("lab");
    files["/root/.ssh/id_ed25519.pub"] = readKey("lab.pub");
  }
  return files;
}
