/** The resources of a protected service, and how a task waits for them. Pure. @module */
import { MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { groupId, groupsIn, readRules, RULES_FILE } from "../../../ha/mod.ts";
import { recordIn, resourceIn, setResource } from "../../files/definitions.ts";
import type { PropertyChange } from "../../files/resource_edits.ts";
import { type Cluster, type Ground, waitOrFail } from "../../operation.ts";
import { type Directory, pickRouting, type Plan } from "../plan.ts";
import { DONE, type TaskStep } from "../task.ts";

const SLUG_MAX = 24;
/** Until then, the manager's reasons would only clutter the progress. */
const SLOW_START_MS = 60_000;
/** A check starts dozens of processes, and only finds out whether somebody has unmounted it. */
const MONITOR_S = "60";

export interface Member {
  readonly id: string;
  readonly properties: PropertyChange;
}

/** Where the service's disk is mounted. */
export function rootOf({ service }: { readonly service: { readonly name: string } }): string {
  return `${MOUNTS_FOLDER}/${service.name}`;
}

/** The place of a directory's copy, relative to the root of the disk. */
export function placeOf({ path }: Directory): string {
  return path.slice(1);
}

export type StorageIds = readonly [disk: `disk:${string}`, files: `ocf:${string}`];

/** The disk and its file system, which are the first members of the group. */
export function storageOf({ service: { name } }: Plan): StorageIds & readonly string[] {
  return [`disk:${name}`, `ocf:${name}-files`];
}

export function addressOf({ service, address, request }: Plan): readonly Member[] {
  return address === null
    ? []
    : [{ id: `ip:${service.name}`, properties: { address, ...pickRouting(request) } }];
}

/** One bind mount for each directory. */
export function mountsOf(plan: Plan): readonly Member[] {
  const taken = new Set(storageOf(plan));
  return plan.service.directories.map((directory, at) => {
    const slug = directory.path.replace(/[^A-Za-z0-9]+/g, "-").slice(-SLUG_MAX).replace(
      /^-|-$/g,
      "",
    );
    const usual = `ocf:${plan.service.name}-${slug.toLowerCase()}`;
    const id = taken.has(usual) ? `${usual}_${at}` : usual;
    taken.add(id);
    const device = `${rootOf(plan)}/${placeOf(directory)}`;
    const parameters = { device, directory: directory.path, fstype: "none", options: "bind" };
    return { id, properties: fileSystem(parameters) };
  });
}

/**
 * Without `safe`, the agent kills the users of whichever file system has the directory. If another
 * stop has unmounted it a moment ago, that is the host's root.
 */
export function fileSystem(parameters: Readonly<Record<string, string>>): PropertyChange {
  const words = Object.entries({ ...parameters, force_unmount: "safe" })
    .map(([key, value]) => `${key}=${shellWord(value)}`);
  return { agent: "heartbeat:Filesystem", params: words.join(" "), monitor_interval: MONITOR_S };
}

/** The members of a group, or the resource itself; empty if neither is defined. */
export function partsOfService(cluster: Pick<Ground, "files">, id: string): readonly string[] {
  if (resourceIn(cluster, id) !== null) return [id];
  const { rules } = readRules(cluster.files.text(RULES_FILE), recordIn(cluster, RULES_FILE));
  return groupsIn(rules).find(({ name }) => groupId(name) === id)?.members ?? [];
}

export function isDefined(cluster: Ground, id: string): boolean {
  return partsOfService(cluster, id).length > 0;
}

export function isWanted(cluster: Ground, id: string): boolean {
  const defined = resourceIn(cluster, id);
  return defined !== null && (defined.get("state") ?? "started") === "started";
}

/** Waits until all run, on `node` if there is one. Throws if one has failed everywhere. */
export function untilStarted(cluster: Cluster, ids: readonly string[], node?: string): TaskStep {
  const shown = cluster.status.resources.filter(({ id }) => ids.includes(id));
  const failed = shown.find(({ state }) => state === "error");
  if (failed !== undefined) {
    const why = `${failed.id} does not start: ${failed.detail || failed.reason}`;
    throw new ProblemError("ha.task-failed", why);
  }
  for (const id of ids) {
    const now = shown.find((each) => each.id === id);
    if (now?.state === "started" && now.wanted === "started" && now.node === (node ?? now.node)) {
      continue;
    }
    const isSlow = cluster.isOverdue || cluster.waitedMs > SLOW_START_MS;
    const why = isSlow && now?.reason ? `: ${now.reason}` : "";
    return waitOrFail(cluster, `waiting for ${id} to start${why}`);
  }
  return DONE;
}

/** Orders those that are defined to stop, and waits until they have. */
export function stopAll(cluster: Cluster, ids: readonly string[]): TaskStep {
  const defined = ids.filter((id) => resourceIn(cluster, id) !== null);
  const wanted = defined.filter((id) => resourceIn(cluster, id)?.get("state") !== "stopped");
  for (const id of wanted) setResource(cluster, id, { state: "stopped" });
  if (wanted.length > 0) return { wait: "stopping" };
  const busy = defined.findLast((id) => {
    const now = cluster.status.resources.find((each) => each.id === id);
    return now?.wanted !== "stopped" || (now.state !== "stopped" && now.node !== null);
  });
  return busy === undefined ? DONE : waitOrFail(cluster, `waiting for ${busy} to stop`);
}

/** Waits until the manager has forgotten those that were removed, and would not stop them again. */
export function untilGone(cluster: Cluster, ids: readonly string[]): TaskStep {
  const left = cluster.status.resources.find(({ id }) =>
    ids.includes(id) && resourceIn(cluster, id) === null
  );
  return left === undefined ? DONE : waitOrFail(cluster, `waiting for ${left.id} to be removed`);
}
