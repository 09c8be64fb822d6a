/**
 * The daemon's side of the unit that stands in for `pve-ha-lrm`. The daemon runs before Proxmox VE's
 * services and outlives them, but resources must start after them and stop before them.
 *
 * @module
 */
import { messageOf } from "../../base/problem/message_of.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { every } from "../../host/linux/system/periodic.ts";
import { SIGNALS, SIGNALS_FOLDER } from "./paths.ts";
import { existsInMemory } from "../../host/linux/fs/memory_paths.ts";

const LOOK_MS = 1000;

export interface BootOrderParts {
  readonly holdStarts: (isHeld: boolean) => void;
  /** Stops or moves this node's resources, as the shutdown policy says. */
  readonly drain: () => Promise<void>;
  readonly say: (text: string) => void;
}

/** Follows the unit's signals until the returned function is called. */
export function followBootOrder({ holdStarts, drain, say }: BootOrderParts): () => void {
  // pentad's unit creates the directory. A daemon that runs without it has nothing to wait for.
  if (!existsInMemory(SIGNALS_FOLDER)) return () => {};
  let isHeld = !existsInMemory(SIGNALS.ready);
  if (isHeld) {
    holdStarts(true);
    say("resources start here once Proxmox VE's services have started (pve-ha-lrm.service)");
  }
  return every(LOOK_MS, () => {
    if (isHeld && existsInMemory(SIGNALS.ready)) {
      isHeld = false;
      holdStarts(false);
      say("Proxmox VE's services have started");
    }
    if (!existsInMemory(SIGNALS.stop)) return;
    inMemory(SIGNALS.stop, (path) => Deno.renameSync(path, SIGNALS.stopping));
    drain().catch((error) => say(`the host is shutting down: ${messageOf(error)}`))
      .then(() => inMemory(SIGNALS.stopping, (path) => Deno.removeSync(path)))
      .catch(() => {});
  });
}
