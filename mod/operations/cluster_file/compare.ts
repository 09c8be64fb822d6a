/** Compares a whole file with the cluster, and edits a draft until they agree. Pure. @module */
import { formatBytes } from "../../base/size.ts";
import type { Sliced } from "../../base/slices.ts";
import { readRules, RULES_FILE } from "../../ha/mod.ts";
import { toPadding } from "../../base/padding.ts";
import { readPadding, setPadding } from "../cluster/padding.ts";
import type { Draft } from "../draft.ts";
import { type ScheduleChange, scheduleIn, setSchedule } from "../drills/schedule.ts";
import type { Cluster } from "../operation.ts";
import { planServices } from "../protect/cluster_file.ts";
import { planChecks } from "./checks.ts";
import { readCurrent } from "./current.ts";
import { planPrivate, PRIVATE_KINDS } from "./devices.ts";
import { Effects } from "./effects.ts";
import type { Entry } from "./entries.ts";
import type { GivenFile } from "./given.ts";
import { Plan, type PlanOptions } from "./plan.ts";
import { planResources } from "./resources.ts";
import { checkHooks } from "../files/hook_checks.ts";
import { checkInstances } from "../files/instance_checks.ts";
import { RuleEditor } from "./rules.ts";
import { planStorage } from "./storage.ts";

/** What the tree takes in one transaction, less room for the operation itself. */
const WRITTEN_BYTES_MAX = 1024 * 1024;

/** Throws if the file is refused. Changes nothing until the plan is committed. */
export function* compare(file: GivenFile, cluster: Cluster, options: PlanOptions): Sliced<Plan> {
  const plan = new Plan(cluster, options);
  const { files, note } = plan.cluster;
  const current = yield* readCurrent(plan.cluster);
  planServices(file, plan);
  planStorage(file, plan);
  for (const kind of PRIVATE_KINDS) yield* planPrivate(file, kind, plan);
  planSchedule(file, plan);
  planTiming(file, plan);
  const definitions = yield* planResources(file, current, plan);
  const resources = new Set(definitions.resources.keys());
  const changedRules = yield* new RuleEditor(file, current, plan, resources).plan();
  planChecks(file, plan);
  const texts = {
    before: (path: string) => cluster.files.text(path),
    after: files.text.bind(files),
  };
  plan.complaints.check([], () => checkInstances(texts, () => cluster.status.nodes));
  plan.complaints.check([], () => checkHooks(texts, () => cluster.status.nodes));
  const after = { definitions, rules: readRules(files.text(RULES_FILE)).rules };
  const effects = new Effects(plan, { before: current.inForce, after, changedRules });
  plan.effects.push(...yield* effects.find());
  if (plan.secrets.save(files, plan.removed) && plan.changes.length === 0) {
    note("values that the file gives by reference count as secrets from now on");
  }
  const bytes = files.changed().reduce((sum, path) => sum + (files.read(path)?.length ?? 0), 0);
  if (bytes > WRITTEN_BYTES_MAX) {
    const why =
      `the changed files of the cluster would exceed ${formatBytes(WRITTEN_BYTES_MAX)}, ` +
      "the limit of one transaction; apply the resources first, and then the rest";
    plan.complaints.add([], why);
  }
  plan.complaints.settle();
  return plan;
}

export function scheduleEntry(files: Draft): Entry | undefined {
  const { every, day, time } = scheduleIn(files);
  return every === null || day === null || time === null ? undefined : { every, day, time };
}

function planSchedule(file: GivenFile, plan: Plan): void {
  const { cluster, complaints } = plan;
  const item = { section: "drills", name: "schedule" } as const;
  const before = scheduleEntry(cluster.files);
  const given = file.drills.get(item.name) as ScheduleChange | undefined;
  if (given === undefined && (before === undefined || !plan.mayRemove(item))) return;
  complaints.check([item.section, item.name], () => setSchedule(cluster, given ?? { every: null }));
  plan.record(item, before, scheduleEntry(cluster.files));
}

/** Absent while the cluster has the default. */
export function timingEntry(files: Draft): Entry | undefined {
  const padding = readPadding(files);
  return padding === "auto" ? undefined : { padding: padding === "on" };
}

function planTiming(file: GivenFile, plan: Plan): void {
  const { files } = plan.cluster;
  const item = { section: "heartbeat", name: "timing" } as const;
  const before = timingEntry(files);
  const given = file.heartbeat.get(item.name);
  if (given === undefined && (before === undefined || !plan.mayRemove(item))) return;
  // An empty entry means `on` in a file for 0.2.0, and `auto` in one for 0.3.0. Both leave the default
  // alone; where they differ, the longer wait is the safe one.
  const implied = before === undefined ? "auto" : true;
  setPadding(files, toPadding(given ? given.padding ?? implied : "auto"));
  plan.record(item, before ?? {}, timingEntry(files) ?? {});
}
