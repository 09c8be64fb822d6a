/**
 * Records in the tree which members were removed by a forced cluster spec (one that a node adopted
 * without a majority). These members may be running resources that this node's log knows nothing
 * about, so the HA manager starts nothing until an administrator has confirmed that each of them is
 * dead. A single log entry both changes the spec and writes the list, so a crash cannot leave the
 * members removed but unlisted.
 *
 * @module
 */
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { nodeId, requestId } from "../../base/id.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { Operation, Transaction } from "../../streams.ts";
import type { TreeReader } from "./tree.ts";
import type { ForcedEntry } from "../wire/messages.ts";

/**
 * Path of the list of members that were removed by force and may be alive: one `ID NAME` line each.
 */
export const OUT_FILE = TREE_FILES.outNodes.path;

/** Returns the removed members as the content of {@link OUT_FILE}, one line for each. */
export function printOut(out: ForcedEntry["out"]): string {
  return out.map(({ id, name }) => `${nodeId(id)} ${name}\n`).join("");
}

/**
 * Returns the transaction that records which members were removed from the cluster by force. `tree`
 * is the tree to which it will be applied, or null if it is only to be shown in the history.
 */
export function transactionOfForced(entry: ForcedEntry, tree: TreeReader | null): Transaction {
  const { request, author, reason, time, out } = entry;
  const before = tree?.find(OUT_FILE) ?? null;
  const text = before?.kind === "file" ? decodeText(before.data) ?? "" : "";
  const old = text === "" || text.endsWith("\n") ? text : `${text}\n`;
  const fresh = out.filter((each) => !old.split("\n").includes(printOut([each]).trimEnd()));
  const data = encodeText(old + printOut(fresh));
  const operations: Operation[] = [];
  if (tree !== null) {
    const above = tree.find("ha")?.kind ?? null;
    if (above === "file") operations.push({ op: "remove", path: "ha" });
    if (above !== "directory") operations.push({ op: "mkdir", path: "ha" });
    if (before?.kind === "directory") {
      operations.push({ op: "rename", path: OUT_FILE, to: freeName(tree) });
    }
    if (before?.kind !== "file") operations.push({ op: "create", path: OUT_FILE });
  }
  operations.push({ op: "write", path: OUT_FILE, offset: 0, data });
  return {
    ...{ request: requestId(request), base: 0, expect: [], operations },
    ...{ author, reason, time },
  };
}

/**
 * Returns an unused path beside {@link OUT_FILE}, so that a directory occupying that path can be
 * moved aside.
 */
function freeName(tree: TreeReader): string {
  for (let number = 1;; number++) {
    const path = `${OUT_FILE}.${number}`;
    if (tree.find(path) === null) return path;
  }
}
