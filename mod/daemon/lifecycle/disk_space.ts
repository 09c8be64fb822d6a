/**
 * What a node does while it cannot write its state directory, and when it can write again.
 *
 * @module
 */
import type { FreeSpace } from "../../host/linux/fs/free_space.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import type { ProblemCode } from "../../base/problem/problem.ts";
import { busyOn } from "../../ha/mod.ts";
import { endedBy } from "../../node/mod.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Recorder } from "../recorder/event_log.ts";
import type { Going } from "./stop.ts";
import type { Running } from "./running.ts";

type EventLine = Parameters<Recorder["write"]>[0];
/** How often a node that stopped because of a full disk checks for free space. */
const LOOK_MS = 1000;
/** After this many failed starts, the pause before the next one no longer doubles. */
const DOUBLINGS_MAX = 6;

/**
 * Returns one event for each resource that was stopped because its node failed; none if the
 * resources may still be running. Must be called only after the node has finished stopping them.
 */
export function endings(
  runtime: Pick<NodeRuntime, "node" | "self" | "mayRun">,
  code: ProblemCode,
): EventLine[] {
  if (runtime.mayRun) return [];
  return busyOn(runtime.node.ha.view(), runtime.self).map(({ id }) => (
    { stream: "ha", text: `${id} ${endedBy(code)}`, routine: false, code }
  ));
}

/**
 * Waits until the disk has space again for a node that stopped because the disk was full, or that
 * could not start (`running` is null). Returns `begins` if the node can start now, and `goes` if it
 * was told to stop or to leave in the meantime. Returns `cut off` if the node was already stopping
 * or leaving when it failed, because that operation can no longer complete. `failures` is how many
 * starts have failed in a row.
 */
export async function outlast(
  running: Pick<Running, "runtime"> | null,
  space: FreeSpace,
  going: Pick<Going, "isUnderWay">,
  failures = 0,
): Promise<"begins" | "goes" | "cut off"> {
  const cutOff = going.isUnderWay;
  if (running !== null) {
    await new Promise<void>((resolve) => running.runtime.onStoodDown(resolve));
  }
  if (cutOff) return "cut off";
  // Even if the state directory has space, something else may be full, in which case every start
  // fails again. Therefore pause before each start, and back off after each failure.
  let pauses = 2 ** Math.min(failures, DOUBLINGS_MAX);
  do {
    await pause(LOOK_MS);
    pauses--;
  } while (!going.isUnderWay && (pauses > 0 || !await space.isThere()));
  return going.isUnderWay ? "goes" : "begins";
}
