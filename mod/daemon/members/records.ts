/**
 * Keeps the records of copies true when the members change. Records name a node by its name, and
 * the next machine with that name has none of its data.
 *
 * @module
 */
import { writeWhole } from "../../api/transact.ts";
import { type ClusterSpec, voters, witnessVotes } from "../../base/cluster/cluster.ts";
import { ELECTABLE_FILE } from "../../base/cluster/force.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { type RecordChange, whyNeeded, withoutNodes } from "../../operations/records.ts";
import { commitPlanned, type TreeParts } from "./edit_tree_file.ts";

/** Throws if a disk or a database cannot do without the member `name`. */
export function mustNotBeNeeded({ runtime }: Pick<TreeParts, "runtime">, name: string): void {
  const why = whyNeeded(runtime.node.config, name);
  if (why !== null) throw new ProblemError("config.member-in-use", why);
}

/** Gives up the copies of a member that is about to be removed; throws if one of them is needed. */
export function releaseCopies(parts: TreeParts, name: string): Promise<void> {
  return changeRecords(parts, `${name} is leaving the cluster`, () => {
    mustNotBeNeeded(parts, name);
    return withoutNodes(parts.runtime.node.config, (node) => node === name, Date.now());
  });
}

/**
 * Gives up the copies of nodes that are no longer members. Records can still count on such a node
 * if it was removed by force, or by an older version of pentad.
 */
export function forgetFormerCopies(parts: TreeParts): Promise<void> {
  const { runtime } = parts;
  const isGone = (node: string) => !runtime.spec.members.some(({ name }) => name === node);
  return changeRecords(
    parts,
    "a node with a copy is no longer a member",
    () => withoutNodes(runtime.node.config, isGone, Date.now()),
  );
}

/**
 * Records that the witness of the pair `before` has missed the other node's removal. If the tree is
 * full, the warning of `force-single` itself remains the only one.
 */
export async function noteElectable(
  { runtime, member }: TreeParts,
  before: ClusterSpec,
): Promise<void> {
  const removed = voters(before).find(({ id }) => id !== runtime.self);
  if (removed === undefined || !witnessVotes(before)) return;

  const bytes = encodeText(`${removed.name} ${before.witness?.disk}\n`);
  const operations = writeWhole(ELECTABLE_FILE, bytes, member.entry(ELECTABLE_FILE) !== null);
  const reason = `the witness missed the removal of ${removed.name}`;
  await member.change({ expect: [], operations, author: "root", reason });
}

/** Changes several records in one transaction. `plan` runs before each attempt, and may throw. */
export async function changeRecords(
  { member }: TreeParts,
  reason: string,
  plan: () => readonly RecordChange[],
): Promise<void> {
  await commitPlanned(member, reason, () => {
    const changes = plan();
    if (changes.length === 0) return null;
    const expect = changes.map(({ path }) => ({ path, version: member.entry(path)?.version ?? 0 }));
    const operations = changes.flatMap(({ path, bytes }) => writeWhole(path, bytes, true));
    return { expect, operations };
  });
}
