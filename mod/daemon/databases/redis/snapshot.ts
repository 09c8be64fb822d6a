/**
 * Finds a snapshot that Redis would ignore. With `appendonly yes` it loads only its log, so if that
 * setting was added to the file of a stopped server, the server starts empty and later overwrites
 * the snapshot.
 *
 * @module
 */
import { nullIfAbsent, offThread, pathExists } from "../../../host/linux/fs/off_thread.ts";
import type { Settings } from "./config.ts";

/** A snapshot begins with `REDIS` or `VALKEY` and a version, followed by a few short notes. */
const MAGIC_BYTES = 9;
const HEAD_BYTES = 1024;
const OPCODES = { note: 0xfa, end: 0xff } as const;
/** From this value on, a string's first byte announces a number of 1, 2 or 4 bytes. */
const NUMBER = 0xc0;

/** Returns the path of a snapshot with data that a server with these settings would not load. */
export async function ignoredSnapshot(settings: Settings): Promise<string | null> {
  const setting = (name: string) => settings.get(name);
  const folder = setting("dir");
  if (setting("appendonly")?.toLowerCase() !== "yes" || folder === undefined) return null;
  const logs = [
    setting("appenddirname") ?? "appendonlydir",
    setting("appendfilename") ?? "appendonly.aof",
  ];
  for (const log of logs) if (await pathExists(`${folder}/${log}`)) return null;
  const path = `${folder}/${setting("dbfilename") ?? "dump.rdb"}`;
  const head = await readHead(path);
  return head === null || isEmpty(head) ? null : path;
}

function readHead(path: string): Promise<Uint8Array | null> {
  return offThread(path, async () => {
    using file = await Deno.open(path);
    const head = new Uint8Array(HEAD_BYTES);
    return head.subarray(0, await file.read(head) ?? 0);
  }).catch(nullIfAbsent);
}

/** True if the snapshot ends after its notes. Anything that is not understood counts as data. */
function isEmpty(head: Uint8Array): boolean {
  const afterString = (at: number) => {
    const first = head[at] ?? 0;
    return at + 1 + (first < NUMBER ? first : 2 ** (first - NUMBER));
  };
  let at = MAGIC_BYTES;
  while (head[at] === OPCODES.note) at = afterString(afterString(at + 1));
  return head[at] === OPCODES.end;
}
