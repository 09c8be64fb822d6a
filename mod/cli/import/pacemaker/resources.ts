/** Imports the resources of a CIB. @module */
import { shellWord } from "../../../base/text/shell_word.ts";
import { setting } from "../plan.ts";
import { type CibAgent, counterpartOf } from "./agents.ts";
import type { CibContext, Target, Targets } from "./context.ts";
import { operationsOf } from "./operations.ts";
import { type CibIndex, type CibValue, isTrue, resolved, scoreOf, valuesIn } from "./values.ts";
import type { CibElement } from "./xml.ts";

/** What the import report says about Pacemaker resource options that pentad has no setting for. */
const OTHER_OPTIONS: Readonly<Record<string, readonly ["built in" | "none", string]>> = {
  "failure-timeout": ["built in", "pentad retries a failed resource after five minutes"],
  "multiple-active": ["built in", "a resource never runs twice"],
  requires: ["built in", "a start always needs a quorum and proof that the old node is dead"],
  "allow-migrate": ["none", "only vm resources can be migrated live"],
};
/**
 * Maximum length of a group name. Its rule is named `group-NAME-order`, and rule names are limited
 * to 64 characters.
 */
const GROUP_NAME_MAX = 52;
const RESTARTS_MAX = 999_999;

const EVERYWHERE = "pentad runs each resource on one node only";

/** Imports the `resources` element. */
export function importResources(context: CibContext, resources: CibElement): Targets {
  const targets = new Map<string, Target>();
  for (const element of resources.children) {
    const { id = "" } = element.attributes;
    const found = importResource(context, element);
    targets.set(id, found);
    const { template } = element.attributes;
    const alike = template === undefined ? undefined : targets.get(template);
    if (template !== undefined) {
      // A constraint on a resource template applies to every resource based on that template.
      const others = alike?.members.filter((each) => each !== template) ?? [];
      targets.set(template, {
        members: [...others, ...found.members],
        stickiness: 0,
        isBound: false,
      });
    }
    for (const [at, member] of found.members.entries()) {
      const inner = element.name === "group" ? primitivesIn(element)[at]?.attributes.id : undefined;
      if (inner !== undefined) targets.set(inner, { ...found, members: [member] });
    }
  }
  return targets;
}

function primitivesIn(element: CibElement): readonly CibElement[] {
  return element.children.filter(({ name }) => name === "primitive");
}

function importResource(context: CibContext, element: CibElement): Target {
  const { writer, file, index, resourceDefaults } = context;
  const { id = "" } = element.attributes;
  const place = { file, line: element.line };
  const nobody: Target = { members: [id], stickiness: 0, isBound: true };
  switch (element.name) {
    case "primitive":
      return importPrimitive(context, element, resourceDefaults);
    case "group":
      return importGroup(context, element);
    case "clone":
    case "master":
      tellClone(context, element);
      return nobody;
    case "bundle": {
      const engine = element.children.find(({ attributes }) => attributes.image !== undefined);
      const image = shellWord(engine?.attributes.image ?? "IMAGE");
      const here = `${EVERYWHERE}: use pentad ha add container:${id} --image ${image}`;
      writer.tell(place, `bundle ${id}`, "by hand", here);
      for (const { line, attributes } of primitivesIn(element)) {
        const found = `${attributes.id}, in the containers of ${id}`;
        writer.tell({ file, line }, found, "none", "the image must start it automatically");
      }
      return nobody;
    }
    case "template": {
      const { type = "" } = agentOf(element, index);
      writer.tell(
        place,
        `template ${id} (${type})`,
        "built in",
        "included in the resources that use it",
      );
      return nobody;
    }
    default:
      writer.tell(
        place,
        `${element.name} ${id}`,
        "none",
        "pentad has no equivalent for this CIB element",
      );
      return nobody;
  }
}

