/**
 * Tracks the latest incident (a group of related problem events), so that `pentad status` can name
 * it without reading a file.
 *
 * @module
 */
import { incidentsIn, isTelling, summaryOf } from "../../explain/mod.ts";
import type { IncidentStatus } from "../../node/view.ts";
import { pastEventOf, type Told } from "./recorded_event.ts";

/** Maximum number of events that are kept for the incident. */
const EVENTS_MAX = 256;

/** The newest incident since this daemon started. */
export class NewestIncident {
  #events: { readonly told: Told; readonly seq: number; readonly ms: number }[] = [];
  #seq = 0;
  #isCurrent = true;
  #status: IncidentStatus | null = null;

  /**
   * Stores an important event. Events are grouped into incidents only on request, to keep this call
   * cheap.
   */
  note(told: Told, ms = Date.now()): void {
    if (!isTelling(told.code)) return;
    this.#events.push({ told, seq: ++this.#seq, ms });
    if (this.#events.length > 2 * EVENTS_MAX) this.#events = this.#events.slice(-EVENTS_MAX);
    this.#isCurrent = false;
  }

  /** The latest incident; null if there has been none. */
  get status(): IncidentStatus | null {
    if (this.#isCurrent) return this.#status;
    this.#isCurrent = true;
    const newest = incidentsIn(this.#events.map(({ told, ...at }) => pastEventOf(told, at))).at(-1);
    if (newest === undefined) return this.#status;
    const [first, last] = [newest.events[0], newest.events.at(-1)];
    const { because, moved } = summaryOf(newest);
    return this.#status = { from: first?.at ?? "", to: last?.at ?? "", because, moved };
  }
}
