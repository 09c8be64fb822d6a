/** Lets a test's host, which runs only scripts, take calls of the data worker too. @module */
import { REQUEST_VARIABLE } from "../../mod/base/shell/data_verbs.ts";
import type { HostCommand, Script } from "../../mod/operations/protect/host_calls.ts";

/** Returns a script that does the same as the command. */
export function asScript(command: HostCommand): Script {
  if ("script" in command) return command;
  return {
    script: `export ${REQUEST_VARIABLE}="$1"; eval "exec $PENTAD_DATA_WORKER" call ${command.verb}`,
    args: [JSON.stringify(command.request)],
    env: command.env ?? {},
  };
}
