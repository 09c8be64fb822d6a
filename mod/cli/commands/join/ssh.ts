/** `pentad join HOST`, and the commands that it runs on the other host. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { parseIp } from "../../../base/ip.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { SshTarget } from "../../../host/linux/net/ssh.ts";
import { type Description, namesOf, ownAddresses } from "../../../join/mod.ts";
import type { Cli } from "../../cli.ts";
import { distrust, linked, ownTrust, readTrusted, trust } from "../../join/trust.ts";

const INPUT_BYTES_MAX = 64 * 1024;

/**
 * Parses `[USER@]HOST[:PORT]`; as with ssh, an IPv6 address without a port needs no brackets.
 * Throws a ProblemError if the text is invalid.
 */
export function sshTarget(text: string): SshTarget {
  const plain = text.slice(text.indexOf("@") + 1);
  const whole = parseIp(plain)?.length === 16 ? text.replace(plain, `[${plain}]`) : text;
  const match =
    /^(?:([a-z_][a-z0-9_-]{0,31})@)?(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+)(?::(\d{1,5}))?$/
      .exec(whole);
  const host = match?.[2]?.replace(/^\[|\]$/g, "") ?? "-";
  const port = match?.[3] === undefined ? null : Number(match[3]);
  // ssh would treat a host name that starts with a dash as an option.
  const bad = host.startsWith("-") || (port !== null && (port < 1 || port > 65_535));
  if (bad) {
    throw new ProblemError(
      "cli.usage",
      `"${text}" is not in the form [root@]HOST[:PORT]; for IPv6, use [ADDRESS]:PORT`,
    );
  }
  return { user: match?.[1] ?? "root", host, port };
}

/**
 * The subcommands that a joining host runs on a member over SSH. Administrators may also run them
 * directly.
 */
export function farCommands(cli: Cli): readonly CommandUnknownOpts[] {
  const describe = new Command("describe")
    .description("print the details that the other host needs for a join over SSH")
    .action(async () => {
      const description = await cli.client.get<Description>("/v1/join/describe");
      if (cli.print.format === "json") return cli.print.json(description);
      const { node, version, cluster, nodes, guests } = description;
      const where = cluster === null ? "not a member of a cluster" : `member of "${cluster.name}"`;
      cli.print.line(`${node}   pentad ${version}   ${where}   ${guests.length} guests`);
      for (const { name, links, peer } of nodes) {
        cli.print.line(`${name}   links ${links.join(" ")}   peer ${peer}`);
      }
    });
  const trusting = new Command("trust")
    .description("allow root on another host to log in, with the keys read from standard input")
    .option(
      "--members",
      "instead, exchange SSH keys with the other members, if this node joined with a ticket",
    )
    .action(async ({ members = false }) => {
      cli.mustBeHere();
      const theirs = members ? null : readTrusted(await jsonInput(cli));
      const here = await cli.client.get<Description>("/v1/join/describe");
      if (members && here.cluster === null) {
        throw new ProblemError("join.not-a-member", `"${here.node}" is not a member of a cluster`);
      }
      const { home } = cli;
      const own = await ownTrust(home, here.node, ownAddresses(here));
      await trust(cli, own);
      if (theirs !== null) await trust(cli, theirs);
      for (const left of await linked(home, here.mount)) cli.print.note(left);
      if (cli.print.format === "json") return cli.print.json(own);
      cli.print.note(
        theirs === null
          ? `the SSH keys of ${here.node} were shared with the other members`
          : `root@${theirs.node} may log in`,
      );
    });
  const distrusting = new Command("distrust")
    .description("remove a host's SSH keys from the cluster")
    .argument("<node>")
    .argument("[addresses...]")
    .action(async (node, addresses) => {
      await distrust(cli, node, namesOf(node, addresses));
      if (cli.print.format === "json") {
        return cli.print.json({ schema: "pentad.done/1", done: true });
      }
      cli.print.note(`the SSH keys of ${node} were removed`);
    });
  return [describe, trusting, distrusting];
}

async function jsonInput(cli: Cli): Promise<unknown> {
  const bytes = await cli.io.stdin(INPUT_BYTES_MAX);
  try {
    return JSON.parse(new TextDecoder().decode(bytes ?? new Uint8Array(0)));
  } catch {
    throw new ProblemError("cli.usage", "standard input is not the JSON that pentad join sends");
  }
}
