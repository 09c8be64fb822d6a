/** Summarizes an incident in a few lines, for the command line and for notifications. @module */
import { depthOf } from "./causes.ts";
import type { Incident, TimedEvent } from "./incident.ts";

/** Matches the duration of a takeover phase in an event's text, such as `fence=1.5s`. */
const PHASE = /\b(?:detect|fence|claim|start)=[\d.]+s/g;
const PROOF = /\bproof=\w+/;

/** The parts of an incident summary; each is empty if there is nothing to report. */
export interface Summary {
  readonly because: string;
  readonly moved: string;
  readonly phases: string;
}

export function summaryOf({ events, cause }: Incident): Summary {
  const moved = events.filter(({ code }) => code === "ha.takeover").flatMap(({ args }) => {
    return typeof args.id === "string" ? [`${args.id} from ${args.from} to ${args.node}`] : [];
  });
  return {
    // If the incident was caused by a known host failure, report that failure rather than guess
    // that the network has failed.
    because: (depthOf(cause.code) === "host" ? null : lostAll(events)) ?? causeText(cause),
    moved: [...new Set(moved)].join(", "),
    phases: phasesOf(events),
  };
}

/** The phases of the last takeover. Names its resource if others had a different proof. */
function phasesOf(events: readonly TimedEvent[]): string {
  const takeovers = events.filter(({ code }) => code === "ha.takeover");
  const last = takeovers.at(-1);
  const phases = last?.text.match(PHASE)?.join(", ").replaceAll("=", " ") ?? "";
  const proofs = new Set(takeovers.flatMap(({ text }) => text.match(PROOF) ?? []));
  if (proofs.size < 2 || phases === "") return phases;
  return `${phases} for ${last?.args.id}; others had an earlier proof`;
}

/**
 * Describes the cause of an incident. An event's text has two parts: what happened, and why. Both
 * are used for a heartbeat event. For other events, the two parts say the same thing, so only the
 * second is used.
 */
function causeText(cause: TimedEvent): string {
  const { what, why } = partsOf(cause);
  return cause.stream === "heartbeat" && why !== "" ? `${what}: ${why}` : sentenceOf(cause);
}

/** Nodes that go silent within this interval are treated as having done so simultaneously. */
const AT_ONCE_MS = 10_000;

/**
 * Returns a message if this node lost contact with several nodes, or with a node and the
 * witness server, simultaneously, otherwise null.
 * Its own network is then a more likely cause than a failure of all those nodes.
 */
function lostAll(all: readonly TimedEvent[]): string | null {
  const events = all.filter(({ node }) => node === null);
  const lapsed = events.some(({ code }) => code === "ha.guard-lapsed");
  const silent = events.filter(({ code, args }) =>
    code === "heartbeat.silent" ||
    (code === "storage.disk-lost" && String(args.disk).startsWith("witness:"))
  );
  const together = silent.filter(({ ms, args }, at) =>
    [silent[at - 1], silent[at + 1]].some((other) =>
      other !== undefined && other.args.node !== args.node && Math.abs(other.ms - ms) <= AT_ONCE_MS
    )
  );
  const names = [...new Set(together.map(({ args }) => String(args.node ?? "the witness")))].sort();
  return lapsed && names.length > 1
    ? `this node lost contact with ${
      names.join(" and ")
    } at the same time: either its network or theirs has failed`
    : null;
}

/**
 * Returns the part of an event's text that says why it happened, which is a complete sentence. If
 * there is no such part, returns the part that says what happened.
 */
export function sentenceOf(event: Pick<TimedEvent, "text" | "node">): string {
  const { what, why } = partsOf(event);
  return why === "" ? what : why;
}

/**
 * The events of an incident without duplicate sentences: several parts of a node may report the
 * same thing.
 */
export function timelineOf({ events }: Incident): readonly TimedEvent[] {
  const said = new Set<string>();
  return events.filter((event) => {
    const sentence = sentenceOf(event);
    return !said.has(sentence) && said.add(sentence);
  });
}

/** Splits the text of an event into what happened and the reason behind it. */
function partsOf({ text, node }: Pick<TimedEvent, "text" | "node">) {
  const [what = "", why = ""] = text.split(/ {2}\((.*)\)$/);
  // Do not prefix a takeover event with the name of the node that reported it: that is irrelevant.
  if (what.startsWith("takeover:")) return { what, why };
  return { what: saidBy(node, what), why: saidBy(node, why) };
}

/**
 * Rewords the text of an event that another member (`node`) reported: replaces "this node" or "this
 * host" with that member's name, or else prefixes the text with the name.
 */
function saidBy(node: string | null, text: string): string {
  if (node === null || text === "") return text;
  const said = text.replaceAll(/\bthis (?:node|host)\b/g, node);
  return said === text ? `${node}: ${text}` : said;
}
