/**
 * What a command may assume about the sole owner of a disk or a database. An owner that is out of
 * reach may be writing alone, so only its death or its own release lets another copy be used. Pure.
 *
 * @module
 */
import { isPartial } from "../../base/cluster/death_proof.ts";
import { nodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isOwnedByOther, type OwnableRecord } from "../../base/replication/sole_owner.ts";
import { parseStatus, STATUS_FILE } from "../../ha/mod.ts";
import { isThere } from "../../node/votes.ts";
import type { Ground } from "../operation.ts";

/** True if a record has a sole owner that cannot say whether the other copy is still current. */
export function isOwnerAway({ sole }: OwnableRecord, { status }: Pick<Ground, "status">): boolean {
  return sole !== undefined &&
    !status.nodes.some(({ name, state }) => name === sole.node && isThere(state));
}

/**
 * Returns a record in which an administrator has chosen `node`, without the grant of a dead owner. An
 * owner that is online keeps the grant, and releases it once it has read that choice. Throws for any
 * other owner; `command` is what the administrator then has to repeat.
 */
export function overruleOwner<R extends OwnableRecord>(
  record: R,
  { node, command }: { readonly node: string; readonly command: string },
  cluster: Pick<Ground, "status" | "files">,
): R {
  if (!isOwnedByOther(record, node) || !isOwnerAway(record, cluster)) return record;

  // Nothing starts until the death of a member that was removed by force is confirmed.
  const owner = cluster.status.nodes.find(({ name }) => name === record.sole?.node);
  if (owner === undefined || isDead(owner.id, cluster)) return { ...record, sole: undefined };

  throw new ProblemError(
    "storage.sole-owner",
    `${owner.name} is the sole owner, and may still be writing; switch it off, run pentad node ` +
      `confirm-dead ${owner.name}, and then pentad ${command} --on ${node} --accept-loss`,
  );
}

function isDead(id: number, { files }: Pick<Ground, "files">): boolean {
  const entry = parseStatus(files.read(STATUS_FILE) ?? new Uint8Array())?.nodes.get(nodeId(id));
  if (entry === undefined) return false;
  return entry.confirmed || (entry.state === "dead" && !isPartial(entry.proof));
}
