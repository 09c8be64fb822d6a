/**
 * Finds out whether the softdog that is in the kernel would reset the host. Its parameters decide
 * that, and sysfs does not show them. The driver logs them when it starts, so the kernel's log is
 * the source, whoever loaded it and whatever the configuration says by now. If nothing tells the
 * parameters, softdog does not count.
 *
 * @module
 */
import { readKernelLog } from "../../ffi/watchdog.ts";
import { infoAt } from "../fs/files.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableText, readableValue } from "../fs/readable.ts";
import { isSoftdogBuiltIn, SOFTDOG } from "./softdog.ts";

/** Where softdog's parameters are found. */
export interface SoftdogSources {
  /** "" except in tests, where the file `dev/kmsg` below it stands for the kernel's log. */
  readonly root: string;
  /** The file that keeps the parameters after the kernel has overwritten that part of its log. */
  readonly note: string;
}

/** A line of the driver. Priorities up to 7 are the kernel's own; no program can log with them. */
const DRIVER_LINE = /^<[0-7]>(?:\[[^\]]*\])* ?softdog: +(.*)$/gm;
const STARTED = "initialized. ";
const NOT_SET = "soft_reboot_cmd=<not set>";

/** Returns why softdog may fail to reset this host when it expires; null if it would reset it. */
export function softdogFault(sources: SoftdogSources): string | null {
  const parameters = readParameters(sources);
  if (parameters === null) {
    return "the kernel's log does not say with which parameters softdog was loaded";
  }

  const isSet = (name: string) => new RegExp(`(^| )${name}=(?!0( |$))`).test(parameters);
  if (isSet("soft_noboot")) return "softdog has soft_noboot=1, so it never resets this host";
  if (isSet("soft_panic") && !rebootsAfterPanic(sources.root)) {
    return "softdog has soft_panic=1, and this host does not reboot after a panic (kernel.panic)";
  }
  if (parameters.includes("soft_reboot_cmd=")) {
    return "softdog has soft_reboot_cmd, so its reset may come a minute late";
  }
  return null;
}

/** True if a panic leads to a reboot, or to the kernel that saves a crash dump. */
export function rebootsAfterPanic(root: string): boolean {
  return (readableValue(`${root}/proc/sys/kernel/panic`) ?? "0") !== "0" ||
    readableValue(`${root}/sys/kernel/kexec_crash_loaded`) === "1";
}

/** Keeps the parameters of the loaded module for as long as it stays loaded. */
export function noteSoftdog(sources: SoftdogSources): void {
  const load = identifyLoad(sources.root);
  if (load === null || readNote(sources) !== null) return;
  const parameters = readLogged(sources.root);
  // If the module was replaced meanwhile, the log may describe either one.
  if (parameters === null || identifyLoad(sources.root) !== load) return;
  try {
    const text = `${load} ${parameters}\n`;
    inMemory(sources.note, (path) => Deno.writeTextFileSync(path, text, { mode: 0o600 }));
  } catch {
    // Without the note, the module is loaded again once the log has lost its lines.
  }
}

/** Returns the parameters as words of the form `name=value`; null if they are unknown. */
function readParameters(sources: SoftdogSources): string | null {
  return readNote(sources) ?? readLogged(sources.root) ?? readBuiltIn(sources.root);
}

function readNote({ root, note }: SoftdogSources): string | null {
  const load = identifyLoad(root);
  const text = readableText(note) ?? "";
  const isWhole = text.endsWith("\n");
  return isWhole && text.startsWith(`${load} `) ? text.slice(`${load} `.length, -1) : null;
}

/** Tells one loading of the module from any other: its directory gets a new inode each time. */
function identifyLoad(root: string): string | null {
  const boot = readableValue(`${root}/proc/sys/kernel/random/boot_id`);
  const inode = infoAt(`${root}/sys/module/${SOFTDOG}`)?.ino ?? null;
  return boot === null || inode === null ? null : `${boot} ${inode}`;
}

/** The log loses its oldest lines first, so the last start that it shows is the present one. */
function readLogged(root: string): string | null {
  const log = root === "" ? readKernelLog() : readableText(`${root}/dev/kmsg`);
  const lines = [...(log ?? "").matchAll(DRIVER_LINE)].map(([, line = ""]) => line);
  const start = lines.findLastIndex((line) => line.startsWith(STARTED));
  if (start < 0) return null;
  const text = lines.slice(start, start + 2).join(" ").replace(NOT_SET, "");
  return text.includes("soft_noboot=") ? (text.match(/\bsoft_\w+=\S*/g) ?? []).join(" ") : null;
}

/** A driver that is built in gets its parameters only from the kernel's command line. */
function readBuiltIn(root: string): string | null {
  const line = isSoftdogBuiltIn(root) ? readableValue(`${root}/proc/cmdline`) : null;
  if (line === null) return null;
  const plain = line.replaceAll('"', "").replaceAll("-", "_");
  return (plain.match(/(?<=(^|\s)softdog\.)\S+/g) ?? []).join(" ");
}
