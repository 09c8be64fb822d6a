/** What the watch of a pool needs from a Linux host. @module */
import { findPoolDevice } from "../../base/snapshots/mappings.ts";
import { callDataWorker } from "../../host/linux/data/worker_call.ts";
import { mountAt, readMounts } from "../../host/linux/fuse/mountinfo.ts";
import { readPoolStatus } from "../../host/linux/pool/device_mapper.ts";
import { diskBytes } from "../copies/growth/growth.ts";
import type { PoolHost } from "./disk_watch.ts";

export const POOL_HOST: PoolHost = {
  async work(verb, request, signal) {
    findPool(request.root);
    return await callDataWorker(verb, request, signal);
  },
  readUse: async ({ root }) => await readPoolStatus(findPool(root)),
  identify({ root }) {
    const { id, device } = findMount(root);
    return `${id} ${device && diskBytes(Number(device.replace(/\D+/, "")))}`;
  },
  now: Date.now,
};

/** Returns the replicated device that holds the pool. */
function findPool(root: string): string {
  const { device } = findMount(root);
  if (device !== "") return device;
  throw new Error("Its disk is still plain; stop and start the service, which converts the disk");
}

/** Both are empty while the disk is not mounted. */
function findMount(root: string): { readonly id: string; readonly device: string } {
  const mount = mountAt(readMounts(), root);
  return { id: String(mount?.id ?? ""), device: findPoolDevice(mount?.source ?? "") ?? "" };
}
