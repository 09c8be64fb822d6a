/** What the steps of the hand-over have in common. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { poll } from "../../host/waiting.ts";

/** The host on which a step runs. */
export interface PveHost {
  /** Prefix of all paths; "" except in tests. */
  readonly root: string;
  /** Path of pentad's settings file. */
  readonly settings: string;
  /** Root's home directory. */
  readonly home: string;
}

export type HostStepName =
  | "firewall"
  | "ssh"
  | "lrm"
  | "crm"
  | "watchdog"
  | "corosync"
  | "pmxcfs"
  | "serve";

/**
 * One change to a host. Both directions can be repeated after an interruption at any point. A step
 * that is neither done nor undone was interrupted.
 */
export interface HostStep {
  readonly name: HostStepName;
  readonly description: string;
  readonly undoDescription: string;
  isDone(host: PveHost): Promise<boolean>;
  isUndone(host: PveHost): Promise<boolean>;
  apply(host: PveHost): Promise<void>;
  undo(host: PveHost): Promise<void>;
}

const WAIT_LIMIT_MS = 30_000;
const LOOK_MS = 100;

export function stepFailure(why: string): ProblemError {
  return new ProblemError("proxmox.hand-over", why);
}

/** Waits for `condition`; throws `why` if it does not come true. */
export async function waitUntil(condition: () => boolean, why: string): Promise<void> {
  if (!await poll(condition, { limitMs: WAIT_LIMIT_MS, everyMs: LOOK_MS })) throw stepFailure(why);
}
