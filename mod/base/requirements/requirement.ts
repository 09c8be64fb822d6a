/** What a running service is seen to depend on. Pure. @module */

/** Something about a service that its owner should know. */
export interface Finding {
  /** Names the finding for as long as it lasts, such as `unlogged:shop.staging`. */
  readonly key: string;
  /** A clause without a full stop. */
  readonly what: string;
  /** An imperative without a full stop. */
  readonly remedy: string;
}

/** `usedBy` is a noun phrase, such as "the extension vector". */
export type Requirement =
  /** A file or directory that the standby needs too. */
  | { readonly kind: "file"; readonly path: string; readonly usedBy: string }
  | { readonly kind: "locale"; readonly name: string; readonly usedBy: string }
  /** The package of the server's program, in the version that the next start would run. */
  | { readonly kind: "package"; readonly name: string; readonly version: string }
  /** State that a move would lose. The service is not protected, unless its owner waives this. */
  | Finding & { readonly kind: "unreplicated" }
  /** Worth a warning, but no danger to a takeover. */
  | Finding & { readonly kind: "advice" };
