/** Debian's NFS server, whose client is the witness's host. @module */
import assert from "node:assert/strict";
import type { Ran } from "../../../scripts/lab/shell.ts";
import { programsMissing } from "../../support/skip.ts";
import type { Case, ClientSite } from "./case.ts";

const ADDRESS = "10.77.1.103";
/** A lab host's root is an overlay, which can be neither exported nor the root of NFS 4. */
const PREPARE = "modprobe nfsd; mkdir /disk/srv; mount --bind /disk/srv /srv";
const OPTIONS = "rw,no_root_squash,no_subtree_check";
const SHARE = `mkdir -p '/srv/share/old files'
echo '/srv/share 10.77.1.0/24(${OPTIONS},fsid=0)' >> /etc/exports
echo '"/srv/share/old files" 10.77.1.0/24(${OPTIONS})' >> /etc/exports`;
const START = "systemctl --quiet enable --now nfs-server";

/** Holds a file open and locked, and writes to it once the file /tmp/go exists. */
const HOLD = `exec 8> held; flock 8
( until [ -e /tmp/go ]; do sleep 0.5; done
  { echo after >&8 && sync /dev/fd/8 && cat held; } > /tmp/result.new 2>&1
  mv /tmp/result.new /tmp/result ) < /dev/null > /dev/null 2>&1 &`;

/** The share stays mounted from the service's address, so its handles live through the takeover. */
function inShare({ lab }: ClientSite, address: string, script: string): Promise<Ran> {
  const place = `/tmp/${address}`;
  return lab.host(3).run(`set -e; mkdir -p ${place}
    grep -q ' ${place} ' /proc/mounts || mount -t nfs4 -o retry=0 ${address}:/ ${place}
    cd ${place}; ${script}
    ${address === ADDRESS ? "" : `cd /; umount ${place}`}`);
}

export const NFS: Case = {
  name: "nfs-server",
  heading: "An NFS server",
  address: ADDRESS,
  options: "--size 16M --place /disk/volumes",
  missing: programsMissing("exportfs", "mount.nfs4"),
  unit: "nfs-server",
  writesDuringProtect: false,
  equipment: `${PREPARE}\n${START}`,
  async install(site) {
    const [first, second] = site.nodes;
    await Promise.all([
      site.run(first, `${PREPARE}\n${SHARE}\n${START}`),
      site.run(second, `${PREPARE}\n${START}`),
      site.lab.host(3).must("modprobe nfsv4"),
    ]);
  },
  async write(site, address, number) {
    const { code, err } = await inShare(site, address, `echo paid > order-${number}`);
    assert.doesNotMatch(err, /stale/i);
    return code === 0;
  },
  async read(site, address) {
    const { out } = await inShare(site, address, "grep -H paid order-*");
    return Array.from(out.matchAll(/^order-(\d+):/gm), ([, number]) => Number(number));
  },
  async beforeCut(site) {
    assert.equal((await inShare(site, ADDRESS, HOLD)).code, 0);
  },
  /** Without the address, the client could not even unmount the share. */
  async beforeUnprotect({ lab }) {
    await lab.host(3).must(`umount /tmp/${ADDRESS}`);
  },
  /** Linux fails a write through a file whose lock was lost. */
  async check({ lab }, { host }) {
    assert.match(await host.must("exportfs -s"), /old\\040files .*fsid=\w{32}/);
    const wait = "touch /tmp/go; until [ -e /tmp/result ]; do sleep 0.5; done; cat /tmp/result";
    assert.equal(await lab.host(3).must(wait), "after");
  },
};
