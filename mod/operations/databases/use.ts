/**
 * `database use` lets an administrator promote an out-of-date instance when the newer one will not
 * come back. The newer instance is then left untouched and unused until `database overwrite`
 * discards its data. Pure.
 *
 * @module
 */
import { describeSoleOwner, isOwnedByOther } from "../../base/replication/sole_owner.ts";
import * as z from "zod";
import { notesOf } from "../../base/cluster/database_lineage.ts";
import {
  databasePath,
  printDatabase,
  type ReplicatedDatabase,
  trustedNodes,
  withDiscarded,
  withLoss,
} from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isOwnerAway, overruleOwner } from "../disks/sole_owner.ts";
import { retryFailed } from "../files/definitions.ts";
import { type Cluster, operation } from "../operation.ts";
import { LOSS_ACCEPTED } from "../record_writes.ts";
import { databaseName } from "./definition.ts";
import { databaseIn } from "./stored.ts";

function instanceShape() {
  return {
    name: databaseName(),
    node: z.string().max(256),
    accept_loss: z.boolean().default(false).meta({
      description: "Give up transactions that may exist nowhere else",
    }),
  };
}

export const DATABASE_USE = operation({
  name: "database use",
  method: "POST",
  path: "/v1/databases/{name}/use",
  summary: "Makes an old instance the writer when the node with the newer data is lost for good",
  input: instanceShape,
  result: () => z.strictObject({ set_aside: z.array(z.string()) }),
  problems: [
    "ha.no-database",
    "ha.database-unready",
    "storage.would-lose",
    "storage.sole-owner",
    "ha.cannot-hand-over",
    "cli.usage",
  ],
  subject: ({ name }) => name,
  locks: ({ name }) => [`database ${name}`],
  begin({ name, node, accept_loss: acceptsLoss }, cluster) {
    const database = databaseIn(cluster.files, name);
    mustHave(database, node);
    mustBeWhole(database, node);
    mustBeKept(database, { name, node });
    const lost = lossText(database, node, cluster);
    if (!acceptsLoss) throw new ProblemError("storage.would-lose", lost);
    const chosen = withLoss(database, { node, now: cluster.now });
    const after = overruleOwner(chosen, { node, command: `database use ${name}` }, cluster);
    cluster.files.write(databasePath(name), printDatabase(after));
    cluster.note(`${node} may now accept writes: ${lost}`);
    const newer = Object.keys(database.current).filter((each) => each !== node);
    if (newer.length > 0) {
      cluster.note(
        `the data on ${newer.join(" and ")} stays untouched and unused until you run pentad ` +
          `database overwrite ${name} --on NODE`,
      );
    }
    retryFailed(cluster);
    return { result: { set_aside: newer }, did: `using ${node}, ${LOSS_ACCEPTED}` };
  },
});

export const DATABASE_OVERWRITE = operation({
  name: "database overwrite",
  method: "POST",
  path: "/v1/databases/{name}/overwrite",
  summary: "Discards the data of an instance that has diverged, and makes it a follower again",
  input: instanceShape,
  result: () => z.strictObject({ discarded: z.boolean() }),
  problems: ["ha.no-database", "storage.disputed-copy", "ha.cannot-hand-over", "cli.usage"],
  subject: ({ name }) => name,
  locks: ({ name }) => [`database ${name}`],
  begin({ name, node, accept_loss: acceptsLoss }, { files, note }) {
    const database = databaseIn(files, name);
    mustHave(database, node);
    mustBeKept(database, { name, node });
    const isRejected = database.rejected.includes(node);
    const { refusal } = notesOf(database, node);
    // `database use` has accepted the loss of what it rejects, but nobody has for what is set aside.
    if (isRejected && refusal !== undefined && !acceptsLoss) {
      throw new ProblemError("storage.disputed-copy", refusal);
    }
    if (Object.hasOwn(database.current, node)) {
      note(`${node} is listed as current, so its data stays`);
      return { result: { discarded: false } };
    }
    if (!isRejected && !acceptsLoss) {
      note(`${node} keeps its data while it tries to catch up; --accept-loss allows a new copy`);
      return { result: { discarded: false } };
    }
    files.write(databasePath(name), printDatabase(withDiscarded(database, node)));
    note(`${node} will follow the writer again; pentad database list shows when it is current`);
    return { result: { discarded: true }, did: `overwriting the instance on ${node}` };
  },
});

/** Says what is lost by using the instance on `node`. A current one may have been refused since. */
function lossText(database: ReplicatedDatabase, node: string, cluster: Cluster): string {
  const { refusal } = notesOf(database, node);
  const better = trustedNodes(database).filter((each) => each !== node).join(" and ");
  if (refusal !== undefined) {
    return better === "" ? refusal : `${refusal}; whatever only ${better} has would be given up`;
  }
  if (Object.hasOwn(database.current, node)) {
    const isInDoubt = isOwnedByOther(database, node) && isOwnerAway(database, cluster);
    if (isInDoubt) return describeSoleOwner(database, node);
    return `${node} is current, and takes over by itself while it is up; this would set the ` +
      "other copies aside";
  }
  return `data written after ${cluster.localDate(database.at)} may be missing on ${node}` +
    (better === "" ? "" : `; ${better} has it`);
}

function mustBeWhole(database: ReplicatedDatabase, node: string): void {
  if (!notesOf(database, node).isPartial) return;
  const why = `the data on ${node} is half overwritten, so it is neither the old data nor the new`;
  throw new ProblemError("ha.database-unready", why);
}

function mustBeKept(
  database: ReplicatedDatabase,
  { name, node }: { readonly name: string; readonly node: string },
): void {
  if (!notesOf(database, node).isUnmanaged) return;
  const why = `the instance on ${node} is unmanaged; to go on with its data, run pentad service ` +
    `unmanage ${name} --on ${node}`;
  throw new ProblemError("ha.cannot-hand-over", why);
}

function mustHave({ checks }: ReplicatedDatabase, node: string): void {
  if (Object.hasOwn(checks, node)) return;
  const nodes = Object.keys(checks).join(", ");
  throw new ProblemError("cli.usage", `the database has no instance on ${node}, only on ${nodes}`);
}
