/**
 * Sends a command until it has a result, and decides what is retried and how often. Pure: the
 * caller provides the functions that send and wait.
 *
 * A unit attention means that the command was *not* executed (SAM-5, "Unit attention conditions").
 * The target reports each condition once to each nexus, so the same command is sent again. There is
 * one exception: a registration is not retried if the target reports that registrations were
 * removed. A node that was preempted must not register again without noticing, so the caller must
 * read the registrations first.
 *
 * A command that was lost in transit may have been executed, so it is never retried here.
 *
 * @module
 */
import type { ScsiCommand } from "./command.ts";
import { type Completion, type Outcome, outcomeOf } from "./outcome.ts";
import { isSense, type Sense, SENSE_KEY, tellsOfEjection } from "./sense.ts";

/** Maximum number of unit attentions for one command; a target queues only a few. */
export const ATTENTIONS_MAX = 8;
/** Delays between retries while the target is busy, 1.55 s in total. */
export const BUSY_PAUSES_MS: readonly number[] = [50, 100, 200, 400, 800];

/** What {@link execute} needs from its caller. */
export interface Sender {
  /** Sends the command once. If it cannot be sent, returns `lost` with the reason. */
  send(command: ScsiCommand): Completion | Extract<Outcome, { end: "lost" }>;
  pause(ms: number): void;
}

/** The outcome of a command, and the unit attentions that preceded it. */
export interface Executed {
  readonly outcome: Outcome;
  readonly attentions: readonly Sense[];
}

/**
 * Sends `command` until it has an outcome. Gives up after more than {@link ATTENTIONS_MAX} unit
 * attentions, or after the last of {@link BUSY_PAUSES_MS}.
 */
export function execute(
  sender: Sender,
  command: ScsiCommand,
  { registers = false }: { readonly registers?: boolean } = {},
): Executed {
  const attentions: Sense[] = [];
  const pauses = [...BUSY_PAUSES_MS];
  for (;;) {
    const sent = sender.send(command);
    const outcome = "end" in sent ? sent : outcomeOf(sent);
    const attention = attentionOf(outcome);
    if (attention !== null) {
      attentions.push(attention);
      if (registers && tellsOfEjection(attention)) return { outcome, attentions };
      if (attentions.length <= ATTENTIONS_MAX) continue;
      return { outcome, attentions };
    }
    const wait = isPassing(outcome) ? pauses.shift() : undefined;
    if (wait === undefined) return { outcome, attentions };
    sender.pause(wait);
  }
}

function attentionOf(outcome: Outcome): Sense | null {
  return outcome.end === "sense" && outcome.sense.key === SENSE_KEY.unitAttention
    ? outcome.sense
    : null;
}

/**
 * True if the command was not executed but may soon succeed: the target is busy, becoming ready, or
 * changing its access state.
 */
function isPassing(outcome: Outcome): boolean {
  if (outcome.end === "busy") return true;
  if (outcome.end !== "sense") return false;
  return isSense(outcome.sense, SENSE_KEY.notReady, 0x04, 0x01) ||
    isSense(outcome.sense, SENSE_KEY.notReady, 0x04, 0x0a);
}
