/** Logs in to another member as root, with the SSH keys that the members have exchanged. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { Description } from "../../join/mod.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { sshTarget } from "../commands/join/ssh.ts";
import { LOGIN_STEPS } from "./steps.ts";
import { untrusted } from "./trust.ts";
import { JoinWork } from "./work.ts";

/** Logs in to a node, and calls `act` with the connection. */
export async function onNode(
  cli: Cli,
  name: string,
  remotePentad: readonly string[],
  act: (work: JoinWork) => Promise<void>,
): Promise<void> {
  const here = await cli.client.get<Description>("/v1/join/describe");
  const peer = here.nodes.find((each) => each.name === name)?.peer ?? "";
  const target = { ...sshTarget(peer), port: null };
  const work = new JoinWork(cli, { target, fingerprint: null, remotePentad, disk: null });
  try {
    try {
      for (const step of LOGIN_STEPS) {
        // deno-lint-ignore no-await-in-loop -- each step needs the one before
        await step.run(work);
      }
    } catch (error) {
      throw await loginFault(cli, error, { name, here });
    }
    await act(work);
  } finally {
    work.close();
  }
}

/**
 * Attributes a failed login to missing SSH keys if the cluster has none for the local or the remote
 * node: joining with a ticket does not exchange keys.
 */
async function loginFault(
  cli: Cli,
  error: unknown,
  { name, here }: { readonly name: string; readonly here: Description },
): Promise<unknown> {
  if (!isProblem(error, "join.host-key") && !isProblem(error, "join.login")) return error;
  const strangers = await untrusted(cli, here.nodes.map((each) => each.name));
  if (!strangers.includes(name) && !strangers.includes(here.node)) return error;
  const why = `the cluster has no SSH keys for ${
    strangers.join(", ")
  }: joining with a ticket does not exchange keys`;
  return new ProblemError("install.no-login", why);
}
