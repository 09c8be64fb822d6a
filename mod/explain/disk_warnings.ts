/** Warnings about replicated disks, and descriptions of their state. Pure. @module */
import { formatMillis } from "../base/time.ts";
import type { DiskStatus, ScheduledStatus, StatusDocument } from "../node/view.ts";
import type { Warning } from "./warning.ts";

/** Describes which copies contain all the data, such as `both` or `only n1`. */
export function currentText({ nodes, current }: Pick<DiskStatus, "nodes" | "current">): string {
  return current.length === nodes.length ? "both" : `only ${current.join()}`;
}

/**
 * Describes what DRBD is doing with the copies, such as `copying, 42 %, 3min left`; empty if it is
 * idle.
 */
export function workText({ work }: Pick<DiskStatus, "work">): string {
  if (work === null) return "";
  const left = work.left_ms === null ? "" : `, ${formatMillis(work.left_ms)} left`;
  return `${work.doing}, ${Math.floor(work.percent)} %${left}`;
}

/** Returns the warnings about all disks, most severe first. */
export function warningsOfDisks(
  { node, disks = [] }: Pick<StatusDocument, "node" | "disks">,
): Warning[] {
  return [
    ...disks.flatMap((disk) => ofStandstill(disk, node?.name ?? "")),
    ...disks.flatMap(ofOldCopy),
    ...disks.flatMap(ofFaults),
  ];
}

function ofStandstill({ name, waits, current }: DiskStatus, self: string): Warning[] {
  if (waits && !current.includes(self)) {
    const only = current.join();
    return [{
      ...{ grade: "bad", code: "storage.writer-replaced" },
      what: `disk ${name}: writes on ${self} are blocked, because ${only} has continued without it`,
      fix: `stop everything that uses the disk on ${self}, or restart ${self}; only writes that ` +
        `were never ` +
        "acknowledged are lost",
    }];
  }
  const what =
    `disk ${name}: writes are blocked, because the other copy is not responding and has not ` +
    `been marked as old by a majority`;
  const fix =
    "bring back the other node, the witness or another voter; writes then resume, and none " +
    "are lost";
  return waits ? [{ grade: "bad", code: "storage.disk-waits", what, fix }] : [];
}

function ofOldCopy(disk: DiskStatus): Warning[] {
  const { name, nodes, current, faults } = disk;
  const old = nodes.filter((node) => !current.includes(node)).join();
  if (old === "" || faults.length > 0) return [];
  const work = workText(disk);
  const only = current.join();
  const what =
    `disk ${name}: only ${only} has all the data${work === "" ? "" : ` (${work})`}; if ` +
    `${only} fails now, the disk cannot be used until ${only} is back`;
  const fix = work === ""
    ? `bring ${old} back; its copy then resynchronizes automatically`
    : `keep ${only} running until the resync has finished`;
  return [{ grade: "warn", code: "storage.copy-old", what, fix }];
}

function ofFaults({ name, faults }: DiskStatus): Warning[] {
  return faults.map(({ node, why }): Warning => ({
    grade: "warn",
    code: "storage.no-copy",
    what: `disk ${name}: ${node} has no usable copy: ${why}`,
    fix: `fix the problem on ${node}; pentad retries automatically`,
  }));
}

/** Returns the warnings about copies of virtual machines that failed their boot test. */
export function warningsOfBootTests(
  { failed_boot_tests = [] }: Pick<StatusDocument, "failed_boot_tests">,
): Warning[] {
  return failed_boot_tests.map(({ id, node, at, said }): Warning => ({
    ...{ grade: "warn", code: "ha.boot-test", what: `${id} ${said} (copy on ${node}, ${at})` },
    fix: `fix the problem, then test again with pentad drill boot ${id}`,
  }));
}

/**
 * Returns the warnings about scheduled copies that are, or soon will be, too old for a takeover.
 */
export function warningsOfScheduled(
  { at, scheduled_copies = [] }: Pick<StatusDocument, "at" | "scheduled_copies">,
): Warning[] {
  return scheduled_copies.flatMap(({ copies, ...rest }) =>
    copies.flatMap((copy) => ofScheduledCopy(copy, { ...rest, at }))
  );
}

function ofScheduledCopy(
  { node, as_of, fault }: ScheduledStatus["copies"][number],
  { name, source, max_loss_ms, at }: Omit<ScheduledStatus, "copies"> & { readonly at: string },
): Warning[] {
  const ageMs = as_of === null ? Infinity : Date.parse(at) - Date.parse(as_of);
  if (fault === null && (as_of === null || ageMs <= max_loss_ms)) return [];
  const has = as_of === null ? "no copy" : `a copy that is ${formatMillis(Math.max(0, ageMs))} old`;
  const cost = ageMs <= max_loss_ms
    ? ""
    : `; if ${source} fails now, ${node} cannot take over: the permitted loss is ` +
      `${formatMillis(max_loss_ms)}`;
  return [{
    ...{ grade: "warn", code: "storage.copy-fault" },
    what: `disk ${name}: ${node} has ${has}${fault === null ? "" : ` (${fault})`}${cost}`,
    fix: fault === null
      ? `bring ${source} back; if it is up, run pentad events there to see why it is not ` +
        "sending snapshots"
      : "fix the problem; pentad retries every 30 seconds",
  }];
}
