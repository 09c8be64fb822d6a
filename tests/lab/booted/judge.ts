/**
 * The pure part of the verdict on a scene. It compares the order of events, and never their duration, so
 * a slow machine cannot fail it.
 *
 * @module
 */
import type { Answer } from "../../../scripts/bench/outage/answers.ts";

/** What is known to be true of a pair that has lost a part, from the view of one node. */
export type DegradedState = "serves alone" | "paused" | "waits for its peer";

const COUNTER_VALUES = 2 ** 16;

/**
 * Counts how often a service changed hosts, by the answers of the hosts themselves. An answer to a request
 * that is older than the last change was merely late. Two hosts that serve at once change all the time.
 */
export function countHostChanges(answers: readonly Answer[]): number {
  const firsts: Answer[] = [];
  for (const answer of answers.toSorted((a, b) => a.at - b.at)) {
    const first = firsts.at(-1);
    const isLate = firsts.length > 1 && answer.sentAt <= (first?.at ?? 0);
    if (answer.source !== first?.source && !isLate) firsts.push(answer);
  }
  return Math.max(0, firsts.length - 1);
}

/**
 * Describes each time that the guest's counter did not advance, because its disk had lost a write.
 * The numbers tell how many writes that were, and the times tell which fault lies between them.
 */
export function listSetbacks(answers: readonly Answer[]): string[] {
  return answers.flatMap((answer, at) => {
    const before = answers[at - 1];
    if (before === undefined) return [];

    const step = ((answer.written ?? 0) - (before.written ?? 0) + COUNTER_VALUES) % COUNTER_VALUES;
    if (step > 0 && step <= COUNTER_VALUES / 2) return [];
    return [`the guest counted ${describeCount(before)}, and then ${describeCount(answer)}`];
  });
}

function describeCount({ written, source, at }: Answer): string {
  return `${written} on ${source} at ${new Date(at).toISOString().slice(11, 23)}`;
}

/** Returns what is untrue in the output of `pentad status`. `peer` is the other node. */
export function listUntruths(screen: string, state: DegradedState, peer: string): string[] {
  const [headline = ""] = screen.split("\n");
  const saysRunning = /members running|^\s*(?:group|systemd|vm|ocf):\S+\s+started\b/m;
  const untruths = {
    "it calls the services protected": /survives? the loss of any one host/.test(headline),
    "it announces a takeover": /takeover within/.test(screen),
    "it calls a silent service running": state !== "serves alone" && saysRunning.test(screen),
    "it calls no service running": state === "serves alone" && !saysRunning.test(screen),
    "it calls a working service blocked": state === "serves alone" &&
      /writes are blocked|^\S+:\S+\s+(?:paused|blocked)\b/m.test(screen),
    "its first line lacks the missing host or the command": state === "waits for its peer" &&
      !(headline.includes(peer) && headline.includes("pentad ")),
  };
  return Object.entries(untruths).filter(([, applies]) => applies).map(([what]) => what);
}
