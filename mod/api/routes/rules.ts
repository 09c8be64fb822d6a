/**
 * `/v1/ha/rules`: which nodes resources may run on, which resources run together or apart, and the
 * order in which they start.
 *
 * @module
 */
import * as z from "zod";
import { isResourceId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  checkRules,
  editAllRules,
  NEEDS_MAX,
  parseSections,
  propertiesOf,
  recordOf,
  RULE_KINDS,
  type RuleEdit,
  RULES_FILE,
  type RuleWorld,
  type Section,
  switchOf,
  WEIGHT_MAX,
  withGroupMembers,
} from "../../ha/mod.ts";
import { haFilesOf, recordedIn } from "../ha_files.ts";
import { ETAG, IF_MATCH, preconditionOn, tagOf } from "../http/definition_tag.ts";
import { rulesAfter } from "../../operations/files/rule_edits.ts";
import { ruleWorldOf } from "../rule_remarks.ts";
import { FAULT } from "../schemas.ts";
import { type Call, DONE, done, json, type Route, route } from "../route.ts";
import { readText, updateFile } from "../transact.ts";
import { splitItems } from "../../base/text/words.ts";

const NAME = z.string().regex(
  /^[A-Za-z][A-Za-z0-9_-]{0,63}$/,
  "must be the name of a rule: a letter, then at most 63 letters, digits, _ or -",
);

/** Also accepts a value as the text that a response shows, so that it can be written back. */
function orText<T extends z.ZodType>(schema: T, parse: (text: string) => unknown) {
  const text = z.string().transform((given, { addIssue }) => {
    const { data, error } = schema.safeParse(parse(given));
    for (const { message } of error?.issues ?? []) {
      addIssue({ code: "custom", message, continue: true });
    }
    return data as z.infer<T>;
  });
  return z.union([schema, text]);
}

const RESOURCE_IDS = z.array(z.string().refine(isResourceId, "must be kind:name")).min(1).max(
  10_000,
);
const NODES = z.array(
  z.string().regex(/^[A-Za-z0-9-]{1,63}(:\d{1,4})?$/, "must be name[:priority]"),
)
  .min(1).max(64);
const SWITCH = orText(z.boolean(), (text) => switchOf(text) ?? text);
const PROPERTIES = z.strictObject({
  resources: orText(RESOURCE_IDS, splitItems)
    .meta({
      description:
        "ordering: the first one starts first and stops last. group:NAME stands for the " +
        "members of a group",
    }),
  nodes: orText(NODES, splitItems).nullable()
    .meta({ description: "node-affinity: nodes with the highest priority are preferred" }),
  strict: SWITCH.nullable()
    .meta({
      description:
        "node-affinity: the resources never run on another node; ordering: each resource " +
        "runs only while the one before it runs",
    }),
  affinity: z.enum(["positive", "negative"])
    .meta({
      description:
        "resource-affinity: positive keeps the resources together, negative keeps them apart; " +
        "node-affinity: positive keeps them on these nodes, negative keeps them away",
    }),
  follows: z.string().refine(isResourceId, "must be kind:name").nullable()
    .meta({
      description: "resource-affinity: the resources run only where this resource is running, or " +
        "with negative affinity where it is not; it does not depend on them",
    }),
  needs: orText(z.int().min(1).max(NEEDS_MAX), Number).nullable()
    .meta({
      description: "ordering: the last resource needs only this many of the others, or of their " +
        "instances, on any nodes",
    }),
  escalate: SWITCH.nullable()
    .meta({
      description: "strict ordering: if a resource fails, the first one counts as failed too, " +
        "provided that it runs on the same node",
    }),
  weight: orText(z.int().min(1).max(WEIGHT_MAX), Number).nullable()
    .meta({
      description: "Makes the rule only a preference, worth this many points (an idle node has a " +
        "score of 100)",
    }),
  disable: SWITCH.nullable(),
  comment: z.string().max(4096).regex(/^[^\p{Cc}]*$/u, "must be one line of text").nullable(),
}).partial();
type Properties = z.infer<typeof PROPERTIES>;