function importGroup(context: CibContext, element: CibElement): Target {
  const { writer, file, index, resourceDefaults } = context;
  const { id = "" } = element.attributes;
  const place = { file, line: element.line };
  const own = valuesIn(element, "meta_attributes", index).values;
  const defaults = new Map([...resourceDefaults, ...own]);
  const found = primitivesIn(element).map((each) => importPrimitive(context, each, defaults));
  const members = found.flatMap((each) => each.members);
  const stickiness = found.reduce((sum, each) => sum + each.stickiness, 0);
  if (members.length < 2) {
    writer.tell(place, `group ${id}`, "built in", "a single resource needs no group");
    return { members, stickiness, isBound: true };
  }
  // Express the group as an affinity rule and an ordering rule, like `pentad ha add group:NAME`.
  const resources = members.join();
  const name = `group-${id.replace(/[^A-Za-z0-9_-]/g, "-").slice(0, GROUP_NAME_MAX)}`;
  writer.rule(place, `group ${id}: members run on the same node`, {
    ...{ id: name, kind: "resource-affinity", properties: { resources, affinity: "positive" } },
  });
  writer.rule(place, `group ${id}: members start one after the other`, {
    ...{ id: `${name}-order`, kind: "ordering", properties: { resources, strict: "1" } },
  });
  return { members, stickiness, isBound: true };
}

function agentOf(element: CibElement, index: CibIndex): CibAgent {
  const template = index.get(element.attributes.template ?? "");
  const { class: standard = "", provider = "", type = "", id = "" } = {
    ...template?.attributes,
    ...element.attributes,
  };
  const parameters = new Map([
    ...(template === undefined ? [] : valuesIn(template, "instance_attributes", index).values),
    ...valuesIn(element, "instance_attributes", index).values,
  ]);
  return { id, standard, provider, type, parameters };
}

function importPrimitive(
  context: CibContext,
  element: CibElement,
  defaults: ReadonlyMap<string, CibValue>,
): Target {
  const { writer, file, index } = context;
  const agent = agentOf(element, index);
  const { id, standard, provider, type } = agent;
  const place = { file, line: element.line };
  const found = `${id} (${[standard, provider, type].filter((each) => each !== "").join(":")})`;
  const counterpart = counterpartOf(agent);
  if (counterpart.outcome !== "written") {
    writer.tell(place, found, counterpart.outcome, counterpart.here);
    return { members: [id], stickiness: 0, isBound: true };
  }
  const template = index.get(element.attributes.template ?? "");
  const own = new Map([
    ...(template === undefined ? [] : valuesIn(template, "meta_attributes", index).values),
    ...valuesIn(element, "meta_attributes", index).values,
  ]);
  const options = new Map([...defaults, ...own]);
  const name = `${counterpart.kind}:${id.replace(/[^\w.-]/g, "-").replace(/^[^A-Za-z0-9]+/, "")}`
    .slice(0, 64);
  const isWritten = writer.resource(place, found, {
    ...{ id: name, node: null },
    properties: {
      ...counterpart.properties,
      ...operationsOf(context, { id, element, template, kind: counterpart.kind }),
      ...propertiesOf(options),
    },
  }, counterpart.remark);
  tellOptions(context, { id, element, own });
  const size = element.children.find((each) => each.name === "utilization");
  if (size !== undefined) {
    const here = `to set its size, run pentad ha set ${name} --memory 8G --cores 2`;
    writer.tell({ file, line: size.line }, `${id}: utilization`, "by hand", here);
  }
  const stickiness = scoreOf(options.get("resource-stickiness")?.value ?? "0");
  return { members: [isWritten ? name : id], stickiness, isBound: true };
}

/** Converts the resource options that pentad also supports. */
function propertiesOf(options: ReadonlyMap<string, CibValue>): Record<string, string> {
  const value = (name: string) => options.get(name)?.value;
  const isLeftAlone = isTrue(value("maintenance")) ||
    (options.has("is-managed") && !isTrue(value("is-managed")));
  const failures = scoreOf(value("migration-threshold") ?? "");
  const priority = scoreOf(value("priority") ?? "");
  return {
    ...(/^stopped$/i.test(value("target-role") ?? "") && { state: "stopped" }),
    ...(isLeftAlone && { state: "ignored" }),
    // `migration-threshold` counts failures (0 means no limit), whereas `max_restart` counts
    // restarts. The last failure is not followed by a restart, so subtract one.
    ...(options.has("migration-threshold") && {
      max_restart: String(failures === 0 ? RESTARTS_MAX : Math.min(RESTARTS_MAX, failures - 1)),
    }),
    ...(priority > 0 && { priority: String(Math.min(priority, RESTARTS_MAX)) }),
  };
}

