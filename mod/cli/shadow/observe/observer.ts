/** The interface through which `pentad shadow` observes another cluster manager. @module */

/**
 * The state of a node. `online`: it can run services. `idle`: it is up but cannot run services,
 * because it is in standby or its cluster manager has stopped. `off`: it was shut down cleanly.
 * `lost`: it failed, or no node hears from it.
 */
export type NodeState = "online" | "idle" | "off" | "lost";

/** The result of one poll. */
export interface Sight {
  /** The nodes about which this observer knows anything. */
  readonly nodes: Readonly<Record<string, NodeState>>;
  /** Where each service runs, by its name in the other cluster manager's configuration. */
  readonly services: Readonly<Record<string, readonly string[]>>;
  /** True unless the observer's node is cut off from the majority. */
  readonly isQuorate: boolean;
}

/** Watches another cluster manager without changing anything. */
export interface Observer {
  /**
   * True if the observer has to run external programs. In that case the process keeps the
   * permission to do so when it drops its other permissions.
   */
  readonly needsPrograms: boolean;
  /** Polls the watched cluster manager once. Throws if it does not answer. */
  look(): Promise<Sight>;
}
