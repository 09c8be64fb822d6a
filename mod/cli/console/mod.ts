/** `pentad console …`: the web console that every node serves. @module */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import type { ConsoleDocument } from "../../api/console/schemas.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { DEFAULT_PORT, LISTEN_CHOICES } from "../../console/state/settings.ts";
import type { Cli } from "../cli.ts";
import { loginCommand } from "./logins.ts";
import { readSecret } from "./secret_file.ts";

const CONSOLE = "/v1/console";
/** How long `enable` waits for the nodes, unless `--wait` is given. */
const START_MS = 15_000;

export function consoleCommand(cli: Cli): CommandUnknownOpts {
  return new Command("console")
    .description("serve the web console on every node, and manage its logins")
    .addCommand(enableCommand(cli))
    .addCommand(disableCommand(cli))
    .addCommand(statusCommand(cli))
    .addCommand(certificateCommand(cli))
    .addCommand(loginCommand(cli));
}

function enableCommand(cli: Cli): CommandUnknownOpts {
  const listen = new Option(
    "--listen <addresses>",
    "all: every address of each host, including floating ones (at first); peer: only its address " +
      "in the cluster",
  ).choices(LISTEN_CHOICES);
  const renewal = new Option("--new-certificate", "replace the certificate with a new own one");
  return new Command("enable")
    .description("serve the console on every node over TLS, or change how it is served")
    .option("--port <port>", `the TCP port (at first ${DEFAULT_PORT})`, portOf)
    .addOption(listen)
    .option("--name <hosts...>", "further host names or addresses for pentad's own certificate")
    .option("--certificate <file>", "your certificate and its issuers as PEM; all nodes get a copy")
    .option("--key <file>", "private key for the certificate")
    .addOption(renewal.conflicts(["certificate", "key"]))
    .action(async ({ port, listen, name: names, certificate, key, newCertificate }) => {
      if ((certificate === undefined) !== (key === undefined)) {
        throw new ProblemError("cli.usage", "--certificate and --key must be used together");
      }
      const json = {
        port,
        listen,
        names,
        certificate: certificate && await readSecret(cli, certificate),
        key: key && await readSecret(cli, key),
        new_certificate: newCertificate,
      };
      const ask = { json, limitMs: cli.waitMs };
      const document = await cli.client.change<ConsoleDocument>("PUT", CONSOLE, ask);
      const { showConsole } = await import("./show.ts");
      await showConsole(cli, document, cli.waits ? cli.waitMs : START_MS);
    });
}

function disableCommand(cli: Cli): CommandUnknownOpts {
  return new Command("disable")
    .description("stop serving the console, and delete its certificate; the logins are kept")
    .action(async () => {
      const ask = { limitMs: cli.waitMs };
      const answer = await cli.client.change<{ changed?: boolean }>("DELETE", CONSOLE, ask);
      if (cli.print.format === "json") return cli.print.json(answer);
      cli.print.note(`the console ${answer.changed === false ? "was off already" : "is off"}`);
    });
}

function statusCommand(cli: Cli): CommandUnknownOpts {
  return new Command("status")
    .description("show where the console answers, its certificate, and the logins")
    .action(async () => {
      const { showConsole } = await import("./show.ts");
      await showConsole(cli, await cli.client.get<ConsoleDocument>(CONSOLE));
    });
}

function certificateCommand(cli: Cli): CommandUnknownOpts {
  return new Command("certificate")
    .description("print the console's certificate as PEM, for a browser or for curl --cacert")
    .action(async () => {
      const { serving } = await cli.client.get<ConsoleDocument>(CONSOLE);
      if (serving === null) {
        throw new ProblemError("cli.usage", "the console is off; first run pentad console enable");
      }
      if (cli.print.format === "json") return cli.print.json(serving.certificate);
      for (const line of serving.certificate.pem.trimEnd().split(/\r?\n/)) cli.print.line(line);
    });
}

function portOf(text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text) && Number(text) <= 0xffff) return Number(text);
  throw new ProblemError("cli.usage", "--port must be a number from 1 to 65535");
}
