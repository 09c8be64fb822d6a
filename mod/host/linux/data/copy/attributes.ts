/** Copies the owner, the extended attributes with the ACLs, the mode and the time of a file. @module */
import { HERE } from "../../../ffi/abi.ts";
import { EOPNOTSUPP } from "../../../ffi/file.ts";
import type { Original } from "./contents.ts";
import type { Descriptor } from "./descriptor.ts";
import { decodeName, encodeName, libc } from "./libc.ts";

/** Other attributes belong to one kind of file system. XFS shows each ACL again as `trusted.SGI_ACL_…`. */
const PORTABLE = /^(user\.|security\.|trusted\.(?!SGI_ACL_)|system\.posix_acl_)/;
/** SELinux gives each file a label, and lets nobody remove it. */
const LABEL = "security.selinux";
const NO_NAME = encodeName("");

/** The kernel allows no longer value, and no longer list of names. */
const buffer = new Uint8Array(64 * 1024);
const times = new BigInt64Array([0n, BigInt(HERE.UTIME_OMIT), 0n, 0n]);

/** The owner comes first, because setting it clears the setuid bit and the capabilities. */
export function copyAttributes({ file, status }: Original, copy: Descriptor): void {
  const { fchownat, chmod, utimensat } = libc();
  copy.call(
    () => fchownat(copy.fd, NO_NAME, status.word("uid"), status.word("gid"), HERE.AT_EMPTY_PATH),
    "set the owner of",
  );
  copyExtendedAttributes(file, copy);
  if (status.type !== HERE.S_IFLNK) {
    copy.call(() => chmod(copy.pinned, status.word("mode") & 0o7777), "set the mode of");
  }

  times[2] = status.long("mtime");
  times[3] = BigInt(status.word("mtimeNs"));
  copy.call(() => utimensat(HERE.AT_FDCWD, copy.pinned, times, 0), "set the time of");
}

function copyExtendedAttributes(file: Descriptor, copy: Descriptor): void {
  const { getxattr, setxattr, removexattr } = libc();
  // Even a new file may have some, because it inherits the default ACL of its directory.
  for (const name of listNames(copy).filter((each) => each !== LABEL)) {
    copy.call(() => removexattr(copy.pinned, encodeName(name)), "remove an attribute of");
  }

  for (const name of listNames(file).map(encodeName)) {
    const get = () => getxattr(file.pinned, name, buffer, BigInt(buffer.length));
    const length = file.call(get, "read an attribute of", { expected: [HERE.ENODATA] });
    if (length < 0) continue;
    copy.call(() => setxattr(copy.pinned, name, buffer, BigInt(length), 0), "set an attribute of");
  }
}

/** Returns the names of the extended attributes that another file system can have too. */
export function listNames(file: Descriptor): readonly string[] {
  const list = () => libc().listxattr(file.pinned, buffer, BigInt(buffer.length));
  const length = file.call(list, "list the attributes of", { expected: [EOPNOTSUPP] });
  if (length <= 0) return [];
  return decodeName(buffer.subarray(0, length)).split("\0").filter((name) => PORTABLE.test(name));
}
