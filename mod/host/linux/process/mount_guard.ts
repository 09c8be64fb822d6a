/**
 * Keeps the agent `Filesystem` away from the mount points that a user can redirect, such as one in a
 * home directory. The agent resolves its directory by name. Led by a link, it would mount the user's
 * files over any directory, or unmount another file system and kill the processes that use it.
 *
 * So the agent gets only paths that nobody but root can change, and this module does its work for the
 * others, and for all of them on a host without the agent, whose package brings dozens of others.
 * It recognizes a protected service's mounts by the agent's variables, which lets it serve the
 * daemon's operations and the keeper's cleanup records alike, whichever version has written those.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { isWithin, MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import type { Millis } from "../../../base/time.ts";
import { mount, UMOUNT_NOFOLLOW, unmount } from "../../ffi/fuse_device.ts";
import type { Operation, OperationResult } from "../../process_port.ts";
import {
  isRedirectable,
  openDirectory,
  openEntry,
  openPath,
  UntrustedLinkError,
} from "../fs/resolver.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { outputOf } from "../system/command.ts";
import { pause } from "./process_tracker.ts";

/** The exit statuses of an OCF agent. After `forbidden`, the manager tries another node. */
const STATUS = { success: 0, failed: 1, forbidden: 4, notRunning: 7 } as const;
const RETRY_MS: Millis = 250;

/** Makes a mount under the lease, as `Holdings.create` does. */
export type MountCreator = (
  call: () => Promise<boolean>,
  takeBack: () => Promise<unknown>,
) => Promise<boolean>;

/** A call of the agent for a protected service's disk, or for the bind mount of one of its directories. */
export interface MountOperation {
  readonly agent: string;
  readonly verb: string;
  readonly isBind: boolean;
  readonly source: string;
  readonly target: string;
  readonly type: string;
  readonly options: string;
  readonly timeoutMs: Millis;
}

/** The mount points whose lookup has outlasted its operation. Each takes one blocking thread. */
const hanging = new Set<string>();

/** Returns null for any other operation. */
export function findMountOperation(
  { command, environment, timeoutMs }: Operation,
): MountOperation | null {
  const [agent = "", verb = ""] = command;
  if (!agent.endsWith("/heartbeat/Filesystem")) return null;

  const source = environment.OCF_RESKEY_device ?? "";
  const target = (environment.OCF_RESKEY_directory ?? "").replace(/\/+$/, "");
  const options = environment.OCF_RESKEY_options ?? "";
  const type = environment.OCF_RESKEY_fstype ?? "ext4";
  const isBind = isWithin(source, MOUNTS_FOLDER) && options.split(",").includes("bind");
  const isGuarded = (isBind || isWithin(target, MOUNTS_FOLDER)) &&
    ["start", "stop", "monitor"].includes(verb);
  return isGuarded && target.startsWith("/")
    ? { agent, verb, isBind, source, target, type, options, timeoutMs }
    : null;
}

/** Returns the result in the agent's place, or null if the agent may do the rest. Never throws. */
export async function guardMount(
  operation: MountOperation,
  create?: MountCreator,
): Promise<OperationResult | null> {
  const { target, timeoutMs } = operation;
  const why = `${target} has not responded in ${timeoutMs} ms`;
  const overdue = { status: null, failure: { absent: false, why }, output: "" };
  if (hanging.has(target)) return overdue;

  const work = perform(operation, create).then(
    (status) => status === null ? null : { status, failure: null, output: "" },
    describeFailure,
  );
  const late = Promise.withResolvers<OperationResult>();
  const timer = setTimeout(() => {
    hanging.add(target);
    void work.then(() => hanging.delete(target));
    late.resolve(overdue);
  }, timeoutMs);
  return await Promise.race([work, late.promise]).finally(() => clearTimeout(timer));
}

async function perform(operation: MountOperation, create?: MountCreator): Promise<number | null> {
  const { agent, verb, isBind, source, target } = operation;
  using installed = await openPath(agent).catch(() => null);
  const hasAgent = installed !== null;
  const isOurs = !hasAgent || (isBind && await isRedirectable(target));
  if (verb === "start") {
    if (!isOurs && !(isBind && await isRedirectable(source))) return null;
    await (isBind ? bindDirectory : mountDisk)(operation, create);
    return STATUS.success;
  }

  const real = isOurs ? await findRealPath(target) : target;
  if (verb === "stop") await releaseMounts({ ...operation, target: real }, hasAgent);
  if (!isOurs) return null;
  return verb === "stop" || mountAt(readMounts(), real) ? STATUS.success : STATUS.notRunning;
}

/** Follows root's links. A path that leads through a user's link stays as it is, and names no mount. */
async function findRealPath(path: string): Promise<string> {
  if (mountAt(readMounts(), path) !== null) return path;
  using directory = await openDirectory(path).catch(() => null);
  return directory?.path ?? path;
}

