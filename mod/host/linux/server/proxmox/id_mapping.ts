/**
 * Shows the files of an unprivileged container with the IDs that they have inside. The kernel then
 * translates owners, ACLs and file capabilities, so a copy need not know. mount(8) of Debian 12 cannot
 * make such a mount.
 *
 * @module
 */
import { cString, errno, openLibc } from "../../../ffi/libc.ts";
import { run } from "../../data/programs.ts";
import { HERE } from "../../../ffi/abi.ts";
import { commandOf } from "../../system/command.ts";
import { errnoText } from "../../system/errno_text.ts";

const AT_FDCWD = -100;
const AT_EMPTY_PATH = 0x1000;
const OPEN_TREE_CLONE = 1;
const MOVE_MOUNT_F_EMPTY_PATH = 4;
const MOUNT_ATTR_IDMAP = 0x10_0000n;

const SYMBOLS = {
  // int open(const char *path, int flags, ...);
  open: { parameters: ["buffer", "i32"], result: "i32" },
  // int open_tree(int dirfd, const char *path, unsigned int flags);
  open_tree: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  // int mount_setattr(int dirfd, const char *path, unsigned int flags, struct mount_attr *attr, size_t size);
  mount_setattr: { parameters: ["i32", "buffer", "u32", "buffer", "usize"], result: "i32" },
  // int move_mount(int from_dirfd, const char *from_path, int to_dirfd, const char *to_path, unsigned int flags);
  move_mount: { parameters: ["i32", "buffer", "i32", "buffer", "u32"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

/** The fields of a line `lxc.idmap`. */
export type IdRange = readonly [type: "u" | "g", inside: string, onDisk: string, count: string];

/** Replaces the mount at `path` with one that translates these ranges. */
export async function mapIds(path: string, ranges: readonly IdRange[]): Promise<void> {
  const streams = { stdin: "piped", stdout: "piped" } as const;
  await using holder = commandOf(["unshare", "--user", "sh", "-c", "echo; read _"], streams)
    .spawn();
  // The namespace exists once its process has printed.
  await holder.stdout.getReader().read();
  for (const kind of ["u", "g"]) {
    const lines = ranges.filter(([type]) => type === kind)
      .map(([, inside, onDisk, count]) => `${onDisk} ${inside} ${count}\n`);
    await Deno.writeTextFile(`/proc/${holder.pid}/${kind}id_map`, lines.join(""));
  }

  const libc = openLibc(SYMBOLS);
  const check = (result: number) => {
    if (result >= 0) return result;
    throw new Error(`Cannot map the IDs of ${path}: ${errnoText(errno())}`);
  };
  using descriptors = new DisposableStack();
  const keep = (fd: number) => descriptors.adopt(check(fd), libc.close);
  const users = keep(libc.open(cString(`/proc/${holder.pid}/ns/user`), HERE.O_CLOEXEC));
  const tree = keep(libc.open_tree(AT_FDCWD, cString(path), OPEN_TREE_CLONE | HERE.O_CLOEXEC));

  const change = new BigUint64Array([MOUNT_ATTR_IDMAP, 0n, 0n, BigInt(users)]);
  check(libc.mount_setattr(tree, cString(""), AT_EMPTY_PATH, change, BigInt(change.byteLength)));
  await run("umount", "-n", "--", path);
  check(libc.move_mount(tree, cString(""), AT_FDCWD, cString(path), MOVE_MOUNT_F_EMPTY_PATH));
}
