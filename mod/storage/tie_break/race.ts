/**
 * The race for the witness vote across all witness disks. All nodes claim the disks in the same
 * order and stop at the first one that they lose, so two racing nodes never end up with some disks
 * each. If each node can reach a majority of the disks, the first disk that both can reach decides
 * the race.
 *
 * With several witness disks, the winner then reads the register from a majority of them, to which
 * no other node can write any more, and picks a ballot (a number that orders writes) higher than
 * any that it has read. It writes everything after that under this ballot. So a write that a
 * previous holder left incomplete is either adopted, because the next write is based on it, or
 * superseded for good.
 *
 * @module
 */
import type { ReservationState } from "../../host/ports.ts";
import type { WitnessRegister } from "../../streams.ts";
import { claim } from "./arbiter.ts";
import type { StorageContext } from "../context.ts";
import type { Ballot } from "../layout/layout.ts";
import type { Panel } from "./witness_disks.ts";
import { on, type Procedure } from "../procedure.ts";
import { newest, readSeat, type Seat, type SeatRegister } from "./register.ts";

/** A witness disk that this node has claimed successfully in a tie-break. */
export interface Won {
  readonly seat: Seat;
  readonly state: ReservationState;
}

/** The result of a race for the witness vote. */
export type RaceEnd =
  | {
    readonly end: "held";
    readonly won: readonly Won[];
    readonly register: WitnessRegister | null;
    /**
     * The ballot that orders this node's further writes to the witness register across disks; null
     * if a single disk carries the vote.
     */
    readonly ballot: Ballot | null;
    readonly ejected: boolean;
  }
  /** Another node was first to claim the witness disk `seat`. */
  | { readonly end: "ejected"; readonly seat: Seat; readonly state: ReservationState }
  | { readonly end: "failed"; readonly why: string };

/**
 * Claims the witness vote. `seats` are the witness disks that answer, in claim order. `epochs`
 * returns the epoch for a new ballot: a number that is higher than its argument, and that this
 * daemon has not used before. `wanted` returns false once the other node is heard from again.
 */
export function* race(
  context: StorageContext,
  { panel, seats, epochs, wanted }: {
    readonly panel: Panel;
    readonly seats: readonly Seat[];
    readonly epochs: (above: number) => number;
    readonly wanted: () => boolean;
  },
): Procedure<RaceEnd> {
  const { needed, order } = panel;
  if (seats.length < needed) return failed(shortText(seats.length, panel));
  const early = yield* readAll(seats);
  const first = newest(early);
  if (first !== null && !first.register.set.includes(context.self)) {
    const names = first.register.set.map((id) => context.name(id)).join(", ");
    return failed(
      `the witness register says that ${names === "" ? "no node" : `only ${names}`} may commit`,
    );
  }
  const won: Won[] = [];
  let ejected = false;
  let missed = 0;
  for (const seat of seats) {
    const end = yield* on(seat.index, claim(context, { ...seat, wanted }));
    if (end.end === "ejected") return { ...end, seat };
    if (end.end === "held") {
      won.push({ seat, state: end.state });
      ejected ||= end.ejected;
      continue;
    }
    missed += 1;
    // The remaining disks cannot make a majority, so stop instead of preempting a node needlessly.
    if (seats.length - missed < needed) return end;
  }
  const read = yield* readAll(won.map(({ seat }) => seat));
  const known = newest(read);
  if (order.length === 1) {
    return { end: "held", won, register: known?.register ?? null, ballot: null, ejected };
  }
  const sound = read.filter(({ found }) => found.found === "ok");
  if (known === null || sound.length < needed) {
    return failed(`only ${sound.length} of ${order.length} witness disks have a valid register`);
  }
  if (!known.register.set.includes(context.self)) {
    return failed("the witness register excludes this node");
  }
  const epoch = epochs(Math.max(known.ballot.epoch, first?.ballot.epoch ?? 0));
  const ballot = { epoch, key: won[0]?.seat.key ?? "" };
  return { end: "held", won, register: known.register, ballot, ejected };
}

function* readAll(seats: readonly Seat[]): Procedure<SeatRegister[]> {
  const read: SeatRegister[] = [];
  for (const seat of seats) read.push(yield* readSeat(seat));
  return read;
}

/** Returns a message fragment saying that too few witness disks respond to form a majority. */
export function shortText(count: number, { order, needed }: Panel): string {
  return `${count} of ${order.length} witness disks are responding, but ${needed} are needed`;
}

function failed(why: string): { readonly end: "failed"; readonly why: string } {
  return { end: "failed", why };
}
