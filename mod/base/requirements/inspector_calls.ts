/** What a daemon asks its inspector, the process in `host/linux/footprint/`. Pure. @module */
import type { Shortfall } from "./compare.ts";
import type { ServerSocket } from "./ports.ts";
import type { HostFinding, Observed } from "./record.ts";
import type { Finding, Requirement } from "./requirement.ts";
import type { JobOwner } from "../jobs/findings.ts";

export interface MovingDirectory {
  readonly path: string;
  readonly role: "data" | "configuration";
  readonly hasForeignOwners?: true;
}

/** What is known about a service without looking at it. */
export interface Outline {
  readonly name: string;
  /** The units that are observed; none for a recipe that knows what its service needs. */
  readonly units: readonly string[];
  /** Further units that move with it. */
  readonly partners: readonly string[];
  readonly directories: readonly MovingDirectory[];
  /** The directories of the other protected services, each with the name of its service. */
  readonly foreign: Readonly<Record<string, string>>;
  /** The same for their units. */
  readonly foreignUnits: Readonly<Record<string, string>>;
  /** Where its disk is mounted; null if it has none. */
  readonly root: string | null;
  readonly address: string | null;
  /** What its recipe names. The inspector fills in the versions, IDs and digests. */
  readonly needs: readonly Requirement[];
  readonly waived: readonly string[];
  /** What the last inspection has recorded, for its ports. */
  readonly recorded?: readonly Requirement[];
}

/** What pentad itself sets on each host that could run a service. */
export interface StandbySettings {
  readonly name: string;
  /** These must not start at boot. */
  readonly units: readonly string[];
  /** The mount points of its data. */
  readonly directories: readonly string[];
  /** The mount points of its data and of its configuration. */
  readonly mountPoints: readonly string[];
  /** The text of each, by its path. */
  readonly dropIns: Readonly<Record<string, string>>;
  readonly packages: readonly string[];
  readonly address: string | null;
}

export interface DiskUsage {
  readonly size_bytes: number;
  readonly free_bytes: number;
  readonly inodes: number;
  readonly free_inodes: number;
}

export interface Survey {
  readonly requirements: readonly Requirement[];
  readonly observed: Observed;
  /** The directories that `protect` takes in without being told. */
  readonly candidates: readonly MovingDirectory[];
  /** The units that lose nothing by a mount namespace of their own. */
  readonly isolable: readonly string[];
  readonly disk: DiskUsage | null;
}

/** One look at the sockets of a running service, and at whether it works on them. */
export interface Traffic {
  readonly sockets: readonly ServerSocket[];
  /** Changes whenever one of its units starts. */
  readonly run: string;
  /** The units that are not active. */
  readonly down: readonly string[];
  /** Changes whenever one of its threads runs; null if the kernel does not tell. */
  readonly cpuTime: string | null;
  /** While a queue is not empty: the processes that a signal has stopped. */
  readonly stopped: readonly number[];
  /** True if it waits for a disk or a debugger, or has been suspended. No restart helps then. */
  readonly isHeldUp: boolean;
  /** The other machines that are connected to another address than the service's. */
  readonly directClients: readonly string[];
}

/** What a database or a job says that it uses. Neither is observed. */
export interface Usage {
  readonly needs: readonly Requirement[];
  readonly commands?: string;
  /** A directory of configuration that reaches the other hosts by itself. */
  readonly shared?: string;
  /** True if each host has a configuration of its own, so that files only have to exist. */
  readonly mayDiffer?: boolean;
}

export interface InspectorQuestions {
  readTraffic(units: readonly string[], address: string | null): Traffic;
  /** Looks at a service that runs on this host. */
  survey(outline: Outline, earlier: Observed): Survey;
  /** Says what this host lacks of the requirements that were found on `source`. */
  check(requirements: readonly Requirement[], source: string): readonly Shortfall[];
  /** Says why this host could not run the jobs `added`, and which of its jobs belong to the service. */
  reviewJobs(
    owner: JobOwner,
    added: readonly string[],
  ): { readonly faults: readonly string[]; readonly strays: readonly Finding[] };
  /** Says which of these jobs this host could still start by itself, or is running. */
  listBusyJobs(sources: readonly string[]): readonly string[];
  /** Returns an encrypted archive of some files and passwords of this host. */
  packItems(items: readonly string[]): string;
  /** Installs such an archive. Unlike the other questions, this changes the host. */
  installItems(archive: string): null;
  /** The other units of the same packages that are enabled and running. */
  listCompanions(units: readonly string[]): readonly string[];
}

export interface InspectorCalls extends InspectorQuestions {
  /** Returns the requirements with this host's values, without what it lacks itself. */
  describe(usage: Usage): readonly Requirement[];
  /** Observes these services from now on, and no others. Resources unmount the `managed` paths. */
  observe(outlines: readonly Outline[], managed?: readonly string[]): null;
  /** Makes these settings, because the node `host` runs the service. `ledger` is a file that lists them. */
  prepareStandby(settings: StandbySettings, host: string, ledger: string): readonly HostFinding[];
  /** Takes back whatever else the ledger lists. */
  releaseStandby(kept: readonly StandbySettings[], ledger: string): null;
}

export interface InspectorQuestion {
  readonly name: keyof InspectorQuestions;
  readonly args: Parameters<InspectorQuestions[keyof InspectorQuestions]>;
}
