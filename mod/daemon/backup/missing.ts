/** What a cluster lacks after a restore, and how to bring it back. Pure. @module */
import type { MissingPart } from "../../api/node/running_node.ts";
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import { homeName, parseHome, WITNESS_FILE } from "../../base/cluster/witness_home.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { recordsIn, type RecordTree } from "../../operations/records.ts";

/** `tree` and `former` are those of the backup, and `self` is the name of the restoring host. */
export function missingParts(
  tree: RecordTree,
  former: ClusterSpec,
  self: string,
): readonly MissingPart[] {
  const contents = recordsIn(tree).flatMap(({ kind, name, record }): MissingPart[] => {
    if (record === null) return [];
    const nodes = kind.nodes(record);
    if (nodes.length === 0) return [];
    const node = nodes.includes(self) ? self : nodes[0] ?? self;
    const remedy = `if ${nodes.join(" or ")} still has them, see pentad status once it is a ` +
      `member; otherwise, ${kind.howToRefill(record, name, node)}`;
    return [{ kind: kind.noun, name, remedy }];
  });
  const members = former.members.filter(({ name }) => name !== self).map(
    ({ name }): MissingPart => {
      const remedy =
        "if it still has its data, run pentad leave --removed there, and join it again; " +
        `for a new host, run pentad deploy ${name} --replace after the steps above`;
      return { kind: "member", name, remedy };
    },
  );
  return [...contents, ...members, ...witnessOf(tree, former)];
}

function witnessOf(tree: RecordTree, { witness }: ClusterSpec): readonly MissingPart[] {
  const home = parseHome(decodeText(tree.read(WITNESS_FILE) ?? new Uint8Array(0)) ?? "");
  const name = "kind" in home ? homeName(home) : witness?.disk;
  if (name === undefined) return [];
  const remedy =
    "it belongs to the former cluster; once the other members have joined, set a new " +
    "one with pentad storage witness set";
  return [{ kind: "witness", name, remedy }];
}
