/** Finds the timeline of a PostgreSQL server that is stopped. @module */

/** A shell filter that reads the names in `pg_wal`, and prints the newest timeline in hexadecimal. */
export const NEWEST_TIMELINE = "grep -Ex '[0-9A-F]{24}' | sort | tail -n 1 | cut -c 1-8";
