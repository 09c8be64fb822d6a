/** The code of another version, which a simulated host runs in place of this one's. @module */
import type { NodeRuntime } from "../../../mod/runtime/mod.ts";
import type { CopyDaemon } from "./copies/copy_daemon.ts";
import type { DatabaseDaemon } from "./databases/database_daemon.ts";

/** The classes that make up a daemon, loaded from the sources of that version. */
export interface DaemonBuild {
  readonly NodeRuntime: typeof NodeRuntime;
  readonly CopyDaemon: typeof CopyDaemon;
  readonly DatabaseDaemon: typeof DatabaseDaemon;
}
