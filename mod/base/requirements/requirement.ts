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

/** `group` is the name of the primary one. Version 0.3.0 records none of these. */
type UserDetails = Readonly<Partial<Record<"group" | "home" | "shell", string>>>;

/** `usedBy` is a noun phrase, such as "the extension vector". */
export type Requirement =
  /** A file or directory that the standby needs too. With a `digest`, it must be equal there. */
  | {
    readonly kind: "file";
    readonly path: string;
    readonly usedBy: string;
    readonly digest?: string;
    readonly owner?: string;
  }
  | { readonly kind: "locale"; readonly name: string; readonly usedBy: string }
  /** A package, in the version that the next start would run. If that is empty, any will do. */
  | { readonly kind: "package"; readonly name: string; readonly version: string }
  /** A file or tree that must be equal. `home` is the directory with which it could move instead, if any. */
  | {
    readonly kind: "content";
    readonly path: string;
    readonly home: string;
    readonly digest: string;
    /** Such as `root:adm`. Present only if another host can fetch the file. */
    readonly owner?: string;
  }
  /** A user or a group. An empty `id` may differ. `groups` is a list with commas. */
  | { readonly kind: "account" }
    & Readonly<Record<"type" | "name" | "id" | "groups", string>>
    & UserDetails
  | { readonly kind: "password"; readonly name: string; readonly digest: string }
  /** `dropIns` has the names of the files, with spaces between them. */
  | { readonly kind: "unit"; readonly name: string; readonly dropIns: string }
  /** A symbolic link on the way to something that the service uses. */
  | { readonly kind: "link"; readonly path: string; readonly target: string }
  /** A file server's directory. */
  | { readonly kind: "mount"; readonly path: string; readonly source: string }
  /** Must be free on the standby. The name is such as `tcp/*:80`. */
  | { readonly kind: "port"; readonly name: string }
  /** A value of the host's. `type` is `zone`, `hosts`, `sysctl`, `firewall`, `mode` or `log`. */
  | { readonly kind: "setting" } & Readonly<Record<"type" | "name" | "value", string>>
  /** Many requirements of the kind `name`, which the inspector has compressed. */
  | { readonly kind: "bundle"; readonly name: string; readonly data: string }
  /** A limit of what is known, which calls for nothing. */
  | Finding & { readonly kind: "note" }
  /** State that a move would lose. The service is not protected, unless its owner waives this. */
  | Finding & { readonly kind: "unreplicated" }
  /** Something that could not be looked at. The verdict is unknown, unless its owner waives this. */
  | Finding & { readonly kind: "doubt" }
  /** Worth a warning, but no danger to a takeover. */
  | Finding & { readonly kind: "advice" };
