/**
 * The program that DRBD runs before one copy of a disk is used without the other: it queries the
 * daemon and waits as long as necessary. In the meantime, DRBD suspends all writes, or delays the
 * resync.
 *
 * It is a shell script that starts no process and writes only to the run directory, so it works on a
 * host whose disk is full or whose memory is swapped out. The query is a file that contains the
 * process id and the time. The reply comes through a pipe and repeats both values, so that a reply
 * to an earlier query is never mistaken for the current one.
 *
 * @module
 */
import { PROMOTION } from "../../base/cluster/replicated_disk.ts";
import type { CopyQuestion } from "../../storage/mod.ts";

/** The handlers through which DRBD asks for permission before it acts. */
export const HANDLERS = ["fence-peer", "before-resync-source", "before-resync-target"] as const;
/**
 * All kinds of queries about disks: DRBD's handlers, plus the query that pentad itself sends before
 * it promotes a copy.
 */
export const DISK_EVENTS = [...HANDLERS, PROMOTION] as const;

/** Returns the path, under the run directory, of the pipe for replies about one disk. */
export function answersPath(folder: string, disk: string): string {
  return `${folder}/${disk}.answers`;
}

/**
 * Returns the shell script through which DRBD queries the daemon. The directory `folder` holds
 * queries and replies, and the directory `known` lists the disks that pentad manages on this host;
 * calls for other disks are passed on to DRBD's default helper. In some calls the kernel identifies
 * a disk by its minor number, so both directories also have an entry for that number.
 */
export function helperScript(folder: string, known: string): string {
  return `#!/bin/sh
[ -e "${known}/$2" ] || exec /sbin/drbdadm "$@"
case "$1" in
  ${DISK_EVENTS.join(" | ")}) ;;
  *) exit 0 ;;
esac
answers="${answersPath(folder, "$2")}"
until [ -p "$answers" ]; do sleep 1; done
${askLines(folder)}`;
}

/**
 * Returns the part of a shell script that sends the query `$1` about `$2`, and exits with the
 * status in the reply. `$answers` is the path of the named pipe that carries the daemon's replies.
 */
export function askLines(folder: string): string {
  return `read -r up _ < /proc/uptime
echo "$1 $$ $up" > "${folder}/$2.$$.asks"
while :; do
  while read -r process time status; do
    [ "$process $time" != "$$ $up" ] || exit "$status"
  done < "$answers"
done
`;
}

/** The content of a query file. The reply must begin with the query's `id`. */
export interface WrittenQuestion<Event extends string> extends Pick<CopyQuestion, "id"> {
  readonly event: Event;
  readonly pid: number;
}

/**
 * Parses the file in which a waiting program queries the daemon; returns null if the file is not
 * fully written yet.
 */
export function parseQuestion<Event extends string>(
  text: string,
  events: readonly Event[],
): WrittenQuestion<Event> | null {
  const [, name, pid = "", time] = /^([a-z-]+) (\d+) ([\d.]+)\n$/.exec(text) ?? [];
  const event = events.find((each) => each === name);
  return event === undefined ? null : { event, id: `${pid} ${time}`, pid: Number(pid) };
}
