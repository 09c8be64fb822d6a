/** What a daemon and the console's process tell each other through their pipes. @module */

/** The one line of JSON on the process's standard input, where no other user can read it. */
export interface Launch {
  /** The content of `priv/console.json`, in hex. */
  readonly settings: string;
  /** The key that signs sessions, in hex. */
  readonly key: string;
  /** The address at which the node listens for the other members. */
  readonly peer: string;
}

/** The line that the process prints once it listens. */
export const READY = "listening";
