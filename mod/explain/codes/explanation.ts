/** The format of the explanations in this directory. @module */

/**
 * What a code means, what usually causes it, and what to do. An error needs no `fix` here: the
 * registry of errors has its remedy.
 */
export type Explanation = readonly [means: string, causes: string, fix?: string];

/** The explanations of several codes. */
export type Explanations = Readonly<Record<string, Explanation>>;

/** What to do about events of normal operation. */
export const NORMAL = "nothing: this is normal operation";
