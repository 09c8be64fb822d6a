/** `pentad disk add NAME --every 15m --from PATH`: creates a scheduled copy. @module */
import { isDiskName } from "../../base/cluster/replicated_disk.ts";
import {
  COPY_NODES_MAX,
  isCopyPath,
  isThinPath,
  printScheduled,
  type ScheduledCopy,
  scheduledPath,
} from "../../base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatMillis, type Millis } from "../../base/time.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { makeFoldersAbove, writeTreeFile } from "../client/tree_file.ts";
import { allDisks } from "./disks.ts";
import { addResource, removeRecord } from "./resource.ts";
import { isScheduled, readCopy } from "./scheduled.ts";

const LOOK_MS = 500;

/** The options given by the user. */
export interface ScheduledRequest {
  /** Path of the btrfs subvolume or thin logical volume to replicate. */
  readonly from: string;
  readonly everyMs: Millis;
  /** Maximum age of a snapshot that a takeover may use; null means twice the snapshot interval. */
  readonly maxLossMs: Millis | null;
  /** The node that has the data; null means the node whose daemon this command talks to. */
  readonly on: string | null;
  /** The nodes that receive the snapshots; null means all other nodes. */
  readonly to: readonly string[] | null;
  readonly dryRun: boolean;
}

export async function addScheduled(
  cli: Cli,
  name: string,
  request: ScheduledRequest,
): Promise<void> {
  if (!isDiskName(name)) throw new ProblemError("cli.usage", `"${name}" is not a valid disk name`);
  if ((await allDisks(cli)).has(name) || await isScheduled(cli, name)) {
    throw new ProblemError("storage.disk-exists", `disk "${name}" already exists`);
  }
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const copy = newCopy(status.nodes, request, Date.now());
  const others = Object.keys(copy.snapshots).filter((node) => node !== copy.source);
  cli.print.note(
    `${others.join(", ")} will receive "${copy.path}" from ${copy.source} every ` +
      `${formatMillis(copy.everyMs)}; a takeover may lose up to ${formatMillis(copy.maxLossMs)}`,
  );
  if (request.dryRun) return;
  await makeFoldersAbove(cli, scheduledPath(name));
  await writeTreeFile(cli, scheduledPath(name), {
    ...{ bytes: printScheduled(copy), version: 0, reason: `disk ${name}: new` },
  });
  await untilSent(cli, name);
  await addResource(cli, name, Object.keys(copy.snapshots));
}

/**
 * Builds the record for a new disk that is replicated by periodic snapshots. Throws if the request
 * is invalid. Pure.
 */
export function newCopy(
  nodes: readonly { readonly name: string; readonly self: boolean }[],
  { from, everyMs, maxLossMs, on, to }: ScheduledRequest,
  now: number,
): ScheduledCopy {
  const usage = (why: string) => new ProblemError("cli.usage", why);
  const known = nodes.map((node) => node.name);
  const source = on ?? nodes.find(({ self }) => self)?.name ?? "";
  const names = [...new Set([source, ...to ?? known])];
  const stranger = names.find((name) => !known.includes(name));
  if (stranger !== undefined) {
    throw usage(`there is no node "${stranger}"; the nodes are: ${known.join(", ")}`);
  }
  if (names.length < 2) throw usage("replication needs at least two nodes");
  if (names.length > COPY_NODES_MAX) {
    throw usage(`at most ${COPY_NODES_MAX} nodes can have a copy; specify which ones`);
  }
  const path = from.replace(/\/+$/, "");
  if (!isCopyPath(path)) {
    throw usage(
      `"${from}" must be an absolute path containing only letters, digits and . _ - + : @`,
    );
  }
  if (path.startsWith("/dev/") && !isThinPath(path)) {
    throw usage(`"${from}" is not a valid logical volume path (for example, /dev/vg0/shop)`);
  }
  return {
    ...{ path, everyMs, maxLossMs: maxLossMs ?? 2 * everyMs, since: now, source, term: 1 },
    ...{ origin: null, hasRun: false, isWhole: false, isFinal: false, accepted: null },
    ...{ snapshots: Object.fromEntries(names.map((each) => [each, null])), faults: {} },
  };
}

/**
 * Waits until the first snapshot has been sent to the other nodes. Removes the scheduled copy again
 * if a node cannot take part.
 */
async function untilSent(cli: Cli, name: string): Promise<void> {
  const end = performance.now() + cli.waitMs;
  for (;;) {
    const { copy, version } = await readCopy(cli, name);
    const [fault] = Object.entries(copy?.faults ?? {});
    if (fault !== undefined) {
      await removeRecord(cli, name, { path: scheduledPath(name), version });
      throw new ProblemError("storage.no-copy", `${fault[0]}: ${fault[1]}`);
    }
    const snapshots = Object.values(copy?.snapshots ?? { none: null });
    if (snapshots.every((held) => held !== null)) return;
    if (performance.now() >= end || cli.io.signal.aborted) {
      if (snapshots.some((held) => held !== null)) {
        return cli.print.note(
          "the first transfer is still running; pentad disk list shows when it is done",
        );
      }
      await removeRecord(cli, name, { path: scheduledPath(name), version });
      throw new ProblemError("storage.no-copy", "no snapshot was created in time");
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}
