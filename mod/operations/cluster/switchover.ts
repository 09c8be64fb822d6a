/** `ha switchover`: makes a follower that has caught up the writer of a database. Pure. @module */
import * as z from "zod";
import { notesOf } from "../../base/cluster/database_lineage.ts";
import {
  databaseResource,
  type ReplicatedDatabase,
} from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { nodeNamed } from "../../explain/stopping.ts";
import { readRules, RuleBook, RULES_FILE } from "../../ha/mod.ts";
import { databaseName } from "../databases/definition.ts";
import { databaseIn } from "../databases/stored.ts";
import { recordIn, resourceIn } from "../files/definitions.ts";
import {
  mustAcceptResources,
  mustBeMovable,
  mustBeReady,
  mustSuitLeaders,
} from "../files/move_checks.ts";
import { operation, UNDONE } from "../operation.ts";
import { mustBeArmed } from "./ha_mode.ts";
import { beginMove, continueMove } from "../jobs/deferred_move.ts";

export const SWITCHOVER = operation({
  name: "ha switchover",
  method: "POST",
  path: "/v1/databases/{name}/switchover",
  summary: "Asks the manager to make a follower that has caught up the writer of a database",
  input: () => ({
    name: databaseName(),
    node: z.string().optional().meta({ description: "Default: a follower that has caught up" }),
  }),
  result: () => z.strictObject({ node: z.string() }),
  problems: [
    "ha.no-database",
    "ha.no-such-resource",
    "ha.no-such-node",
    "ha.node-unfit",
    "ha.cannot-move",
    "ha.not-ready",
    "ha.disarmed",
  ],
  subject: ({ name }) => name,
  locks: ({ name }) => [`database ${name}`],
  begin({ name, node: wanted }, cluster) {
    const { files, status } = cluster;
    const [id, database] = [databaseResource(name), databaseIn(files, name)];
    const defined = resourceIn(cluster, id);
    if (defined === null) {
      throw new ProblemError("ha.no-such-resource", `there is no resource "${id}"`);
    }
    const now = status.resources.find((each) => each.id === id) ??
      { id, state: "unknown", node: null, reason: "the manager has not seen it yet" };
    if (Object.keys(database.checks).every((node) => notesOf(database, node).isUnmanaged)) {
      throw new ProblemError(
        "ha.cannot-move",
        `it is unmanaged; run pentad service manage ${name}`,
      );
    }
    const node = wanted ?? bestFollower(database, now.node);
    const why = node === now.node ? null : whyNotWriter(database, node);
    if (why !== null) throw new ProblemError("ha.cannot-move", why);
    mustBeArmed(cluster);
    mustAcceptResources(nodeNamed(status, node));
    const written = readRules(files.text(RULES_FILE), recordIn(cluster, RULES_FILE));
    const rules = new RuleBook(written, { nodes: status.nodes.map((each) => each.name) });
    mustBeMovable({ ...now, wanted: defined.get("state") ?? "started" }, node, rules);
    mustBeReady(now, node);
    const placeOf = (other: string) => status.resources.find((each) => each.id === other);
    mustSuitLeaders(id, node, { rules, placeOf });
    const finish = { result: { node }, did: `to ${node}` };
    if (node === now.node && now.state === "started") return finish;
    return beginMove({ ...finish, command: `migrate ${id} ${node} cold` }, cluster);
  },
  steps: { next: continueMove<{ node: string }>, undo: () => UNDONE },
});

/** Why a follower cannot become the writer now; null if it can. */
function whyNotWriter({ current, checks }: ReplicatedDatabase, node: string): string | null {
  if (!Object.hasOwn(current, node)) return behind(node);
  return checks[node] ? `${node} cannot run its instance: ${checks[node]}` : null;
}

function bestFollower({ current, checks }: ReplicatedDatabase, writer: string | null): string {
  const ready = Object.keys(current).filter((node) => node !== writer).toSorted();
  const best = ready.find((node) => !checks[node]) ?? ready[0];
  if (best === undefined) throw new ProblemError("ha.cannot-move", behind("every follower"));
  return best;
}

function behind(who: string): string {
  return `${who} is missing transactions; pentad database list shows when it has caught up`;
}
