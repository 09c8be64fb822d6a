/**
 * The environment variables that an export may show. Applications name their keys as they like, so
 * a variable is hidden unless it is known to be harmless. Pure.
 *
 * @module
 */

const OPEN_NAME = /^(?:TZ|LANG|LANGUAGE|LC_[A-Z]+|TERM|HOME|PATH|P[UG]ID|UMASK|PGDATA)$/i;
/** These may follow an application's prefix, as in `DB_HOST`. */
const OPEN_ENDING =
  /(?:^|_)(?:HOST|HOSTNAME|PORT|DOMAIN|[UG]ID|TIME_?ZONE|LOG_?LEVEL|ENV|DB|DATABASE|DB_NAME)$/i;
/** A host, a number or a name; not a URL or a connection string. */
const PLAIN_VALUE = /^[\w.:-]{1,64}$/;
const SWITCH = /^(?:|0|1|true|false|yes|no|on|off)$/i;

export function isOpenVariable(name: string, value: string): boolean {
  return SWITCH.test(value) || OPEN_NAME.test(name) ||
    (OPEN_ENDING.test(name) && PLAIN_VALUE.test(value));
}
