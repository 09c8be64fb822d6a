/** Reads what ext4 has recorded about its own errors, without starting a program. @module */
import type { Millis } from "../../../base/time.ts";
import type { Ext4Port, MountedExt4 } from "../../process_port.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { offThread } from "../fs/off_thread.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";

/** The superblock is the second KiB of the device. */
const SUPERBLOCK = { start: 1024, end: 2048 } as const;
/** These are the offsets of `s_state` and `s_error_count` in it. */
const STATE_AT = 0x3a;
const ERROR_COUNT_AT = 0x194;
/** With a journal, a file system stays valid while it is mounted, and thus after a power cut. */
const VALID = 1;
const HAS_ERRORS = 2;
const READ_MS: Millis = 5000;

export const LINUX_EXT4: Ext4Port = { needsCheck, inspect };

function needsCheck(device: string, done: (isDue: boolean) => void): void {
  const answer = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => answer.resolve(false), READ_MS);
  offThread(device, async () => {
    using file = await Deno.open(device);
    const bytes = new Uint8Array(SUPERBLOCK.end);
    return await file.read(bytes) === bytes.length && isMarked(bytes);
  }).then(answer.resolve, () => answer.resolve(false));
  answer.promise.finally(() => clearTimeout(timer)).then(done);
}

function isMarked({ buffer }: Uint8Array): boolean {
  const superblock = new DataView(buffer, SUPERBLOCK.start);
  const state = superblock.getUint16(STATE_AT, true) & (VALID | HAS_ERRORS);
  return state !== VALID || superblock.getUint32(ERROR_COUNT_AT, true) > 0;
}

function inspect(target: string): MountedExt4 | null {
  try {
    const mount = mountAt(readMounts(), target);
    if (mount === null) return null;

    const name = inMemory(`/sys/dev/block/${mount.device}`, Deno.readLinkSync).split("/").at(-1);
    const count = inMemory(`/sys/fs/ext4/${name}/errors_count`, Deno.readTextFileSync);
    const options = inMemory(`/proc/fs/ext4/${name}/options`, Deno.readTextFileSync);
    return { errorCount: Number(count), ignoresErrors: /^errors=continue$/m.test(options) };
  } catch {
    // It has just been unmounted, or no descriptor is free. The next monitor looks again.
    return null;
  }
}
