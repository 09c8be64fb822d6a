/**
 * A rollback with memory, which stands for all tasks that start a guest without pentad. Like the
 * real one, it writes the definition twice, and then starts the guest without another check.
 *
 * @module
 */
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import type { ResourceId } from "../../../mod/base/id.ts";
import type { PveCluster } from "./pve_cluster.ts";
import type { PveHost } from "./pve_host.ts";

/** Returns false if Proxmox VE refuses. `startMs` is the time between the last write and the start. */
export function rollBack(
  pve: PveCluster,
  { id, host, startMs = 1 }: { id: ResourceId; host: PveHost; startMs?: number },
): boolean {
  const isFree = host.definition(id)?.includes("lock:") === false;
  if (!isFree || !host.isQuorate || host.tasks.has(id) || host.rollbacks.has(id)) return false;
  const task = Symbol(id);
  const lives = () => host.rollbacks.get(id) === task;
  // The text stays as it is, because only an administrator removes the lock of a failed rollback.
  const write = (next: () => void) => {
    if (!host.isQuorate) return void host.rollbacks.delete(id);
    const data = encodeText(host.definition(id)?.[0] ?? "m");
    host.write([{ op: "write", path: host.pathOf(id), offset: 0, data }], (ok) => {
      if (lives() && ok) next();
      else if (lives()) host.rollbacks.delete(id);
    });
  };
  const start = () => {
    if (!lives()) return;
    host.rollbacks.delete(id);
    if (!host.guests.has(id)) pve.startUnsupervised(id, host);
  };
  pve.note(`${host.name} rolls ${id} back`);
  host.rollbacks.set(id, task);
  host.guests.delete(id);
  write(() => write(() => pve.world.after(startMs, start)));
  return true;
}
