/** Composes the notifications that administrators receive. Has no side effects. @module */
import { oneLine } from "../../base/text/one_line.ts";
import {
  type ExplainedWarning,
  type Incident,
  listSituations,
  NOTHING_TO_DO,
  sentencesOf,
  summaryOf,
} from "../../explain/mod.ts";
import type { Situation } from "../../node/view.ts";
import type { Occasion } from "./notices.ts";

/** Maximum length of a subject, in characters. */
const SUBJECT_MAX = 150;

/** What a message is about. */
export interface News {
  readonly occasion: Exclude<Occasion, "quiet"> | "test";
  readonly cluster: string;
  /** Tells apart two clusters of the same name. */
  readonly clusterId: string;
  /** The node that sends the message. */
  readonly node: string;
  /** When the message was written: RFC 3339, UTC. */
  readonly at: string;
  /** The new warnings, which are listed before others that are equally urgent. */
  readonly fresh: readonly ExplainedWarning[];
  readonly others: readonly ExplainedWarning[];
  /** The incident behind the most urgent new warning; null if there is none. */
  readonly incident: Incident | null;
  /** The node that is currently undergoing a drill; null if none is. */
  readonly drill: string | null;
}

/** A notification rendered as a subject and a text body. */
export interface Message {
  readonly subject: string;
  readonly text: string;
}

/** A message together with its machine-readable details. */
export interface Letter extends Message {
  /** The message's ID. It stays the same across retries, so receivers can detect duplicates. */
  readonly id: string;
  readonly news: News;
}

export function messageOf(news: News): Message {
  const { occasion, cluster, node, at, fresh, incident, drill } = news;
  const [first, ...others] = listSituations([...fresh, ...news.others]);
  const still = occasion === "daily" ? "still: " : "";
  const calm = occasion === "over" ? "all is well again" : "all is well";
  const headline = first === undefined ? calm : `${still}${first.facts[0]?.replace(/\.$/, "")}`;

  // The incident follows the situation that it explains, which may not be the most urgent one.
  const [explained] = occasion === "new" ? listSituations(fresh) : [];
  const tell = (situation: Situation) =>
    incident !== null && situation.facts[0] === explained?.facts[0]
      ? [...told(situation), ...describeIncident(incident)]
      : told(situation);

  const lines = first === undefined ? [headline] : tell(first);
  if (others.length > 0) lines.push("also:", "", ...others.flatMap(tell));
  lines.push("more: pentad explain", `sent by ${node} in cluster ${cluster} at ${at}`);

  // A failure during a drill may be unrelated to the drill, so the drill is mentioned in the
  // subject, but no warning is suppressed.
  const during = drill === null ? "" : ` (during a drill on ${drill})`;
  // A subject is a header, so it must not contain a line break.
  const subject = oneLine(`[pentad ${cluster}] ${headline}${during}`, SUBJECT_MAX);
  return { subject, text: `${lines.join("\n")}\n` };
}

function told(situation: Situation): string[] {
  const rest = situation.steps.length === 0 ? [NOTHING_TO_DO] : [];
  return [...sentencesOf(situation), ...rest, ""];
}

function describeIncident(incident: Incident): string[] {
  const { because, moved, phases } = summaryOf(incident);
  const lines = [`why      ${because}`];
  if (moved !== "") lines.push(`moved    ${moved}`);
  if (phases !== "") lines.push(`phases   ${phases}`);
  return [...lines, ""];
}
