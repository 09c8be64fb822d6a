/** `pentad leave`: removes this node from its cluster. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Description } from "../../join/mod.ts";
import { tellLeaving } from "../ahead/maintenance.ts";
import type { Cli } from "../cli.ts";
import { unlinkTree } from "../join/own_keys.ts";

export function leaveCommand(cli: Cli): CommandUnknownOpts {
  return new Command("leave")
    .description("move or stop this node's resources, and leave the cluster")
    .option(
      "--removed",
      "leave without asking the other members; only if they have already removed this node",
    )
    .action(async ({ removed = false }) => {
      const { mount, node, cluster, nodes } = await cli.client.get<Description>(
        "/v1/join/describe",
      );
      if (cluster !== null && !removed) await tellLeaving(cli, node);
      const answer = await cli.client.change("POST", "/v1/leave", {
        json: removed ? { removed } : {},
        limitMs: cli.waitMs,
      });
      if (mount !== null && cli.isHere) unlinkTree(cli.home, mount);
      if (cli.print.format === "json") return cli.print.json(answer);
      cli.print.note(
        "this node has left the cluster; its daemon keeps running, and can join again",
      );
      const member = nodes.find(({ name }) => name !== node)?.name;
      if (member !== undefined) cli.print.note(`to undo this, run here: pentad join ${member}`);
      cli.print.note(
        "this host still knows the cluster key; if the host will change hands, run this on a " +
          "remaining member:",
      );
      cli.print.note("  pentad join renew-key");
    });
}
