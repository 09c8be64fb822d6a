/** Builds the sentences of a briefing. Pure. @module */
import { firstOf } from "../../base/text/first_of.ts";
import { formatMillis, type Millis } from "../../base/time.ts";
import type { NodeStatus } from "../../node/view.ts";
import type { ServiceState } from "./service_states.ts";

/** What a reader is told if no situation has a step. */
export const NOTHING_TO_DO = "You do not need to do anything.";

/** Maximum number of services or hosts that a sentence names; further ones are only counted. */
const NAMED_MAX = 3;

/** Released commands and internal names, each with its everyday spelling. */
const EVERYDAY_WORDS: readonly (readonly [RegExp, string])[] = [
  [/\bpentad ha (start|stop|restart|logs|shell)\b/g, "pentad $1"],
  [/\bpentad ha relocate\b/g, "pentad move"],
  [/\bpentad storage witness set\b/g, "pentad witness set"],
  [/\b(?:disk )?witness:(\S+?)\/[0-9a-f]{32}\b/g, "the witness at $1"],
];

/** Several things as the subject of a sentence. */
export interface Subject {
  /** Such as `shop and wiki`. */
  readonly names: string;
  /** Returns the form that agrees with the subject. */
  readonly agree: (singular: string, plural: string) => string;
}

export function subjectOf(items: readonly { readonly name: string }[]): Subject {
  const all = items.map(({ name }) => name);
  const names = all.length === 1 || all.length > NAMED_MAX
    ? firstOf(all, NAMED_MAX)
    : `${all.slice(0, -1).join(", ")} and ${all.at(-1)}`;
  return { names, agree: (singular, plural) => all.length === 1 ? singular : plural };
}

/** Shortens the place of a witness server to its address. */
export function showWitnessPlace(place: string): string {
  return /^witness:(\S+?)\/[0-9a-f]{32}$/.exec(place)?.[1] ?? place;
}

/** Formats a time to whole seconds. */
export function formatRoughly(ms: Millis): string {
  return ms < 60_000 ? `${Math.max(1, Math.round(ms / 1000))} s` : formatMillis(ms);
}

/** Returns a clause such as `nodeA has not answered for 9 s`. */
export function describeAbsence(hosts: readonly NodeStatus[]): string {
  const { names, agree } = subjectOf(hosts);
  if (hosts.every(({ state }) => state === "unheard")) {
    return `${names} ${agree("has", "have")} lost contact with the majority of the cluster`;
  }
  const silences = hosts.flatMap(({ state, silent_ms: ms }) => state === "unknown" ? [] : ms ?? []);
  if (silences.length < hosts.length) return `${names} ${agree("does", "do")} not answer`;
  return `${names} ${agree("has", "have")} not answered for ${
    formatRoughly(Math.min(...silences))
  }`;
}

/** True if the text has this name as a whole word. */
export function mentions(text: string, name: string): boolean {
  return text.split(/[\s,;()"]+/).some((word) => word.replace(/(:|'s)$/, "") === name);
}

/** Returns a function that puts the users' names and the everyday commands into a message. */
export function createTranslation(services: readonly ServiceState[]): (text: string) => string {
  // One member of several keeps its ID, which says which part of the service is meant.
  const names = new Map(
    services.filter(({ id, members }) => members.length === 1 || /^(group|vm|ct):/.test(id))
      .map(({ id, name }) => [id, name]),
  );
  return (text) =>
    EVERYDAY_WORDS.reduce(
      (translated, [released, everyday]) => translated.replace(released, everyday),
      text.replace(/\b[a-z]+:[\w.@-]*\w/g, (id) => names.get(id) ?? id),
    );
}

/** Turns a clause into a sentence. A first word that is a name keeps its spelling. */
export function toSentence(clause: string, names: readonly string[]): string {
  const [first = ""] = clause.split(/[\s,;]|: |'s /);
  const isWord = /^[a-z]+$/.test(first) && !["pentad", ...names].includes(first);
  const begun = isWord ? clause.charAt(0).toUpperCase() + clause.slice(1) : clause;
  return endsInCommand(begun) || begun.endsWith(".") ? begun : `${begun}.`;
}

/** A full stop after a command would be copied with it. */
function endsInCommand(text: string): boolean {
  return /\b(?:[Rr]un|[Ss]ee|with):? (?:pentad|systemctl|journalctl)(?: [^\s,;()]+)+$/.test(text) &&
    !/ (?:there|again|first)$/.test(text);
}
