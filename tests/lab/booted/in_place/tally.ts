/** A service with a volume of its own, on booted hosts that have a second disk. @module */
import assert from "node:assert/strict";
import { RECOMMENDED } from "../../../../scripts/build/packages/deb.ts";
import { provideImage } from "../../../../scripts/lab/debian/image.ts";
import { promised } from "../../../support/promised.ts";
import { printEvidence } from "../evidence.ts";
import {
  BootedSite,
  type BootedSiteOptions,
  NODE_NAMES,
  type NodeName,
  provideSite,
} from "../site.ts";

export const DATA = "/srv/tally";

const INSTALL = `cat > /usr/local/bin/tally <<'END'
${Deno.readTextFileSync(new URL("tally.pl", import.meta.url))}END
chmod +x /usr/local/bin/tally
printf '%s\\n' [Unit] RequiresMountsFor=${DATA} [Service] ExecStart=/usr/local/bin/tally \\
  [Install] WantedBy=multi-user.target > /etc/systemd/system/tally.service`;

/** Removes what an earlier story has left after `unprotect`. */
const CLEAR = `systemctl disable --now tally || :
! mountpoint -q ${DATA} || umount ${DATA}
sed -i /tally/d /etc/fstab; find /etc/systemd/system -name 'srv-tally*' -delete; systemctl daemon-reload
[ ! -e /dev/data ] || vgremove -qf data
[ ! -e ${DATA} ] || chattr -R -i ${DATA}
rm -rf ${DATA}* /etc/tally* /srv/more* /var/lib/pentad-disks/*; : > /var/log/tally.log
for each in $(ls -r /dev/ubdb*); do wipefs -qa --lock $each; udevadm settle; done; sync`;

/** It has the inodes, which no copy would keep. */
const PICTURE = `cd ${DATA}; stat -c '%a %u' .; cat /etc/tally/settings; ls -Ai
find files -type f -exec cksum {} + | sort | sha256sum`;

async function makeSite(options: BootedSiteOptions): Promise<BootedSite> {
  const image = await provideImage("volumes", [...RECOMMENDED, "fdisk", "lvm2", "xfsprogs"]);
  return await BootedSite.makeBare({ ...options, image, secondDisk: "1G" }, 0);
}

/** Forms a pair for `play`. PENTAD_LAB_KEEP names a directory that keeps it for the next run. */
export async function useSite(play: (site: BootedSite) => Promise<void>): Promise<void> {
  const keep = Deno.env.get("PENTAD_LAB_KEEP");
  const site = await provideSite(keep === undefined ? {} : { keep }, makeSite);
  try {
    await site.protect([]);
    await play(site);
  } catch (error) {
    await printEvidence(site);
    throw error;
  } finally {
    site.hangUp();
    if (keep === undefined) await site.lab.close();
  }
}

/** Its verdict rightly distrusts a host that an earlier story has cut, so `heal` has to judge. */
export function scriptProtect(options = ""): string {
  return `pentad protect tally --data ${DATA} --yes ${options} 2>&1 || [ $? = 3 ]`;
}

/** Returns the script that gives nodeA ext4 on a partition of so many sectors, in /etc/fstab. */
export function scriptPartition(sectors: number): string {
  return `echo ,${sectors} | sfdisk -q --lock /dev/ubdb; udevadm settle
    mkfs.ext4 -qF -L tally /dev/ubdb1; udevadm trigger --settle /dev/ubdb1
    echo "UUID=$(blkid -p -o value -s UUID /dev/ubdb1)  ${DATA}  ext4  noatime  0  2" >> /etc/fstab
    systemctl daemon-reload; systemctl start ${DATA}`;
}

export class Tally {
  readonly #site: BootedSite;
  readonly #picture: string;

  private constructor(site: BootedSite, picture: string) {
    this.#site = site;
    this.#picture = picture;
  }

  /** Starts the service on nodeA, with so many files of 64 KiB on the volume that `mount` provides. */
  static async install(site: BootedSite, mount: string, files = 100): Promise<Tally> {
    await Promise.all(NODE_NAMES.map((node) => site.run(node, `${INSTALL}\n${CLEAR}`)));
    await site.run(
      "nodeA",
      `${mount}
      mkdir /etc/tally ${DATA}/files; echo mine > /etc/tally/settings
      cd ${DATA}; chown nobody .; chmod 751 .; head -c 1M /dev/zero > mapped
      head -c ${64 * files}K /dev/urandom | split -a 4 -b 64K - files/
      systemctl -q enable --now tally; sync`,
    );
    return new Tally(site, await site.run("nodeA", PICTURE));
  }

  /** Waits until `node` confirms a number. Every file must have its checksum there. */
  async expectOn(node: NodeName): Promise<void> {
    const site = this.#site;
    const before = (await this.readLog(node)).length;
    await site.until(`${node} counts`, async () => (await this.readLog(node)).length > before);

    const logs = await Promise.all(NODE_NAMES.map((each) => this.readLog(each)));
    const numbers = logs.flat().map(({ number }) => number);
    promised(new Set(numbers).size === numbers.length, "no confirmed number was lost");
    const last = Math.max(...numbers);
    await site.run(node, `seq -f %07.0f ${last} | cmp -n ${8 * last} - ${DATA}/mapped`);
    assert.equal(await site.run(node, PICTURE), this.#picture);
  }

  /** Returns what a host has confirmed, each with the seconds since its boot. */
  async readLog(node: NodeName): Promise<readonly { number: number; seconds: number }[]> {
    const text = await this.#site.host(node).must("cat /var/log/tally.log");
    return [...text.matchAll(/^(\d+) (\S+) /gm)]
      .map(([, number, seconds]) => ({ number: Number(number), seconds: Number(seconds) }));
  }

  /** Waits until neither host has a guard, a claim or metadata left. */
  async expectReleased(): Promise<void> {
    const script = "ls /etc/drbd.d/tally.res /etc/udev/rules.d/*pentad* /dev/mapper/pentad* " +
      "/etc/systemd/system.control/*.mount /var/lib/pentad-disks/*.metadata || :";
    for (const node of NODE_NAMES) {
      await this.#site.until(
        `${node} is plain`,
        async () => await this.#site.run(node, script) === "",
      );
    }
  }
}
