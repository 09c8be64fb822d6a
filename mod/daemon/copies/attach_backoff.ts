/**
 * Spaces the attempts to attach a copy that DRBD keeps detaching. Its device may recover, as a thin
 * pool does that gets room. But while a dying one is attached, the service's writes wait for it. Pure.
 *
 * @module
 */

const FIRST_MS = 10_000;
const LONGEST_MS = 600_000;
/** A copy that stays attached for this long has recovered. */
const RECOVERED_MS = 3_600_000;

export class AttachBackoff {
  readonly #latest = new Map<string, { readonly at: number; readonly waitMs: number }>();

  isDue(name: string, now: number): boolean {
    const latest = this.#latest.get(name);
    return latest === undefined || now >= latest.at + latest.waitMs;
  }

  noteAttachment(name: string, now: number): void {
    const latest = this.#latest.get(name);
    const isRelapse = latest !== undefined && now < latest.at + RECOVERED_MS;
    const waitMs = isRelapse ? Math.min(2 * latest.waitMs, LONGEST_MS) : FIRST_MS;
    this.#latest.set(name, { at: now, waitMs });
  }

  forget(name: string): void {
    this.#latest.delete(name);
  }
}
