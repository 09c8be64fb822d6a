/**
 * Tells a retry from another change with the same request ID. The cluster answers both with the
 * outcome of the first request, so the other change would be acknowledged but never made.
 *
 * @module
 */
import { crc32, formatCrc } from "../base/codec/checksum.ts";
import { txnText } from "../base/id.ts";
import { ProblemError } from "../base/problem/problem.ts";
import type { Operation } from "../streams.ts";
import type { RunningNode, TransactionDetail } from "./node/running_node.ts";

/**
 * Throws if the transaction at `index` had another effect than `operations`, which all concern one
 * path. If the history cannot tell, the request counts as a retry.
 */
export async function mustRepeat(
  node: Pick<RunningNode, "transaction">,
  index: number,
  operations: readonly Operation[],
): Promise<void> {
  const earlier = await node.transaction(index).catch(() => null);
  if (earlier === null || hasSameEffect(earlier, operations)) return;
  throw reusedRequest(earlier.request, index);
}

/** The error for a change whose request ID belongs to the transaction at `index`. */
export function reusedRequest(id: string, index: number): ProblemError {
  const why = `request ${id} has already made another change: ${txnText(index)}`;
  return new ProblemError("config.reused-request", why);
}

/**
 * Operations with the same effect on a path. A retry may use another one, because it finds what the
 * first attempt left.
 */
const EFFECTS: Readonly<Record<string, string>> = { truncate: "create", rmdir: "remove" };

function hasSameEffect(earlier: TransactionDetail, operations: readonly Operation[]): boolean {
  const [was, is] = [earlier.operations.at(-1), operations.at(-1)];
  if (was === undefined || is === undefined || was.path !== is.path) return false;
  if ((EFFECTS[was.op] ?? was.op) !== (EFFECTS[is.op] ?? is.op)) return false;
  if (is.op !== "write") return true;
  // The history shows no checksum for a secret file, or for one that stayed the same.
  const crc = earlier.files.find(({ path }) => path === is.path)?.after?.crc32;
  return was.size === is.data.length && (crc === undefined || crc === formatCrc(crc32(is.data)));
}
