/** What `protect` has found out, from which its tasks follow. Pure. @module */

export interface ProtectRequest {
  /** A unit, or the absolute path of a file. */
  readonly service: string;
  readonly name?: string | undefined;
  readonly data: readonly string[];
  readonly config: readonly string[];
  readonly address?: string | undefined;
  readonly size?: string | undefined;
  /** The volume group or directory in which each host creates the disk. */
  readonly place?: string | undefined;
  readonly standby?: string | undefined;
}

/** A directory that goes onto the replicated disk. */
export interface Directory {
  readonly path: string;
  /**
   * The disk's copy is mounted at the original path. Data is renamed first; configuration stays in
   * place, where the package manager of the standby expects it.
   */
  readonly role: "data" | "configuration";
  /** True if the owners of its files are not this host's users, as in a container's volume. */
  readonly hasForeignOwners?: true;
  /** True if the recipe creates it before the first copy. */
  readonly mayBeMissing?: true;
}

export interface Service<Details = unknown> {
  /** Of the group, the disk and the record. */
  readonly name: string;
  /** The resource or group that stands for the service. */
  readonly resource: string;
  /** The units that must not start at boot; the first one is the service itself. */
  readonly units: readonly string[];
  /** The standby needs the same versions of these. */
  readonly packages: readonly string[];
  /** The standby needs the same IDs for these, and for the owners of the directories' files. */
  readonly users: readonly string[];
  readonly directories: readonly Directory[];
  /** Room on the disk for what the recipe itself stores there. */
  readonly extraBytes?: number;
  readonly extraFiles?: number;
  readonly extraBusyBytes?: number;
  /** Lines of the plan about what the preflight has found. */
  readonly notes?: readonly string[];
  readonly details: Details;
}

export interface UnitFacts {
  readonly name: string;
  readonly isEnabled: boolean;
  readonly isActive: boolean;
}

/** A host as it was before anything changed. */
export interface HostFacts {
  /** Those of the service's units that are installed. */
  readonly units: readonly UnitFacts[];
  /** Those of the service's directories that exist; on the standby, only if they are not empty. */
  readonly directories: readonly string[];
  /** The file or logical volume that the host will create for the disk; null if none. */
  readonly volume: string | null;
}

export interface DiskPlan {
  readonly size: number;
  /** What the directories held when they were inspected. */
  readonly bytes: number;
  readonly files: number;
  /** The size of the files that the service keeps changing, which are copied in the pause. */
  readonly busyBytes?: number;
}

export interface Plan<Details = unknown> {
  readonly recipe: string;
  readonly request: ProtectRequest;
  readonly service: Service<Details>;
  readonly address: string | null;
  /** The node that runs the service. */
  readonly source: string;
  readonly standby: string;
  /** Every member, once it has been inspected. */
  readonly hosts: Readonly<Record<string, HostFacts>>;
  /** Null if the service has no directories. */
  readonly disk: DiskPlan | null;
  /** For `unprotect`: the resources that were meant to run when it began. */
  readonly started?: readonly string[];
}

/** Where the original of a directory with data is kept. */
export function originalOf(path: string): string {
  return `${path}.before-pentad`;
}
