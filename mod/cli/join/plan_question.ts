/**
 * The one question of a command that changes other hosts. At a terminal, it takes the place of
 * `--accept-risk` and `--fingerprint`. It precedes every login, so no password goes to a host whose key
 * the user has not accepted.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { fingerprintOf } from "../../join/mod.ts";
import type { Cli } from "../cli.ts";
import { safeText } from "../output/print.ts";
import { agrees, mustAgree } from "./ask.ts";
import { findHostKey } from "./steps.ts";
import type { JoinWork } from "./work.ts";

export interface ShownPlan {
  readonly steps: readonly { readonly does: string }[];
  /** The risks that no option has accepted. */
  readonly risks: readonly string[];
  /** The hosts to which the command will log in. */
  readonly logins: readonly JoinWork[];
}

/**
 * Shows the plan and asks, unless the options have left nothing open. Throws if the user declines.
 * Returns false if there is no terminal, in which case nothing has been accepted.
 */
export async function confirmPlan(cli: Cli, { steps, risks, logins }: ShownPlan): Promise<boolean> {
  if (!cli.io.inputTerminal) return false;
  const hosts = await Promise.all(
    logins.map(async (work) => ({ work, ...await findHostKey(work) })),
  );
  const strangers = hosts.filter(({ isTrusted }) => !isTrusted);

  if (risks.length + strangers.length > 0) {
    const lines = [
      "The plan:",
      ...steps.map(({ does }, at) => `${String(at + 1).padStart(3)}. ${does}`),
      ...risks.map((risk) => `Risk: ${risk}.`),
      ...strangers.map(({ work, key }) =>
        `The key of "${work.order.target.host}" is ${fingerprintOf(key)}.`
      ),
    ];
    // Neither --quiet nor --json may hide what the question is about.
    for (const line of lines) cli.io.err(`${safeText(line)}\n`);
    await (strangers.length === 0 ? mustAgree(cli) : mustAcceptKeys(cli));
  }

  for (const { work, key } of hosts) work.acceptedKey = key;
  return true;
}

async function mustAcceptKeys(cli: Cli): Promise<void> {
  cli.io.err("On a host, ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub prints its key.\n");
  if (await agrees(cli, "Trust each key, and go on?")) return;
  throw new ProblemError("join.host-key", "you did not accept the key and the plan");
}
