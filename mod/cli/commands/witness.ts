/** `pentad witness …`: makes this host the third vote of other clusters. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { rootFolder } from "./install.ts";
import { MINUTES_DEFAULT, withMinutes } from "./join/ticket.ts";
import { setWitnessCommand } from "./storage/witness.ts";

const SETTINGS = "/etc/pentad/witness.json";
const STATE_HELP =
  `directory for the witness volumes, one per cluster; default: "state" in ${SETTINGS}`;
const LISTEN_HELP = `PORT or HOST:PORT; default: "listen" in ${SETTINGS}, otherwise 5407`;

export function witnessServerCommand(cli: Cli): CommandUnknownOpts {
  const serve = new Command("serve").description("run the witness server in the foreground")
    .option("--listen <address>", LISTEN_HELP)
    .option("--state <directory>", STATE_HELP)
    .action(async (options) => {
      const { serveWitness } = await import("../witness/serve.ts");
      cli.exit = await serveWitness(cli.io, options);
    });
  const ticket = withMinutes(new Command("ticket"))
    .description("create a one-time ticket that lets one cluster use this witness")
    .option(
      "--address <host...>",
      "address at which the nodes can reach this host: HOST or HOST:PORT",
    )
    .option("--state <directory>", STATE_HELP)
    .action(async ({ address, minutes, state }) => {
      const { newTicket } = await import("../witness/volumes.ts");
      newTicket(cli, { given: address, minutes, state });
    });
  const list = new Command("list").description(
    "list the witness volumes, and the clusters that use them",
  )
    .option("--state <directory>", STATE_HELP)
    .action(async ({ state }) => {
      const { listVolumes } = await import("../witness/volumes.ts");
      listVolumes(cli, state);
    });
  const remove = new Command("remove").description(
    "delete a witness volume; the cluster that uses it loses its third vote",
  )
    .argument("<id>", "volume ID, as shown by list (at least 8 hex digits)")
    .option("--state <directory>", STATE_HELP)
    .action(async (id, { state }) => {
      const { removeVolume } = await import("../witness/volumes.ts");
      removeVolume(cli, state, id);
    });
  return new Command("witness").description(
    "set this cluster's witness (third vote), or be the witness of other clusters",
  )
    .addCommand(setWitnessCommand(cli))
    .addCommand(serve).addCommand(ticket).addCommand(list).addCommand(remove)
    .addCommand(installCommand(cli));
}

function installCommand(cli: Cli): CommandUnknownOpts {
  return new Command("install")
    .description("install this program as a witness server, and start it")
    .option("--listen <address>", "PORT or HOST:PORT to listen on, written to its settings file")
    .option("--ticket", "also create a ticket for one cluster, as pentad witness ticket does")
    .option("--dry-run", "list what would be written")
    .option(
      "--root <directory>",
      "use this directory instead of /, for example to prepare a disk image",
      rootFolder,
      "",
    )
    .action(async ({ listen, ticket = false, dryRun = false, root }) => {
      if (ticket && (dryRun || root !== "" || cli.print.format === "json")) {
        const why = "--ticket cannot be used with --dry-run, --root or --json; afterwards, run " +
          "pentad witness ticket";
        throw new ProblemError("cli.usage", why);
      }
      const { installWitness } = await import("../witness/install.ts");
      const isServing = await installWitness(cli, { listen, dryRun, root });
      if (ticket) {
        const { newTicket } = await import("../witness/volumes.ts");
        newTicket(cli, { given: undefined, minutes: MINUTES_DEFAULT, state: undefined });
      } else if (isServing) cli.print.note("next: pentad witness ticket");
    });
}
