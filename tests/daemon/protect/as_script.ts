/** Lets a test's host, which runs only scripts, take calls of the data worker too. @module */
import { REQUEST_VARIABLE } from "../../../mod/base/shell/data_verbs.ts";
import type { HostCommand, Script } from "../../../mod/operations/protect/host_calls.ts";
import { shellWord } from "../../../mod/base/text/shell_word.ts";

/** Returns a script that does the same as the command. */
export function asScript(command: HostCommand): Script {
  if ("script" in command) return command;
  const request = `${REQUEST_VARIABLE}=${shellWord(JSON.stringify(command.request))}`;
  return {
    script: `(export ${request}; eval "exec $PENTAD_DATA_WORKER" call ${command.verb})`,
    args: [],
    env: command.env ?? {},
  };
}
