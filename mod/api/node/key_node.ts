/** The types that the API uses to ask a running node to renew the cluster key. @module */

/**
 * A request for the next stage of a key renewal. `start` begins a renewal if none is in progress,
 * `go-on` continues the renewal, and `cancel` withdraws the new key as long as no node uses it.
 */
export interface RenewKeyRequest {
  readonly how: "start" | "go-on" | "cancel";
}

/** The progress of the key renewal. */
export interface RenewKeyAnswer {
  /** The current stage; `done` means that no renewal is in progress. */
  readonly stage: "offer" | "use" | "done";
  /** Identifies the key that is offered or in use, without revealing the key. */
  readonly id: string;
  /** Names of the members that have not yet confirmed the current stage of the key renewal. */
  readonly waiting: readonly string[];
}
