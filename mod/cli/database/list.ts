/** `pentad database list`: lists the replicated databases. @module */
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import type { Cli } from "../cli.ts";
import { safeText } from "../output/print.ts";
import { localDate } from "../output/status.ts";
import { allDatabases } from "./stored.ts";

export async function listDatabases(cli: Cli): Promise<void> {
  const databases = [...await allDatabases(cli)];
  if (cli.print.format === "json") {
    const told = databases.map(([name, database]) => ({ name, ...database }));
    return cli.print.json({ schema: "pentad.databases/1", databases: told });
  }
  cli.print.table(
    ["DATABASE", "WRITER", "CURRENT", "SINCE", "OTHERS"],
    databases.map(([name, database]) =>
      database === null
        ? [name, "–", "its record cannot be read", "–", "–"]
        : [name, ...rowOf(database).map(safeText)]
    ),
  );
}

function rowOf({ writer, current, at, checks, rejected }: ReplicatedDatabase): readonly string[] {
  const others = Object.entries(checks).filter(([node, why]) => !(node in current) || why)
    .map(([node, why]) => {
      const how = rejected.includes(node) ? "quarantined" : why || "behind";
      return `${node}: ${how}`;
    });
  const names = Object.keys(current).toSorted().join(", ");
  return [writer ?? "–", names, localDate(at), others.join("; ") || "–"];
}
