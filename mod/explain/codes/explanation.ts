/** The format of the explanations in this directory. @module */

/**
 * What a code means, what usually causes it, and what to do. Error codes need no `fix` here,
 * because `PROBLEMS` already has a remedy for each.
 */
export type Explanation = readonly [means: string, causes: string, fix?: string];

/** Explanations, keyed by code. */
export type Explanations = Readonly<Record<string, Explanation>>;

/** The advice for events that are part of normal operation. */
export const NORMAL = "nothing: this is normal operation";
