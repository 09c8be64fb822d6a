/**
 * What a disk in a file costs before DRBD adds anything. The host's file system is a new ext4 on a loop
 * device, because this machine's own may lack a journal, and would then flush half as often.
 *
 * @module
 */
import { createVolume, deleteVolume, openVolume } from "../../../mod/daemon/copies/volumes.ts";
import { formatDisk } from "../../../mod/host/linux/data/service_disk.ts";
import { fillWithZeros } from "../../../mod/host/linux/data/zero_fill.ts";
import { loopMissing } from "../../../tests/support/small_disk.ts";
import { must } from "../../lab/shell.ts";
import { row } from "../machine_limits.ts";
import { compareRates } from "./turns.ts";

const DISK_BYTES = 64 * 1024 ** 2;
const INODES = 1024;
const WRITES_PER_TURN = 200;
const BLOCK = new Uint8Array(4096).fill(1);

export async function benchFilePlace(): Promise<void> {
  const missing = loopMissing();
  if (missing !== null) return row("a disk in a file", `not measured: ${missing}`);

  await using cleanup = new AsyncDisposableStack();
  const folder = await Deno.makeTempDir({ dir: "/var/tmp", prefix: "pentad-bench-" });
  cleanup.defer(() => Deno.remove(folder, { recursive: true }));
  const host = `${folder}/host`;
  await mountDisk(host, { bytes: 4 * DISK_BYTES, isFilled: true }, cleanup);

  for (const state of ["filled", "preallocated"]) {
    const disk = `${host}/${state}`;
    await mountDisk(disk, { bytes: DISK_BYTES, isFilled: state === "filled" }, cleanup);
    for (const kind of ["append", "overwrite"]) {
      using own = await Deno.open(`${disk}/log`, { create: true, write: true });
      using plain = await Deno.open(`${disk}.log`, { create: true, write: true });
      const ratio = await compareRates(() => measureWrites(own), () => measureWrites(plain));
      row(`${kind} 4 KiB and fsync, in a ${state} file`, `${ratio} of the host's file system`);
    }
  }
}

/** Sets a disk up as `protect` does, which fills it with zeros unless that takes too long. */
async function mountDisk(
  root: string,
  { bytes, isFilled }: { readonly bytes: number; readonly isFilled: boolean },
  cleanup: AsyncDisposableStack,
): Promise<void> {
  const file = `${root}.img`;
  await createVolume(file, bytes, file);
  cleanup.defer(() => deleteVolume(file));

  const device = await openVolume(file);
  const isZeroed = isFilled && await fillWithZeros(device, () => {});
  if (isFilled && !isZeroed) throw new Error("This machine is too slow to fill a disk with zeros");
  await formatDisk({ device, inodes: INODES, isZeroed });
  await must("mount", "--mkdir", device, root);
  cleanup.defer(async () => void await must("umount", root));
}

function measureWrites(file: Deno.FsFile): number {
  const began = performance.now();
  for (let count = 0; count < WRITES_PER_TURN; count++) {
    file.writeSync(BLOCK);
    file.syncSync();
  }
  return WRITES_PER_TURN / (performance.now() - began);
}
