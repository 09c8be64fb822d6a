/** Warnings about single-writer databases, and descriptions of their state. Pure. @module */
import type { DatabaseStatus, StatusDocument } from "../node/view.ts";
import type { Warning } from "./warning.ts";

/** Describes what would happen if the writer failed, such as `nodeB takes over`. */
export function deathText(
  { writer, current }: Pick<DatabaseStatus, "writer" | "current">,
): string {
  const heirs = current.filter((node) => node !== writer);
  return heirs.length > 0
    ? `${heirs.join(" or ")} takes over`
    : `no writes until ${current.join()} is back`;
}

/**
 * Returns warnings for databases that have only one current copy left, and for database problems on
 * individual nodes.
 */
export function warningsOfDatabases(
  { databases = [] }: Pick<StatusDocument, "databases">,
): Warning[] {
  return databases.flatMap((database) => [...ofLast(database), ...ofFaults(database)]);
}

function ofLast({ name, nodes, current, kept_apart, faults }: DatabaseStatus): Warning[] {
  const [only, second] = current;
  if (only === undefined || second !== undefined) return [];
  const apart = kept_apart.join();
  const isFaulty = (node: string) => faults.some((fault) => fault.node === node);
  const old = nodes.filter((node) => node !== only && !isFaulty(node)).join(" and ");
  const fix = apart !== ""
    ? `if you do not need the data that exists only on ${apart}, run pentad database overwrite ${name} --on ${apart}`
    : old === ""
    ? "fix the problem reported below"
    : `bring ${old} back; it then catches up automatically`;
  return [{
    ...{ grade: "warn", code: "storage.database-alone", fix },
    what: `database ${name}: only ${only} has every confirmed transaction; if ${only} fails ` +
      `now, no writes will be possible until it is back`,
  }];
}

function ofFaults({ name, faults }: DatabaseStatus): Warning[] {
  return faults.map(({ node, why }): Warning => ({
    grade: "warn",
    code: "storage.database-fault",
    what: `database ${name}: ${node} cannot run its instance: ${why}`,
    fix: `fix the problem on ${node}; pentad retries automatically`,
  }));
}
