/** `pentad ha health-url`. @module */
import { Argument, Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { HEALTH_PORT } from "../../../base/health_url.ts";
import type { Cli } from "../../cli.ts";
import { DRY_RUN_HELP, runOperation } from "../../client/operation.ts";
import { wholeNumber } from "../../options.ts";

export function healthUrlCommand(cli: Cli): CommandUnknownOpts {
  return new Command("health-url")
    .description("let a load balancer ask each node whether a service runs there")
    .addArgument(new Argument("<setting>", "for all nodes").choices(["on", "off"] as const))
    .option("--port <port>", `default: the present one, or ${HEALTH_PORT}`, wholeNumber(1, 65_535))
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (wanted, { port, dryRun }) => {
      const ended = await runOperation<{ readonly port: number | null }>(cli, {
        method: "PUT",
        path: "/v1/ha/health-url",
        input: { enabled: wanted === "on", port },
        dryRun,
        printsJson: true,
      });
      if (cli.print.format === "json") return cli.print.json(ended);
      if (dryRun) return;
      cli.print.line(
        wanted === "on"
          ? `http://HOST:${ended.result?.port}/SERVICE answers 200 where the service runs, and 503 elsewhere`
          : "the health URLs are off",
      );
    });
}
