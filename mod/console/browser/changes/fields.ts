/** Derives the fields of a form from the API's OpenAPI document, and reads their values. @module */
import { shellWord } from "../../../base/text/shell_word.ts";
import { capitalized } from "../ui/format.ts";

/** The part of JSON Schema that the API's request bodies use. */
interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly enum?: readonly string[];
  readonly const?: string;
  readonly default?: unknown;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly "x-kinds"?: readonly string[];
  readonly "x-option"?: string;
  readonly "x-words"?: true;
  readonly "x-applies-at-start"?: true;
}

interface Route {
  readonly requestBody?: { readonly content: { readonly "application/json"?: { schema: Schema } } };
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Route>>>>;
}

export interface Field {
  readonly name: string;
  readonly label: string;
  readonly description: string;
  /** `list` and `words` take one item a line; the API takes `words` as one text. */
  readonly type: "text" | "number" | "switch" | "choice" | "list" | "words";
  readonly isRequired: boolean;
  readonly choices: readonly string[];
  /** True if the host's running services are offered for it. */
  readonly offersServices?: boolean;
  /** The schema of its first alternative, with the annotations of the whole. */
  readonly schema: Schema;
}

/** What a form contains, by the names of its fields. A switch that is on contains "on". */
export type Texts = Readonly<Record<string, string>>;

/** A field that is filled in. */
export interface Entry {
  readonly field: Field;
  readonly text: string;
}

/** The fields of a route such as `post /v1/protect`; with `within`, those of that object in it. */
export function fieldsOf(api: OpenApi, route: string, within?: string): Field[] {
  const [method = "", path = ""] = route.split(" ");
  const body = api.paths[path]?.[method]?.requestBody?.content["application/json"]?.schema ?? {};
  const { properties = {}, required = [] } = within === undefined
    ? body
    : alternativesOf(body.properties?.[within] ?? {})[0] ?? {};
  return Object.entries(properties)
    .map(([name, schema]) => fieldOf(name, schema, required.includes(name)));
}

export function fieldOf(name: string, whole: Schema, isRequired = false): Field {
  const [first, second] = alternativesOf(whole);
  const schema = { ...whole, ...first };
  return {
    name,
    label: capitalized(name.replaceAll(/[_-]/g, " ")),
    description: schema.description ?? "",
    // A number that may be a word instead, such as `all`, is typed as text.
    type: second?.const === undefined ? typeOf(schema) : "text",
    isRequired,
    choices: choicesOf(schema),
    schema,
  };
}

function alternativesOf(schema: Schema): readonly Schema[] {
  return schema.anyOf ?? schema.oneOf ?? [schema];
}

function choicesOf(schema: Schema): readonly string[] {
  return schema.enum ?? (schema.const === undefined ? [] : [schema.const]);
}

function typeOf(schema: Schema): Field["type"] {
  if (schema["x-words"]) return "words";
  if (choicesOf(schema).length > 0) return "choice";
  if (schema.type === "array") return "list";
  if (schema.type === "boolean") return "switch";
  return isNumeric(schema) ? "number" : "text";
}

function isNumeric({ type }: Schema): boolean {
  return type === "integer" || type === "number";
}

/** The fields with these names, in this order. */
export function named(fields: readonly Field[], ...names: readonly string[]): Field[] {
  return names.flatMap((name) => fields.find((field) => field.name === name) ?? []);
}

export function entriesOf(fields: readonly Field[], texts: Texts): Entry[] {
  return fields.map((field) => ({ field, text: texts[field.name]?.trim() ?? "" }))
    .filter(({ text }) => text !== "");
}

export function itemsOf(text: string): string[] {
  return text.split("\n").map((line) => line.trim()).filter((line) => line !== "");
}

/** The entries as the fields of a request. */
export function bodyOf(entries: readonly Entry[]): Record<string, unknown> {
  return Object.fromEntries(entries.map((entry) => [entry.field.name, valueOf(entry)]));
}

function valueOf({ field: { type, schema }, text }: Entry): unknown {
  if (type === "switch") return true;
  if (type === "list") return itemsOf(text);
  if (type === "words") return itemsOf(text).map(shellWord).join(" ");
  return isNumeric(schema) && Number.isFinite(Number(text)) ? Number(text) : text;
}

/** The entries as the options of a command. */
export function optionsOf(entries: readonly Entry[]): string[] {
  return entries.flatMap(({ field: { name, type, schema }, text }) => {
    const option = schema["x-option"] ?? `--${name.replaceAll("_", "-")}`;
    if (type === "switch") return [option];
    const values = type === "list" || type === "words" ? itemsOf(text) : [text];
    return values.flatMap((value) => [option, value]);
  });
}
