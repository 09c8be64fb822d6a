/** `pentad heartbeat padding`: chooses how long the `standard` profile waits for a silent node. @module */
import { Argument, Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../../cli.ts";
import { DRY_RUN_HELP, runOperation } from "../../client/operation.ts";

export function paddingCommand(cli: Cli): CommandUnknownOpts {
  const setting = new Argument(
    "<setting>",
    "auto, the default, is off for protected services only",
  );
  return new Command("padding")
    .description("with the standard profile, take over after 60 s (on) or 20.2 s (off)")
    .addArgument(setting.choices(["on", "off", "auto"] as const))
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (wanted, { dryRun }) => {
      const { result, changed } = await runOperation<{ readonly means: string }>(cli, {
        method: "PUT",
        path: "/v1/heartbeat/padding",
        input: { padding: wanted === "auto" ? wanted : wanted === "on" },
        dryRun,
        printsJson: true,
      });
      const means = `${changed ? "" : "nothing changes: "}${result?.means}`;
      if (cli.print.format !== "json") return cli.print.line(means);
      cli.print.json({ schema: "pentad.plan/1", wanted, means, changed });
    });
}
