/** Chooses the steps of a run. Pure. @module */
import { Prng } from "../../mod/base/prng.ts";
import type { Action } from "./actions/action.ts";
import { ACTIONS } from "./actions/all.ts";
import { type FaultName, FAULTS } from "./faults.ts";
import { type Service, SERVICES } from "./services.ts";

export type Step =
  | { readonly kind: "action"; readonly action: Action }
  | { readonly kind: "fault"; readonly fault: FaultName; readonly service: Service | null }
  | { readonly kind: "protect" };

const FAULT_NAMES = Object.keys(FAULTS) as FaultName[];
const TAKEOVERS = FAULT_NAMES.filter((name) => "isTakeover" in FAULTS[name]);
const STEPS_PER_FAULT = 6;
const STEPS_PER_EARLY_ACTION = 10;

function shuffle<T>(items: readonly T[], random: Prng): T[] {
  return items.map((item) => ({ item, rank: random.u32() }))
    .sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}

/**
 * Draws `count` steps besides `protect`, or fewer if the actions run out: none comes twice. Every
 * other fault is a takeover, and so is the last step.
 */
export function drawPlan(seed: number, count: number, services: readonly Service[]): Step[] {
  const random = new Prng(seed);
  const deck = shuffle(ACTIONS.filter(({ service }) => services.includes(service)), random);
  const total = Math.min(count, Math.ceil(deck.length * STEPS_PER_FAULT / (STEPS_PER_FAULT - 1)));
  const early = deck.filter(({ isEarly }) => isEarly).slice(0, total / STEPS_PER_EARLY_ACTION);
  const late = deck.filter((action) => !early.includes(action));
  const others = FAULT_NAMES.filter((name) => !TAKEOVERS.includes(name));
  const faults = [shuffle(TAKEOVERS, random), shuffle(others, random)];
  const steps: Step[] = early.map((action) => ({ kind: "action", action }));
  steps.push({ kind: "protect" });
  for (let left = total - early.length - 1; left >= 0; left--) {
    if (left % STEPS_PER_FAULT === 0) {
      const pile = faults[left / STEPS_PER_FAULT % 2] ?? [];
      const fault = pile.shift() ?? "move";
      pile.push(fault);
      steps.push({ kind: "fault", fault, service: random.pick(services) ?? null });
    } else {
      const action = late.shift();
      if (action !== undefined) steps.push({ kind: "action", action });
    }
  }
  return steps;
}

/**
 * Returns rounds, each of lanes that run side by side. Between two faults, each service has a lane
 * for its actions, because most of an action's time is spent waiting.
 */
export function splitIntoRounds(steps: readonly Step[]): Step[][][] {
  const rounds: Step[][] = [];
  for (const step of steps) {
    const last = rounds.at(-1);
    if (step.kind === "action" && last?.[0]?.kind === "action") last.push(step);
    else rounds.push([step]);
  }
  return rounds.map((round) => [
    ...Map.groupBy(round, (step) => step.kind === "action" && step.action.service).values(),
  ]);
}

export function formatStep(step: Step): string {
  if (step.kind === "action") return step.action.name;
  if (step.kind === "protect") return "protect";
  return step.service === null ? step.fault : `${step.fault}@${step.service}`;
}

/** Reads what {@link formatStep} wrote. Adds `protect` and a last move if they are missing. */
export function parsePlan(names: readonly string[]): Step[] {
  const steps = names.map((name): Step => {
    if (name === "protect") return { kind: "protect" };
    const action = ACTIONS.find((each) => each.name === name);
    if (action !== undefined) return { kind: "action", action };
    const [first, second] = name.split("@");
    const fault = FAULT_NAMES.find((each) => each === first);
    const service = second === undefined ? null : SERVICES.find((each) => each === second);
    if (fault === undefined || service === undefined) throw new Error(`There is no step "${name}"`);
    return { kind: "fault", fault, service };
  });
  if (!names.includes("protect")) steps.unshift({ kind: "protect" });
  if (steps.at(-1)?.kind !== "fault") steps.push({ kind: "fault", fault: "move", service: null });
  return steps;
}
