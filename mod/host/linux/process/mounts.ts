/**
 * Mounts and unmounts for resources without starting a program. It works by name, so it declines a
 * path that a user can redirect, which `mount_guard.ts` then takes in the agent's place.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { mount, UMOUNT_NOFOLLOW, unmount } from "../../ffi/fuse_device.ts";
import type { MountOutcome, MountPort, MountSpec } from "../../process_port.ts";
import { offThread } from "../fs/off_thread.ts";
import { isRedirectable } from "../fs/resolver.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import type { MountCreator } from "./mount_guard.ts";

/** If other disks that hang have taken all threads, a program must do the work. */
const THREAD_WAIT_MS: Millis = 1000;

/** Makes a resource's mount under the lease. */
interface Holdings {
  create(id: MountSpec["id"], ...calls: Parameters<MountCreator>): Promise<boolean>;
}

export class LinuxMounts implements MountPort {
  readonly #holdings: Holdings;

  constructor(holdings: Holdings) {
    this.#holdings = holdings;
  }

  isMounted({ target }: MountSpec): boolean {
    try {
      return mountAt(readMounts(), target) !== null;
    } catch {
      // Without a free descriptor, the agent's check knows what to report.
      return false;
    }
  }

  mount(spec: MountSpec, limitMs: Millis, done: (outcome: MountOutcome) => void): void {
    const { id, type, source, target } = spec;
    offThreadWithin(target, limitMs, async () => {
      if (await isRedirectable(target)) return false;
      if (type === "bind" && await isRedirectable(source)) return false;
      await Deno.mkdir(target, { recursive: true, mode: 0o755 });
      if (await Deno.realPath(target) !== target) return false;
      if (readMounts().some((each) => `${each.target}/`.startsWith(`${target}/`))) return false;
      const takeBack = () => unmount(target, UMOUNT_NOFOLLOW);
      return await this.#holdings.create(id, () => mount(source, target, type), takeBack);
    }).then(done);
  }

  unmount(spec: MountSpec, limitMs: Millis, done: (outcome: MountOutcome) => void): void {
    unmountWithin(spec, limitMs).then(done);
  }
}

type MountPoint = Pick<MountSpec, "type" | "target">;

/** Unmounts by system call, and declines whatever is not an ordinary case. */
export function unmountWithin(point: MountPoint, limitMs: Millis): Promise<MountOutcome> {
  return offThreadWithin(point.target, limitMs, () => unmountOnly(point));
}

/** Unmounts the target, unless more than that one mount would have to go. */
async function unmountOnly({ type, target }: MountPoint): Promise<boolean> {
  if (await isRedirectable(target)) return false;
  const mounts = readMounts();
  const own = mountAt(mounts, target);
  const related = mounts.filter((each) =>
    each.target === target || (type !== "bind" && each.device === own?.device)
  );
  return related.length === 1 && await unmount(target, UMOUNT_NOFOLLOW);
}

async function offThreadWithin(
  target: string,
  limitMs: Millis,
  call: () => Promise<boolean>,
): Promise<MountOutcome> {
  const end = Promise.withResolvers<MountOutcome>();
  let isOver = false;
  let timer = setTimeout(() => end.resolve("declined"), THREAD_WAIT_MS);
  void offThread(target, async () => {
    if (isOver) return;
    clearTimeout(timer);
    timer = setTimeout(() => end.resolve("late"), limitMs);
    end.resolve(await call().catch(() => false) ? "done" : "declined");
  });
  const outcome = await end.promise;
  isOver = true;
  clearTimeout(timer);
  return outcome;
}
