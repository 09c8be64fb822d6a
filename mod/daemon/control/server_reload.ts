/** Makes this host's instance of a database read its configuration again. @module */
import type { Answer } from "../../streams.ts";
import { type LocalDatabase, reasonOf } from "../databases/parts.ts";
import { Client } from "../databases/postgresql/client.ts";
import { Programs } from "../databases/postgresql/programs.ts";
import { serverProcess } from "./server_restarts.ts";

const SERVER_NAMES = { mariadb: "MariaDB", redis: "Redis" } as const;

/**
 * These views show the files as they are now. Reading the first one also marks the settings that
 * need a restart, which it lists as errors too.
 */
const READ_FILES = "select count(*) from pg_file_settings";
const LATER = "select string_agg(name, ', ') from pg_settings where pending_restart";

/** With `all`, the settings that need a restart are included, because they may be invalid too. */
function errorsQuery(all: boolean): string {
  return `select concat_ws(': ', file.sourcefile || ' line ' || file.sourceline,
      file.name || ' = ' || file.setting, error)
    from pg_file_settings as file left join pg_settings as live on lower(live.name) = lower(file.name)
    where error is not null and (${all} or live.pending_restart is not true)
    union all select current_setting('hba_file') || ' line ' || line_number || ': ' || error
    from pg_hba_file_rules where error is not null
    limit 5`;
}

/** PostgreSQL only logs an error in its files, and applies the rest. So they are checked first. */
export async function reloadServer(
  local: LocalDatabase,
  updateFiles: () => Promise<Answer>,
): Promise<Answer> {
  const { agent } = local;
  const { engine, id } = agent.parts;
  if (engine !== "postgresql") {
    const text = `${SERVER_NAMES[engine]} reads its configuration only when it starts`;
    return { outcome: "unsupported", text };
  }
  const programs = new Programs(agent);
  const client = new Client(programs);
  try {
    if (await serverProcess(agent) === null) {
      return { outcome: "unsupported", text: "its server is not running" };
    }
    const updated = await updateFiles();
    if (updated.outcome !== "done") return updated;
    // This reads the files as a start would.
    const refusal = await programs.setting("port").then(
      () => null,
      (error: Error) => error.message,
    );
    const [, ...errors] = await client.sql([READ_FILES, errorsQuery(refusal !== null)]);
    const why = errors.join("; ") || refusal;
    if (why !== null) return { outcome: "failed", text: agent.masked(why) };
    const [, later = ""] = await client.sql([READ_FILES, LATER]);
    await client.sql(["select pg_reload_conf()"]);
    const text = later === "" ? "" : `to apply ${later}, run pentad ha restart ${id}`;
    return { outcome: "done", text };
  } catch (error) {
    return { outcome: "failed", text: reasonOf(error, local) };
  } finally {
    client.close();
  }
}