const RULE = z.lazy(() =>
  z.strictObject({
    id: z.string(),
    kind: z.string(),
    /**
     * True if the rule is in force; false if it is disabled, unreadable, or contradicts an earlier
     * rule.
     */
    holds: z.boolean(),
    /**
     * If the rule is not in force, the reason. Otherwise, the resources that currently violate it.
     */
    why: z.string(),
    properties: z.record(z.string(), z.string()).meta({
      description: "As written in ha/rules.cfg; PATCH accepts them in this form",
    }),
  }).meta({ id: "Rule" })
);
const LIST = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.rules/1"),
    rules: z.array(RULE),
    faults: z.array(FAULT),
    holding: z.string().meta({ description: "The rules in force, in the format of ha/rules.cfg" }),
  })
);
const EDIT = z.discriminatedUnion("edit", [
  z.strictObject({
    edit: z.literal("add"),
    ...{ id: NAME, kind: z.enum(RULE_KINDS), properties: PROPERTIES },
  }),
  z.strictObject({ edit: z.literal("set"), id: NAME, properties: PROPERTIES }),
  z.strictObject({ edit: z.literal("remove"), id: NAME }),
]);
export const RULES_TEXT = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.rules-text/1"),
    text: z.string().meta({ description: "The new content of ha/rules.cfg" }),
  })
);
const PROBLEMS = [
  "ha.bad-file",
  "ha.bad-rule",
  "ha.rule-conflict",
  "ha.instances-unsupported",
  "config.no-quorum",
] as const;

