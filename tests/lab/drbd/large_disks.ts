/** Disks of any size on lab hosts: they read zeros, and store only DRBD's metadata. @module */
import { type DrbdDevice, parseDevices } from "../../../mod/storage/mod.ts";
import { until } from "../../../scripts/lab/shell.ts";
import type { LabNode } from "../lab_node.ts";
import type { Trio } from "../trio.ts";
import { BACK_SECONDS, commandOn } from "./commands.ts";

/** Creates a device of up to 200 GiB on both nodes, and returns its path. */
export async function makeZeroDevice({ nodes }: Trio, name: string, gib: number): Promise<string> {
  const sectors = gib * 1024 ** 3 / 512;
  const script = `set -e; modprobe -a loop dm-zero; truncate -s 8M /tmp/${name}
    echo "0 ${sectors} zero
      ${sectors} 16384 linear $(losetup -f --show /tmp/${name}) 0" | dmsetup create --noudevsync ${name}
    dmsetup mknodes`;
  await Promise.all(nodes.map(({ host }) => host.must(script)));
  return `/dev/mapper/${name}`;
}

/** Adds a disk, whose first synchronization begins. Returns its minor number. */
export async function addZeroDisk(trio: Trio, name: string, gib: number): Promise<number> {
  const command = await commandOn(trio.nodes[0], trio);
  const place = await makeZeroDevice(trio, name, gib);
  const device = await command(`disk add ${name} --from ${place} --no-resource`);
  return Number(device.slice("/dev/drbd".length));
}

export async function untilDevice(
  { host }: LabNode,
  minor: number,
  isWanted: (device: DrbdDevice) => boolean,
): Promise<void> {
  await until(`drbd${minor}: ${isWanted}`, BACK_SECONDS, async () => {
    const device = parseDevices(await host.must("cat /proc/drbd")).get(minor);
    return device !== undefined && isWanted(device);
  });
}
