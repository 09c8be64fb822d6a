/**
 * Keeps room for `/` in a pool that also holds copies. Those are sparse, and grow on both hosts at
 * once, so one guest could otherwise leave neither host able to write its own files.
 *
 * @module
 */
import { run } from "../programs.ts";

const HEADROOM_BYTES = 4 * 1024 ** 3;
/** A small pool gives up at most this share of its room. */
const HEADROOM_SHARE = 0.1;

/** Raises the reservation of the root's dataset, if that is in the pool of `zvol`. */
export async function reserveForRoot(zvol: string, execute = run): Promise<void> {
  const root = (await execute("findmnt", "-nvo", "SOURCE", "-t", "zfs", "/")).output.trim();
  if (root.split("/")[0] !== zvol.split("/")[0]) return;

  const { output } = await execute("zfs", "list", "-Hpo", "used,available,reservation", root);
  const [used = 0, free = 0, reserved = 0] = output.split("\t").map((each) => Number(each) || 0);
  const wanted = used + Math.min(HEADROOM_BYTES, Math.floor(free * HEADROOM_SHARE));
  // A failure must not refuse the volume, because a restore may have deleted its guest by now.
  if (wanted > reserved) await execute("zfs", "set", `reservation=${wanted}`, root);
}
