/** Recognizes a process of Proxmox VE that is adding or removing a node. @module */
import { readableNames } from "../../host/linux/fs/readable.ts";

/** Proxmox VE opens `/var/lock/pvecm.lock`, and that directory is usually a link. */
const LOCK = /^\/(run|var)\/lock\/pvecm\.lock$/;

/** Such a process has the lock open from before it reads `corosync.conf` until it has saved it. */
export function isChangingCluster(pid: number): boolean {
  const folder = `/proc/${pid}/fd`;
  return readableNames(folder).some((descriptor) => {
    try {
      return LOCK.test(Deno.readLinkSync(`${folder}/${descriptor}`));
    } catch {
      // The file has been closed since.
      return false;
    }
  });
}
