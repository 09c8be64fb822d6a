/** Copies one file of any type but a directory. @module */
import { HERE } from "../../../ffi/abi.ts";
import { makeDevice } from "../../../ffi/statx.ts";
import { copyAttributes } from "./attributes.ts";
import { copyContents, type Original } from "./contents.ts";
import type { Descriptor } from "./descriptor.ts";
import { encodeName, libc } from "./libc.ts";
import { FileStatus } from "./listing.ts";

const linkText = new Uint8Array(4097);

/** A name in a directory of the copy. */
export interface Place {
  readonly directory: Descriptor;
  readonly name: string;
}

/** Updates a regular file that is at the place already. For any other type, the place must be free. */
export function copyFile(original: Original, place: Place, onRead: (bytes: number) => void): void {
  const { status } = original;
  const isRegular = status.type === HERE.S_IFREG;
  using copy = isRegular ? openRegular(place) : createSpecial(original, place);
  if (isRegular) {
    using file = original.file.reopen(HERE.O_RDONLY);
    copyContents({ file, status }, copy, onRead);
  }
  copyAttributes(original, copy);
}

function openRegular({ directory, name }: Place): Descriptor {
  const created = directory.createFile(name);
  if (created !== null) return created;

  using found = directory.openEntry(name);
  const isRegular = found !== null && FileStatus.read(found).type === HERE.S_IFREG;
  return isRegular ? found.reopen(HERE.O_RDWR) : directory.reportMissing(name);
}

function createSpecial({ file, status }: Original, { directory, name }: Place): Descriptor {
  const { readlinkat, symlinkat, syscall } = libc();
  const path = encodeName(name);
  if (status.type === HERE.S_IFLNK) {
    const read = () => readlinkat(file.fd, encodeName(""), linkText, BigInt(linkText.length - 1));
    linkText[file.call(read, "read")] = 0;
    directory.call(() => symlinkat(linkText, directory.fd, path), "create", { name });
  } else {
    const device = encodeDevice(status.long("rdev"));
    const mknod = () => syscall(BigInt(HERE.SYS_mknodat), directory.fd, path, status.type, device);
    directory.call(mknod, "create", { name });
  }
  return directory.openEntry(name) ?? directory.reportMissing(name);
}

/** Returns the number that mknod(2) takes for the device of a {@link FileStatus}. */
export function encodeDevice(majorAndMinor: bigint): number {
  return Number(makeDevice(majorAndMinor & 0xffffffffn, majorAndMinor >> 32n));
}
