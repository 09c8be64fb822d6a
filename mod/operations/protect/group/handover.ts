/** Hands a group's programs to the administrator, while its disk stays mounted. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import type { CopyPass, WorkerCall } from "../../../base/shell/data_verbs.ts";
import { CONFIG_BACKUPS } from "../../../base/shell/database_functions.ts";
import { readPolicy, UNMANAGE_PREFIX } from "../../../base/snapshots/policy.ts";
import { ask } from "../../calls.ts";
import { diskIn, partsOf } from "../../disks/stored.ts";
import { resourceIn } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import {
  cannotHandOver,
  type Handover,
  type Layout,
  type ReleaseOptions,
  type Transfer,
} from "../handover/handover.ts";
import {
  awaitSupports,
  pinService,
  releasePrograms,
  startByHand,
  startPrograms,
} from "../handover/tasks.ts";
import type { Script } from "../host_calls.ts";
import type { Plan } from "../plan.ts";
import { restartInspection } from "../record.ts";
import { hostTask, runJob, type Task } from "../task.ts";
import { partsOfService, rootOf } from "./members.ts";

export interface GroupHandover<Details> extends Pick<Handover<Details>, "inspect"> {
  /** Makes the service ready for the usual tools, and starts it if `isRunning`. */
  release(plan: Plan<Details>, isRunning: boolean): Script;
  /** Stops what the administrator has started, and starts that again. */
  stop(plan: Plan<Details>): Script;
  resume(plan: Plan<Details>): Script;
  /** Surrounds the task that stops it with those that take in what has changed. */
  adopt?(transfer: Transfer<Details>, stop: Task): readonly Task[];
}

export function handOverGroup<Details>(recipe: GroupHandover<Details>): Handover<Details> {
  return {
    locate: locateGroup,
    describeKept: (transfer, { wantsCopy }) => wantsCopy ? describeKept(transfer) : null,
    unmanage: (transfer, options) => listReleaseTasks(recipe, transfer, options),
    inspect: recipe.inspect,
    manage(transfer) {
      const { plan } = transfer;
      const name = `stopping the service on ${plan.source}`;
      const stop = {
        ...hostTask(plan, { name, node: plan.source, run: recipe.stop(plan) }),
        undo: startByHand(transfer, recipe.resume(plan)).run,
      };
      return [
        pinService(transfer),
        ...recipe.adopt?.(transfer, stop) ?? [stop],
        startPrograms(transfer, ({ files, note }) => {
          restartInspection(files, plan);
          if (plan.unmanaged.kept !== null) note(plan.unmanaged.kept);
        }),
      ];
    },
  };
}

function locateGroup({ service, disk, source, standby }: Plan, cluster: Cluster): Layout {
  const parts = partsOfService(cluster, service.resource);
  const isSupport = (id: string) =>
    /^(disk|ip):/.test(id) || resourceIn(cluster, id)?.get("agent")?.endsWith(":Filesystem");
  // Of what starts after a program, only an address can run without it.
  const supports = parts.filter((id, at) =>
    id.startsWith("ip:") || parts.slice(0, at + 1).every(isSupport)
  );
  const record = disk === null ? null : diskIn(cluster.files, service.name);
  const host =
    cluster.status.resources.find(({ id, state }) => parts.includes(id) && state === "started")
      ?.node ?? record?.current[0] ?? source;
  return {
    host,
    nodes: record?.nodes ?? [source, standby],
    programs: parts.filter((id) => !supports.includes(id)),
    supports,
    rule: disk === null ? `${service.name}-unmanaged` : partsOf(service.name).rule,
  };
}

function listReleaseTasks<Details>(
  recipe: GroupHandover<Details>,
  transfer: Transfer<Details>,
  { isRunning, isMoving, wantsCopy }: ReleaseOptions,
): readonly Task[] {
  const { plan, found } = transfer;
  const former = found.plan.unmanaged?.node ?? plan.standby;
  const { run } = hostTask(plan, { name: "stopping it", node: former, run: recipe.stop(plan) });
  const withdraw: Task = {
    name: `stopping the service on ${former}`,
    node: former,
    check: (cluster) => mustBeCurrent(plan, cluster),
    run,
    defer() {},
  };
  const hasPool = plan.disk?.deviceBytes !== undefined;
  const isCopied = wantsCopy && plan.disk !== null && !hasPool;
  return [
    ...isMoving ? [withdraw] : [],
    pinService(transfer),
    ...isCopied && isRunning ? [copyFiles(transfer, "copying the files", "live")] : [],
    releasePrograms(transfer),
    awaitSupports(transfer),
    ...isCopied ? [copyFiles(transfer, "copying the last changes", "last")] : [],
    ...wantsCopy && hasPool ? [keepSnapshot(transfer)] : [],
    { ...startByHand(transfer, recipe.release(plan, isRunning)), isPointOfNoReturn: true },
  ];
}

function mustBeCurrent({ disk, source, service: { name } }: Plan, { files }: Cluster): void {
  if (disk === null || diskIn(files, name).current.includes(source)) return;
  throw cannotHandOver(
    `the copy on ${source} is old; first run pentad disk use ${name} --on ${source}`,
  );
}

/** DRBD takes each mistake to the standby at once, so the state from before needs a copy. */
function copyFiles(transfer: Transfer, name: string, pass: CopyPass): Task {
  const { plan } = transfer;
  const copy = locateCopy(transfer);
  const run: WorkerCall = { verb: "keep-disk", request: { root: rootOf(plan), copy, pass } };
  const undo: WorkerCall = { verb: "drop-kept-disk", request: { copy } };
  const task = hostTask(plan, { name, node: plan.source, run, undo });
  return { ...task, check: () => mustLieOutside(transfer) };
}

/** An undo leaves the snapshot, which its list shows. */
function keepSnapshot(transfer: Transfer): Task {
  const { plan, stamp } = transfer;
  const disk = { service: plan.service.name, root: rootOf(plan), policy: readPolicy(plan.request) };
  const request = { ...disk, name: UNMANAGE_PREFIX + stamp };
  const name = "taking a snapshot";
  return {
    name,
    node: plan.source,
    check: () => mustLieOutside(transfer),
    *run(cluster) {
      const step = yield* runJob(plan, { name, verb: "keep-snapshot", request }, cluster);
      if ("wait" in step) return step;
      const refresh = { kind: "snapshots", name: disk.service, call: { kind: "refresh" } } as const;
      yield* ask("callMember", plan.source, refresh);
      return step;
    },
  };
}

function mustLieOutside(transfer: Transfer): void {
  const copy = locateCopy(transfer);
  if (!transfer.plan.service.directories.some(({ path }) => isWithin(copy, path))) return;
  throw cannotHandOver(`${CONFIG_BACKUPS} is on the service's own disk; add --no-copy`);
}

function describeKept(transfer: Transfer): string | null {
  const { plan: { disk, source, service }, stamp } = transfer;
  if (disk === null) return null;
  const kept = `keeps the files from before in ${locateCopy(transfer)}`;
  if (disk.deviceBytes === undefined) return `${source} ${kept}, until you delete them`;
  return `the service's host ${kept}, until you run pentad snapshot remove ${service.name} ` +
    UNMANAGE_PREFIX + stamp;
}

function locateCopy({ plan, stamp }: Transfer): string {
  return `${CONFIG_BACKUPS}/${plan.service.name}/${UNMANAGE_PREFIX}${stamp}`;
}
