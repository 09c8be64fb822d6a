/** Warnings about single-writer databases, and descriptions of their state. Pure. @module */
import type { DatabaseStatus, Protection, StatusDocument } from "../node/view.ts";
import { needsOwnWarning, protectionText } from "./protection.ts";
import type { Warning } from "./warning.ts";

/**
 * Describes what would happen if the writer failed, such as `nodeB takes over`. An older daemon
 * gives no verdict, so only the copies count there.
 */
export function deathText(
  { writer, current }: Pick<DatabaseStatus, "writer" | "current">,
  protection?: Protection,
): string {
  const heirs = current.filter((node) => node !== writer);
  if (heirs.length === 0) return `no writes until ${current.join()} is back`;
  if (protection === undefined) return `${heirs.join(" or ")} takes over`;
  const { code, takeover_node: heir } = protection;
  return code === "ha.protected" ? `${heir} takes over` : protectionText(protection);
}

/**
 * Returns warnings for databases that have only one current copy left, and for database problems on
 * individual nodes.
 */
export function warningsOfDatabases(
  { databases = [], resources = [], nodes }: Partial<
    Pick<StatusDocument, "databases" | "resources" | "nodes">
  >,
): Warning[] {
  return databases.flatMap((database) => {
    const { protection } = resources.find(({ id }) => id === `ocf:${database.name}`) ?? {};
    if (protection?.cause === "unmanaged") return [];
    const refusals = ofRefusals(database);
    return [
      ...warnOfBlockage(database),
      ...refusals.length > 0 ? refusals : ofLast(database, nodes),
      ...ofFaults(database),
      ...warnOfFindings(database, resources),
    ];
  });
}

function warnOfBlockage({ name, waits }: DatabaseStatus): Warning[] {
  if (!waits) return [];
  return [{
    grade: "bad",
    code: "storage.disk-waits",
    what: `database ${name}: writes are blocked, because a follower is down and has not been ` +
      "marked as old by a majority",
    fix: "bring back the follower, the witness or another voter; writes then resume",
  }];
}

/** The findings that endanger a takeover are part of the verdict, which has a warning of its own. */
function warnOfFindings(
  { name, writer, faults, findings = [] }: DatabaseStatus,
  resources: StatusDocument["resources"],
): Warning[] {
  return findings.filter((finding) => {
    const { kind, node, waived } = finding;
    if (waived || faults.some((fault) => fault.node === node)) return false;
    const isOnWriter = kind !== "doubt" && node !== null && node === writer;
    return isOnWriter || needsOwnWarning(finding, { resources });
  }).map(({ what, remedy }) => ({
    grade: "warn",
    code: "storage.database-finding",
    what: `database ${name}: ${what}`,
    fix: remedy,
  }));
}

/** Returns warnings for data that is not what the record says, naming the copies that are left. */
function ofRefusals(database: DatabaseStatus): Warning[] {
  const { name, nodes, writer, current, kept_apart, refusals = [] } = database;
  const others = nodes.filter((node) => !refusals.some((refusal) => refusal.node === node));
  const heirs = others.filter((node) => current.includes(node)).join(" or ");
  const takeover = heirs === "" ? "" : `${heirs} takes over once it is up; `;
  const use = (node: string) => `pentad database use ${name} --on ${node} --accept-loss`;
  const [only = "NODE"] = others.length === 1 ? others : [];
  return refusals.map(({ node, why }): Warning => {
    if (kept_apart.includes(node)) {
      return {
        grade: "bad",
        code: "storage.database-aside",
        what: `database ${name}: ${why}; it is set aside, and cannot take over`,
        fix: `to keep the data on ${writer ?? "another node"}, save what you need from ${node} ` +
          `and run pentad database overwrite ${name} --on ${node} --accept-loss; to give it up ` +
          `for that on ${node}, run ${use(node)}`,
      };
    }
    const left = others.length === 0 ? "" : `; the data on ${others.join(" and ")} is untouched`;
    return {
      grade: "bad",
      code: "storage.database-refused",
      what: `database ${name}: ${why}, so ${node} does not write${left}`,
      fix: `${takeover}if no other node takes over, bring the data back and run ` +
        `pentad ha start ocf:${name}, or run ${use(only)}`,
    };
  });
}

function ofLast(
  { name, nodes, current, kept_apart, faults }: DatabaseStatus,
  members?: StatusDocument["nodes"],
): Warning[] {
  const [only, second] = current;
  if (only === undefined || second !== undefined) return [];
  if (members?.some((each) => each.name === only && each.state === "down")) {
    const what =
      `database ${name}: only ${only} is known to have every confirmed transaction, and it is down`;
    return [{ grade: "warn", code: "storage.database-alone", what, fix: `bring ${only} back` }];
  }

  const removed = nodes.find((node) => members?.every((each) => each.name !== node));
  const apart = kept_apart.join();
  const isFaulty = (node: string) => faults.some((fault) => fault.node === node);
  const old = nodes.filter((node) => node !== only && !isFaulty(node)).join(" and ");
  const fix = removed !== undefined
    ? `${removed} is no longer a member; for a new host in its place, run pentad deploy ${removed} --replace`
    : apart !== ""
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

function ofFaults({ name, writer, faults }: DatabaseStatus): Warning[] {
  return faults.map(({ node, why }): Warning => ({
    grade: "warn",
    code: "storage.database-fault",
    // The writer usually keeps serving.
    what: node === writer
      ? `database ${name}: the writer ${node} reports an error: ${why}`
      : `database ${name}: ${node} cannot run its instance: ${why}`,
    fix: /needs a new copy|there is no database/.test(why)
      ? `if its data is gone for good, run pentad database overwrite ${name} --on ${node} ` +
        "--accept-loss"
      : `fix the problem on ${node}; pentad retries automatically`,
  }));
}
