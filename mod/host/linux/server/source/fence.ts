/**
 * Lets only one pass of the way back write to a source. On Proxmox VE, no lease ends the copy of a
 * host that is cut off, so the source decides: it keeps the token of the latest pass, and each
 * command compares its own with that while it holds a shared lock.
 *
 * @module
 */
import { HOME } from "../../../../base/server/source/parking.ts";
import type { Machine } from "./machine.ts";

/** A host that is cut off abandons its copy after a minute, and sshd drops a dead one sooner. */
const DRAIN_S = 120;
const CHECK_TOKEN = 'read -r token < "$0" && [ "$token" = "$1" ] && shift && exec "$@"; ' +
  'echo "a later copy has replaced this one" >&2; exit 1';

/**
 * Returns the machine for a new pass, once no command of an earlier pass runs or can start there.
 * It waits instead of killing, because such a command may be replacing the system's files.
 */
export async function fenceEarlierPasses(
  machine: Machine,
  { directory = HOME, drainS = DRAIN_S } = {},
): Promise<Machine> {
  const file = `${directory}/pass`;
  const token = crypto.randomUUID();
  await machine.run(["sh", "-c", 'echo "$1" | dd of="$0" conv=fsync status=none', file, token]);

  const drain = ["flock", `--wait=${drainS}`, `${directory}/.`, "true"];
  if ((await machine.attempt(drain)).code !== 0) {
    throw new Error(
      `an earlier copy still writes to ${machine.name}; ` +
        "switch off the host that has begun it, and run unprotect again",
    );
  }

  // With --close, a daemon that a kernel's hook leaves behind does not keep the lock. The dot
  // keeps flock from creating a file in the place of a directory that has been removed.
  const lock = ["flock", "--shared", "--close", `${directory}/.`];
  return machine.withGuard([...lock, "sh", "-c", CHECK_TOKEN, file, token]);
}
