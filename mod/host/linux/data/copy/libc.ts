/**
 * The system calls of a copy. The runtime has none that work relative to a descriptor, and it can
 * neither name a file in another encoding than UTF-8 nor read a time to the nanosecond.
 *
 * @module
 */
import { openLibc } from "../../../ffi/libc.ts";

/** No buffer has 2 GiB, so each `ssize_t` is read as an `int`, which spares a bigint. */
const SYMBOLS = {
  // int openat(int dirfd, const char *path, int flags, mode_t mode);
  openat: { parameters: ["i32", "buffer", "i32", "u32"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // ssize_t getdents64(int fd, void *entries, size_t count);
  getdents64: { parameters: ["i32", "buffer", "usize"], result: "i32" },
  // int statx(int dirfd, const char *path, int flags, unsigned int mask, struct statx *buf);
  statx: { parameters: ["i32", "buffer", "i32", "u32", "buffer"], result: "i32" },
  // int fstatfs(int fd, struct statfs *buf);
  fstatfs: { parameters: ["i32", "buffer"], result: "i32" },
  // int mkdirat(int dirfd, const char *path, mode_t mode);
  mkdirat: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  // long syscall(SYS_mknodat, int dirfd, const char *path, mode_t mode, unsigned int device);
  // glibc has a function for it only since 2.33.
  syscall: { parameters: ["i64", "i32", "buffer", "u32", "u32"], result: "i32" },
  // ssize_t readlinkat(int dirfd, const char *path, char *buf, size_t size);
  readlinkat: { parameters: ["i32", "buffer", "buffer", "usize"], result: "i32" },
  // int symlinkat(const char *target, int dirfd, const char *path);
  symlinkat: { parameters: ["buffer", "i32", "buffer"], result: "i32" },
  // int linkat(int olddirfd, const char *oldpath, int newdirfd, const char *newpath, int flags);
  linkat: { parameters: ["i32", "buffer", "i32", "buffer", "i32"], result: "i32" },
  // int renameat2(int olddirfd, const char *oldpath, int newdirfd, const char *newpath, unsigned int flags);
  renameat2: { parameters: ["i32", "buffer", "i32", "buffer", "u32"], result: "i32" },
  // int unlinkat(int dirfd, const char *path, int flags);
  unlinkat: { parameters: ["i32", "buffer", "i32"], result: "i32" },
  // ssize_t pread(int fd, void *buf, size_t count, off_t offset);
  pread: { parameters: ["i32", "buffer", "usize", "i64"], result: "i32" },
  // ssize_t pwrite(int fd, const void *buf, size_t count, off_t offset);
  pwrite: { parameters: ["i32", "buffer", "usize", "i64"], result: "i32" },
  // off_t lseek(int fd, off_t offset, int whence);
  lseek: { parameters: ["i32", "i64", "i32"], result: "i64" },
  // int ftruncate(int fd, off_t length);
  ftruncate: { parameters: ["i32", "i64"], result: "i32" },
  // int fallocate(int fd, int mode, off_t offset, off_t length);
  fallocate: { parameters: ["i32", "i32", "i64", "i64"], result: "i32" },
  // int fchownat(int dirfd, const char *path, uid_t owner, gid_t group, int flags);
  fchownat: { parameters: ["i32", "buffer", "u32", "u32", "i32"], result: "i32" },
  // int chmod(const char *path, mode_t mode);
  chmod: { parameters: ["buffer", "u32"], result: "i32" },
  // int utimensat(int dirfd, const char *path, const struct timespec times[2], int flags);
  utimensat: { parameters: ["i32", "buffer", "buffer", "i32"], result: "i32" },
  // ssize_t listxattr(const char *path, char *list, size_t size);
  listxattr: { parameters: ["buffer", "buffer", "usize"], result: "i32" },
  // ssize_t getxattr(const char *path, const char *name, void *value, size_t size);
  getxattr: { parameters: ["buffer", "buffer", "buffer", "usize"], result: "i32" },
  // int setxattr(const char *path, const char *name, const void *value, size_t size, int flags);
  setxattr: { parameters: ["buffer", "buffer", "buffer", "usize", "i32"], result: "i32" },
  // int removexattr(const char *path, const char *name);
  removexattr: { parameters: ["buffer", "buffer"], result: "i32" },
  // int fcntl(int fd, int command, int argument);
  fcntl: { parameters: ["i32", "i32", "i32"], result: "i32" },
  // int fanotify_init(unsigned int flags, unsigned int event_flags);
  fanotify_init: { parameters: ["u32", "u32"], result: "i32" },
  // int fanotify_mark(int group, unsigned int flags, uint64_t mask, int dirfd, const char *path);
  fanotify_mark: { parameters: ["i32", "u32", "u64", "i32", "pointer"], result: "i32" },
  // int poll(struct pollfd *fds, nfds_t count, int timeout);
  poll: { parameters: ["buffer", "usize", "i32"], result: "i32" },
  // int clock_gettime(clockid_t clock, struct timespec *time);
  clock_gettime: { parameters: ["i32", "buffer"], result: "i32" },
  // int memcmp(const void *first, const void *second, size_t count);
  memcmp: { parameters: ["buffer", "buffer", "usize"], result: "i32" },
  // char *strerror(int errno);
  strerror: { parameters: ["i32"], result: "pointer" },
} as const satisfies Deno.ForeignLibraryInterface;

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

export function libc(): NonNullable<typeof library> {
  return library ??= openLibc(SYMBOLS);
}

/** Returns the C string of a name that has one character for each byte. */
export function encodeName(name: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(name.length + 1);
  for (let at = 0; at < name.length; at++) bytes[at] = name.charCodeAt(at);
  return bytes;
}

/** Reverses {@link encodeName}, for bytes without the final NUL. */
export function decodeName(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, null, bytes);
}
