/** What a client can ask this node to do with a volume; `volumes/routes.ts` explains each. @module */

export type VolumeCall =
  | {
    readonly verb: "activate";
    readonly snapshot?: string;
    readonly incoming?: boolean;
    readonly arriving?: readonly number[];
  }
  | { readonly verb: "deactivate"; readonly snapshot?: string }
  | { readonly verb: "migration"; readonly phase: "sending" | "sent" }
  | { readonly verb: "resize"; readonly size_bytes: number }
  | { readonly verb: "snapshot"; readonly snapshot: string; readonly local?: boolean }
  | { readonly verb: "rollback"; readonly snapshot: string; readonly dry_run?: boolean }
  | { readonly verb: "delete-snapshot"; readonly snapshot: string }
  | { readonly verb: "prepare-clone" }
  | { readonly verb: "delete" };
