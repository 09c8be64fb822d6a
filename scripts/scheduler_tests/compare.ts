/** Compares what pentad and Pacemaker run, and looks for each difference in the report. @module */
import { nodeNameOf } from "../../mod/cli/import/pacemaker/node_name.ts";
import type { CibElement } from "../../mod/cli/import/pacemaker/xml.ts";
import type { Part, Plan } from "../../mod/cli/import/plan.ts";
import { simulationFile } from "../../mod/cli/import/simulation.ts";
import { readSimulation, simulationOf } from "../../mod/cli/simulate/file.ts";
import { simulate } from "../../tests/sim/harness/mod.ts";
import { askPacemaker, type Outcomes, type Running } from "./pacemaker.ts";
import { probesIn, settingOf, within } from "./selection.ts";

export interface Difference {
  readonly text: string;
  /** The line of the CIB at which the report announces it; null if it does not. */
  readonly announcement: number | null;
}

const SECONDS = 15;
/** Settings whose lines announce a difference for any service. */
const FOR_ALL = /^(maintenance-mode|placement-strategy|node-health-strategy|node \S+ maintenance)=/;
/** Remarks on what is written that announce a difference. */
const REMARKS =
  /pentad does not start it|has the same address|applies to both alike|Pacemaker 2\.1\.5 may/;

/** Many of the CIBs differ only in their status, so their simulations are the same. */
const simulated = new Map<string, ReadonlyMap<string, number> | string>();

/** Returns why there is no comparison, if Pacemaker gives no answer. */
export function compare(root: CibElement, plan: Plan): readonly Difference[] | string {
  let outcomes: Outcomes;
  try {
    outcomes = askPacemaker(root);
  } catch (error) {
    return String(error);
  }
  const { cold, death } = outcomes;
  const differences = (when: string, theirs: Running, events: readonly object[]) => {
    const ours = askPentad(plan, events);
    if (typeof ours === "string") return [{ text: `${when}: ${ours}`, announcement: null }];
    return servicesIn(root).flatMap(({ id, resource }) => {
      const [expected, actual] = [theirs.get(id)?.length ?? 0, ours.get(resource) ?? 0];
      if (expected === actual) return [];
      const text = `${when}: ${id} runs ${actual} times, in Pacemaker ${expected}`;
      return [{ text, announcement: announcementOf(root, plan, id) }];
    });
  };
  const all = differences("cold", cold, []);
  if (death === null) return all;
  const off = { event: "power", node: nodeNameOf(death.node), to: "off" };
  return [...all, ...differences(`without ${death.node}`, death.running, [off])];
}

/** The primitives but for probes and fence devices, each with the name of its pentad resource. */
function servicesIn(root: CibElement): readonly Record<"id" | "resource", string>[] {
  const probes = probesIn(root).map(({ id }) => id);
  return within(root, "primitive").flatMap((each) => {
    const { id = "", class: standard, type } = each.attributes;
    if (standard === "stonith" || probes.includes(id)) return [];
    const disk = type === "drbd" ? settingOf(each, "drbd_resource") : undefined;
    return [{ id, resource: disk === undefined ? id : `disk:${disk}` }];
  });
}

/** Returns on how many nodes each resource runs in the end, or what went wrong. */
function askPentad(plan: Plan, events: readonly object[]): ReadonlyMap<string, number> | string {
  // An administrator follows the advice for nodes in standby, and gives a pair its third vote.
  const advice = plan.parts.map(({ here }) => here);
  const text = JSON.stringify({
    ...simulationFile({ ...plan, witness: true }),
    nodes: plan.nodes.map((name) => {
      return { name, maintenance: advice.includes(`pentad node maintenance ${name} on`) };
    }),
    events,
    profile: "fast",
    seconds: SECONDS,
  });
  const known = simulated.get(text) ?? play(text);
  simulated.set(text, known);
  return known;
}

function play(file: string): ReadonlyMap<string, number> | string {
  const { resources, faults, violations } = simulate(simulationOf(readSimulation(file)));
  if (faults.length + violations.length > 0) return [...faults, ...violations].join("; ");
  return new Map(resources.flatMap(({ id, runs, nodes }) => {
    const count = nodes?.length ?? Number(runs);
    return [[id, count], [id.slice(id.indexOf(":") + 1), count]];
  }));
}

/** A line counts if it is about the service, or about one that constraints connect it with. */
function announcementOf(root: CibElement, { parts }: Plan, id: string): number | null {
  const lines = new Set(relatedTo(root, id).flatMap(flattened).map(({ line }) => line));
  const announces = ({ line, found, outcome, here, lost }: Part) =>
    lines.has(line)
      ? lost === true || REMARKS.test(here)
      : here.includes(`:${id} has the same address`) ||
        (FOR_ALL.test(found.replace(": ", " ")) && outcome !== "built in");
  return parts.find(announces)?.line ?? null;
}

/** The resources, constraints and tags that refer to an ID or to each other, and the defaults. */
function relatedTo(root: CibElement, id: string): readonly CibElement[] {
  const open = new Map(
    within(root, "resources", "constraints", "tags").flatMap(({ children }) => children)
      .map((element) => [element, new Set(flattened(element).flatMap(idsIn))]),
  );
  const related = within(root, "rsc_defaults");
  const ids = new Set([id]);
  for (const each of ids) {
    for (const [element, named] of open) {
      if (!named.has(each)) continue;
      open.delete(element);
      related.push(element);
      for (const other of named) ids.add(other);
    }
  }
  return related;
}

function idsIn({ attributes }: CibElement): readonly string[] {
  return ["id", "rsc", "with-rsc", "first", "then", "template"]
    .flatMap((name) => attributes[name] ?? []);
}

function flattened(element: CibElement): readonly CibElement[] {
  return [element, ...element.children.flatMap(flattened)];
}
