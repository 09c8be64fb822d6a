/** What the daemon's work on one database needs from its node and its host. @module */
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import type { KeptConfig, Moment } from "../../storage/mod.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import type { DatabaseAgent } from "./agent.ts";
import type { DatabaseServer } from "./server.ts";

export {
  type DatabaseParts,
  type DatabaseQuestion,
  type Moment,
  reasonOf,
} from "../../storage/mod.ts";

/** Keeps this host's configuration the same as the writer's (`shared_config.ts`). */
export interface LocalConfig extends KeptConfig {
  readonly settledRun?: string | null;
  reportSkippedUpdates?(isWriter: boolean): Promise<readonly Requirement[]>;
  keep(database: ReplicatedDatabase, moment: Moment): Promise<void>;
}

/** The database server on this host, and its agent. */
export interface LocalDatabase {
  readonly server: DatabaseServer;
  readonly agent: DatabaseAgent;
  /** Absent if the administrator keeps the nodes' configurations the same. */
  readonly config?: LocalConfig | undefined;
}
