/**
 * `pentad metrics`: shows the metrics, and prints Prometheus alert rules and a Grafana dashboard.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { decodeText } from "../../base/codec/bytes.ts";
import type { Cli } from "../cli.ts";

export function metricsCommand(cli: Cli): CommandUnknownOpts {
  const rules = new Command("rules")
    .description("print alert rules for Prometheus")
    .action(async () => {
      const { alertRules } = await import("../monitoring/alert_rules.ts");
      cli.print.line(alertRules().trimEnd());
    });
  const board = new Command("dashboard")
    .description("print a dashboard for Grafana")
    .action(async () => {
      const { dashboard } = await import("../monitoring/dashboard.ts");
      cli.print.line(JSON.stringify(dashboard(), null, 2));
    });
  return new Command("metrics")
    .description("print this node's metrics in the Prometheus text format")
    .action(async () => {
      const { bytes } = await cli.client.send("GET", "/metrics");
      cli.print.line((decodeText(bytes) ?? "").trimEnd());
    })
    .addCommand(rules).addCommand(board);
}
