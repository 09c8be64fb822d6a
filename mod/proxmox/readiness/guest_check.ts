/** What the checks of one guest share. @module */
import type { Inspection } from "../../ha/readiness/inspection.ts";
import type { PveSettings } from "./pve_settings.ts";

/** What a guest's node has last reported about its copy on this node. */
export interface Replica {
  /** The storages that have been copied; empty if no run has succeeded. */
  readonly storages: readonly string[];
  readonly isFailing: boolean;
  /** True if it was too old for a takeover, should its job be disabled or failing. */
  readonly isOld: boolean;
}

/** One pass over a guest's needs. A guest is judged again when a result of these functions changes. */
export interface GuestCheck extends Inspection {
  readonly vmid: number;
  /** The node whose directory has the definition. */
  readonly owner: string;
  /** The disks of its volumes on pentad's storages, by `STORAGE:LABEL`. */
  readonly volumes: Readonly<Record<string, string>>;
  readonly settings: PveSettings;
  /** Whether pvestatd finds a storage working on this node; null if that is not known. */
  isActive(storage: string): boolean | null;
  /** True if the cluster has a `pentad disk` of this name. */
  hasDisk(name: string): boolean;
  /** Null if the owner has not reported. */
  replica(): Replica | null;
}
