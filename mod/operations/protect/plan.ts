/** What `protect` has found out, from which its tasks follow. Pure. @module */
import type { OwnVolume } from "../../base/replication/in_place.ts";
import { readProtectedRecord } from "../../base/requirements/protected_record.ts";
import { matchesWaiver } from "../../base/requirements/record.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import type { SnapshotSettings } from "../../base/snapshots/policy.ts";
import type { Restoration } from "../recovery/restoration.ts";
import type { Link } from "../links/choice.ts";
import type { EncryptionFinding } from "../../base/replication/storage_traits.ts";
import { ANYWHERE } from "../../base/cluster/disk_place.ts";
import type { ServerOptions } from "./server/options.ts";

/** The first version that understands a service of several units, and a change. */
export const SEVERAL_UNITS = "0.3.0";

/** A host runs one job at a time, and two plans must not count on the same room. */
export const PROTECT_LOCK = "protect";

export type Recovery = "death" | "storage";

export interface ProtectRequest extends SnapshotSettings, ServerOptions {
  /** A unit, or the absolute path of a file. */
  readonly service: string;
  /** Further units, which move with it. */
  readonly with?: readonly string[] | undefined;
  /** The timers and the files of cron that follow it. */
  readonly jobs?: readonly string[] | undefined;
  /** True if even a database goes onto a replicated disk. */
  readonly disk?: boolean | undefined;
  /** The keys of findings that the owner accepts. In a plan, all of them. */
  readonly waive?: readonly string[] | undefined;
  readonly name?: string | undefined;
  readonly data: readonly string[];
  readonly config: readonly string[];
  readonly address?: string | undefined;
  readonly interface?: string | undefined;
  readonly provider?: string | undefined;
  /** The client command; an empty one removes it. */
  readonly check?: string | undefined;
  readonly size?: string | undefined;
  /** True demands snapshots, and false declines them. By default, a new disk gets them if it can. */
  readonly snapshots?: boolean | undefined;
  readonly recover_on?: Recovery | undefined;
  /** The volume group or directory in which each host creates the disk. */
  readonly place?: string | undefined;
  readonly standby?: string | undefined;
  /** The empty device on which the standby keeps its copy of a volume that is protected in place. */
  readonly standby_device?: string | undefined;
  /** The interface or network for replication. */
  readonly link?: string | undefined;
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
  /** When a change has added it. An earlier snapshot has none of its files, or only some. */
  readonly addedAt?: number;
}

/** The units of a service whose needs are observed. */
export interface UnitLayout {
  /** Each has a resource. They start in this order. */
  readonly members: readonly string[];
  /** The units that do the work of those members that are only wrappers. */
  readonly children: readonly string[];
  readonly isolated: readonly string[];
}

/** The SHA-256 of each file, by path. Empty unless a node with version 0.2.0 has taken part. */
export type Checksums = Readonly<Record<string, string>>;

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
  /** The standby needs the same content in these. */
  readonly files?: readonly string[];
  readonly directories: readonly Directory[];
  /** Ports that the inspector cannot see, but that are probed after a move; such as `tcp/*:80`. */
  readonly ports?: readonly string[];
  readonly layout?: UnitLayout;
  /** Room on the disk for what the recipe itself stores there. */
  readonly extraBytes?: number;
  /** The size of its disk without `--size`, if that does not follow from its data. */
  readonly defaultSize?: number;
  /** The directories from which the recipe copies that. */
  readonly extraPaths?: readonly string[];
  readonly extraFiles?: number;
  readonly extraBusyBytes?: number;
  readonly extraCopyMs?: number;
  /** Where its data is encrypted, or may be, before it is protected. Absent if it is all plain. */
  readonly encryption?: readonly EncryptionFinding[];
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
  /** On the standby: the service's own files in /etc that it gets from the source. */
  readonly settings?: readonly string[];
}

export interface DiskPlan {
  /** Of its file system. */
  readonly size: number;
  /** Present if it has snapshots: the size of the replicated device, which includes their room. */
  readonly deviceBytes?: number | undefined;
  /** Why it got no snapshots, unless the administrator has declined them. */
  readonly whyPlain?: string | undefined;
  /** What the directories held when they were inspected. */
  readonly bytes: number;
  readonly files: number;
  /** The size of the files that the service keeps changing, which are copied in the pause. */
  readonly busyBytes?: number;
  /** How long the last copy takes, by a rehearsal. An older node makes none. */
  readonly copyMs?: number;
}

