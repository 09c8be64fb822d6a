/** Tells of a damaged file system of a service, and names the commands that repair it. Pure. @module */
import { FS_CHECKING, FS_ERRORS, FS_UNREPAIRED } from "../../base/problem/running_faults.ts";
import type { ResourceStatus } from "../../node/view.ts";
import type { Warning } from "../warning.ts";

const UNREPAIRED = new RegExp(`${FS_UNREPAIRED} (/dev/drbd\\d+|/dev/mapper/[\\w.]+\\.live)`);

/** Returns the warning that replaces all others about a resource; null unless its file system is damaged. */
export function warnOfFileSystem(
  { id, state, node, detail, reason }: ResourceStatus,
  all: readonly ResourceStatus[],
): Warning[] | null {
  const warn = (what: string, fix: string): Warning[] => [
    { grade: "bad", code: "ha.file-system", what: `${id}: ${what}`, fix },
  ];
  const [, name] = /^ocf:(.+)-files$/.exec(id) ?? [];
  if (name === undefined) return null;

  if (detail.startsWith(FS_CHECKING)) {
    return warn(`${detail} on ${node}`, "wait; a stop or a move waits for it too");
  }
  if (state === "started") {
    const fix = `to check it, which restarts the service, run pentad ha restart ${id}`;
    return detail.includes(FS_ERRORS) ? warn(FS_ERRORS, fix) : null;
  }

  const [what, device] = UNREPAIRED.exec(`${detail} ${reason}`) ?? [];
  if (what === undefined) return null;
  const host = all.find((each) => each.id === `disk:${name}`)?.node ?? `the host of disk:${name}`;
  return warn(
    what,
    `a repair may give up damaged files; on ${host}, run pentad ha stop ${id} --wait 3600 && ` +
      `e2fsck -fy ${device}; pentad ha start ${id}`,
  );
}
