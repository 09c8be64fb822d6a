/** Notices that this host would come up without a DRBD that pentad can drive, or without dm-thin. @module */
import { type CopyIdentity, isKernelRelease } from "../../../base/cluster/disk_facts.ts";
import {
  BOOT_PATHS,
  FIND_NEXT_KERNEL,
  LACKS_DRBD,
  LACKS_POOL,
} from "../../../base/platform/next_kernel.ts";
import { listFolder, statPath } from "../../../host/linux/fs/off_thread.ts";
import { must } from "../programs.ts";

/** A kernel whose modules have no index is still being installed. */
export const PRINT_LACKS = `${FIND_NEXT_KERNEL}
[ -e "${locateIndex("$kernel")}" ] || exit 0
if ${LACKS_DRBD}; then echo "drbd $kernel"; fi
if [ "$1" = true ] && ${LACKS_POOL}; then echo "pool $kernel"; fi`;

type UnfitKernels = Required<Pick<CopyIdentity, "unfitKernel" | "kernelWithoutPool">>;

const FIT: UnfitKernels = { unfitKernel: undefined, kernelWithoutPool: undefined };

/** While all is well, no program runs until a kernel, its modules or the boot loader changes. */
export class NextBoot {
  #fitStamp = "";

  /** Returns the release of the next kernel, for each thing that it is known to lack. */
  async inspect(needsPool: boolean): Promise<UnfitKernels> {
    const names = await listFolder("/boot");
    const kernels = names.flatMap((name) => /^vmlinuz-(.+)/.exec(name)?.[1] ?? []);
    if (kernels.length === 0) return FIT;

    const files = await Array.fromAsync([...BOOT_PATHS, ...kernels.map(locateIndex)], statPath);
    const stamp = JSON.stringify([needsPool, files.map((file) => [file?.ctime, file?.size])]);
    if (stamp === this.#fitStamp) return FIT;

    const lacks = await must("sh", "-ec", PRINT_LACKS, "sh", `${needsPool}`);
    const [unfitKernel, kernelWithoutPool] = [/^drbd (.+)/m, /^pool (.+)/m]
      .map((pattern) => pattern.exec(lacks)?.[1])
      .map((release) => isKernelRelease(release) ? release : undefined);
    if ((unfitKernel ?? kernelWithoutPool) === undefined) this.#fitStamp = stamp;
    return { unfitKernel, kernelWithoutPool };
  }
}

function locateIndex(kernel: string): string {
  return `/lib/modules/${kernel}/modules.dep.bin`;
}
