/** Compares what two hosts permit on one path. Equal content is of no use if it cannot be read. Pure. @module */

/** The value of the settings `mode` and `log`. Accounts go by name, because their IDs may differ. */
export interface Permissions {
  readonly isDirectory: boolean;
  readonly user: string;
  readonly group: string;
  readonly mode: number;
  /** The attribute that setcap(8) writes, in hexadecimal; empty if there is none. */
  readonly capabilities: string;
}

const SET_IDS = 0o6000;
/** The bits that count, and the one that admits everybody. A directory only has to be searched. */
const BITS = {
  file: { counted: SET_IDS | 0o555, open: 0o004 },
  directory: { counted: 0o111, open: 0o001 },
} as const;
const OTHERS_WRITE = 0o022;

export function printPermissions(given: Permissions): string {
  const { isDirectory, user, group, mode, capabilities } = given;
  return [isDirectory ? "d" : "f", user, group, mode.toString(8), capabilities].join(":");
}

export function parsePermissions(value: string): Permissions {
  const [type, user = "", group = "", mode = "", capabilities = ""] = value.split(":");
  return { isDirectory: type === "d", user, group, mode: parseInt(mode, 8), capabilities };
}

/** Returns what `own` withholds of that which `wanted` permits; null if nothing. */
export function findWithheld(wanted: Permissions, own: Permissions): string | null {
  const { user, group, mode, capabilities } = wanted;
  const { counted, open } = wanted.isDirectory ? BITS.directory : BITS.file;
  if (capabilities !== "" && capabilities !== own.capabilities) return "the capabilities";
  if ((mode & ~own.mode & counted) !== 0) {
    return `the mode ${mode.toString(8)}`;
  }

  const isOpenToAll = (own.mode & counted & (open | SET_IDS)) === open;
  return isOpenToAll || (user === own.user && group === own.group)
    ? null
    : `the owner ${user}:${group}`;
}

/** True if a copy with the same owner and mode would still permit less. */
export function grantsPrivileges({ mode, capabilities }: Permissions): boolean {
  return capabilities !== "" || (mode & SET_IDS) !== 0;
}

/** True for a directory in which only root can place a link. */
export function isRootsDirectory({ isDirectory, user, mode }: Permissions): boolean {
  return isDirectory && user === "root" && (mode & OTHERS_WRITE) === 0;
}
