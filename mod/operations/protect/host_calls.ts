/** What a step may have done on the host of its node. Pure. @module */
import type { Outline } from "../../base/requirements/inspector_calls.ts";
import type { WorkerCall } from "../../base/shell/data_verbs.ts";

/** A program for `sh -eu`, which runs as root. Users' text belongs in `args`, secrets in `env`. */
export interface Script {
  readonly script: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface ScriptResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** A script that runs in the background. A host runs one at a time. */
export interface Job extends Script {
  /** A job with the same name continues the one that runs; any other ends it first. */
  readonly name: string;
}

/** What a host can run. Work on users' data is a call of the data worker. */
export type HostCommand = Script | WorkerCall;
/** Either kind of command, run like a {@link Job}. */
export type HostJob = HostCommand & Pick<Job, "name">;

export type JobState =
  /** `progress` is the last line that the job has printed. */
  | { readonly progress: string }
  | Omit<ScriptResult, "out">;

/** Something that keeps a host from running the service. */
export interface Lack {
  readonly what: string;
  /** What to do on that host, beginning with a verb. */
  readonly remedy: string;
  /** Other ways past it. Present only if a whole server would not have this lack. */
  readonly choices?: readonly string[];
}

/** The `ip` resource that a service would get on the host of `node`. */
export interface AddressRequest {
  readonly name: string;
  readonly node: string;
  readonly properties: Readonly<Record<string, string>>;
}

/** How a daemon watches over a service. */
export interface Watch {
  readonly outline: Outline;
  /** The units that get a mount namespace of their own, so that they can be observed. */
  readonly isolated: readonly string[];
}
