/** `pentad database list`: lists the replicated databases. @module */
import { notesOf } from "../../base/cluster/database_lineage.ts";
import {
  databaseResource,
  type ReplicatedDatabase,
} from "../../base/cluster/replicated_database.ts";
import {
  listFindings,
  NO_REQUIREMENTS,
  parseRequirements,
  REQUIREMENTS_FOLDER,
  requirementsPath,
} from "../../base/requirements/record.ts";
import type { Cli } from "../cli.ts";
import { readRecords } from "../client/tree_file.ts";
import { safeText } from "../output/print.ts";
import { localDate } from "../output/status.ts";
import { allDatabases } from "./stored.ts";

export async function listDatabases(cli: Cli): Promise<void> {
  const databases = [...await allDatabases(cli)];
  const records = await readRecords(cli, REQUIREMENTS_FOLDER, {
    nameAt: (path) => path,
    parse: parseRequirements,
  });
  const findings = databases.flatMap(([name, database]) => {
    const record = records.get(requirementsPath(databaseResource(name))) ?? NO_REQUIREMENTS;
    return listFindings(record, Object.keys(database?.checks ?? {}))
      .map((finding) => ({ database: name, ...finding }));
  });
  if (cli.print.format === "json") {
    const told = databases.map(([name, database]) => ({ name, ...database }));
    return cli.print.json({
      schema: "pentad.databases/1",
      databases: told,
      ...(findings.length > 0 && { findings }),
    });
  }
  cli.print.table(
    ["DATABASE", "WRITER", "CURRENT", "SINCE", "OTHERS"],
    databases.map(([name, database]) =>
      database === null
        ? [name, "–", "its record cannot be read", "–", "–"]
        : [name, ...rowOf(database).map(safeText)]
    ),
  );
  if (findings.length === 0) return;
  cli.print.line("");
  cli.print.table(
    ["DATABASE", "KEY", "FINDING", "REMEDY"],
    findings.map(({ database, key, what, remedy, waived }) =>
      [database, key, what, waived ? "waived" : remedy].map(safeText)
    ),
  );
}

function rowOf(database: ReplicatedDatabase): readonly string[] {
  const { writer, current, at, checks, rejected } = database;
  const others = Object.entries(checks).flatMap(([node, fault]) => {
    const { refusal, isPartial } = notesOf(database, node);
    const state = Object.hasOwn(current, node) ? "" : isPartial ? "being overwritten" : "behind";
    const how = rejected.includes(node)
      ? `quarantined${refusal === undefined ? "" : ` (${refusal})`}`
      : refusal || fault || state;
    return how === "" ? [] : [`${node}: ${how}`];
  });
  const names = Object.keys(current).toSorted().join(", ") || "–";
  return [writer ?? "–", names, localDate(at), others.join("; ") || "–"];
}
