/** Ends the sessions that stand in the way of a change of roles. @module */
import { AGENT_ACCOUNT } from "../../../base/shell/mariadb.ts";
import type { Millis } from "../../../base/time.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { Client } from "./client.ts";
import { endsWithin, ERRORS, hasErrno, MariaDbError } from "./connection.ts";
import { END_ROLE, isLockWait } from "./state.ts";
import { CHECKSUM_MARK } from "./table_view.ts";

const LOCK_MS: Millis = 500;
/** A session that was killed confirms nothing more, but may roll back for a long time. */
const EXIT_MS: Millis = 2000;
const STOP_MS: Millis = 30_000;
const LOOK_MS: Millis = 10;

const SESSIONS = "select id as id, state as state from information_schema.processlist where";
const IS_FOLLOWER = "command = 'Binlog Dump'";
/** A session without a user may be the follower's daemon logging in. */
const IS_OTHER = `id <> connection_id() and not ${IS_FOLLOWER} and command not like 'Slave%'
  and user not in ('system user', 'event_scheduler', 'unauthenticated user')`;
const IS_CLIENT = `${IS_OTHER} and (user <> '${AGENT_ACCOUNT}' or info like '${CHECKSUM_MARK}%')`;
const IS_OWN = `command like 'Slave%' or user in ('system user', '${AGENT_ACCOUNT}')`;

/** Turns the writer into a follower. Statements that are under way get a second to finish. */
export async function stopWrites(client: Client): Promise<void> {
  for (const end = performance.now() + STOP_MS;;) {
    const error = await client.ask(
      `set lock_wait_timeout = 1; set global read_only = on; ${END_ROLE}`,
    )
      .then(() => null, (error: Error) => error);
    await endSessions(client, IS_OTHER);
    if (error === null) return;
    if (!hasErrno(error, ERRORS.lockTimeout) || performance.now() > end) throw error;
  }
}

export async function endFollowerSessions(client: Client): Promise<void> {
  await endSessions(client, IS_FOLLOWER);
}

/**
 * Does some work on a follower, and disconnects its clients if they hold that up with a lock, as a
 * dump does, or have taken all connections. The server does not tell who holds a lock.
 */
export async function overrideLocks(client: Client, work: () => Promise<void>): Promise<void> {
  const done = work().catch(async (error) => {
    if (!hasErrno(error, ERRORS.poolFull)) throw error;
    await endSessions(client, IS_CLIENT);
    await work();
  });
  // The work must not go on behind the keeper's back, so only its own end ends this.
  while (!await endsWithin(done, LOCK_MS)) await breakLocks(client).catch(() => {});
  await done;
}

async function breakLocks(client: Client): Promise<void> {
  const own = await client.rows(`${SESSIONS} ${IS_OWN}`);
  const rowLocks = await client.ask("show global status like 'innodb_row_lock_current_waits'");
  if (Number(rowLocks.get("Value")) > 0 || own.some((row) => isLockWait(row.get("state")))) {
    await endSessions(client, IS_CLIENT);
  }
}

async function endSessions(client: Client, condition: string): Promise<void> {
  const ids = (await client.rows(`${SESSIONS} ${condition}`)).map((row) => Number(row.get("id")));
  for (const id of ids) {
    await client.ask(`kill connection ${id}`).catch((error) => {
      // The session may have ended by itself.
      if (!(error instanceof MariaDbError)) throw error;
    });
  }
  const end = performance.now() + EXIT_MS;
  for (; ids.length > 0 && performance.now() < end; await pause(LOOK_MS)) {
    if ((await client.rows(`${SESSIONS} id in (${ids})`)).length === 0) return;
  }
}
