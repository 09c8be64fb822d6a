/** Hands the standing record (`standing_record.ts`) to the keeper. @module */
import { type ResourceId, resourceId, STANDING_PREFIX } from "../../base/id.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import type { ProcessPort, Undo } from "../../host/ports.ts";
import type { HaEffect } from "../events.ts";

/** The note of a record without guests. An empty note is that of a record that cannot be read. */
const NO_GUESTS = "none";

export class StandingDriver {
  readonly #processes: ProcessPort;
  readonly #killStep: (guests: readonly ResourceId[]) => Undo;
  /** The records of earlier daemons. */
  #inherited: readonly ResourceId[] | null = null;

  constructor(processes: ProcessPort, killStep: (guests: readonly ResourceId[]) => Undo) {
    this.#processes = processes;
    this.#killStep = killStep;
  }

  /** Separates the standing records from the resources that were found on this host. */
  inherit(found: readonly ResourceId[]) {
    this.#inherited ??= found.filter((id) => id.startsWith(STANDING_PREFIX));
    const lists = this.#inherited.some((id) =>
      (this.#processes.note(id) ?? NO_GUESTS) !== NO_GUESTS
    );
    const running = found.filter((id) => !id.startsWith(STANDING_PREFIX));
    return { running, standing: lists ? "inherited" : "empty" } as const;
  }

  /**
   * Each daemon makes a record of its own, because the keeper may be about to use up the previous
   * one. It accepts a new record only while no kill is under way.
   */
  record(
    { boot, guests }: Extract<HaEffect, { readonly kind: "record-guests" }>,
    done: (failure: string | null) => void,
  ): void {
    const processes = this.#processes;
    const id = resourceId(`${STANDING_PREFIX}${boot}`);
    const note = guests.join(" ") || NO_GUESTS;
    const before = processes.note(id);
    if (before === note) return done(null);
    const held = { id, note, undo: guests.length === 0 ? [] : [this.#killStep(guests)] };
    if (before === null) {
      return processes.hold(held, (refused) => {
        if (refused === null) this.#replaceInherited(id);
        done(refused);
      });
    }
    try {
      processes.amend(held);
    } catch (error) {
      return done(messageOf(error));
    }
    done(processes.note(id) === note ? null : "Everything is being killed");
  }

  #replaceInherited(own: ResourceId): void {
    this.#processes.made(own);
    for (const id of this.#inherited ?? []) this.#processes.free(id);
    this.#inherited = [];
  }
}
