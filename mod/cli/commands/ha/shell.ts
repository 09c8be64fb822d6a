/** `pentad ha shell`, which needs neither the server's network nor this node's daemon. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../../base/problem/problem.ts";
import { POWERED_OFF } from "../../../base/problem/running_faults.ts";
import { enterCommand, serverUnit } from "../../../base/server/boot.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import type { ResourceStatus } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { checkedId, RESOURCES } from "./orders.ts";

const PREFIX = "server:";
const LOGIN = ["/bin/sh", "-c", 'cd; exec "$(command -v bash || echo sh)" -l'];

export function shellCommand(cli: Cli): CommandUnknownOpts {
  return new Command("shell")
    .description("open a root shell in a whole server on this node, or run a command there")
    .argument("<id>")
    .argument("[command...]", "put -- before it")
    .action(async (given, words) => {
      const id = checkedId(given.includes(":") ? given : PREFIX + given);
      if (!id.startsWith(PREFIX)) throw new ProblemError("ha.no-shell", `${id} is no whole server`);
      await enterServer(cli, id, words);
    });
}

/** Replaces this process with a shell, or with the command `words`, in a server on this node. */
export async function enterServer(cli: Cli, id: string, words: readonly string[]): Promise<never> {
  const name = id.slice(PREFIX.length);
  if (Deno.uid() !== 0) throw new ProblemError("ha.no-shell", "only root may enter a server");

  const { findRunningServer } = await import("../../../host/linux/server/run/container.ts");
  if (await findRunningServer(name).catch(() => null) === null) {
    throw new ProblemError("ha.no-shell", await explainAbsence(cli, id));
  }

  return await enterUnit(serverUnit(name), words);
}

/** Like {@link enterServer}, for the container in one of this host's units. */
export async function enterUnit(unit: string, words: readonly string[]): Promise<never> {
  const { execute } = await import("../../../host/ffi/execute.ts");
  execute(hideTerminal(enterCommand(unit, words.length > 0 ? words : LOGIN)));
  throw new ProblemError("ha.no-shell", "/bin/sh cannot be started");
}

async function explainAbsence(cli: Cli, id: string): Promise<string> {
  const { state, node, detail } = await cli.client.get<ResourceStatus>(`${RESOURCES}/${id}`);
  if (detail.includes(POWERED_OFF)) return `${id} is powered off; pentad ha restart ${id} boots it`;
  return `${id} does not run on this node; it is ${state}${node === null ? "" : ` on ${node}`}`;
}

/**
 * Keeps the host's terminal from the server, whose root could type into it, even after the command
 * has ended. An interactive command gets a terminal of its own, and any other gets pipes.
 */
function hideTerminal(command: readonly string[]): [string, ...string[]] {
  if (Deno.stdin.isTerminal() && Deno.stdout.isTerminal()) {
    const line = `exec ${command.map(shellWord).join(" ")}`;
    return ["/usr/bin/env", "SHELL=/bin/sh", "script", "-qec", line, "/dev/null"];
  }

  const input = Deno.stdin.isTerminal() ? "< /dev/null" : "";
  const relay = `{ setsid --wait "$@" ${input} 2>&1 >&3 3>&- | cat >&2; } 3>&1 | cat`;
  return ["/bin/bash", "-o", "pipefail", "-c", relay, "bash", ...command];
}
