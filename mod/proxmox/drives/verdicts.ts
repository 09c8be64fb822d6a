/** Judges the mode in which a running machine has opened a replicated hard disk. Pure. @module */
import {
  AIO_MODE,
  type Drive,
  findUnfitMode,
  type GuestPlace,
  hasDefaultModes,
} from "../../base/proxmox/drives.ts";
import { SKIPS_FLUSHES } from "../../base/problem/running_faults.ts";
import { propertyIn } from "../../base/text/property_string.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { DriveFault } from "../../node/view.ts";
import { describeReset, isVolume } from "./rules.ts";

const SLOW = "ha.slow-drive";

export interface OpenDrive {
  readonly drive: Drive;
  readonly isDirect: boolean;
  /** True if it is a volume whose mapping copies each write. */
  readonly isCopied: boolean;
  readonly hasWriteCache: boolean;
  /** True if it uses threads, in a QEMU that needs io_uring to flush every write. */
  readonly lacksIoUring: boolean;
  /** Why this host's kernel has no such mappings; null if it has them. */
  readonly kernelFault: string | null;
}

/** Returns the fault of a drive whose copies can differ; null if they cannot, or its line has one. */
export function findUnsafeMode(guest: GuestPlace, open: OpenDrive): DriveFault | null {
  const { drive, isDirect, isCopied } = open;
  if (!isDirect || isCopied || (!isVolume(drive) && findUnfitMode(drive) !== null)) return null;
  return {
    code: "ha.cache-mode",
    what: `${drive.key} of ${guest.id} still uses direct I/O, so its copies can differ`,
    fix: describeRestart(guest),
  };
}

/**
 * Returns the fault of a drive that can lose a confirmed write; null if it cannot. With a write cache,
 * only a SCSI disk has single writes that must reach the disk at once.
 */
export function findSkippedFlush(guest: GuestPlace, open: OpenDrive): DriveFault | null {
  const { drive, hasWriteCache, lacksIoUring } = open;
  if (!lacksIoUring || (hasWriteCache && !drive.key.startsWith("scsi"))) return null;

  const kept = drive.value.split(",").filter((each) => !each.startsWith("aio="));
  const line = shellWord([...kept, "aio=io_uring"].join());
  const fix = isVolume(drive)
    ? `see that the sysctl kernel.io_uring_disabled is not 2; then ${describeRestart(guest)}`
    : `run qm set ${guest.vmid} --${drive.key} ${line}; then run qm reboot ${guest.vmid}`;
  return {
    code: "ha.cache-mode",
    what: `${drive.key} of ${guest.id}: ${SKIPS_FLUSHES}`,
    fix: `on ${guest.node}, ${fix}`,
  };
}

/** Returns why a volume is slower than with `cache=none`; null if it is not, or is meant to be. */
export function findSlowMode(guest: GuestPlace, open: OpenDrive): DriveFault | null {
  const { drive, isDirect, hasWriteCache, kernelFault } = open;
  if (!isVolume(drive)) return null;
  const note = (why: string, fix: string) => (
    { code: SLOW, what: `${drive.key} of ${guest.id} is slow, because ${why}`, fix }
  );
  const isDefault = hasDefaultModes(drive);
  const reboot = `qm reboot ${guest.vmid}`;

  if (isDirect) {
    const why = "it has had no write cache since the guest's start or migration";
    return isDefault && !hasWriteCache ? note(why, `run ${reboot}`) : null;
  }
  if (kernelFault !== null) {
    const why = `the kernel of ${guest.node} has no working dm-crypt with the null cipher`;
    return note(
      `${why} (${kernelFault})`,
      `provide the modules dm-crypt and crypto_null; then run ${reboot}`,
    );
  }
  const mode = propertyIn(drive.value, "cache");
  if (isDefault || mode === null || findUnfitMode(drive) !== null) {
    return mode === "unsafe"
      ? null
      : note("it was opened without direct I/O", describeRestart(guest));
  }
  const fix = `if that is not intended: ${describeReset(guest, drive)}; then run ${reboot}`;
  const lack = mode === "writethrough" ? ` without ${AIO_MODE}, which allows direct I/O` : "";
  return note(`its line has cache=${mode}${lack}`, fix);
}

/** Such a host cannot say this itself. */
export function describeOldHost(node: string): DriveFault {
  return {
    code: SLOW,
    what: `the machines on ${node} are slow, unless that host has pentad 0.5.0 or later`,
    fix: `upgrade pentad on ${node}; then migrate or reboot its machines`,
  };
}

/** Reads QEMU's arguments. A drive that was attached later is taken to have a write cache. */
export function hasWriteCache(command: readonly string[], { key }: Drive): boolean {
  return !command.some((word) =>
    word.includes(`=drive-${key},`) &&
    /,(?:write-cache=off|cache=(?:directsync|writethrough))/.test(word)
  );
}

/** Reads QEMU's arguments, which do not show a drive that was attached later. */
export function usesThreads(command: readonly string[], { key }: Drive): boolean {
  const id = new RegExp(`[="]drive-${key}[,"]`);
  return command.some((word) => id.test(word) && /,aio=threads|"aio":"threads"/.test(word));
}

function describeRestart({ vmid }: GuestPlace): string {
  return `migrate the guest, or run qm reboot ${vmid}`;
}
