/**
 * Validates the properties of a resource, as a client gives them. Everything here is derived from
 * the table of resource kinds.
 *
 * @module
 */
import * as z from "zod";
import { ProblemError } from "../base/problem/problem.ts";
import { keysOfKind, kindOf, KINDS, PROPERTIES, type Property } from "../ha/kinds.ts";
import { switchOf } from "../ha/mod.ts";

export type PropertyValue = string | number;
/** A resource's properties, by their names in `ha/resources.cfg`. */
export type ResourceProperties = Readonly<Record<string, PropertyValue | undefined>>;

/** A single line of text: a value with a line break could add a property to the file. */
export const LINE = z.string().max(4096).regex(/^[^\p{Cc}]*$/u, "must be one line of text")
  .regex(/^(\S|$)/, "must not begin with a space").regex(/(\S|^)$/, "must not end with a space");

const NUMERAL = /^\d{1,15}(\.\d{1,15})?$/;

/**
 * The properties of a resource of any kind; all are optional. Each also accepts its text in
 * `ha/resources.cfg`, which is what the API returns, and converts it as {@link typedProperties} does.
 */
export const RESOURCE_PROPERTIES = z.strictObject(Object.fromEntries(
  [...PROPERTIES].map(([key, property]) => {
    return [key, schemaOf(property).optional().meta(annotationsOf(key, property))];
  }),
));

/** What a client needs to make a form from the schema, and to name the equivalent command. */
function annotationsOf(key: string, property: Property): z.GlobalMeta {
  const { option, description = option?.help, appliesAtStart, type } = property;
  const kinds = KINDS.filter((kind) => Object.hasOwn(kind.properties, key)).map(({ name }) => name);
  return {
    ...(description !== undefined && { description }),
    ...(kinds.length > 0 && { "x-kinds": kinds }),
    ...(option !== undefined && { "x-option": option.flags.split(" ")[0] }),
    ...(type === "words" && { "x-words": true }),
    ...(appliesAtStart && { "x-applies-at-start": true }),
  };
}

/** Like the shape of {@link RESOURCE_PROPERTIES}, but null removes a property. */
export const PROPERTY_CHANGES = Object.fromEntries(
  Object.entries(RESOURCE_PROPERTIES.shape).map(([key, schema]) => {
    return [key, PROPERTIES.get(key)?.isPermanent ? schema : schema.nullable()];
  }),
);

function schemaOf(property: Property): z.ZodType<PropertyValue> {
  if (property.type === "text") return property.isNeverEmpty ? LINE.min(1) : LINE;
  if (property.type === "words") return LINE;
  const convert = (value: unknown) =>
    typeof value === "string" ? typedValue(property, value) : value;
  if (property.type === "choice") return z.preprocess(convert, z.enum(property.choices));
  if (property.type === "count") {
    const error = `must be all, or a whole number from 1 to ${property.max}`;
    const count = z.int().min(1).max(property.max);
    return z.preprocess(convert, z.union([count, z.literal("all")], { error }));
  }
  // The file allows wider ranges than a number here may have, so its reader checks a numeral.
  const error = `must be a ${property.type === "number" ? "" : "whole "}number`;
  const numeral = z.string().regex(NUMERAL, error);
  return z.preprocess(convert, z.union([numberSchemaOf(property), numeral], { error }));
}

type Numeric = Extract<Property, { readonly type: "integer" | "number" | "switch" }>;

function numberSchemaOf(property: Numeric): z.ZodType<number> {
  if (property.type === "switch") return z.int().min(0).max(1);
  if (property.type === "number") return z.number().positive().max(property.max);
  return z.int().min(property.min).max(property.max);
}

/**
 * Returns the default `failure_threshold` for a new resource. A health check that runs a program
 * can occasionally be slow, so one failure is tolerated. Other health checks cannot be slow: they
 * only test whether an address or a process exists.
 */
export function tolerance(
  id: string,
  { monitor, failure_threshold: own }: ResourceProperties,
): ResourceProperties {
  const isAsked = kindOf(id)?.hasSlowChecks === true || monitor !== undefined;
  return isAsked && own === undefined ? { failure_threshold: 2 } : {};
}

/** Throws if a property belongs to another kind of resource. */
export function checkKeys(id: string, properties: Readonly<Record<string, unknown>>): void {
  const own = kindOf(id)?.properties ?? {};
  for (const [key, value] of Object.entries(properties)) {
    if (value === undefined || value === null || Object.hasOwn(own, key)) continue;
    const owners = KINDS.filter((kind) => Object.hasOwn(kind.properties, key));
    if (owners.length === 0) continue;
    const names = owners.map(({ name }) => name).join(", ");
    throw new ProblemError(
      "ha.bad-resource",
      `"${id}": "${key}" applies only to resources of kind ${names}`,
    );
  }
}

/**
 * Converts the properties of a resource from their text in `ha/resources.cfg` to the values of
 * {@link RESOURCE_PROPERTIES}. Properties that have no effect on this resource are left out. A
 * number that only the file allows, such as a `stop_timeout` of 0, stays text.
 */
export function typedProperties(
  id: string,
  stored: ReadonlyMap<string, string>,
): Record<string, PropertyValue> {
  const keys = keysOfKind(kindOf(id)?.name ?? "");
  const typed: Record<string, PropertyValue> = {};
  for (const [key, text] of stored) {
    const property = keys.includes(key) ? PROPERTIES.get(key) : undefined;
    if (property !== undefined) typed[key] = typedValue(property, text);
  }
  return typed;
}

function typedValue(property: Property, text: string): PropertyValue {
  const value = NUMERAL.test(text) ? Number(text) : NaN;
  switch (property.type) {
    case "text":
    case "words":
      return text;
    case "choice": {
      // `enabled` is Proxmox VE's older word for the state `started`.
      const word = text.toLowerCase().replace(/^enabled$/, "started");
      return property.choices.includes(word) ? word : text;
    }
    case "switch": {
      const isOn = switchOf(text);
      return isOn === null ? text : Number(isOn);
    }
    case "count":
      return Number.isInteger(value) ? value : text.toLowerCase();
    case "number":
      return value > 0 && value <= property.max ? value : text;
    case "integer":
      return Number.isInteger(value) && value >= property.min && value <= property.max
        ? value
        : text;
  }
}