/** mount(8) reads the administrator's options, and says why the kernel has refused the disk. */
async function mountDisk(operation: MountOperation, create?: MountCreator): Promise<void> {
  const { source, type, options } = operation;
  using target = await openDirectory(operation.target, { create: 0o755 });
  const mounted = mountAt(readMounts(), target.path);
  if (mounted !== null && mounted.source !== source) {
    throw new Error(`another file system is mounted at ${target.path}`);
  }

  let why = "the start was called off";
  const call = async () => {
    if (mounted !== null) return true;
    const words = ["--no-canonicalize", "-t", type, "-o", options || "defaults"];
    const { code, err } = await outputOf(["mount", ...words, "--", source, target.mountPoint]);
    if (code !== 0) why = err.trim();
    return code === 0;
  };
  if (!await create?.(call, () => unmountEntry(target.path))) {
    throw new Error(`cannot mount ${source} at ${target.path}: ${why}`);
  }
}

async function bindDirectory(operation: MountOperation, create?: MountCreator): Promise<void> {
  using source = await openDirectory(operation.source);
  using target = await openDirectory(operation.target, { create: 0o755 });
  const isSource = ({ dev, ino }: Deno.FileInfo) =>
    dev === source.info.dev && ino === source.info.ino;
  const isMounted = isSource(target.info);
  const other = readMounts().find((each) => isWithin(each.target, target.path));
  if (other !== undefined && !isMounted) {
    throw new Error(`another file system is mounted at ${other.target}`);
  }

  const call = async () => isMounted || await mount(source.pinned, target.pinned, "bind");
  if (!await create?.(call, () => unmountEntry(target.path))) {
    throw new Error(`cannot mount ${source.path} at ${target.path}`);
  }
  if (operation.options === "bind") return;

  // The administrator has added options, which the kernel takes only for an existing bind mount.
  using mounted = await openDirectory(target.path);
  if (!isSource(mounted.info)) throw new Error(`${target.path} has been replaced in the meantime`);
  const options = ["--no-canonicalize", "-o", `remount,${operation.options}`];
  const { code, err } = await outputOf(["mount", ...options, "none", mounted.mountPoint]);
  if (code !== 0) throw new Error(err);
}

/** Like the agent, this asks the processes in the way to end, and kills them after half of its time. */
async function releaseMounts(operation: MountOperation, hasAgent: boolean): Promise<void> {
  const began = performance.now();
  for (;;) {
    const busy: string[] = [];
    for (const path of listAffectedMounts(operation)) {
      const isOurs = !hasAgent || await isRedirectable(path);
      if (isOurs && !await unmountEntry(path)) busy.push(path);
    }
    if (busy.length === 0) return;

    const share = (performance.now() - began + 2 * RETRY_MS) / operation.timeoutMs;
    if (share >= 1) throw new Error(`cannot unmount ${busy[0]}, which is still in use`);
    for (const path of busy) await signalUsers(path, share < 0.5 ? "SIGTERM" : "SIGKILL");
    await pause(RETRY_MS);
  }
}

/**
 * Returns the mount points that a stop must free, the deepest first. A user who renames a directory
 * above a bind mount takes it along, so the stop of the disk finds its mounts by their device.
 */
function listAffectedMounts({ isBind, target }: MountOperation): readonly string[] {
  const mounts = readMounts();
  const own = mountAt(mounts, target);
  if (own === null) return [];
  const tops = isBind ? [own] : mounts.filter(({ device }) => device === own.device);
  return mounts.map((each) => each.target)
    .filter((path) => tops.some((top) => isWithin(path, top.target)))
    .sort((a, b) => b.length - a.length);
}

async function unmountEntry(path: string): Promise<boolean> {
  using entry = await openEntry(path).catch(() => null);
  return entry !== null && await unmount(entry.at, UMOUNT_NOFOLLOW);
}

/** Signals the processes that have a directory, a descriptor or a mapping below a mount point. */
async function signalUsers(path: string, signal: Deno.Signal): Promise<void> {
  const pattern = path.replace(/[\\*?[]/g, "\\$&");
  const links = ["(", "-lname", pattern, "-o", "-lname", `${pattern}/*`, ")"];
  const processes = [
    "/proc",
    "-mindepth",
    "1",
    "-maxdepth",
    "3",
    "!",
    "-path",
    "/proc/[0-9]*",
    "-prune",
  ];
  const { out } = await outputOf(["find", ...processes, "-o", ...links, "-printf", "%P\\n"]);
  // Once the mount is gone, the same path names the host's own directory.
  if (mountAt(readMounts(), path) === null) return;

  for (const pid of new Set(out.split("\n").map((line) => parseInt(line)))) {
    try {
      if (pid > 1 && pid !== Deno.pid) Deno.kill(pid, signal);
    } catch {
      // The process has ended by itself.
    }
  }
}

function describeFailure(error: unknown): OperationResult {
  if (!(error instanceof UntrustedLinkError)) {
    return { status: STATUS.failed, failure: null, output: messageOf(error) };
  }
  const { why, code } = error.problem;
  const output = `${why}; put a directory in its place (${code})`;
  return { status: STATUS.forbidden, failure: null, output };
}
