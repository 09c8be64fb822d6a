/**
 * Finds the devices that can show after a reboot whether the host lost power: its local drives,
 * which count their power cycles, and its management board (BMC), which keeps a log.
 * `power_counters.ts` queries them.
 *
 * @module
 */
import { inMemory } from "../fs/lease_thread.ts";
import { readableNames } from "../fs/readable.ts";

/** The device file for the management board (BMC). */
export const BOARD = "/dev/ipmi0";
/** All drives in a host lose power together, so checking a few of them is enough. */
const DRIVES_MAX = 4;

/** A drive inside this host. */
export interface OwnDrive {
  /**
   * The drive's serial number or world-wide name, because its device name may change at each boot.
   */
  readonly id: string;
  readonly path: string;
  readonly kind: "nvme" | "sata";
}

/** The drives inside this host; network-attached disks are excluded. */
export function ownDrives(sys = "/sys"): readonly OwnDrive[] {
  const read = (path: string): string => {
    try {
      return inMemory(`${sys}/${path}`, Deno.readTextFileSync).trim();
    } catch {
      // The kernel or the drive does not provide this attribute.
      return "";
    }
  };
  const drives: OwnDrive[] = [];
  for (const name of readableNames(`${sys}/block`)) {
    const [, controller] = /^(nvme\d+)n1$/.exec(name) ?? [];
    const path = `/dev/${name}`;
    if (controller !== undefined && read(`class/nvme/${controller}/transport`) === "pcie") {
      drives.push({ id: read(`class/nvme/${controller}/serial`), path, kind: "nvme" });
    } else if (/^sd[a-z]+$/.test(name) && read(`block/${name}/device/vendor`) === "ATA") {
      drives.push({ id: read(`block/${name}/device/wwid`), path, kind: "sata" });
    }
  }
  return drives.filter(({ id }) => id !== "").slice(0, DRIVES_MAX);
}

/** True if any device on this host can report whether the host lost power. */
export function knowsPower(): boolean {
  return readableNames("/dev").includes(BOARD.slice("/dev/".length)) || ownDrives().length > 0;
}
