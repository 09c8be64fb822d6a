/** Maps a CIB (Pacemaker's configuration) to its pentad equivalent. @module */
import { shellWord } from "../../../base/text/shell_word.ts";
import { importConstraint } from "./constraints.ts";
import type { CibContext, Target, Targets } from "./context.ts";
import { importLocations, isSymmetric, nodesIn } from "./locations.ts";
import { importResources } from "./resources.ts";
import { type CibIndex, type CibValue, indexOf, isTrue, valuesIn } from "./values.ts";
import { type CibElement, parseCib } from "./xml.ts";
import { type Outcome, type Plan, PlanWriter, setting, THIRD_VOTE } from "../plan.ts";
import { unreadableAt } from "../text.ts";

type Fate = readonly [outcome: Exclude<Outcome, "written">, here: string];

const MADE: Fate = ["built in", "Pacemaker sets this automatically"];
const TIMES: Fate = [
  "built in",
  "the cluster's profile sets all timeouts: see pentad init --profile",
];

const HISTORY: Fate = ["built in", "pentad ha log and pentad config history show past events"];

/** How each cluster option maps to pentad. */
const OPTIONS: Readonly<Record<string, Fate | ((value: string) => Fate)>> = {
  "cluster-name": (value) => ["by hand", `pentad init ${shellWord(value)}`],
  // Pacemaker 3 renamed `stonith-enabled` to `fencing-enabled`, so accept both.
  "stonith-enabled": fencing,
  "fencing-enabled": fencing,
  "startup-fencing": ["built in", "even a node that was never seen must be proven dead"],
  "concurrent-fencing": ["built in", "several nodes are fenced at the same time"],
  "start-failure-is-fatal": ["none", "max_restart counts failed starts, too"],
  "batch-limit": ["by hand", "set max_workers: NUMBER in datacenter.cfg"],
  "enable-acl": [
    "none",
    "pentad has no accounts: root uses the socket, and other users use a token",
  ],
  "shutdown-escalation": TIMES,
  "cluster-delay": TIMES,
  "fencing-timeout": TIMES,
  "no-quorum-policy": (value) =>
    value === "stop"
      ? ["built in", "without a majority, resources stop when the lease expires"]
      : ["none", "without a majority, resources always stop when the lease expires"],
  "maintenance-mode": (value) =>
    isTrue(value) ? ["by hand", "pentad ha disarm"] : ["built in", "the default"],
  "symmetric-cluster": ["built in", "included in the node-affinity rules"],
  "stop-all-resources": (value) =>
    isTrue(value) ? ["by hand", "pentad ha disarm"] : ["built in", "the default"],
  "have-watchdog": ["built in", "pentad detects the watchdog"],
  "default-resource-stickiness": ["none", "set resource-stickiness on the resources instead"],
  "placement-strategy": [
    "built in",
    "pentad considers load and memory: see pentad ha set --memory",
  ],
  "dc-version": MADE,
  "cluster-infrastructure": MADE,
  "last-lrm-refresh": MADE,
  "cluster-recheck-interval": TIMES,
  "stonith-timeout": TIMES,
  "dc-deadtime": TIMES,
};

function fencing(value: string): Fate {
  return isTrue(value)
    ? ["built in", "the watchdog always provides fencing, and you can add fence devices"]
    : [
      "none",
      "pentad always waits for proof that a node is dead; the node's watchdog provides it",
    ];
}

/** What the import report says about the remaining CIB sections, which are not converted. */
const PARTS: Readonly<Record<string, Fate>> = {
  "fencing-topology": ["by hand", "pentad node fence-device add --level"],
  acls: ["none", "pentad has no accounts: root uses the socket, and other users use a token"],
  alerts: ["by hand", "pentad notify set NAME script command=PROGRAM"],
  tags: ["built in", "tags are expanded in the rules that use them"],
};

