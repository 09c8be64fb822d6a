/** Looks at this host's files, to find out whether a resource could start here. @module */
import type { ResourceId } from "../base/id.ts";

/** What is at a path, with links followed. */
export type FileFacts =
  /** `hung`: its file system does not answer. `unknown`: it answers with an error. */
  | { readonly state: "missing" | "hung" | "unknown" }
  | {
    readonly state: "present";
    /** True for a regular file with an execute bit. */
    readonly isExecutable: boolean;
    /** Why an executable file cannot run all the same; absent if no such reason is known. */
    readonly defect?: "empty" | "noexec";
    /** Changes whenever the file, or the list of names in the directory, changes. */
    readonly stamp: string;
    /** The rest of the first line of an executable script, after `#!`; otherwise null. */
    readonly shebang: string | null;
  };

/** Where the search for a missing file ends. */
export interface DeadEnd {
  /** The path, with the links that do exist resolved. */
  readonly path: string;
  /** True if the last directory that exists is empty, as a mount point is while it is not in use. */
  readonly isInEmptyFolder: boolean;
}

/** An address that another host holds. */
export interface ReachTarget {
  readonly address: string;
  readonly prefix: number | null;
  readonly interface: string | null;
  /** True if a provider routes it. */
  readonly isRouted: boolean;
  /** The TCP port to try if nothing else answers. */
  readonly port: number;
}

/** Every call ends within seconds, whatever the file systems do, and none changes anything. */
export interface InspectionPort {
  /** The PATH in which the commands of resources are searched. */
  readonly path: string;
  /** `known` is the previous answer for this path, which spares reading the file again. */
  inspect(path: string, known: FileFacts | undefined, done: (facts: FileFacts) => void): void;
  trace(path: string, done: (end: DeadEnd) => void): void;
  /**
   * Passes the run directory to `done` if it has no room for the records and the output of a start;
   * otherwise null. A simulated host has no such directory.
   */
  checkRoom?(done: (fullFolder: string | null) => void): void;
  /** Tests whether an address answers. A simulated network carries no such traffic. */
  reach?(target: ReachTarget, done: (isReached: boolean) => void): void;
  /** Only a simulated host has this: what it was told to lack, for example like a real host. */
  imposed?(id: ResourceId): { cause: string; what: string; remedy: string } | null;
}
