/** Programs that the daemon starts for a request, and that must not outlive it. @module */
import { commandOf } from "../system/command.ts";
import { AS_ORDINARY } from "./cgroup.ts";

const UNTIL_INPUT_ENDS = `${AS_ORDINARY}; exec 3<&0 </dev/null; ` +
  `{ read -r _ <&3; kill -KILL 0; } >/dev/null 2>&1 & exec 3<&- "$@"`;

/**
 * Starts a program without the daemon's privileges, in a process group of its own. That group is
 * killed when the child's standard input is closed, which also happens if the daemon is killed.
 */
export function startTied(
  command: readonly string[],
  options: Pick<Deno.CommandOptions, "env" | "clearEnv" | "stderr">,
): Deno.ChildProcess {
  // The runtime's option `detached` would fork the whole daemon.
  return commandOf(["setsid", "sh", "-c", UNTIL_INPUT_ENDS, "sh", ...command], {
    ...options,
    cwd: "/",
    stdin: "piped",
    stdout: "piped",
  }).spawn();
}
