/**
 * Reads DRBD's progress in copying or comparing blocks from /proc/drbd, which covers all disks
 * without starting a program. Pure.
 *
 * @module
 */
const KIB = 1024;

/** A resynchronization or a comparison. */
export interface DrbdJob {
  readonly doing: "copying" | "comparing";
  readonly leftBytes: number;
  /** True if this node is the source of the copy, or has started the comparison. */
  readonly isSource: boolean;
  readonly isPaused: boolean;
  /** How much the source of a copy has read from its device. The counter wraps around. */
  readonly readBytes?: number | undefined;
}

export interface DrbdDevice {
  readonly job: DrbdJob | null;
  /** True if `resync-after` on this node holds the device back. */
  readonly isQueued: boolean;
  /** True if the peer or an administrator holds it back. */
  readonly isHeld: boolean;
  /** How much was read and written here, except for the counter that the job itself advances. */
  readonly usedKiB: number;
}

/** Returns the devices in the content of /proc/drbd, by their minor numbers. */
export function parseDevices(overview: string): ReadonlyMap<number, DrbdDevice> {
  const devices = new Map<number, DrbdDevice>();
  for (const section of overview.split(/\n *(?=\d+: cs:)/)) {
    const [, minor, state = "", flags = ""] = /^(\d+): cs:(\w+) .* (\S{6})\n/.exec(section) ?? [];
    if (minor === undefined) continue;

    const written = state === "SyncTarget" ? 0 : readCounter(section, "dw");
    const read = /^(Sync|Verify)/.test(state) ? 0 : readCounter(section, "dr");
    devices.set(Number(minor), {
      job: parseJob(state, section),
      isQueued: flags[1] === "a",
      isHeld: flags[2] === "p" || flags[3] === "u",
      usedKiB: written + read,
    });
  }
  return devices;
}

function parseJob(state: string, section: string): DrbdJob | null {
  const [, paused, kind, side] = /^(Paused)?(Sync|Verify)([ST])/.exec(state) ?? [];
  if (kind === undefined) return null;

  const job = { isSource: side === "S", isPaused: paused !== undefined };
  if (kind === "Sync") {
    const readBytes = job.isSource ? KIB * readCounter(section, "dr") : undefined;
    return { ...job, doing: "copying", leftBytes: KIB * readCounter(section, "oos"), readBytes };
  }
  const [, left = 0, unit] = /\((\d+)\/\d+\)([KM])/.exec(section) ?? [];
  // DRBD rounds down to whole MiB, which would count blocks as compared too early.
  const leftBytes = unit === "M" ? (Number(left) + 1) * KIB ** 2 : Number(left) * KIB;
  return { ...job, doing: "comparing", leftBytes };
}

function readCounter(text: string, name: string): number {
  return Number(new RegExp(` ${name}:(\\d+)`).exec(text)?.[1] ?? 0);
}

/** Returns how many bytes differ between the copies, given `drbdsetup status --statistics`. */
export function differing(text: string): number {
  return KIB * readCounter(text, "out-of-sync");
}
