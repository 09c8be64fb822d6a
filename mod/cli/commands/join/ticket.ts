/** `pentad join ticket …`: manages the tickets that let hosts join. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { wholeNumber } from "../../options.ts";

const MINUTES_MAX = 24 * 60;
export const MINUTES_DEFAULT = 30;

/** A ticket as the API returns it. */
interface Shown {
  readonly id: string;
  readonly state: string;
  readonly node: string | null;
  readonly left_s: number;
}

/** The subcommands of `pentad join ticket`. */
export function ticketCommand(cli: Cli): CommandUnknownOpts {
  const fresh = withMinutes(new Command("new").description("create a one-time join ticket"))
    .action(({ minutes }) => newTicket(cli, minutes));
  const list = new Command("list").description("list the valid tickets created by this node")
    .action(async () => {
      const answer = await cli.client.get<{ tickets: readonly Shown[] }>("/v1/join/tickets");
      if (cli.print.format === "json") return cli.print.json(answer);
      cli.print.table(["TICKET", "STATE", "NODE", "LEFT"], answer.tickets.map(row));
    });
  const revoke = new Command("revoke").description("revoke a ticket before it expires")
    .argument("<id>", "ticket ID, as shown by list (at least 8 hex digits)")
    .action(async (id) => {
      if (!/^[0-9a-f]{8,32}$/.test(id)) {
        throw new ProblemError(
          "cli.usage",
          "the id of a ticket must be 8 to 32 lower-case hex digits",
        );
      }
      const answer = await cli.client.change<{ ticket: Shown }>(
        "DELETE",
        `/v1/join/tickets/${id}`,
        { limitMs: cli.waitMs },
      );
      if (cli.print.format === "json") return cli.print.json(answer);
      const { state, node } = answer.ticket;
      cli.print.note(`ticket ${answer.ticket.id} was revoked`);
      if (state === "used") {
        cli.print.note(
          `"${node}" already joined with this ticket and remains a member; to remove it, run ` +
            `pentad config member remove ${node}`,
        );
      }
      if (state === "pending") {
        cli.print.note(
          `"${node}" was joining with this ticket but did not receive the cluster key; if pentad ` +
            `config member list shows that node, run pentad config member remove ${node}`,
        );
      }
    });
  return new Command("ticket").description("manage tickets, each of which lets one host join")
    .addCommand(fresh)
    .addCommand(list).addCommand(revoke);
}

function row({ id, state, node, left_s }: Shown): string[] {
  return [id, state, node ?? "-", `${Math.floor(left_s / 60)} min ${left_s % 60} s`];
}

/** Adds the option that sets how long a new ticket is valid. */
export function withMinutes(command: Command) {
  return command.option(
    "--minutes <n>",
    "how long the ticket is valid, in minutes",
    wholeNumber(1, MINUTES_MAX),
    MINUTES_DEFAULT,
  );
}

/** Creates a ticket, prints it and explains how to use it. */
export async function newTicket(cli: Cli, minutes: number): Promise<void> {
  const answer = await cli.client.change<{ ticket: string; id: string }>(
    "POST",
    "/v1/join/tickets",
    {
      json: { minutes },
      limitMs: cli.waitMs,
    },
  );
  if (cli.print.format === "json") return cli.print.json(answer);
  cli.print.line(answer.ticket);
  // Recommend passing the ticket on standard input: every user can read the arguments of a command
  // with `ps`.
  cli.print.note(
    "next, run this command on the other node, and pass it the ticket on standard input:",
  );
  cli.print.note("  pentad join --ticket -");
  cli.print.note(`valid for one join within ${minutes} minutes; anyone who has it can join`);
  cli.print.note(`to revoke it, run pentad join ticket revoke ${answer.id}`);
}