export const ruleRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/ha/rules",
    summary: "Lists the rules, and the errors in ha/rules.cfg",
    answer: { status: 200, content: LIST, headers: ETAG },
    problems: ["ha.bad-file"],
    async handle(call) {
      const tag = tagOf(call, RULES_FILE);
      return json(await listOf(call), 200, tag);
    },
  }),
  route({
    method: "GET",
    path: "/v1/ha/rules/{id}",
    summary: "Returns one rule",
    answer: { status: 200, content: RULE, headers: ETAG },
    problems: ["ha.no-such-rule", "ha.bad-file"],
    async handle(call) {
      const { id = "" } = call.parameters;
      const tag = tagOf(call, RULES_FILE);
      const rule = (await listOf(call)).rules.find((each) => each.id === id);
      if (rule !== undefined) return json(rule, 200, tag);
      throw new ProblemError("ha.no-such-rule", `there is no rule "${id.slice(0, 80)}"`);
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/rules",
    summary: "Adds a rule, unless it contradicts another",
    body: z.strictObject({ id: NAME, kind: z.enum(RULE_KINDS), ...PROPERTIES.shape }),
    answer: { status: 201, content: DONE },
    problems: ["ha.rule-exists", ...PROBLEMS],
    async handle(call) {
      const { id, kind, ...properties } = call.body;
      await change(call, { edit: "add", id, kind, properties: textOf(properties) });
      return done(201);
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/rules-preview",
    changesNothing: true,
    summary: "Returns the content of ha/rules.cfg after a change, without writing it",
    body: EDIT,
    answer: { status: 200, content: RULES_TEXT },
    problems: [
      ...["ha.rule-exists", "ha.no-such-rule", "ha.bad-file"] as const,
      ...["ha.bad-rule", "ha.rule-conflict"] as const,
    ],
    handle: async (call) =>
      json({ schema: "pentad.rules-text/1", text: await textAfter(call, call.body) }),
  }),
  route({
    method: "PATCH",
    path: "/v1/ha/rules/{id}",
    summary: "Changes properties of a rule; null removes one",
    body: PROPERTIES,
    headers: IF_MATCH,
    answer: { status: 200, content: DONE },
    problems: ["ha.no-such-rule", ...PROBLEMS],
    async handle(call) {
      const { id = "" } = call.parameters;
      await change(call, { edit: "set", id, properties: textOf(call.body) });
      return done();
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/ha/rules/{id}",
    summary: "Removes a rule; running resources stay where they are",
    headers: IF_MATCH,
    answer: { status: 200, content: DONE },
    problems: ["ha.no-such-rule", "ha.bad-file", "config.no-quorum"],
    async handle(call) {
      await change(call, { edit: "remove", id: call.parameters.id ?? "" });
      return done();
    },
  }),
];

type AnyCall = Call<unknown, unknown>;

async function worldOf({ node }: AnyCall): Promise<RuleWorld> {
  const status = node.overview();
  return ruleWorldOf(await haFilesOf(node, status), status);
}

async function change(call: AnyCall, asked: RuleEdit): Promise<void> {
  const mustHold = asked.edit === "add" ? null : await preconditionOn(call, RULES_FILE);
  const known = await worldOf(call);
  await updateFile(call, RULES_FILE, (text) => {
    mustHold?.();
    const world = { ...known, record: recordedIn(call.node, RULES_FILE) };
    const edit = withGroupMembers(text, asked, world.record);
    if ("code" in edit) throw new ProblemError(edit.code, edit.why);
    const next = rulesAfter(text, [edit], world);
    if (!("code" in next)) return next;
    // An earlier attempt of this request may already have made the change; in that case there is
    // nothing left to do.
    if (call.mayBeRetry && isDone(text, edit)) return null;
    throw new ProblemError(next.code, next.why);
  }, [recordOf(RULES_FILE)]);
}

/** Returns the text of the file after the edit. Throws if the edit itself would be refused. */
async function textAfter(call: AnyCall, edit: z.infer<typeof EDIT>): Promise<string> {
  const asked = edit.edit === "remove" ? edit : { ...edit, properties: textOf(edit.properties) };
  const [text, world] = [readText(call, RULES_FILE), await worldOf(call)];
  const whole = withGroupMembers(text, asked, world.record);
  const next = "code" in whole ? whole : editAllRules(text, [whole], world);
  if (typeof next === "string") return next;
  throw new ProblemError(next.code, next.why);
}

/** True if the file already has the content that the edit would produce. */
function isDone(text: string, edit: RuleEdit): boolean {
  const found = parseSections(text).sections.find(({ id }) => id === edit.id);
  if (edit.edit === "remove") return found === undefined;
  if (found === undefined || (edit.edit === "add" && found.type !== edit.kind)) return false;
  const now = propertiesOf(found);
  const wanted = Object.entries(edit.properties);
  const same = wanted.every(([key, value]) => (now.get(key) ?? null) === value);
  return same && now.size === wanted.filter(([, value]) => value !== null).length;
}

/**
 * The phrase that `last_good.ts` adds to the error message for an invalid rule if the rule's last
 * valid definition stays in force.
 */
const KEPT = "keeps its last good definition";

async function listOf(call: AnyCall): Promise<z.infer<typeof LIST>> {
  const files = await haFilesOf(call.node);
  const written = files.textOf(RULES_FILE);
  const faults = checkRules(written, await worldOf(call), files.recordIn(RULES_FILE));
  const file = parseSections(written.text, written);
  const nodeOf = new Map(
    call.node.overview().nodes.flatMap(({ name, resources }) => resources.map((id) => [id, name])),
  );
  const strays = new Set(file.strays.map(({ line }) => line));
  const byLine = Map.groupBy(faults.filter(({ line }) => !strays.has(line)), ({ line }) => line);
  const inForce = new Map(
    parseSections(files.holdingRules).sections.map((each) => [each.id, each]),
  );
  const rules = file.sections.map((section) => {
    const own = [undefined, ...section.lines].flatMap((_, at) => byLine.get(section.at + at) ?? []);
    const fault = own.find(({ holds }) => !holds)?.why ?? null;
    const good = fault?.includes(KEPT) === true ? inForce.get(section.id) : undefined;
    // If the rule's last valid definition is still in force, show it instead of the invalid one.
    return good === undefined
      ? rowOf(nodeOf, section, { fault, remark: own[0]?.why ?? "" })
      : rowOf(nodeOf, good, { fault: null, remark: fault ?? "" });
  });
  // Also list rules that are in force but missing from the rules file: previously valid rules that
  // might now be on a line that cannot be parsed, and rules derived from Proxmox VE 8 HA groups.
  const hidden = parseSections(files.recordIn(RULES_FILE) ?? "").sections
    .filter(({ id }) => files.missingRules.has(id))
    .map((section) => {
      const remark =
        `it is missing from ${RULES_FILE}, but an unreadable line in that file may have defined it`;
      return rowOf(nodeOf, section, { fault: null, remark });
    });
  const grouped = files.groupRules.map(({ id, resources, nodes, strict }) => ({
    ...{ id, kind: "node-affinity", holds: true, why: "it is defined by a group in ha/groups.cfg" },
    properties: {
      resources: resources.join(","),
      nodes: [...nodes].map(([name, priority]) => `${name}:${priority}`).join(","),
      ...(strict && { strict: "1" }),
    },
  }));
  return {
    schema: "pentad.rules/1",
    rules: [...rules, ...hidden, ...grouped],
    faults: [
      ...faults.map(({ line, why }) => ({ file: RULES_FILE, line, why })),
      ...files.groupFaults.map((each) => ({ ...each })),
    ],
    holding: files.holdingRules + grouped.map(sectionOf).join(""),
  };
}

/** Formats a rule as a section of the rules file. */
function sectionOf(
  { id, kind, properties }: Pick<z.infer<typeof RULE>, "id" | "kind" | "properties">,
): string {
  const lines = Object.entries(properties).map(([key, value]) => `\t${key} ${value}\n`);
  return `${kind}: ${id}\n${lines.join("")}`;
}

function rowOf(
  nodeOf: ReadonlyMap<string, string | null>,
  section: Section,
  { fault, remark }: { readonly fault: string | null; readonly remark: string },
): z.infer<typeof RULE> {
  const properties = propertiesOf(section);
  const isOff = switchOf(properties.get("disable") ?? "0") === true;
  return {
    id: section.id,
    kind: section.type,
    holds: !isOff && fault === null,
    why: fault ?? (isOff ? "it is disabled" : straysOf(nodeOf, properties) || remark),
    properties: Object.fromEntries(properties),
  };
}

/**
 * Returns a remark about resources that are running on a node that a strict rule forbids; empty if
 * there are none. They run there because no other node was available, or because they could not be
 * moved yet.
 */
function straysOf(
  nodeOf: ReadonlyMap<string, string | null>,
  properties: ReadonlyMap<string, string>,
): string {
  const isStrict = switchOf(properties.get("strict") ?? "0") === true;
  if (!isStrict || !properties.has("nodes")) return "";
  const words = (key: string) => (properties.get(key) ?? "").split(/[\s,;]+/);
  const nodes = words("nodes").map((each) => each.split(":")[0]);
  const isAway = properties.get("affinity") === "negative";
  const strays = [...new Set(words("resources"))].sort().flatMap((id) => {
    const node = nodeOf.get(id) ?? null;
    const isKept = node === null || nodes.includes(node) !== isAway;
    return isKept ? [] : [`${id} is running on ${node} despite this rule`];
  });
  return strays.join("; ");
}

/**
 * Converts the properties of a rule to strings, as written in the rules file; null removes a
 * property.
 */
function textOf(properties: Properties): Record<string, string | null> {
  const text: Record<string, string | null> = {};
  for (const [key, value] of Object.entries(properties)) {
    if (value === undefined) continue;
    if (value === null || value === false || value === "") text[key] = null;
    else text[key] = Array.isArray(value) ? value.join(",") : value === true ? "1" : String(value);
  }
  return text;
}
