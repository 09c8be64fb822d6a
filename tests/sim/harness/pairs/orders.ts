/** Enumerates every order in which the parts of a pair can be lost and return. Pure. @module */
import { LINKS, type PairToggle, PairTopology, PARTS, ROLES } from "./topology.ts";

/** The number of losses and returns in the longest orders. */
export const ORDER_LENGTH = 4;

/** Each step lists the parts that change at the same moment. */
type Steps = readonly (readonly PairToggle[])[];

export interface PairOrder {
  readonly hasWitness: boolean;
  readonly steps: Steps;
}

/** Lists all orders, of every length up to {@link ORDER_LENGTH}. */
export function listOrders(): PairOrder[] {
  const withWitness = [...listWords(PARTS, ORDER_LENGTH), ...listSimultaneous()];
  const without = listWords([...ROLES, "link"], ORDER_LENGTH);
  return [
    ...withWitness.map((steps) => ({ hasWitness: true, steps })),
    ...without.map((steps) => ({ hasWitness: false, steps })),
  ];
}

/**
 * Returns the runs that cover all of these orders. Every state of a run is checked, so it also covers
 * the orders with which it begins, and those that differ from it only in steps that nobody can notice.
 */
export function coverOrders(orders: readonly PairOrder[]): PairOrder[] {
  const byHistory = new Map(orders.map((order) => [historyOf(order), order]));
  const beginnings = new Set(byHistory.keys().map((key) => key.slice(0, key.lastIndexOf(" "))));
  return [...byHistory].filter(([key]) => !beginnings.has(key)).map(([, order]) => order);
}

/** Names the states that the hosts and the witness can tell apart, one after the other. */
export function historyOf({ hasWitness, steps }: PairOrder): string {
  let state = new PairTopology(hasWitness);
  const keys = [state.key];
  for (const step of steps) {
    state = state.toggle(...step);
    if (state.key !== keys.at(-1)) keys.push(state.key);
  }
  return keys.join(" ");
}

function listWords(names: readonly PairToggle[], length: number): Steps[] {
  if (length === 0) return [];
  const rests = [[], ...listWords(names, length - 1)];
  return names.flatMap((name) => rests.map((rest) => [[name], ...rest]));
}

/** Lists the losses of any two parts at once, of the switch and of the site's power. */
function listSimultaneous(): Steps[] {
  const twos = PARTS.flatMap((one, at) => PARTS.slice(at + 1).map((other) => [one, other]));
  const earlier: Steps[] = [[], ...listWords(PARTS, 1)];
  const outages = (name: PairToggle, parts: readonly PairToggle[]): Steps[] => [
    ...listWords(parts, ORDER_LENGTH - 1).map((returns) => [[name], ...returns]),
    ...earlier.flatMap((before) => [name, ...parts].map((back) => [...before, [name], [back]])),
  ];
  return [
    ...twos.flatMap((both) => both.map((back) => [both, [back]])),
    ...outages("switch", LINKS),
    ...outages("site", [...ROLES, "witness"]),
  ];
}
