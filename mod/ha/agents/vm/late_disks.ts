/**
 * QEMU's options for replicated disks. Only one node at a time may open such a disk, but a QEMU that
 * waits for the memory of a migrating virtual machine needs all its disks from the start. So it begins
 * with an empty disk of the same size, and gets the real one after the source has released it. The
 * guest cannot run before that: QEMU refuses, because the empty disk is read-only.
 *
 * @module
 */
import type { VmConfig } from "./config.ts";
import { replicatedPath } from "./devices.ts";
import type { QmpCommand } from "./qmp_client.ts";

/** A replicated disk on this host. */
export interface DiskPlace {
  readonly name: string;
  readonly device: string;
  readonly bytes: number;
  /**
   * True if the replicated disk is also an HA resource in its own right (`disk:NAME`). That
   * resource makes the disk writable for everything on this node, not just the virtual machine.
   */
  readonly isShared: boolean;
}

/**
 * Returns a virtual machine's configuration with the name of each replicated disk replaced by the
 * disk's device path on this host.
 */
export function withDevices(config: VmConfig, places: readonly DiskPlace[]): VmConfig {
  const at = (path: string) =>
    places.find(({ name }) => path === replicatedPath(name))?.device ?? path;
  const { firmware, disks } = config;
  return {
    ...config,
    firmware: firmware === null ? null : { ...firmware, path: at(firmware.path) },
    disks: disks.map((disk) => disk.path === null ? disk : { ...disk, path: at(disk.path) }),
  };
}

/**
 * Returns QEMU's options for an empty placeholder disk, which {@link connectDisks} later replaces
 * with the real one. `node` is a QEMU block node name.
 */
export function emptyDisk(node: string, bytes: number): string {
  const file = { driver: "null-co", size: bytes, "read-zeroes": "on", "read-only": "on" };
  const options = Object.entries(file).map(([key, value]) => `file.${key}=${value}`);
  return [`node-name=${node}`, ...options].join(",");
}

/**
 * Returns the QEMU monitor commands that, after a live migration, replace the empty placeholder
 * disks with the real replicated disks in `places` (docs/interop/qemu-qmp-ref: blockdev-reopen,
 * since QEMU 6.1). `config` must refer to those disks by their device paths on this host.
 */
export function connectDisks(
  config: VmConfig,
  { places, firmwareBytes, usesIoUring = false }: {
    readonly places: readonly DiskPlace[];
    readonly firmwareBytes: number;
    readonly usesIoUring?: boolean;
  },
): readonly QmpCommand[] {
  const { bios, firmware, disks } = config;
  const isLate = (path: string | null) => places.some(({ device }) => device === path);
  const variables = bios === "ovmf" && firmware !== null && isLate(firmware.path)
    ? connect("efidisk0", firmware.path, {}, { size: firmwareBytes })
    : [];
  return [
    ...variables,
    ...disks.flatMap((disk) =>
      disk.path !== null && isLate(disk.path)
        ? connect(`${disk.bus}${disk.at}`, disk.path, { ...disk, usesIoUring }, {
          "read-only": disk.readonly,
        })
        : []
    ),
  ];
}

function connect(
  node: string,
  filename: string,
  { discard = false, usesIoUring = false }: {
    readonly discard?: boolean;
    readonly usesIoUring?: boolean;
  },
  more: Readonly<Record<string, unknown>>,
): readonly QmpCommand[] {
  const device = `${node}-device`;
  const common = {
    cache: { direct: false, "no-flush": false },
    ...(discard && { discard: "unmap" }),
  };
  const opened = {
    driver: "host_device",
    "node-name": device,
    filename,
    ...common,
    ...(usesIoUring && { aio: "io_uring" }),
  };
  const format = { driver: "raw", "node-name": node, file: device, ...common, ...more };
  return [
    { execute: "blockdev-add", arguments: opened },
    { execute: "blockdev-reopen", arguments: { options: [format] } },
  ];
}