/** A service that is in its administrator's hands. */
export interface Unmanaged {
  readonly node: string;
  /** The nodes that its rule allowed before; null if it had no rule. */
  readonly allowed: string | null;
  /** Says where the state from before is; null if none is kept. */
  readonly kept: string | null;
  /** False while it changes hands, and if that was abandoned. */
  readonly isComplete: boolean;
}

/** One run of `protect` for a whole server, whose disk is kept if it fails. */
export interface Attempt {
  readonly id: number;
  /** Present if it reuses a kept copy. */
  readonly keptSize?: number;
}

export interface Plan<Details = unknown> {
  /** Of the recorded form; see {@link migratePlan}. */
  readonly version?: number;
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
  /** The volume that becomes the disk. `disk` then counts only what is copied or renamed. */
  readonly inPlace?: OwnVolume;
  /** Where its data is replicated. Not recorded, and absent from a change. */
  readonly link?: Link;
  /** The encrypted place that a node has chosen for encrypted data. Not recorded. */
  readonly places?: Readonly<Record<string, string>>;
  /** The sector size of the new disk, if its hosts have reported theirs. Not recorded. */
  readonly sectorBytes?: number;
  /** Absent unless every member can keep a copy. Not recorded. */
  readonly attempt?: Attempt;
  readonly unmanaged?: Unmanaged | undefined;
  /** For `unprotect` and a change: the resources that were meant to run when it began. */
  readonly started?: readonly string[];
  /** For `unprotect`: the ports that the plain service must open, such as `tcp/80`. */
  readonly expectedPorts?: readonly string[];
  /** For `unprotect`: true if its resources have been removed by hand, and only the disk is left. */
  readonly isOrphaned?: true;
  /** For a change: the recorded plan. The units, directories and hosts here are then only what is added. */
  readonly before?: Plan<Details>;
  /** What only the plan sees: the owners of all its files, and its former ports. Not recorded. */
  readonly owners?: readonly Requirement[];
  /** What a restored server takes from its backup. Its commands may hold a token. Not recorded. */
  readonly restoration?: Restoration;
}

/** The only way from a stored plan, whose details are `unknown`, to the type that its recipe has. */
export interface PlanType<Details> {
  /** The name of the recipe. Stored, so it never changes. */
  readonly recipe: string;
  matches(plan: Plan): plan is Plan<Details>;
  /** For a reader that must go on with a damaged plan, or that of another recipe, which has none. */
  findDetails(plan: Plan): Partial<Details>;
}

/** Declares which details the plans of a recipe have. It neither copies nor changes a plan. */
export function planType<Details>(recipe: string): PlanType<Details> {
  return {
    recipe,
    matches: (plan): plan is Plan<Details> => plan.recipe === recipe,
    findDetails: (plan) => plan.recipe === recipe ? Object(plan.service.details) : {},
  };
}

/** Returns the plan that is recorded in the end. */
export function applyChange({ before, ...all }: Plan): Plan {
  const { attempt: _attempt, restoration: _restoration, ...given } = all;
  const { owners: _, link: _link, places: _places, sectorBytes: _sectorBytes, ...plan } = given;
  if (before === undefined) return plan;
  const { service, request, disk } = before;
  const hosts = Object.entries(plan.hosts).map(([node, { units, directories }]) => [node, {
    units: [...before.hosts[node]?.units ?? [], ...units],
    directories: [...before.hosts[node]?.directories ?? [], ...directories],
    volume: before.hosts[node]?.volume ?? null,
  }]);
  const deviceBytes = plan.disk?.deviceBytes;
  const pool = deviceBytes === undefined ? {} : { deviceBytes, whyPlain: undefined };
  const unite = (
    field: "data" | "config" | "with",
  ) => [...new Set([...request[field] ?? [], ...plan.request[field] ?? []])];
  return {
    ...before,
    request: { ...request, data: unite("data"), config: unite("config"), with: unite("with") },
    service: {
      ...plan.service,
      units: [...service.units, ...plan.service.units],
      directories: [...service.directories, ...plan.service.directories],
    },
    hosts: { ...before.hosts, ...Object.fromEntries(hosts) },
    disk: disk && { ...disk, size: plan.disk?.size ?? disk.size, ...pool },
  };
}

