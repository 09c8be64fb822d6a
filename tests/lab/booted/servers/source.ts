/**
 * A machine beside the lab's cluster, which becomes a server. It has no interface for the test's
 * commands: like a client, the test reaches whichever of the two has the address.
 *
 * @module
 */
import assert from "node:assert/strict";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { chrootCommand, runWithPrivateMounts } from "../../../../scripts/lab/debian/chroot.ts";
import { type DebianImage, provideMinimalImage } from "../../../../scripts/lab/debian/image.ts";
import { MARK_UPDATED, ROUTER } from "../../../../scripts/lab/debian/machines.ts";
import type { LabHost } from "../../../../scripts/lab/host.ts";
import type { Lab } from "../../../../scripts/lab/lab.ts";
import { must, ran, until } from "../../../../scripts/lab/shell.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { CONFIGURE_REDIS } from "./ledger.ts";

/** The names of h4 and h5. */
export const SOURCE_NAMES = ["office", "depot"] as const;
const FIRST_NUMBER = 4;
/** The installation replaces the empty disk. */
const EMPTY_DISK_BYTES = 16 * 1024 ** 2;

/** A lab host copies a few megabytes a second, so a source loses what it does not need. */
export const DROP_DOCUMENTS =
  "find /usr/share/doc /usr/share/man /usr/share/locale -mindepth 2 -delete";
const DROP_MODULES = `cd /usr/lib/modules; release=$(ls)
modprobe -S $release --show-depends -a macvlan ipv6 | grep -o 'kernel/[^ ]*' > /tmp/kept
find . -name '*.ko*' | grep -vFf /tmp/kept | xargs rm; depmod $release
rm -r /usr/lib/udev/hwdb.* /usr/lib/*/gconv`;

export class Source {
  readonly lab: Lab;
  readonly name: string;
  readonly address: string;
  readonly host: LabHost;

  constructor(lab: Lab, name: typeof SOURCE_NAMES[number]) {
    const number = FIRST_NUMBER + SOURCE_NAMES.indexOf(name);
    this.lab = lab;
    this.name = name;
    this.address = `192.0.2.${number}`;
    this.host = lab.host(number);
  }

  /** Gives it a copy of `disk`, and runs `script` there. `offset` is where its root begins. */
  async install(
    { disk, kernel, offset = 0 }: { disk: string; kernel: readonly string[]; offset?: number },
    script: string,
  ): Promise<void> {
    const { host, name } = this;
    await host.make(EMPTY_DISK_BYTES, kernel);
    await must("cp", "--sparse=always", disk, host.disk);

    const identity = `echo ${name} > /etc/hostname; echo 127.0.0.1 localhost ${name} > /etc/hosts
      echo ${crypto.randomUUID().replaceAll("-", "")} > /etc/machine-id
      cp /mnt/keys/${host.name} /etc/ssh/ssh_host_ed25519_key
      install -Dm 600 /mnt/keys/lab.pub /root/.ssh/authorized_keys`;
    const root = `${host.disk}.mounted`;
    await runWithPrivateMounts([
      ["mount", "--mkdir", "-o", `loop,offset=${offset}`, host.disk, root],
      ["mount", "--bind", this.lab.share, `${root}/mnt`],
      ["unshare", "--net", ...chrootCommand(root, `${identity}\n${script}`)],
      ["umount", "--recursive", root],
    ]);
  }

  /** Makes `ssh root@NAME` work on a node without a prompt, as the manual demands. */
  async admit(node: LabHost): Promise<void> {
    const { name, address } = this;
    const readKey = (file: string) => Deno.readTextFileSync(`${this.lab.share}/keys/${file}`);
    await node.must(`set -e; umask 077; cd /root/.ssh; echo ${address} ${name} >> /etc/hosts
      echo ${shellWord(readKey("lab"))} > ${name}_key
      printf 'Host ${name}\\n IdentityFile ~/.ssh/${name}_key\\n' >> config
      echo ${name} ${shellWord(readKey(`${this.host.name}.pub`))} >> known_hosts; sync`);
  }

  /** Cuts its power if it is on, and switches it on. */
  async reset(): Promise<void> {
    await this.host.cut();
    await must(this.host.switch, "on");
  }

  /** Runs a script at its address, behind its SSH host key, and returns the output. */
  async run(script: string): Promise<string> {
    return (await must(...this.#ssh, `set -e; ${script}`)).trim();
  }

  /** Waits until the one with the address has booted. Fails if it is the other, or has a failed unit. */
  async expectServing(side: "source" | "server"): Promise<void> {
    await until(`${this.name} accepts a login`, BEGIN_SECONDS, async () => {
      return (await ran([...this.#ssh, "true"])).code === 0;
    });

    const found = await this.run(`hostname
      systemctl is-system-running --wait || systemctl --failed --no-legend
      systemd-detect-virt --quiet --private-users && echo server || echo source`);
    assert.equal(found, `${this.name}\nrunning\n${side}`);
  }

  /** ssh keeps the first value of each option. */
  get #ssh(): readonly string[] {
    const { remote } = this.host;
    const options = [`-oHostName=${this.address}`, "-oControlPath=none"];
    return [...remote.toSpliced(remote.indexOf("ssh") + 1, 0, ...options), "--"];
  }
}

/** Installs a small Debian 13 with nginx and Redis. */
export async function installOffice(office: Source): Promise<void> {
  const services =
    `apt-get install -y -o DPkg::Options::=--force-unsafe-io --purge nginx redis-server drbd-utils- systemd-container-
${CONFIGURE_REDIS}`;
  await installSource(office, await provideMinimalImage(), services);
}

/** Runs the script `services` on a copy of the image. Its network is as Debian's installer leaves it. */
export async function installSource(
  source: Source,
  image: DebianImage,
  services: string,
): Promise<void> {
  const script = `cat > /etc/network/interfaces <<END
auto lo
iface lo inet loopback
allow-hotplug vec1
iface vec1 inet static
  address ${source.address}/24
  gateway ${ROUTER}
END
${services}
${DROP_DOCUMENTS}
${DROP_MODULES}
# A distribution's usual kernel has this built in.
echo ipv6 > /etc/modules-load.d/ipv6.conf
${MARK_UPDATED}`;
  await source.install(image, script);
}
