/** Asks the C library about its locales. @module */
import { resultOf } from "../../system/command.ts";

/** True if this host has the locale. */
export async function hasLocale(name: string): Promise<boolean> {
  if (/^(C|POSIX|C\.utf-?8)$/i.test(name)) return true;
  const bounds = { limitMs: 60_000, bytesMax: 4096, env: { LC_ALL: name } };
  return (await resultOf(["locale"], bounds)).err === "";
}
