/** What the stand-in's block devices have in common. @module */

export const SECTOR = 512;

/** A request may be repeated after it has thrown {@link MustWait}. */
export interface Blocks {
  readonly bytes: number;
  read(offset: number, into: Uint8Array): void;
  write(offset: number, data: Uint8Array): void;
  flush(): void;
  /** Frees the range, which reads as zeros afterwards. Only thin volumes can. */
  discard?(offset: number, bytes: number): void;
}

export const ERRORS = {
  ENOENT: [2, "No such file or directory"],
  EIO: [5, "Input/output error"],
  ENXIO: [6, "No such device or address"],
  EAGAIN: [11, "Resource temporarily unavailable"],
  ENOTBLK: [15, "Block device required"],
  EBUSY: [16, "Device or resource busy"],
  EEXIST: [17, "File exists"],
  ENODEV: [19, "No such device"],
  EINVAL: [22, "Invalid argument"],
  ENOSPC: [28, "No space left on device"],
  EROFS: [30, "Read-only file system"],
  ENOSYS: [38, "Function not implemented"],
  ENODATA: [61, "No data available"],
  EOPNOTSUPP: [95, "Operation not supported"],
} as const;

/** An error that the kernel would return. */
export class KernelError extends Error {
  readonly errno: number;

  constructor(name: keyof typeof ERRORS) {
    const [errno, text] = ERRORS[name];
    super(text);
    this.errno = errno;
  }
}

/** The request has met a suspended mapping or a full pool. */
export class MustWait extends Error {}

/** Cuts a range at the multiples of `unit`, and returns each piece's offset and length. */
export function* splitRange(
  offset: number,
  bytes: number,
  unit: number,
): Generator<[offset: number, bytes: number]> {
  for (let at = offset; at < offset + bytes;) {
    const length = Math.min(unit - at % unit, offset + bytes - at);
    yield [at, length];
    at += length;
  }
}
