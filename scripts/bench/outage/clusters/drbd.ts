/** The DRBD disk that Pacemaker manages. Like pentad's, it is a file behind a loop device. @module */
import type { Host } from "../host.ts";
import type { Site } from "../site.ts";
import { PREPARE_UPLOADS } from "./web.ts";

export const DISK = { name: "www", device: "/dev/drbd0", size: "128M" } as const;
const VOLUME = "/dev/loop0";

/** Does what a boot does for a real volume. */
export async function attachVolume(node: Host): Promise<void> {
  await node.shell(`modprobe -a loop drbd
    losetup ${VOLUME} || losetup --direct-io=on ${VOLUME} /disk/volume`);
}

/** Leaves two equal copies with a file system, both down. */
export async function createDisk(nodes: Site["nodes"]): Promise<void> {
  const { name, device, size } = DISK;
  const sides = nodes.map((node) => `on ${node.name} { address ${node.address}:7789; }`);
  const file = `global { usage-count no; }
    resource ${name} { protocol C; device ${device}; disk ${VOLUME}; meta-disk internal; ${
    sides.join(" ")
  } }`;
  await Promise.all(nodes.map(async (node) => {
    await node.write("/etc/drbd.conf", file);
    await node.run("fallocate", "-l", size, "/disk/volume");
    await attachVolume(node);
    await node.shell(`drbdadm create-md --force ${name}; drbdadm up ${name}`);
  }));
  await nodes[0].shell(`drbdadm wait-connect ${name}
    drbdadm new-current-uuid --clear-bitmap ${name}; drbdadm primary ${name}
    mkfs.ext4 -q ${device}; mount ${device} /var/www; ${PREPARE_UPLOADS}; umount /var/www
    drbdadm secondary ${name}`);
  for (const node of nodes) await node.run("drbdadm", "down", name);
}
