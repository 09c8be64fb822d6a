/** Reads what `blkid -p` says about a device. @module */

/** The exit status of blkid(8) if it finds nothing. */
const NOTHING_FOUND = 2;

/** True if it has found no content. For a partition it always finds the entry in its disk's table. */
export function showsBlankDevice(code: number, output: string): boolean {
  const isOnlyEntry = /^\S+:( PART_ENTRY_\w+="([^"\\]|\\.)*")+\s*$/.test(output);
  return code === NOTHING_FOUND || (code === 0 && isOnlyEntry);
}
