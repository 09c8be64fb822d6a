/**
 * Makes the files that restic has restored equal to their entries in the backup's inventory. Each file
 * is opened by one name in an open directory, so no link in the backup leads this out of the tree.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import { findDifference, type InventoryEntry } from "../../../base/recovery/inventory.ts";
import { HERE } from "../../ffi/abi.ts";
import { listNames } from "../data/copy/attributes.ts";
import { clear } from "../data/copy/contents.ts";
import type { Descriptor } from "../data/copy/descriptor.ts";
import { encodeName, libc } from "../data/copy/libc.ts";
import { FileStatus } from "../data/copy/listing.ts";
import { describeFile } from "./inventory.ts";

/** A host with SELinux labels each file itself. */
const LABEL = "security.selinux";

/** Mends one file of the tree `top`. Throws if it is missing, or if it still differs afterwards. */
export function mendEntry(top: Descriptor, entry: InventoryEntry): void {
  const { path, mode, sameAs } = entry;
  const name = path.at(-1) ?? ".";
  using directory = top.openDirectory(path.slice(0, -1)) ?? reportLack(top, entry);
  if (sameAs !== undefined) return link(top, { directory, name, sameAs });

  const type = mode & HERE.S_IFMT;
  if (type !== HERE.S_IFREG && type !== HERE.S_IFDIR) replaceSpecialFile(directory, name, entry);
  using file = directory.openEntry(name) ?? reportLack(top, entry);
  const found = inspect(file, entry);
  if ((found.mode & HERE.S_IFMT) !== type || found.size !== entry.size) reportLack(top, entry);
  if (findDifference(entry, found) === null) return;

  if (entry.holes !== undefined) {
    using contents = file.reopen(HERE.O_RDWR);
    for (const hole of entry.holes) clear(contents, hole);
  }
  setAttributes(file, entry);

  const field = findDifference(entry, inspect(file, entry));
  if (field === null) return;
  throw new Error(`${file.quote()} cannot get the ${field} that it has in the backup`);
}

function inspect(file: Descriptor, entry: InventoryEntry): InventoryEntry {
  const found = describeFile(file, entry.path, entry.holes !== undefined);
  if (entry.attributes?.some(([name]) => name === LABEL)) return found;
  const attributes = found.attributes?.filter(([name]) => name !== LABEL);
  return { ...found, attributes: attributes?.length ? attributes : undefined };
}

function reportLack(top: Descriptor, { path }: InventoryEntry): never {
  throw new ProblemError(
    "backup.bad-backup",
    `it lacks all or part of ${top.quote(path.join("/"))}`,
  );
}

interface Link {
  readonly directory: Descriptor;
  readonly name: string;
  readonly sameAs: readonly string[];
}

function link(top: Descriptor, { directory, name, sameAs }: Link): void {
  const first = sameAs.at(-1) ?? ".";
  using home = top.openDirectory(sameAs.slice(0, -1)) ?? directory.reportMissing(name);
  using original = home.openEntry(first) ?? home.reportMissing(first);
  using present = directory.openEntry(name);
  if (present !== null && FileStatus.read(present).id === FileStatus.read(original).id) return;

  directory.unlink(name);
  const make = () => libc().linkat(home.fd, encodeName(first), directory.fd, encodeName(name), 0);
  directory.call(make, "create", { name });
}

/** The entry has all there is to a link, a device, a pipe or a socket. */
function replaceSpecialFile(directory: Descriptor, name: string, entry: InventoryEntry): void {
  const { mode, target, device = 0 } = entry;
  using present = directory.openEntry(name);
  if (present !== null && findDifference(entry, inspect(present, entry)) === null) return;

  const { symlinkat, syscall } = libc();
  const path = encodeName(name);
  const make = () =>
    target === undefined
      ? syscall(BigInt(HERE.SYS_mknodat), directory.fd, path, mode & HERE.S_IFMT, device)
      : symlinkat(encodeName(target), directory.fd, path);
  directory.unlink(name);
  directory.call(make, "create", { name });
}

/** The owner comes first, because setting it clears the setuid bit and the capabilities. */
function setAttributes(file: Descriptor, entry: InventoryEntry): void {
  const { fchownat, removexattr, setxattr, chmod, utimensat } = libc();
  const { uid, gid, mode, mtime, attributes = [] } = entry;
  const own = () => fchownat(file.fd, encodeName(""), uid, gid, HERE.AT_EMPTY_PATH);
  file.call(own, "set the owner of");

  for (const name of listNames(file).filter((each) => each !== LABEL)) {
    file.call(() => removexattr(file.pinned, encodeName(name)), "remove an attribute of");
  }
  for (const [name, text] of attributes) {
    const value = Uint8Array.fromBase64(text);
    const set = () => setxattr(file.pinned, encodeName(name), value, BigInt(value.length), 0);
    file.call(set, "set an attribute of");
  }
  if ((mode & HERE.S_IFMT) !== HERE.S_IFLNK) {
    file.call(() => chmod(file.pinned, mode & 0o7777), "set the mode of");
  }

  const times = BigInt64Array.from([0, HERE.UTIME_OMIT, ...mtime], BigInt);
  file.call(() => utimensat(HERE.AT_FDCWD, file.pinned, times, 0), "set the time of");
}
