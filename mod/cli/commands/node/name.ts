/**
 * `pentad node rename` and `pentad node readdress`: change the name or the addresses of a member.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { AddressChange } from "../../../api/node/membership_node.ts";
import { parseAddress } from "../../../base/address.ts";
import { isNodeName } from "../../../base/id.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Description } from "../../../join/mod.ts";
import type { Cli } from "../../cli.ts";

/** Creates the commands `rename` and `readdress`. */
export function nameCommands(cli: Cli): readonly CommandUnknownOpts[] {
  const rename = new Command("rename")
    .description("rename a node; the old name must not be used by any resource, rule or file")
    .argument("<node>")
    .argument("<name>", "the new name: letters, digits and hyphens")
    .action((node, name) => renameNode(cli, node, name));
  const readdress = new Command("readdress")
    .description(
      "update the addresses of a node; without NODE, use those in this node's settings",
    )
    .argument(
      "[node]",
      "a node that has become unreachable after restarting with new addresses",
    )
    .option(
      "--link <address...>",
      'HOST:PORT for its heartbeats ("links" in its settings), one for each link',
    )
    .option(
      "--peer <address>",
      'HOST:PORT for connections from other nodes ("peer" in its settings)',
    )
    .option(
      "--accept-risk <risk>",
      "cut-off: do this even though the node is still reachable at its old addresses; it is then " +
        "cut off until it restarts with the new ones",
    )
    .action((node, { link = [], peer, acceptRisk }) => {
      if (node === undefined) return readdressNode(cli, null);
      if (link.length === 0 || peer === undefined) {
        throw new ProblemError("cli.usage", "with NODE, --link and --peer are required");
      }
      if (acceptRisk !== undefined && acceptRisk !== "cut-off") {
        throw new ProblemError(
          "cli.usage",
          `--accept-risk must be cut-off here, not "${acceptRisk}"`,
        );
      }
      const addresses = [...link, peer];
      const bad = addresses.find((each) => parseAddress(each) === null);
      if (bad !== undefined) {
        throw new ProblemError(
          "heartbeat.bad-address",
          `"${bad}" is not an address of the form HOST:PORT`,
        );
      }
      const accept_risk = acceptRisk ?? null;
      return readdressNode(cli, { name: node, links: link, peer, accept_risk });
    });
  return [rename, readdress];
}

async function renameNode(cli: Cli, node: string, name: string): Promise<void> {
  if (!isNodeName(node)) {
    throw new ProblemError("ha.no-such-node", `"${node}" is not a valid node name`);
  }
  if (!isNodeName(name)) {
    throw new ProblemError(
      "cli.usage",
      `"${name}" is not a valid node name: it is not a DNS label`,
    );
  }
  const answer = await cli.client.change(
    "POST",
    `/v1/config-members/${encodeURIComponent(node)}/rename`,
    { json: { name }, limitMs: cli.waitMs },
  );
  const { nodes } = await cli.client.get<Description>("/v1/join/describe");
  const { links = [], peer = "" } = nodes.find((each) => each.name === name) ?? {};
  const { retrust } = await import("../../join/trust.ts");
  await retrust(cli, { from: node, to: name, addresses: [...links, peer] });
  if (cli.print.format === "json") return cli.print.json(answer);
  cli.print.note(`"${node}" is now "${name}"`);
  cli.print.note(`next: set "name": "${name}" in the settings of that node`);
}

async function readdressNode(cli: Cli, member: unknown): Promise<void> {
  const answer = await cli.client.change<AddressChange>("POST", "/v1/config-readdress", {
    json: { member },
    limitMs: cli.waitMs,
  });
  const { node, before, after } = answer;
  if (answer.pending) {
    if (cli.print.format === "json") return cli.print.json(answer);
    cli.print.note(`too few voters answer: this node has noted that "${node}" is at ${after.peer}`);
    return cli.print.note("next: the same on each other node; the change is then committed");
  }
  const addresses = [...after.links, after.peer];
  const { retrust } = await import("../../join/trust.ts");
  await retrust(cli, { from: node, to: node, addresses });
  if (cli.print.format === "json") return cli.print.json(answer);
  const [was, is] = [before, after].map(({ links, peer }) => `${links.join(" ")}, peer ${peer}`);
  if (was === is) {
    return cli.print.note(`the cluster already has these addresses for "${node}": ${is}`);
  }
  cli.print.line(`${node}\t${was}\t${is}`);
  cli.print.note(`the cluster now uses these addresses for "${node}": ${is}; see pentad status`);
}
