/** Checks that an instance of PostgreSQL is set up for replication. @module */
import { pathExists, readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { runOf } from "../server.ts";
import type { Programs } from "./programs.ts";
import { isWeakCommit } from "./state.ts";

/** Returns why the instance cannot take part, with the remedy; null if it can. */
export async function setupFault(programs: Programs, isFirst: boolean): Promise<string | null> {
  const { data } = programs;
  const bin = programs.parameter("bindir");
  if (!await pathExists(`${bin}/pg_ctl`)) {
    return `there is no "${bin}/pg_ctl": specify the correct directory with bindir=PATH`;
  }
  if (!await pathExists(`${data}/PG_VERSION`)) {
    const copy = isFirst
      ? "specify the correct directory with pgdata=PATH"
      : "create one with pg_basebackup -R";
    return `there is no database in "${data}": ${copy}`;
  }
  if (!isFirst && !await pathExists(`${data}/standby.signal`)) {
    return `"${data}" is a standalone database: if it has the data to keep, name this node ` +
      "first; otherwise replace it with a copy from pg_basebackup -R";
  }
  const start = `${data.replace("/var/lib/", "/etc/")}/start.conf`;
  if (data.startsWith("/var/lib/") && /^auto/m.test(await readSmallText(start) ?? "")) {
    return `systemd also starts it at boot: write "manual" to ${start}`;
  }
  const commit = await programs.setting("synchronous_commit");
  if (isWeakCommit(commit)) {
    return `it would confirm transactions that its followers lack: synchronous_commit is ` +
      `${commit}; set it to on`;
  }
  if (await programs.setting("fsync") === "off") {
    return "it would confirm transactions that are not on its disk: set fsync to on";
  }
  const control = await programs.controlData();
  // The promotion of a stopped server brings its control file up to date.
  const [pid = ""] = (await readSmallText(`${data}/postmaster.pid`))?.split("\n") ?? [];
  const isPending = isFirst && await runOf(pid, "postgresql") === null &&
    await programs.setting("wal_log_hints") === "on";
  const isRewindable = isPending || /wal_log_hints setting: +on/.test(control) ||
    /checksum version: +[1-9]/.test(control);
  return isRewindable
    ? null
    : "it would be unable to rejoin after a crash: set wal_log_hints=on and restart it";
}
