/** `pentad list` and `pentad status NAME`. They ask only this node. @module */
import { EXIT } from "../../base/problem/problem.ts";
import { protectionText } from "../../explain/mod.ts";
import type { Protection, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { isPastFailure } from "../client/last_failure.ts";
import { printSituations } from "../output/briefing.ts";
import { safeText } from "../output/print.ts";
import { findService, readCatalog } from "./catalog.ts";
import { type NamedService, summarizeService } from "../../explain/services/names.ts";
import { summarizeTask } from "../../explain/services/backup_ages.ts";
import { listDifferences } from "../../explain/services/server_differences.ts";
import { describeSnapshots } from "../../explain/services/snapshot_warnings.ts";
import { localDate } from "../output/status.ts";
import { selectConcerns } from "./concerns.ts";
import { describeKind } from "./names.ts";
import { describeResult, gradeState, nameProtection, viewService } from "./wording.ts";

export async function printServiceList(cli: Cli): Promise<void> {
  const { print } = cli;
  const { status, services } = await readCatalog(cli);
  const rows = services.map((service) => documentService(service, status));
  if (print.format === "json") return print.json({ schema: "pentad.services/1", services: rows });

  print.table(
    ["NAME", "KIND", "STATE", "HOST", "ADDRESS", "PROTECTED"],
    rows.map(({ name, kind, state, node, address, protection }) => [
      name,
      kind,
      print.state(state, gradeState(state)),
      node ?? "–",
      safeText(address ?? "–"),
      nameProtection(state, protection),
    ]),
  );
  if (status.cluster === null) {
    print.note("This host is in no cluster yet: see pentad init --help.");
  } else if (!status.quorate) {
    print.note("This host has no quorum, so the list may be out of date.");
  } else if (rows.length === 0) print.note("There are no services yet: see pentad protect --help.");
}

/** Prints one service. The exit code is that of `pentad status`, for this service alone. */
export async function printServiceStatus(cli: Cli, word: string, clear = ""): Promise<void> {
  const { print } = cli;
  const { status, service } = await findService(cli, word);
  const shown = documentService(service, status);
  const { warnings, situations } = selectConcerns(service, status);
  const differences = status.server_differences?.find(({ resource }) => resource === service.id);
  const backups = status.service_backups?.find((each) => each.service === service.name);
  cli.exit = warnings.length === 0 ? EXIT.ok : EXIT.degraded;
  if (!status.quorate) cli.exit = EXIT.noQuorum;
  if (print.format === "json") {
    return print.json({ schema: "pentad.service/1", ...shown, differences, backups, warnings });
  }

  const whole = summarizeService(service, status);
  const snapshots = status.snapshots?.find((each) => service.id === `group:${each.service}`);
  const isCalm = shown.state === "running" || shown.state === "stopped";
  const facts = {
    kind: `${shown.kind} (${service.id})`,
    host: shown.node,
    address: shown.address,
    reason: isCalm ? null : whole.reason,
    [isPastFailure(whole) ? "last error" : "detail"]: whole.detail,
    protection: shown.state === "running" && shown.protection && protectionText(shown.protection),
    snapshots: snapshots && describeSnapshots(snapshots, localDate),
    backup: describeBackups(service.name, status),
  };
  cli.io.out(clear);
  print.line(print.paint(safeText(describeResult(shown)), gradeState(shown.state)));
  for (const [label, text] of Object.entries(facts)) {
    if (text) print.line(`  ${label.padEnd(12)}${safeText(text)}`);
  }
  for (const text of differences ? listDifferences(differences) : []) {
    print.line(`  ${"differs".padEnd(12)}${safeText(text)}`);
  }
  if (print.format === "table" && warnings.length > 0) {
    print.line("");
    return printSituations(print, situations);
  }
  for (const { grade, what, fix } of warnings) {
    print.line(print.paint(`! ${safeText(what)}`, grade));
    if (fix !== "") print.hintLine(`  fix: ${safeText(fix)}`);
  }
}

/** Returns what `--json` says about a service. */
export function documentService(service: NamedService, status: StatusDocument) {
  const protection: Protection | null = summarizeService(service, status).protection ?? null;
  const kind = describeKind(service, status);
  return { ...viewService(service, status), kind, members: service.members, protection };
}

function describeBackups(name: string, status: StatusDocument): string | null {
  const { at, service_backups: all, servers_without_backup: missing } = status;
  if (missing?.includes(name)) return `none; see pentad backup set ${name} --repository REPOSITORY`;
  const own = all?.find(({ service }) => service === name);
  if (own === undefined) return null;
  return `${summarizeTask("backup", own, at)}; passed a trial: ${summarizeTask("trial", own, at)}`;
}