/** Imports a CIB. */
export function importCib(file: string, text: string): Plan {
  const root = parseCib(file, text);
  const configuration = root.children.find(({ name }) => name === "configuration");
  if (root.name !== "cib" || configuration === undefined) {
    throw unreadableAt({ file, line: root.line }, `<${root.name}> is not a complete CIB`);
  }
  const part = (name: string) => configuration.children.find((each) => each.name === name);
  const writer = new PlanWriter();
  const index = indexOf(configuration);
  const options = tellOptions(writer, { file, element: part("crm_config"), index });
  const context: CibContext = {
    ...{ writer, file, index },
    resourceDefaults: defaultsOf(writer, { file, element: part("rsc_defaults"), index }),
    operationDefaults: defaultsOf(writer, { file, element: part("op_defaults"), index }),
  };
  const nodes = nodesIn(context, part("nodes")?.children ?? []);
  tellNodes(context, part("nodes")?.children ?? [], options.get("cluster-name") ?? "NAME");
  if (nodes.length === 2) {
    const place = { file, line: part("nodes")?.line ?? 1 };
    writer.tell(place, "two nodes", "by hand", THIRD_VOTE);
  }
  const resources = part("resources");
  const targets = withTags(
    resources === undefined ? new Map() : importResources(context, resources),
    part("tags")?.children ?? [],
  );
  const constraints = part("constraints")?.children ?? [];
  importLocations(context, {
    ...{ nodes, targets, isOpen: isSymmetric(options.get("symmetric-cluster")) },
    constraints: constraints.filter(({ name }) => name === "rsc_location"),
  });
  for (const constraint of constraints) {
    if (constraint.name !== "rsc_location") importConstraint(context, constraint, targets);
  }
  for (const { name, line, children } of configuration.children) {
    const fate = PARTS[name];
    if (fate !== undefined && children.length > 0) writer.tell({ file, line }, name, ...fate);
  }
  return writer.finish({
    ...{ origin: "Pacemaker", cluster: options.get("cluster-name") ?? null },
    ...{ nodes: nodes.map(({ name }) => name), witness: false },
  });
}

/**
 * Adds the CIB's tags to `targets`, the elements that constraints can refer to. A tag stands for a
 * set of resources.
 */
function withTags(targets: Targets, tags: readonly CibElement[]): Targets {
  const tagged = tags.map(({ attributes, children }): readonly [string, Target] => {
    const found = children.flatMap((each) => targets.get(each.attributes.id ?? "") ?? []);
    return [attributes.id ?? "", {
      members: found.flatMap((each) => each.members),
      stickiness: 0,
      isBound: false,
    }];
  });
  return new Map([...targets, ...tagged]);
}

interface Source {
  readonly file: string;
  readonly element: CibElement | undefined;
  readonly index: CibIndex;
}

function tellOptions(
  writer: PlanWriter,
  { file, element, index }: Source,
): ReadonlyMap<string, string> {
  if (element === undefined) return new Map();
  const { values } = valuesIn(element, "cluster_property_set", index);
  for (const { name, value, line } of values.values()) {
    const fate = /^pe-\w+-series-max$/.test(name)
      ? HISTORY
      : OPTIONS[name] ?? ["none", "pentad has no such option"] as const;
    const [outcome, here] = typeof fate === "function" ? fate(value) : fate;
    writer.tell({ file, line }, setting(name, value, "="), outcome, here);
  }
  return new Map([...values.values()].map(({ name, value }) => [name, value]));
}

/** Default values for resources or operations that do not set their own. */
function defaultsOf(
  writer: PlanWriter,
  { file, element, index }: Source,
): ReadonlyMap<string, CibValue> {
  if (element === undefined) return new Map();
  const { values } = valuesIn(element, "meta_attributes", index);
  for (const { name, value, line } of values.values()) {
    const found = `${element.name}: ${name}=${value}`;
    writer.tell({ file, line }, found, "built in", "this default is applied to each resource");
  }
  return values;
}

function tellNodes(
  { writer, file, index }: CibContext,
  nodes: readonly CibElement[],
  cluster: string,
): void {
  for (const [at, node] of nodes.entries()) {
    const { uname = "", type } = node.attributes;
    const place = { file, line: node.line };
    if (type === "remote") {
      const here = "every pentad node runs the same daemon: run pentad join --ticket -";
      writer.tell(place, `remote node ${uname}`, "by hand", here);
      continue;
    }
    const command = at === 0 ? `pentad init ${shellWord(cluster)}` : "pentad join --ticket -";
    writer.tell(place, `node ${uname}`, "by hand", command);
    for (
      const { name, value, line } of valuesIn(node, "instance_attributes", index).values.values()
    ) {
      const isAway = /^(standby|maintenance)$/.test(name) && isTrue(value);
      const [outcome, here]: Fate = isAway
        ? ["by hand", `pentad node maintenance ${uname} on`]
        : ["built in", "included in the rules that use this attribute"];
      writer.tell({ file, line }, `node ${uname}: ${setting(name, value, "=")}`, outcome, here);
    }
  }
}
