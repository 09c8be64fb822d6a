/**
 * Recognizes the cleanup steps that an emergency stop can speed up, or must put in order. It goes by
 * their commands, so it serves the records of every version, and every version can read new ones.
 * Pure.
 *
 * @module
 */
import { isWithin, MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import type { MountSpec, Undo } from "../../process_port.ts";

/** No path is deeper than this. */
const DEPTH_MAX = 4096;

/** Returns the systemd unit that a step kills; null for any other step. */
export function findKilledUnit(step: Undo): string | null {
  const [, , script = "", , unit = null] = step.undo === "command" ? step.command : [];
  return script.startsWith('systemctl stop --no-block -- "$1";') ? unit : null;
}

/** Returns the mount of a replicated disk, or of a directory on it, that a step removes. */
export function findRemovedMount(step: Undo): Pick<MountSpec, "type" | "target"> | null {
  if (step.undo !== "command" || !step.command[0]?.endsWith("/heartbeat/Filesystem")) return null;
  const { OCF_RESKEY_device: source = "", OCF_RESKEY_directory: target = "" } = step.environment;
  if (isWithin(source, MOUNTS_FOLDER)) return { type: "bind", target };
  return source.startsWith("/dev/drbd") ? { type: "ext4", target } : null;
}

/**
 * Returns a step's place in an emergency stop, the lowest first: whatever may use a mount, then bind
 * mounts and file systems, the deepest first, and last the demotion of their disks.
 */
export function rankStep(step: Undo): number {
  const mount = findRemovedMount(step);
  if (mount !== null) {
    return (mount.type === "bind" ? 1 : 2) * DEPTH_MAX - mount.target.split("/").length;
  }
  const isDemotion = step.undo === "command" && step.command.at(-2) === "secondary";
  return isDemotion ? 2 * DEPTH_MAX : 0;
}
