/** What `status` says about snapshots: failures, lack of room, and services without any. Pure. @module */
import { formatBytes } from "../../base/size.ts";
import { adviseOnRoom } from "../../base/snapshots/policy.ts";
import type { SnapshotsStatus, Thinning } from "../../base/snapshots/status.ts";
import { counted } from "../../base/text/counted.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Warning } from "../warning.ts";

const NAMED_MAX = 4;
/** The advice after a shortage adds so much of the pool, because nobody knows what is enough. */
const GROWTH_SHARE = 0.25;

export function warnOfSnapshots({ snapshots = [] }: Pick<StatusDocument, "snapshots">): Warning[] {
  return snapshots.flatMap((each) => {
    const { service, fault, thinned, missing_bytes: missing } = each;
    const warnings: Warning[] = thinned ? [warnOfThinning(each, thinned)] : [];
    if (fault !== null) {
      warnings.push({
        grade: "warn",
        code: "storage.snapshots-failing",
        what: `the snapshots of ${service} have failed: ${fault}`,
        fix: "remove the cause; pentad tries again by itself",
      });
    }
    if (missing > 0) {
      warnings.push({
        grade: "warn",
        code: "storage.snapshot-reserve",
        what: `the named snapshots of ${service} take the reserve; if it rewrote all its files, ` +
          "only they would be left",
        fix: `remove one with pentad snapshot remove, or ${adviseOnRoom(service, missing)}`,
      });
    }
    return warnings;
  });
}

function warnOfThinning({ service, pool_bytes: size }: SnapshotsStatus, found: Thinning): Warning {
  const { count, undo_lost: hasLostUndo, pinned_id: pinned } = found;
  const clauses = [`${service} has lost ${counted(count, "snapshot")} for lack of room`];
  const steps = [`to keep more, ${adviseOnRoom(service, GROWTH_SHARE * (size ?? 0))}`];
  if (hasLostUndo) clauses.push("the state that a restore had replaced is gone");
  if (pinned !== null) {
    clauses.push(`it has replaced most of its files since snapshot ${pinned}, which is kept`);
    steps.unshift(
      `if that was not meant, run pentad restore ${service} --to ${pinned}`,
      `if it was, run pentad snapshot remove ${service} ${pinned}`,
    );
  }
  const [what, fix] = [clauses.join("; "), steps.join("; ")];
  return { grade: "warn", code: "storage.snapshots-thinned", what, fix };
}

/** Returns one note for each cause. */
export function notePlainDisks(
  { plain_disks: disks = [] }: Pick<StatusDocument, "plain_disks">,
): Omit<Warning, "grade">[] {
  return [...Map.groupBy(disks, ({ cause }) => cause)].map(([cause, alike]) => {
    const names = alike.map(({ service }) => service);
    const [verb, word] = names.length === 1 ? ["has", names[0]] : ["have", "NAME"];
    return {
      code: "storage.plain-disk",
      what: `${firstOf(names, NAMED_MAX)} ${verb} no snapshots, because ${cause}`,
      fix: `to add them, run pentad protect ${word} --snapshots`,
    };
  });
}

export function noteRestoredCopies(
  { restored_copies: copies = [] }: Pick<StatusDocument, "restored_copies">,
): Omit<Warning, "grade">[] {
  return copies.map(({ name, node, bytes }) => ({
    code: "storage.restored-copy",
    what: `the restored copy ${name} takes ${formatBytes(bytes)} on ${node}`,
    fix: `once you no longer need it, run pentad restore ${name} --discard on ${node}`,
  }));
}

/** Returns how many snapshots a service has, and how full their room is. */
export function describeSnapshots(
  { count, newest_at: at, used_bytes: used, pool_bytes: size }: SnapshotsStatus,
  formatTime: (ms: number) => string,
): string {
  const amount = at === null ? "none yet" : `${count}, the newest of ${formatTime(Date.parse(at))}`;
  if (used === null || size === null) return amount;
  return `${amount}; with the files, they use ${formatBytes(used)} of ${formatBytes(size)}`;
}
