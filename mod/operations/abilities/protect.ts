/** The trials of `protect`: what a new service will need of its two hosts. Pure. @module */
import { ask, type Asking } from "../calls.ts";
import { newDisk, placeOf } from "../disks/new_disk.ts";
import { allDisks } from "../disks/stored.ts";
import type { Cluster } from "../operation.ts";
import { findPlace, isWaived, needsNewVolume, type Plan } from "../protect/plan.ts";
import { recipeOf } from "../protect/recipes.ts";
import { isGuestServer } from "../protect/server/plan_types.ts";
import { planPool } from "../snapshots/planning.ts";
import { describeFileCost, fitSize } from "./places.ts";
import { listFlows } from "./ports.ts";
import { formatFinding, reportBlocked, runTrials } from "./trials.ts";

/** The owner may know better: of a policy, another proof of death, or a host that hides unused ports. */
const WAIVABLE = ["selinux", "watchdog", "port"];
const SMALLER_DISK = "the disk is smaller than usual, for lack of room; --size grows it later";

/** Returns the lines of a refusal, and the plan with a size that fits and a note for each lesser finding. */
export function* tryPlan(
  plan: Plan,
  cluster: Cluster,
): Asking<{ readonly plan: Plan; readonly lacks: readonly string[] }> {
  const { source, standby, disk, request, service } = plan;
  const { status } = cluster;
  const members = yield* ask("memberAddresses");
  const ends = { nodes: [source, standby], addresses: plan.link?.addresses };
  const flows = listPorts(plan, cluster).flatMap((port) =>
    listFlows("replication", { ...ends, port }, members)
  );
  const planVolume = (node: string) =>
    disk === null || isGuestServer(plan) || !needsNewVolume(plan, node)
      ? null
      : { from: placeOf(findPlace(plan, node), true), size: disk.size };
  const fenced = (yield* ask("fenceDeviceStates")).map(({ node }) => node);
  const needs = status.nodes.filter(({ name }) => name === source || name === standby).map((
    { name, armed },
  ) =>
    [name, {
      module: disk !== null,
      volume: planVolume(name),
      watchdog: !armed && !fenced.includes(name),
    }] as const
  );
  const trials = yield* runTrials(new Map(needs), flows, status);

  const isFixed = request.size !== undefined || plan.inPlace !== undefined;
  const size = disk === null || isFixed ? null : fitSize(disk, trials.reports);
  if (disk !== null && size !== null && size < disk.size) {
    // A smaller disk may go to another place, which must be tried too.
    const notes = [...new Set([...service.notes ?? [], SMALLER_DISK])];
    const smaller = { ...plan, disk: { ...disk, size }, service: { ...service, notes } };
    return yield* tryPlan(smaller, cluster);
  }

  const lacks: string[] = [];
  const content = disk && plan.inPlace ? { ...disk, bytes: disk.size } : disk;
  const notes = [
    ...service.notes ?? [],
    ...content ? describeFileCost(content, trials.reports) : [],
  ];
  for (const finding of [...trials.findings, ...reportBlocked(flows, trials)]) {
    const [{ key, isMinor }, line] = [finding, formatFinding(finding)];
    if (isMinor) notes.push(line);
    else if (!WAIVABLE.includes(key)) lacks.push(line);
    else if (!isWaived(key, request)) lacks.push(`${line}; or accept that with --waive ${key}`);
  }
  const tried = { ...plan, service: { ...service, notes } };
  return { plan: yield* planPool(tried, trials.reports, cluster), lacks };
}

function listPorts(plan: Plan, { files, status, now }: Cluster): readonly number[] {
  const own = recipeOf(plan).listPorts?.(plan) ?? [];
  // pentad opens a disk's port in the firewall of Proxmox VE, but only once the disk exists.
  if (plan.disk === null || status.serves_proxmox) return own;
  const ground = { members: [plan.source, plan.standby], others: allDisks(files), now };
  return [...own, newDisk({ nodes: ground.members, size: String(plan.disk.size) }, ground).port];
}
