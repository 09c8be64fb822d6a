/** Requests that the replicated database driver sends to the daemon, and the replies. @module */

/**
 * What the driver asks the daemon. `claim`: may this node's instance become the writer?
 * `begin`: it was promoted; record that, and let it confirm transactions. `hand-over`: send all its
 * transactions to the followers, then make it a follower. `find`: is it currently the writer?
 * `flush`: a hand-over is coming; do its slow parts while the instance still writes. `configure`,
 * which a restart or reload asks: store or install the shared configuration now.
 */
export const DATABASE_EVENTS = [
  "claim",
  "begin",
  "hand-over",
  "find",
  "flush",
  "configure",
] as const;
export type DatabaseEvent = typeof DATABASE_EVENTS[number];

/** Asks whether the instance is still the writer. The answer does not wait for other requests. */
export const DATABASE_MONITOR = "monitor";

/** The exit statuses with which the daemon replies to the database driver's requests. */
export const DATABASE_ANSWERS = { yes: 0, no: 6, failed: 1, noInstance: 5, silent: 4 } as const;
