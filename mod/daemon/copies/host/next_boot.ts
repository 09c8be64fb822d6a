/** Notices that this host would come up without a DRBD that pentad can drive. @module */
import { isKernelRelease } from "../../../base/cluster/disk_facts.ts";
import { BOOT_PATHS, FIND_NEXT_KERNEL, LACKS_DRBD } from "../../../base/platform/next_kernel.ts";
import { listFolder, statPath } from "../../../host/linux/fs/off_thread.ts";
import { must } from "../programs.ts";

/** A kernel whose modules have no index is still being installed. */
const PRINT_UNFIT_KERNEL = `${FIND_NEXT_KERNEL}
if [ -e "${locateIndex("$kernel")}" ] && ${LACKS_DRBD}; then echo "$kernel"; fi`;

/** While all is well, no program runs until a kernel, its modules or the boot loader changes. */
export class NextBoot {
  #fitStamp = "";

  /** Returns the release of the next kernel, if that is known to lack DRBD 8.4. */
  async findUnfitKernel(): Promise<string | undefined> {
    const names = await listFolder("/boot");
    const kernels = names.flatMap((name) => /^vmlinuz-(.+)/.exec(name)?.[1] ?? []);
    if (kernels.length === 0) return undefined;

    const files = await Array.fromAsync([...BOOT_PATHS, ...kernels.map(locateIndex)], statPath);
    const stamp = JSON.stringify(files.map((file) => [file?.ctime, file?.size]));
    if (stamp === this.#fitStamp) return undefined;

    const release = (await must("sh", "-ec", PRINT_UNFIT_KERNEL)).trim();
    if (isKernelRelease(release)) return release;
    this.#fitStamp = stamp;
    return undefined;
  }
}

function locateIndex(kernel: string): string {
  return `/lib/modules/${kernel}/modules.dep.bin`;
}
