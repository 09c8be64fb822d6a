/**
 * The three machines of README's first section, before its first command. Each has systemd, its name,
 * an address in 192.0.2.0/24, and its copy of the package or the executable in root's home.
 *
 * @module
 */
import manifest from "../../../deno.json" with { type: "json" };
import { buildFile, UNPACKING } from "../../../scripts/build/build_file.ts";
import { deb, debName } from "../../../scripts/build/packages/deb.ts";
import { papers } from "../../../scripts/build/papers.ts";
import type { LabHost } from "../../../scripts/lab/host.ts";
import type { Lab } from "../../../scripts/lab/lab.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { SITE } from "./nginx.ts";

/** The names of h1, h2 and h3. */
export const NAMES: readonly string[] = ["nodeA", "nodeB", "witness"];
const ROUTER = "192.0.2.254";
const HOST_KEY = "/etc/ssh/ssh_host_ed25519_key";
/** What a host inherits from this machine, and must not have. */
const INHERITED = [
  "/usr/local/bin/pentad /opt/pentad /etc/pentad /var/lib/pentad /var/cache/pentad",
  "/etc/ssh/ssh_host_* /etc/ssh/ssh_config.d/*",
  // In a container image, this file keeps packages from starting their services.
  "/usr/sbin/policy-rc.d",
  // No mirror can be reached, and indexing packages and manual pages is slow on a lab host.
  "/etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/man-db/auto-update",
].join(" ");

export function findAddress(name: string): string {
  return `192.0.2.${NAMES.indexOf(name) + 1}`;
}

export function findHost(lab: Lab, name: string): LabHost {
  return lab.host(NAMES.indexOf(name) + 1);
}

export async function prepareHosts(lab: Lab): Promise<void> {
  await must(...lab.network.prefix, "ip", "addr", "add", `${ROUTER}/24`, "dev", "br1");
  const [file] = await Promise.all([
    buildPackage(lab.share),
    ...NAMES.map((name) => prepareHost(lab, name)),
  ]);
  const node = `cp /lab/${file} .; systemctl --quiet enable --now nginx`;
  const scripts = [
    `${SITE}\ninstall -m 600 /lab/keys/lab.pub .ssh/authorized_keys; ${node}`,
    `install -m 600 /lab/keys/lab .ssh/id_ed25519; cp /lab/keys/lab.pub .ssh/id_ed25519.pub; ${node}`,
    "cp /lab/built/pentad .",
  ];
  await Promise.all(scripts.map((script, at) => lab.host(at + 1).must(`set -e; ${script}; sync`)));
}

/** Puts the executable and its Debian package into `folder`; returns the package's file name. */
async function buildPackage(folder: string): Promise<string> {
  const parts = {
    version: manifest.version,
    machine: Deno.build.arch,
    program: await Deno.readFile(await buildFile(`${folder}/built/pentad`, { flags: UNPACKING })),
    papers: await papers(),
    licence: manifest.license,
    notices: [],
    seconds: Math.floor(Date.now() / 1000),
  };
  await Deno.writeFile(`${folder}/${debName(parts)}`, deb(parts));
  return debName(parts);
}

/** The lab starts neither udev nor the network's units, so a script does their work at each boot. */
async function prepareHost(lab: Lab, name: string): Promise<void> {
  const address = findAddress(name);
  await findHost(lab, name).must(`set -e; rm -rf ${INHERITED}
ssh-keygen -q -t ed25519 -N "" -f ${HOST_KEY}
cat > /disk/early.sh <<'END'
echo ${name} | tee /etc/hostname > /proc/sys/kernel/hostname
echo '${NAMES.map((each) => `${findAddress(each)} ${each}`).join("\n")}' >> /etc/hosts
ip -4 addr flush dev eth1
ip addr add ${address}/24 dev eth1
ip route add default via ${ROUTER}
modprobe fuse
/usr/sbin/sshd -f /dev/null -h ${HOST_KEY} -o ListenAddress=${address} -o PidFile=none
END
bash -e /disk/early.sh`);
}
