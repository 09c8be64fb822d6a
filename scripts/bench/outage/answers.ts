/** What the answers that a client has got say about an outage. @module */

/** The source of the answers that came through the floating address. */
export const THROUGH_ADDRESS = "address";
/** Two answers of a host that are at most this far apart show that it served in between. */
const UNBROKEN_MS = 250;

/** A successful request. Times are in milliseconds since 1970. */
export interface Answer {
  /** The name of the host that was asked directly, or {@link THROUGH_ADDRESS}. */
  readonly source: string;
  readonly sentAt: number;
  readonly at: number;
  /** The number that the service has confirmed. */
  readonly written?: number;
  /** The number that a guest found on its disk when it booted. */
  readonly found?: number;
}

/** The answers that a user would get: through the address if there is one, or from any host. */
export function usersAnswers(answers: readonly Answer[], hasAddress: boolean): readonly Answer[] {
  return answers.filter(({ source }) => (source === THROUGH_ADDRESS) === hasAddress);
}

/** The longest time between two consecutive answers, of which the second came after `since`. */
export function longestGap(answers: readonly Answer[], since: number): number {
  const times = answers.map(({ at }) => at).sort((a, b) => a - b);
  return times.reduce(
    (longest, at, index) => at > since ? Math.max(longest, at - (times[index - 1] ?? at)) : longest,
    0,
  );
}

/** The number of moments at which a host answered while another one was serving. */
export function doubleAnswers(answers: readonly Answer[]): number {
  const direct = usersAnswers(answers, false).toSorted((a, b) => a.at - b.at);
  const moments = new Set<number>();
  for (const [host, own] of Map.groupBy(direct, ({ source }) => source)) {
    const spans = own.map(({ at }, index) => ({ from: own[index - 1]?.at ?? at, to: at }))
      .map(({ from, to }) => ({ from: to - from > UNBROKEN_MS ? to : from, to }));
    for (const { source, at } of direct) {
      if (source !== host && spans.some(({ from, to }) => from <= at && at <= to)) moments.add(at);
    }
  }
  return moments.size;
}

/** The number of confirmed writes that are not among the `stored` ones. */
export function lostWrites(answers: readonly Answer[], stored: ReadonlySet<number>): number {
  return answers.filter(({ written }) => written !== undefined && !stored.has(written)).length;
}
