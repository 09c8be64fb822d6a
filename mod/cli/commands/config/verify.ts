/** `pentad config verify`: verifies this node's entire database. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { EXIT } from "../../../base/problem/problem.ts";
import { rowsOf, type VerifyReport } from "../../../base/cluster/verify_report.ts";
import type { Cli } from "../../cli.ts";
import { safeText } from "../../output/print.ts";

export function verifyCommand(cli: Cli): CommandUnknownOpts {
  return new Command("verify")
    .description("verify this node's entire database; works without quorum")
    .action(async () => {
      const report = await cli.client.change<VerifyReport>("POST", "/v1/config-verify", {
        limitMs: cli.waitMs,
      });
      if (report.count > 0) cli.exit = EXIT.degraded;
      if (cli.print.format === "json") return cli.print.json(report);
      const { log, tree, locks, requests, history } = report.rows;
      cli.print.table(["PART", "ROWS"], [
        ["log", String(log)],
        ["tree", String(tree)],
        ["locks", String(locks)],
        ["requests", String(requests)],
        ["history", String(history)],
      ]);
      if (report.damaged.length > 0) cli.print.line("");
      for (const { part, why } of report.damaged) {
        cli.print.line(cli.print.paint(`! ${part}  ${safeText(why)}`, "bad"));
      }
      if (report.count > report.damaged.length) {
        cli.print.note(`${report.count - report.damaged.length} more rows are damaged`);
      }
      const found = report.count === 0 ? "no damage" : `${report.count} damaged`;
      cli.print.note(`${rowsOf(report)} rows as of index ${report.applied}: ${found}`);
    });
}