/**
 * Returns a plan in version 2 of the record, which 0.2.0 can still read. Version 1 has plain checksums,
 * from which any reader could guess a password in an environment file.
 */
function migratePlan(plan: Plan): Plan {
  if (plan.version !== undefined) return plan;
  const { service } = plan;
  const files = Object.keys(readChecksums(service));
  if (files.length === 0) return { version: 2, ...plan };
  const details = { ...Object(service.details), files: {} };
  return { version: 2, ...plan, service: { files, ...service, details } };
}

/** These may hold a token, and once the address is defined, only its resource needs them. */
function dropCommands(plan: Plan): Plan {
  return { ...plan, request: { ...plan.request, provider: undefined, check: undefined } };
}

/** Returns the recorded plans; null if the record is damaged. */
export function parsePlans(text: string): readonly Plan[] | null {
  const { entries, isDamaged } = readProtectedRecord(text);
  return isDamaged ? null : entries as readonly Plan[];
}

export function printPlans(plans: readonly Plan[]): string {
  return `${JSON.stringify(plans.map(migratePlan).map(dropCommands), null, 1)}\n`;
}

/** Returns true if the request names a whole server, as in `server:office`. */
export function isServer({ service }: Pick<ProtectRequest, "service">): boolean {
  return service.startsWith("server:");
}

export function isWaived(key: string, { waive = [] }: ProtectRequest): boolean {
  return waive.some((waiver) => matchesWaiver(key, waiver));
}

export function isGrowing({ before, disk }: Plan): boolean {
  return (disk?.size ?? 0) > (before?.disk?.size ?? Infinity);
}

/** True for a change that gives a plain disk its snapshots. */
export function isConverting({ before, disk }: Plan): boolean {
  return before !== undefined && before.disk?.deviceBytes === undefined &&
    disk?.deviceBytes !== undefined;
}

/** Returns how much of each host's room the disk takes. */
export function sizeOfDevice({ size, deviceBytes }: DiskPlan): number {
  return deviceBytes ?? size;
}

/** False for a change that adds nothing. */
export function isRestarting({ before, service }: Plan): boolean {
  return before === undefined || service.units.length + service.directories.length > 0;
}

/** Version 0.2.0 stores no layout, and its recipe for units takes only one. */
export function readUnitLayout({ recipe, service }: Pick<Plan, "recipe" | "service">): UnitLayout {
  const members = recipe === "unit" ? service.units.slice(0, 1) : [];
  return service.layout ?? { members, children: [], isolated: [] };
}

export function readChecksums({ details }: Service): Checksums {
  const { files } = Object(details);
  return typeof files === "object" && !Array.isArray(files) ? { ...files } : {};
}

export function listFiles(service: Service): readonly string[] {
  return service.files ?? Object.keys(readChecksums(service));
}

/** Returns the directories that are copied to the disk, or back from it. */
export function listCopied({ service, inPlace }: Plan): readonly Directory[] {
  return service.directories.filter(({ path }) => path !== inPlace?.path);
}

/** Returns false if the node's copy is kept, or on a device of the administrator's, which pentad never deletes. */
export function needsNewVolume({ inPlace, source, request, attempt }: Plan, node: string): boolean {
  if (attempt?.keptSize !== undefined) return false;
  return inPlace === undefined || (node !== source && request.standby_device === undefined);
}

/** Returns where a node creates its volume, in the words of `--place`. */
export function findPlace({ places, request }: Plan, node: string): string {
  return places?.[node] ?? request.place ?? ANYWHERE;
}

/** Returns the service with further findings about the encryption of its data. */
export function addEncryption<Details>(
  service: Service<Details>,
  findings: readonly EncryptionFinding[],
): Service<Details> {
  if (findings.length === 0) return service;
  return { ...service, encryption: [...service.encryption ?? [], ...findings] };
}

/** Where the original of a directory with data is kept. */
export function originalOf(path: string): string {
  return `${path}.before-pentad`;
}

/** The properties of a service's `ip` resource, besides its address. */
export function pickRouting({ interface: link, provider }: ProtectRequest): Record<string, string> {
  return { ...(link && { interface: link }), ...(provider && { provider }) };
}

/** Returns the plan with further lines for its reader. */
export function addNotes<Given extends Plan>(plan: Given, notes: readonly string[]): Given {
  return { ...plan, service: { ...plan.service, notes: [...plan.service.notes ?? [], ...notes] } };
}
