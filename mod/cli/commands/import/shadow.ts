/** `pentad shadow`: what pentad would have done in place of another cluster manager. @module */
import { counted } from "../../../base/text/counted.ts";
import { INITIAL_PROFILES } from "../../../base/timing.ts";
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import type { Millis } from "../../../base/time.ts";
import type { Cli } from "../../cli.ts";
import { safeText } from "../../output/print.ts";
import type { ShadowReport, Verdict } from "../../shadow/report.ts";

/**
 * Maximum size in bytes of a `pentad shadow` journal, which has one line for each observed change.
 */
const JOURNAL_BYTES_MAX = 64 * 1024 * 1024;
const GRADES = { same: "good", differs: "warn", beyond: "none" } as const;

export function shadowCommand(cli: Cli): CommandUnknownOpts {
  return new Command("shadow")
    .description(
      "watch Pacemaker, keepalived or Proxmox VE on this host until Ctrl-C, without changing " +
        "anything, and write a journal for pentad shadow report",
    )
    .argument("[path]", "the cluster manager's configuration; default: the one found on this host")
    .option(
      "--node <name>",
      "the name of this node; default: the name that the cluster manager uses",
    )
    .option("--journal <file>", "journal to write; an existing journal is appended to")
    .action(async (path, { node, journal }) => {
      const { sourceOf } = await import("../../shadow/source.ts");
      const { shadow } = await import("../../shadow/run.ts");
      const source = await sourceOf(cli.io, { path, node });
      await shadow(cli, { journal: journal ?? `shadow-${source.node}.jsonl`, ...source });
    })
    .addCommand(reportCommand(cli));
}

function reportCommand(cli: Cli): CommandUnknownOpts {
  return new Command("report")
    .description("compare what happened with what pentad would have done")
    .argument("<journal...>", "the journals of all hosts")
    .addOption(
      new Option("--profile <name>", "the timing profile to assume for pentad")
        .choices(INITIAL_PROFILES).default("standard" as const),
    )
    .option(
      "--no-witness",
      "assume no witness; without one, a two-node cluster cannot take over automatically",
    )
    .action(async (paths, setup) => {
      const { readJournals } = await import("../../shadow/journal.ts");
      const { shadowReport } = await import("../../shadow/report.ts");
      const journals = await readJournals(cli.io, paths, JOURNAL_BYTES_MAX);
      const report = shadowReport(journals, setup);
      if (cli.print.format === "json") {
        return cli.print.json({ schema: "pentad.shadow/1", ...setup, ...report });
      }
      await print(cli, report);
      if (report.nodes.length === 2 && setup.witness) {
        cli.print.note(
          "the results for pentad assume a third vote, which a two-node cluster needs " +
            "(docs/reference/witness.md)",
        );
      }
    });
}

async function print(cli: Cli, report: ShadowReport): Promise<void> {
  const { nodesText, observedText, outcomeText } = await import("../../shadow/report.ts");
  const { origin, incidents, from, until, nodes, unwatched, ended } = report;
  const state = (verdict: Verdict) => cli.print.state(verdict, GRADES[verdict]);
  cli.print.table(
    ["TIME", "NODES", "SERVICE", origin.toUpperCase(), "PENTAD", "OUTCOME", "REASON"],
    incidents.flatMap(({ at, nodes: changes, services }) => {
      const begin = [localDate(at), safeText(nodesText(changes))];
      if (services.length === 0) return [[...begin, "–", "–", "–", state("same"), ""]];
      return services.map(({ pentad, verdict, remark, ...seen }) => [
        ...begin,
        ...[seen.id, observedText(seen)],
        pentad === null ? "–" : outcomeText(pentad.node, pentad.downMs),
        ...[state(verdict), safeText(remark)],
      ]);
    }),
  );
  cli.print.note(
    `${origin} on ${nodes.join(", ")}, ${localDate(from)} to ${localDate(until)}: ` +
      counted(incidents.length, "incident"),
  );
  if (unwatched.length > 0) cli.print.note(`journals are missing for ${unwatched.join(", ")}`);
  for (const { node, at } of ended) {
    cli.print.note(
      `the journal of ${node} ends at ${localDate(at)}; if that host has restarted since, start ` +
        "pentad shadow there again",
    );
  }
}

/** Local date and time, such as `2026-12-24 12:00:01`: the Swedish locale uses this format. */
function localDate(at: Millis): string {
  return new Date(at).toLocaleString("sv-SE");
}
