/** Runs the shell scripts with which the daemon handles the files of a database. @module */
import type { Millis } from "../../base/time.ts";
import { AS_ORDINARY } from "../../host/linux/process/cgroup.ts";
import { resultOf } from "../../host/linux/system/command.ts";

/** Moving or preparing a large database takes hours. */
export const COPY_MS: Millis = 24 * 3_600_000;
const BYTES_MAX = 1024 ** 2;

const AS_USER = `user=$1 script=$2; shift 2
exec setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups sh -ec "$script" sh "$@"`;

/** Returns the command that runs a script as root, without the daemon's privileges. */
export function scriptCommand(script: string, words: readonly string[]): readonly string[] {
  return ["sh", "-c", `${AS_ORDINARY}\nset -eu; cd /; export LC_ALL=C\n${script}`, "sh", ...words];
}

/**
 * Returns the command that runs a script as a database's user. All work inside that user's
 * directories runs this way, because a link there could lead root anywhere.
 */
export function scriptCommandAs(
  user: string,
  script: string,
  words: readonly string[],
): readonly string[] {
  return scriptCommand(AS_USER, [user, script, ...words]);
}

/** Like {@link runScript}, as a database's user. */
export function runScriptAs(
  user: string,
  script: string,
  words: readonly string[],
): Promise<string> {
  return runScript(AS_USER, [user, script, ...words]);
}

/** Returns the output of a script. Throws an Error with its last complaint if it fails. */
export async function runScript(
  script: string,
  words: readonly string[],
  limitMs = COPY_MS,
): Promise<string> {
  const bounds = { limitMs, bytesMax: BYTES_MAX };
  const { code, out, err } = await resultOf(scriptCommand(script, words), bounds);
  if (code === 0) return out.trim();
  throw new Error(lastLineOf(err) || `a script exited with ${code}`);
}

export function lastLineOf(text: string): string {
  return text.trim().split("\n").at(-1)?.slice(0, 200) ?? "";
}
