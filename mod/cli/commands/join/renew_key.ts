/** `pentad join renew-key`: renews the cluster key while the cluster keeps running. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { RenewKeyAnswer, RenewKeyRequest } from "../../../api/node/key_node.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Description } from "../../../join/mod.ts";
import type { Cli } from "../../cli.ts";
import { renewTrust } from "../../join/trust.ts";

const LOOK_MS = 200;

const STAGES: Readonly<Record<RenewKeyAnswer["stage"], string>> = {
  offer: "all members are receiving the new key",
  use: "all members are switching to the new key",
  done: "no member accepts the old key any longer",
};

/** Creates the `renew-key` command, which can safely be run again on any member. */
export function renewKeyCommand(cli: Cli): CommandUnknownOpts {
  return new Command("renew-key")
    .description("renew the cluster key on all members, while everything keeps running")
    .option("--cancel", "cancel the renewal, if no member uses the new key yet")
    .option(
      "--ssh",
      "instead, renew the SSH key that root on this host uses to log in to the other nodes",
    )
    .action(async ({ cancel = false, ssh = false }) => {
      if (ssh && cancel) throw new ProblemError("cli.usage", "--cancel cannot be used with --ssh");
      if (ssh) return await renewSsh(cli);
      const ask = (how: RenewKeyRequest["how"]) =>
        cli.client.change<RenewKeyAnswer>("POST", "/v1/join/renew-key", {
          json: { how },
          limitMs: cli.waitMs,
        });
      const answer = cancel ? await ask("cancel") : await renew(cli, ask);
      if (cli.print.format === "json") return cli.print.json(answer);
      if (cancel) return cli.print.note(`the renewal was cancelled; key ${answer.id} stays in use`);
      cli.print.note(`the cluster key is now ${answer.id}; the old one is no longer accepted`);
      cli.print.note("older backups contain the old key");
      cli.print.note("older tickets are no longer valid");
    });
}

async function renewSsh(cli: Cli): Promise<void> {
  cli.mustBeHere();
  const { node } = await cli.client.get<Description>("/v1/join/describe");
  const kept = await renewTrust(cli, node);
  if (cli.print.format === "json") return cli.print.json({ schema: "pentad.renew-ssh/1", kept });
  cli.print.note(`root on "${node}" has a new SSH key for the other nodes`);
  cli.print.note(`the old key is in ${kept}; the cluster no longer accepts it`);
  cli.print.note(
    "if you manually added the old key to ~/.ssh/authorized_keys on any host, remove it from " +
      "that file",
  );
}

async function renew(
  cli: Cli,
  ask: (how: RenewKeyRequest["how"]) => Promise<RenewKeyAnswer>,
): Promise<RenewKeyAnswer> {
  const end = performance.now() + cli.waitMs;
  let told = "";
  for (let answer = await ask("start");; answer = await ask("go-on")) {
    const { stage, waiting } = answer;
    if (stage !== told) cli.print.note(`key ${answer.id}: ${STAGES[stage]}`);
    told = stage;
    if (stage === "done") return answer;
    if (performance.now() > end) {
      throw new ProblemError(
        "join.key-waits",
        `stage "${stage}" is waiting for ${waiting.join(", ")}`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}
