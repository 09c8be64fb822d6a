/** Asks a server of Redis for its role and its position. @module */
import { isError, textsOf } from "./connection.ts";
import { parseMarker, readCommand, type RedisMarker } from "./marker.ts";
import type { Session } from "./session.ts";

const SETTINGS = [
  "appendonly",
  "appendfsync",
  "min-replicas-to-write",
  "dir",
  "save",
  "stop-writes-on-bgsave-error",
];

export type Fields = ReadonlyMap<string, string>;

/** The output of INFO together with {@link SETTINGS}, and the marker in the data. */
export interface State {
  readonly info: Fields;
  readonly marker: RedisMarker | null;
  readonly hasFunctions: boolean;
}

export async function readState(session: Session, hasFunctions = true): Promise<State> {
  const read = readCommand(hasFunctions);
  const settings = SETTINGS.map((name) => ["config", "get", name]);
  const [first, text, ...values] = await session.ask([read, ["info"], ...settings]);
  const info = fieldsOf(textsOf(text).join());
  if (!info.has("run_id")) throw new Error("Redis answered INFO without its run ID");
  if (info.get("loading") === "1") return { info, marker: null, hasFunctions };
  for (const [name = "", value = ""] of values.map(textsOf)) info.set(name, value);
  if (isError(first, "ERR unknown command") && hasFunctions) return await readState(session, false);
  const reply = isError(first, "MASTERDOWN")
    ? await session.askWith({ "replica-serve-stale-data": "yes" }, read)
    : first;
  return { info, marker: parseMarker(textsOf(reply)), hasFunctions };
}

export async function readInfo(session: Session): Promise<Fields> {
  return fieldsOf((await session.must([["info"]])).join());
}

/**
 * Returns the marker that the data had `before`, if a client has since deleted it, or replaced it
 * with one from a dump. A follower frees its backlog before it drops its data for a new copy.
 */
export function recallMarker({ info, marker }: State, before: State | null): RedisMarker | null {
  const known = before?.marker;
  const isSameData = known && info.get("loading") !== "1" &&
    ["run_id", "master_replid"].every((name) => before.info.get(name) === info.get(name)) &&
    (info.get("role") === "master" || info.get("repl_backlog_active") === "1");
  if (!isSameData) return marker;
  const isNewer = marker?.stream === known.stream
    ? marker.offset >= known.offset
    : marker?.stream === info.get("master_replid");
  return isNewer ? marker : known;
}

/** True if the server refuses writes as the writer, because it cannot save them. */
export function cannotSave(info: Fields): boolean {
  return info.get("aof_last_write_status") === "err" ||
    (info.get("rdb_last_bgsave_status") === "err" && info.get("save") !== "" &&
      info.get("stop-writes-on-bgsave-error") === "yes");
}

export function isDurable(info: Fields): boolean {
  return info.get("appendonly") === "yes" && info.get("appendfsync") === "always";
}

export function isLinked(info: Fields): boolean {
  return info.get("master_link_status") === "up";
}

export function offsetIn(info: Fields): number {
  return Number(info.get("master_repl_offset"));
}

function fieldsOf(text: string): Map<string, string> {
  return new Map(
    text.split("\n").filter((line) => line.includes(":"))
      .map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 1).trim()]),
  );
}

/**
 * Parses the followers in the output of `INFO`, from lines such as
 * `slave0:ip=10.0.0.2,port=6379,state=online,offset=42,lag=0`.
 */
export function replicasIn(info: Fields) {
  return [...info].filter(([key]) => /^slave\d+$/.test(key)).map(([, text]) => {
    const of = new Map(text.split(",").map((each) => each.split("=") as [string, string]));
    return {
      ip: of.get("ip") ?? "",
      port: of.get("port") ?? "",
      state: of.get("state") ?? "",
      position: Number(of.get("offset")),
      lag: Number(of.get("lag")),
    };
  });
}
