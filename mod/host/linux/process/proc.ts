/** Reads processes from /proc (proc(5)). @module */
import { readProcFile, UNREAD } from "./proc_file.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { textOnce } from "../fs/polled.ts";

/**
 * Identifies a process. Pids are reused, but pid and start time together are unique within one
 * boot.
 */
export interface ProcessName {
  readonly pid: number;
  /** Clock ticks from boot to the start of the process: field 22 of /proc/PID/stat. */
  readonly start: number;
}

/** The fields of /proc/PID/stat that are used here. */
export interface ProcessStat extends ProcessName {
  readonly parent: number;
  readonly session: number;
  readonly leader: boolean;
}

/**
 * Zero-based indexes of the fields in /proc/PID/stat, counted from the field after the
 * parenthesised name.
 */
const STATE = 0;
const PARENT = 1;
const SESSION = 3;
const START = 19;
const ENVIRONMENT_END = 48;

/**
 * Reads /proc/PID/stat of the calling process, or of a child that was started in the same turn of
 * the event loop; null if the process is gone or a zombie. For other processes the read could block
 * forever (proc_file.ts): use {@link lookAt}.
 */
export function readStat(pid: number): ProcessStat | null {
  let text: string;
  try {
    text = inMemory(`/proc/${pid}/stat`, Deno.readTextFileSync);
  } catch {
    return null;
  }
  return parseStat(text);
}

/** Reads /proc/PID/stat of any process; null if the process is gone or a zombie. */
export async function lookAt(pid: number): Promise<ProcessStat | null | typeof UNREAD> {
  const text = await readProcFile(`/proc/${pid}/stat`);
  return typeof text === "string" ? parseStat(text) : text;
}

/**
 * True while a process is a zombie: one of its threads has not exited yet, or its parent has not
 * reaped it.
 */
export async function isUndead({ pid, start }: ProcessName): Promise<boolean | typeof UNREAD> {
  const text = await readProcFile(`/proc/${pid}/stat`);
  if (typeof text !== "string") return text === UNREAD ? UNREAD : false;
  const fields = fieldsOf(text);
  return fields[STATE] === "Z" && Number(fields[START]) === start;
}

/** False if a process is gone, is stopped by a signal, or waits for a disk. */
export async function canRun(pid: number): Promise<boolean> {
  const text = await readProcFile(`/proc/${pid}/stat`);
  return typeof text === "string" && ["R", "S"].includes(fieldsOf(text)[STATE] ?? "");
}

function fieldsOf(text: string): readonly string[] {
  return text.slice(text.lastIndexOf(")") + 2).split(" ");
}

/** Parses /proc/PID/stat. The process name in it may contain anything, even parentheses. */
export function parseStat(text: string): ProcessStat | null {
  const pid = Number.parseInt(text, 10);
  const fields = fieldsOf(text);
  const state = fields[STATE];
  if (state === undefined || state === "Z" || state === "X") return null;
  const [parent, session, start] = [PARENT, SESSION, START].map((at) => Number(fields[at] ?? NaN));
  if (parent === undefined || session === undefined || start === undefined) return null;
  if (![pid, parent, session, start].every(Number.isSafeInteger)) return null;
  return { pid, parent, session, start, leader: session === pid };
}

/**
 * True if the process with the given pid and start time still exists; {@link UNREAD} if
 * the process with this pid cannot be read.
 */
export async function isAlive({ pid, start }: ProcessName): Promise<boolean | typeof UNREAD> {
  const stat = await lookAt(pid);
  return stat === UNREAD ? UNREAD : stat?.start === start;
}

/**
 * True if some process has this pid, and its main thread has not begun to exit. Unlike
 * {@link isAlive}, this needs no other thread: /proc/PID/statm takes no lock that a process can
 * hold while it waits (fs/proc/array.c, proc_pid_statm).
 */
export function hasMemory(pid: number): boolean {
  return /^[1-9]/.test(textOnce(`/proc/${pid}/statm`) ?? "");
}

/**
 * Returns all living processes, except those for whose pid `skip` returns true. `unread` lists the
 * pids of processes that could not be read.
 */
export async function lookAtAll(
  skip: (pid: number) => boolean = () => false,
): Promise<{ stats: ProcessStat[]; unread: number[] }> {
  const stats: ProcessStat[] = [];
  const unread: number[] = [];
  const pids = [...inMemory("/proc", Deno.readDirSync)].map(({ name }) => Number(name));
  await Promise.all(
    pids.filter((pid) => Number.isInteger(pid) && !skip(pid)).map(async (pid) => {
      const stat = await lookAt(pid);
      if (stat === UNREAD) unread.push(pid);
      else if (stat !== null) stats.push(stat);
    }),
  );
  return { stats, unread };
}

/**
 * Returns the inode of a process in /proc, or null if the process is gone. It identifies the
 * process as long as it exists, as its start time does, but is much cheaper to read and needs no
 * lock that another process could hold (fs/proc/base.c: each process has its own inode).
 */
export function inodeOf(pid: number): number | null {
  try {
    return inMemory(`/proc/${pid}`, Deno.statSync).ino;
  } catch {
    return null;
  }
}

/** The environment that a process was started with, as `NAME=value` between NULs; "" if unknown. */
export async function environmentOf(pid: number): Promise<string | typeof UNREAD> {
  return await readProcFile(`/proc/${pid}/environ`) ?? "";
}

/**
 * True if a process shows neither arguments nor environment. This happens briefly during execve(2),
 * between the old program's memory and the new one's (fs/proc/base.c, environ_open). A process
 * that has discarded both, as those of user-mode Linux do, does not count: waiting for it to show them
 * would delay every start and stop on its host.
 */
export async function isBlank(pid: number): Promise<boolean> {
  const endBefore = await readEnvironmentEnd(pid);
  const shown = await readProcFile(`/proc/${pid}/cmdline`);
  if (shown !== "" || await environmentOf(pid) !== "") return false;
  return endBefore === null || endBefore !== await readEnvironmentEnd(pid);
}

/** Returns the address at which a process's environment ends; null if unknown, as during execve(2). */
async function readEnvironmentEnd(pid: number): Promise<number | null> {
  const text = await readProcFile(`/proc/${pid}/stat`);
  if (typeof text !== "string") return null;
  const end = Number(fieldsOf(text)[ENVIRONMENT_END]);
  return end > 0 ? end : null;
}

/**
 * Finds the environment entry that starts with `prefix` (`NAME=`, optionally followed by the start
 * of the value), and returns the text after the prefix; null if there is no such entry.
 */
export function valueOf(environment: string, prefix: string): string | null {
  let at = environment.indexOf(prefix);
  while (at > 0 && environment[at - 1] !== "\0") at = environment.indexOf(prefix, at + 1);
  if (at < 0) return null;
  const end = environment.indexOf("\0", at);
  return environment.slice(at + prefix.length, end < 0 ? undefined : end);
}

let boot: string | null = null;

/**
 * The kernel's boot id. It is stored in files that refer to processes, because a reboot makes them
 * invalid. Throws if it cannot be read: it is then unknown whether such a file is still valid.
 */
export function kernelBoot(): string {
  try {
    return boot ??= inMemory("/proc/sys/kernel/random/boot_id", Deno.readTextFileSync).trim();
  } catch (error) {
    throw new Error("The kernel's boot id cannot be read", { cause: error });
  }
}
