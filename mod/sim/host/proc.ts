/** A simulated process, and what its command line means in the simulated world. @module */
import { isResourceId, type ResourceId } from "../../base/id.ts";

/** The processes of one resource, which always start and exit together. */
export interface Proc {
  readonly id: ResourceId;
  /** Number of the daemon incarnation that started the processes. */
  readonly incarnation: number;
  /**
   * True if the exit of the processes must not be reported to the daemon, because it requested the
   * exit or already knows about it.
   */
  quiet: boolean;
  /** True if the process ignores SIGTERM. */
  deaf: boolean;
  /**
   * True if the process is stuck in the kernel, for example on a disk that hangs: no signal can
   * kill it.
   */
  jammed: boolean;
  /** True once SIGKILL was sent. */
  killed: boolean;
  /**
   * The cleanup instructions that the daemon recorded before creating the resource; null if the
   * daemon started a command directly.
   */
  note: string | null;
  /** Checksum of the resource definition with which the command was started. */
  sum: string | null;
  /** The world's time at which the processes were started. */
  readonly since: number;
  /** Why the monitor command fails; null if it succeeds. */
  sick: string | null;
  /** It has shut itself down, like a guest: its monitor says so, and it has yet to be cleaned up. */
  hasQuit?: true;
  /** Functions to call when the processes have exited. */
  readonly onGone: (() => void)[];
  /**
   * True for a virtual machine that is not executing because of a migration: it is still waiting
   * for its memory, or has already sent it to another host.
   */
  halted: boolean;
  /** True while the keeper has frozen the processes, because the lease has ended. */
  isPaused?: boolean;
  readonly migration: ProcMigration;
}

/** A virtual machine's migration, as its monitor reports it. */
export interface ProcMigration {
  status: "none" | "active" | "completed" | "failed" | "cancelled";
  /**
   * The port on which the virtual machine waits for an incoming migration; 0 if it is not waiting.
   */
  port: number;
  /**
   * How many times the virtual machine had been started or resumed, on any host, when a migration
   * delivered its memory to this host; null if no memory has arrived. Used to detect a virtual
   * machine that resumes with outdated memory.
   */
  age: number | null;
  /**
   * True if the virtual machine was created to receive a migration and has not been resumed yet.
   */
  waits: boolean;
  /**
   * The key with which this end of the migration encrypts the memory; both ends need the same key.
   */
  key: string;
}

/** True for the command `deaf`, which keeps running and ignores SIGTERM. */
export function isDeafCommand([program]: readonly string[]): boolean {
  return program === "deaf";
}

/**
 * How long after a start a monitor command begins to succeed, in milliseconds: 20 s for the command
 * `ready-after-20`.
 */
export function readyAfterMs([program = ""]: readonly string[]): number {
  return 1000 * Number(/^ready-after-(\d+)$/.exec(program)?.[1] ?? 0);
}

/**
 * True for the command `false`, which soon exits with a status other than 0. All other commands
 * keep running.
 */
export function isFailingCommand(command: readonly string[]): boolean {
  const [program] = command;
  return program === "false" || program === "/bin/false";
}

/** The resource that must run on the same host for a monitor such as `through-exec:proxy`. */
export function parseNeeded([program = ""]: readonly string[]): ResourceId | null {
  const id = /^through-(.+)$/.exec(program)?.[1] ?? "";
  return isResourceId(id) ? id : null;
}
