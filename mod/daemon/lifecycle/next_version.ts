/**
 * Finds out which version of the daemon a restart will start. systemd names the program, and the
 * program names its version, so the answer also holds after an upgrade or a rollback by hand.
 *
 * @module
 */
import { isObject, parseJson } from "../../base/codec/json.ts";
import { resultOf } from "../../host/linux/system/command.ts";

/** A new self-extracting executable has to unpack itself before it answers. */
const BOUNDS = { limitMs: 30_000, bytesMax: 1 << 20 };

/** Returns the version that `pentad.service` starts next; null if systemd or the program does not say. */
export async function readNextVersion(): Promise<string | null> {
  try {
    const show = ["systemctl", "show", "--value", "--property=ExecStart", "pentad.service"];
    const { out: command } = await resultOf(show, BOUNDS);
    const [, program] = /^\{ path=(\/\S+) ; argv\[\]=\S+ daemon /.exec(command) ?? [];
    if (program === undefined) return null;

    const answer = parseJson((await resultOf([program, "version", "--json"], BOUNDS)).out);
    return isObject(answer) && typeof answer.version === "string" ? answer.version : null;
  } catch {
    return null;
  }
}
