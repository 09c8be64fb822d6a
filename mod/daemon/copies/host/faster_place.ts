/** Finds where this host could keep a copy without a second file system below it. @module */
import type { PlaceRoom } from "../../../base/platform/trial.ts";
import { readableNames } from "../../../host/linux/fs/readable.ts";
import { run } from "../programs.ts";
import { listRooms } from "../volumes.ts";

/** Matches the line of a writable disk that is built in, and has no known content. */
const UNUSED = /^((?:sd|x?vd|nvme)\w+) (\d+) disk 0 0 (?:nvme|s?ata|sas|spi|virtio)? *$/gm;
const COLUMNS = "NAME,SIZE,TYPE,RO,RM,TRAN,FSTYPE,PTTYPE,MOUNTPOINT";
const DEVICES_MAX = 4;

/** Returns the volume groups and thin pools with their room, and then the empty disks. */
export async function listFasterPlaces(): Promise<PlaceRoom[]> {
  return [...await listRooms(), ...await listEmptyDisks()];
}

async function listEmptyDisks(): Promise<PlaceRoom[]> {
  const { output } = await run("lsblk", "--raw", "--bytes", "--nodeps", "--output", COLUMNS);

  const disks: PlaceRoom[] = [];
  for (const [, name = "", bytes] of output.matchAll(UNUSED).take(DEVICES_MAX)) {
    if (readableNames(`/sys/block/${name}/holders`).length > 0) continue;
    const path = `/dev/${name}`;
    // lsblk does not know every format, such as that of pentad's shared disks.
    const { code } = await run("cmp", "--silent", "--bytes=4M", path, "/dev/zero");
    if (code === 0) disks.push({ name: path, roomBytes: Number(bytes) });
  }
  return disks;
}
