/**
 * Room on this host for a restored copy: an ext4 in a file that has no name. The file gets all its
 * blocks at once, so nothing that is restored or booted in it can take more. A transient unit holds
 * the mount, and ends with this process unless the copy is kept. So neither a crash nor a power cut
 * leaves anything behind.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { COPIES_FOLDER, type CopyParts, locateCopy } from "../../../base/recovery/copies.ts";
import { formatBytes } from "../../../base/size.ts";
import { type Capacity, capacitySync } from "../../ffi/statvfs.ts";
import { run } from "../data/programs.ts";
import { NoRoomError } from "../data/room.ts";
import { isThere, linkAt } from "../fs/files.ts";
import { readableText } from "../fs/readable.ts";
import { outputOf } from "../system/command.ts";
import type { TreeSize } from "./inventory.ts";

const MIB = 1024 ** 2;
/** The host keeps a tenth of its file system free, within these bounds. */
const RESERVE = { share: 0.1, bytesMin: 1024 * MIB, bytesMax: 32 * 1024 * MIB };
/** A boot writes logs, and a database replays its journal. */
const SPARE = { share: 0.1, bytes: 512 * MIB, files: 20_000 };
/** Each file needs an inode, and a line of the inventory. */
const BYTES_PER_FILE = 1024;

export interface Scratch extends CopyParts, AsyncDisposable {
  /** Lets it outlive this process, until the host reboots. */
  keep(token: string): Promise<void>;
}

/** Mounts an empty file system for a tree of this size. Throws a {@link NoRoomError} if the host cannot spare it. */
export async function openScratch(name: string, tree: TreeSize): Promise<Scratch> {
  const parts = locateCopy(name);
  const bytes = measureScratch(tree);
  if (isThere(parts.mark)) {
    const remedy = `choose another name, or run pentad restore ${name} --discard`;
    throw new Error(`${Deno.hostname()} has a copy called ${name} already; ${remedy}`);
  }
  // That of an interrupted attempt may still be ending.
  await removeScratch(name);
  await Deno.mkdir(COPIES_FOLDER, { recursive: true, mode: 0o700 });
  mustSpare(bytes, capacitySync(COPIES_FOLDER));

  const file = `${COPIES_FOLDER}/.${name}.img`;
  using _image = await Deno.open(file, { create: true, write: true, mode: 0o600 });
  const image = findOpenFile(file);
  await Deno.remove(file);
  await run("fallocate", `--length=${bytes}`, image);
  const inodes = `${Math.ceil(tree.files * (1 + SPARE.share)) + SPARE.files}`;
  const layout = ["-b", "4096", "-m", "0", "-N", inodes, "-O", "^has_journal", "-E", "nodiscard"];
  await run("mkfs.ext4", "-q", "-F", ...layout, image);
  await hold(parts, image);

  return {
    ...parts,
    async keep(token) {
      await Deno.writeTextFile(parts.sizeFile, `${bytes}`);
      await Deno.writeTextFile(parts.mark, token);
    },
    async [Symbol.asyncDispose]() {
      if (!isThere(parts.mark)) await removeScratch(name);
    },
  };
}

/** Stops whatever runs in a copy, and gives its room back. */
export async function removeScratch(name: string): Promise<void> {
  const { holder, container } = locateCopy(name);
  // By their order, the holder stops only when the container has no process left.
  if (isThere(`/run/${holder}`)) await run("systemctl", "stop", "--", holder);
  await outputOf(["systemctl", "reset-failed", "--", container]);
}

/** Returns the room that a copy of a tree takes of its host. */
export function measureScratch({ bytes, files }: TreeSize): number {
  const needed = bytes * (1 + SPARE.share) + (files + SPARE.files) * BYTES_PER_FILE + SPARE.bytes;
  return Math.ceil(needed / MIB) * MIB;
}

/** Throws unless a file system keeps its reserve after it has given up `bytes`. */
export function mustSpare(
  bytes: number,
  capacity: Pick<Capacity, "bytes" | "availableBytes"> | null,
): void {
  if (capacity === null) throw new Error(`cannot measure the free space in ${COPIES_FOLDER}`);
  const share = capacity.bytes * RESERVE.share;
  const reserve = Math.min(Math.max(share, RESERVE.bytesMin), RESERVE.bytesMax);
  if (bytes + reserve <= capacity.availableBytes) return;
  throw new NoRoomError(
    `a restored copy needs ${
      formatBytes(bytes)
    } in ${COPIES_FOLDER} on ${Deno.hostname()}, which ` +
      `has ${formatBytes(capacity.availableBytes)} free and keeps ${formatBytes(reserve)} for ` +
      "the host; make room there, or mount a larger file system at that directory",
  );
}

/** Returns a path that leads to a file which this process has open, also after its name is gone. */
function findOpenFile(file: string): string {
  const [folder, real] = [`/proc/${Deno.pid}/fd`, Deno.realPathSync(file)];
  const found = Deno.readDirSync(folder).find(({ name }) => linkAt(`${folder}/${name}`) === real);
  if (found === undefined) throw new Error(`${file} has been removed in the meantime`);
  return `${folder}/${found.name}`;
}

/** The unit makes the mount, so that the host's systemd sees it whatever namespace this process has. */
async function hold({ root, holder, mark }: CopyParts, image: string): Promise<void> {
  // systemd-run does not pass on what the unit says.
  const complaints = `/run/${holder}.complaints`;
  const mount = "mount --no-canonicalize -t ext4 -o loop,noinit_itable,X-mount.mkdir";
  const properties = [
    "RemainAfterExit=yes",
    `RuntimeDirectory=${holder}`,
    `ExecStartPre=sh -c "exec ${mount} ${image} ${root} 2> ${complaints}"`,
    // The copy's setuid programs belong to the host's root.
    `ExecStartPre=chmod 700 ${root}`,
    `ExecStopPost=-umount --lazy ${root}`,
    `ExecStopPost=-rmdir ${root}`,
  ];
  const awaitExit = `tail --follow --sleep-interval=0.2 --pid=${Deno.pid} /dev/null`;
  try {
    await run(
      ...["systemd-run", "--quiet", "--collect", `--unit=${holder}`],
      ...properties.map((each) => `--property=${each}`),
      ...["sh", "-c", `${awaitExit}; test -e ${mark}`],
    );
  } catch (error) {
    const cause = readableText(complaints)?.trim().split("\n")[0] || messageOf(error);
    const why = `${Deno.hostname()} cannot mount a file in ${COPIES_FOLDER} as the room for a ` +
      `copy, which needs a loop device (modprobe loop): ${cause}`;
    throw new ProblemError("ha.cannot-restore", why);
  } finally {
    await run("rm", "-f", "--", complaints);
  }
}
