/** Reads the values of a CIB: attribute sets, durations, and scores. @module */
import type { CibElement } from "./xml.ts";

/** A named value and its line number. */
export interface CibValue {
  readonly name: string;
  readonly value: string;
  readonly line: number;
}

/** Either the `meta_attributes` or the `instance_attributes` of a CIB element. */
export interface CibValues {
  /** The values that always apply; if two have the same name, the first takes precedence. */
  readonly values: ReadonlyMap<string, CibValue>;
  /** The attribute sets that apply only at certain times or on certain nodes. */
  readonly conditional: readonly CibElement[];
}

/** All CIB elements that have an `id`, used to resolve `id-ref` references. */
export type CibIndex = ReadonlyMap<string, CibElement>;

/** Finds all elements with an `id`. */
export function indexOf(root: CibElement): CibIndex {
  const index = new Map<string, CibElement>();
  const visit = (element: CibElement): void => {
    const { id } = element.attributes;
    // Skip `*_ref` elements: their `id` names the element that they refer to, not themselves.
    if (id !== undefined && !element.name.endsWith("_ref")) index.set(id, element);
    element.children.forEach(visit);
  };
  visit(root);
  return index;
}

/** Resolves the `id-ref` of `element`; returns `element` itself if there is no target. */
export function resolved(element: CibElement, index: CibIndex): CibElement {
  const target = element.attributes["id-ref"];
  return target === undefined ? element : index.get(target) ?? element;
}

/** Reads all attribute sets of one kind in an element. */
export function valuesIn(element: CibElement, kind: string, index: CibIndex): CibValues {
  const sets = element.children.filter(({ name }) => name === kind)
    .map((each) => resolved(each, index))
    .toSorted((a, b) => scoreOf(b.attributes.score ?? "0") - scoreOf(a.attributes.score ?? "0"));
  const isConditional = (set: CibElement) => set.children.some(({ name }) => name === "rule");
  const values = new Map<string, CibValue>();
  for (const set of sets.filter((each) => !isConditional(each))) {
    // Old Pacemaker versions wrap the name-value pairs of an attribute set in an extra element.
    const inner = set.children.flatMap((each) =>
      each.name === "attributes" ? each.children : [each]
    );
    for (const each of inner.map((pair) => resolved(pair, index))) {
      const { name = "", value = "" } = each.attributes;
      if (each.name !== "nvpair" || name === "" || values.has(name)) continue;
      values.set(name, { name, value, line: each.line });
    }
  }
  return { values, conditional: sets.filter(isConditional) };
}

/** Reads a score; `INFINITY` is infinite. Text that is not a score counts as 0, as in Pacemaker. */
export function scoreOf(text: string): number {
  const [, sign = "", digits, name] =
    /^\s*([+-]?)(?:(\d+)(?:\.\d*)?|(INFINITY|infinity))\s*$/.exec(text) ??
      [];
  const value = name !== undefined || Number(digits) >= 1_000_000 ? Infinity : Number(digits ?? 0);
  return sign === "-" && value !== 0 ? -value : value;
}

const UNITS: Readonly<Record<string, number>> = {
  ...{ "": 1, s: 1, sec: 1, ms: 0.001, msec: 0.001, us: 1e-6, usec: 1e-6 },
  ...{ m: 60, min: 60, h: 3600, hr: 3600 },
};

/**
 * Reads a time such as `30`, `30s`, `500ms` or `PT1M30S`, in whole seconds; null if it is invalid.
 */
export function secondsOf(text: string): number | null {
  const [, count = "", unit = ""] = /^\s*(\d+)\s*([a-z]*)\s*$/i.exec(text) ?? [];
  const factor = UNITS[unit.toLowerCase()];
  if (count !== "" && factor !== undefined) return Math.ceil(Number(count) * factor);
  const iso = /^PT(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?$/.exec(text.trim());
  if (iso === null) return null;
  const [hours, minutes, seconds] = iso.slice(1).map((each) => Number(each ?? 0));
  return (hours ?? 0) * 3600 + (minutes ?? 0) * 60 + (seconds ?? 0);
}

/** True for the words that Pacemaker reads as true. */
export function isTrue(text: string | undefined): boolean {
  return /^(true|on|yes|y|1)$/i.test(text ?? "");
}
