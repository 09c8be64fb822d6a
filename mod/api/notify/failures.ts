/**
 * Notification targets that do not work. Nobody misses a message that never came, so `status` warns
 * about them. Only the manager sends, so it records failed deliveries in the tree, for all nodes.
 *
 * @module
 */
import * as z from "zod";
import { decodeText, encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { NotificationFault, Overview } from "../../node/view.ts";
import type { RunningNode } from "../node/running_node.ts";
import { writeWhole } from "../../operations/write_whole.ts";
import {
  NOTIFICATIONS_FILE,
  readTargets,
  type Target,
} from "../../operations/files/notification_targets.ts";

/** Why the last delivery to a target failed, keyed by {@link digestOf} the target. */
export const FAILURES_FILE = TREE_FILES.notificationFailures.path;
const FILES = [{ path: NOTIFICATIONS_FILE }, { path: FAILURES_FILE }];

/** Identifies a target's definition: a failure says nothing about a target that was corrected. */
export function digestOf(target: Target): string {
  return toHex(sha256(encodeText(JSON.stringify(target))).subarray(0, 12));
}

/** The part of the status document about notifications; empty if all targets work. */
export async function notificationStatusOf(
  node: Pick<RunningNode, "contents">,
  overview: Overview,
): Promise<{ readonly notification_faults?: readonly NotificationFault[] }> {
  // A node that is not running knows neither the members nor the files.
  if (overview.nodes.length === 0) return {};
  const [file, recorded] = await node.contents(FILES).catch((error) => {
    if (error instanceof ProblemError) return [];
    throw error;
  });
  const all = faultsOf(readTargets(file?.data ?? null), recorded?.data ?? null);
  return all.length === 0 ? {} : { notification_faults: all };
}

/** The faults of the targets, given the content of {@link FAILURES_FILE}. */
export function faultsOf(
  { targets, faults }: ReturnType<typeof readTargets>,
  recorded: Uint8Array | null,
): readonly NotificationFault[] {
  const failures = failuresIn(recorded);
  return [
    ...faults.map((why) => ({ target: null, why })),
    ...targets.flatMap((target) => {
      const why = failures.get(digestOf(target));
      return why === undefined ? [] : [{ target: target.name, why }];
    }),
  ];
}

/**
 * Records how deliveries ended: each with why it failed, or null. Writes only if that is news.
 * Without a quorum nothing is recorded; the next attempt tries again.
 */
export async function recordDeliveries(
  node: Pick<RunningNode, "contents" | "change" | "overview">,
  outcomes: ReadonlyMap<Target, string | null>,
): Promise<void> {
  if (outcomes.size === 0 || !node.overview().quorate) return;
  const [file, recorded] = await node.contents(FILES);
  const before = failuresIn(recorded?.data ?? null);
  const latest = new Map([...outcomes].map(([target, why]) => [digestOf(target), why]));
  if ([...latest].every(([digest, why]) => why === (before.get(digest) ?? null))) return;
  const defined = new Set(readTargets(file?.data ?? null).targets.map(digestOf));
  const after = [...new Map([...before, ...latest])]
    .filter(([digest, why]) => why !== null && defined.has(digest));
  const data = encodeText(`${JSON.stringify(Object.fromEntries(after))}\n`);
  const version = recorded?.entry?.version ?? 0;
  await node.change({
    expect: [{ path: FAILURES_FILE, version }],
    operations: writeWhole(FAILURES_FILE, data, version > 0),
    author: "notifications",
    reason: after.length === 0 ? "all targets work again" : "a message could not be sent",
  });
}

function failuresIn(bytes: Uint8Array | null): ReadonlyMap<string, string> {
  if (bytes === null) return new Map();
  try {
    const all = z.record(z.string(), z.string()).parse(JSON.parse(decodeText(bytes) ?? ""));
    return new Map(Object.entries(all));
  } catch {
    // The file was edited. The next delivery that fails replaces it.
    return new Map();
  }
}
