/** The data worker's verbs that find out whether a container can replace its source. Pure. @module */
import type { ServerBoot } from "./boot.ts";
import type { Workload } from "./source/verbs.ts";

/** A server, and what it must offer. `waived` has the keys of the differences that do not count. */
export interface Comparison {
  readonly boot: ServerBoot;
  readonly workload: Workload;
  readonly waived: readonly string[];
}

export interface ComparisonVerbs {
  /** Returns what this host lacks to run the server. */
  "check-server-host"(request: ServerBoot): readonly { what: string; remedy: string }[];
  /** Boots the copy without a network, and fails if it differs from the source. */
  "try-server"(request: Comparison): void;
  /** Fails if the server that runs on this host differs from the source. */
  "compare-server"(request: Comparison): void;
  "is-server-running"(request: Pick<ServerBoot, "name" | "vmid">): boolean;
}