const KNOWN_OPTIONS: readonly string[] = [
  ...["target-role", "is-managed", "maintenance", "priority", "migration-threshold"],
  "resource-stickiness",
];

/** Adds lines to the import report for options that pentad does not have. */
function tellOptions(
  { writer, file, index }: CibContext,
  { id, element, own }: {
    readonly id: string;
    readonly element: CibElement;
    readonly own: ReadonlyMap<string, CibValue>;
  },
): void {
  for (const { name, value, line } of own.values()) {
    if (KNOWN_OPTIONS.includes(name)) continue;
    const [outcome, here] = OTHER_OPTIONS[name] ?? ["none", "pentad has no such option"] as const;
    writer.tell({ file, line }, `${id}: ${name}=${value}`, outcome, here);
  }
  for (const kind of ["meta_attributes", "instance_attributes"]) {
    for (const { line, attributes } of valuesIn(element, kind, index).conditional) {
      const why = "pentad does not support values that depend on the time or the node";
      writer.tell({ file, line }, `${id}: ${attributes.id ?? kind}`, "none", why);
    }
  }
}

/** Adds lines to the import report for a Pacemaker clone: a resource that runs on several nodes. */
function tellClone({ writer, file, index }: CibContext, element: CibElement): void {
  const { id = "" } = element.attributes;
  const options = valuesIn(element, "meta_attributes", index).values;
  const isPromotable = element.name === "master" || isTrue(options.get("promotable")?.value);
  const groups = element.children.filter(({ name }) => name === "group");
  for (const { line, attributes } of groups) {
    writer.tell(
      { file, line },
      `group ${attributes.id}, on several nodes as ${id}`,
      "none",
      EVERYWHERE,
    );
  }
  const inner = element.children.flatMap((each) => each.name === "group" ? each.children : [each]);
  for (const each of inner.filter(({ name }) => name === "primitive")) {
    const agent = agentOf(resolved(each, index), index);
    const found = `${agent.id} (${agent.standard}:${agent.type}), on several nodes as ${id}`;
    const [outcome, here] = insteadOfClone(agent, isPromotable);
    writer.tell({ file, line: each.line }, found, outcome, here);
  }
}

function insteadOfClone(
  { id, standard, provider, type, parameters }: CibAgent,
  isPromotable: boolean,
): readonly ["by hand" | "none", string] {
  if (type === "drbd") {
    const disk = parameters.get("drbd_resource")?.value ?? "NAME";
    return [
      "by hand",
      `run pentad disk adopt ${disk} and pentad ha add disk:${disk}, then add rules for it`,
    ];
  }
  if (isPromotable && ["redis", "pgsqlms", "mariadb"].includes(type)) {
    const words = [...parameters.values()]
      .map(({ name, value }) => setting(name, shellWord(value), "="));
    const more = words.length === 0 ? "" : ` --param ${words.join(" ")}`;
    return [
      "by hand",
      `pentad database add ${id} --agent ${provider}:${type} --on NODE,NODE${more}`,
    ];
  }
  if (isPromotable) {
    return ["none", "pentad promotes only databases that use the redis, pgsqlms or mariadb agent"];
  }
  if (["systemd", "lsb", "service"].includes(standard)) {
    return [
      "by hand",
      `${EVERYWHERE}; use systemd instead: run systemctl enable --now ${type} on each node`,
    ];
  }
  if (type === "ping" || type === "pingd" || type === "ethmonitor") {
    return ["none", "pentad monitors its own links, not other hosts"];
  }
  return ["none", EVERYWHERE];
}
