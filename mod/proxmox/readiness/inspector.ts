/** Checks whether this host could start each guest through Proxmox VE. See `DESIGN.md`. @module */
import { diskPath, isDiskName } from "../../base/cluster/replicated_disk.ts";
import { scheduledPath } from "../../base/cluster/scheduled_copy.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { definitionPath } from "../../ha/agents/vm/vm.ts";
import type { GuestAction } from "../../ha/agents/action.ts";
import { isGuest } from "../../ha/kinds.ts";
import { isDataRecordPath } from "../../ha/readiness/data_records.ts";
import type { HostInspector, Inspection } from "../../ha/readiness/inspection.ts";
import { isCuredByMigration, isLackOfData, type Obstacle } from "../../ha/readiness/obstacle.ts";
import type { ReplicaStatus } from "../../node/view.ts";
import { type ActiveStorages, NO_ACTIVITY } from "../status/storage_activity.ts";
import { needBridge, needDevice } from "./devices.ts";
import type { GuestCheck, Replica } from "./guest_check.ts";
import { needsOf } from "./guest_needs.ts";
import type { DeviceReader } from "./host_devices.ts";
import { needMachine } from "./machine.ts";
import { jobFor, type PveSettings, readSettings, SETTINGS_FILES } from "./pve_settings.ts";
import type { JobResult, ReplicationReport } from "./replication_state.ts";
import { needCopiesOfOneAge } from "./mixed_copies.ts";
import { needVolume } from "./volumes.ts";

/**
 * A job that is disabled or fails leaves a copy that a takeover may use until it is this old. A
 * reboot of the target makes a job fail too, and Proxmox VE then waits up to 30 minutes.
 */
export const STALE_COPY_SECONDS = 3600;

export interface InspectorParts {
  /** Reads a file of the tree. */
  readonly read: (path: string) => Uint8Array | null;
  /** The names of the members. */
  readonly nodes: () => readonly string[];
  readonly devices: DeviceReader;
}

/** The two ways in which Proxmox VE reaches the tree. */
export type ServedPart = "mount" | "ipc";

const NOT_SERVED: Obstacle = {
  cause: "proxmox-down",
  what: "Proxmox VE cannot reach /etc/pve",
  remedy: "run pentad check",
};

/** A node's newest report, with its results by `VMID TARGET`. */
interface Reported {
  readonly at: number;
  readonly results: ReadonlyMap<string, JobResult>;
}

export class GuestInspector implements HostInspector {
  readonly #parts: InspectorParts;
  readonly #reports = new Map<string, Reported>();
  readonly #failed = new Set<ServedPart>();
  #settings: PveSettings | null = null;
  #settingsChanges = 0;
  #storages: ActiveStorages = NO_ACTIVITY;
  #announce = () => {};

  constructor(parts: InspectorParts) {
    this.#parts = parts;
  }

  get settings(): PveSettings {
    const { read } = this.#parts;
    return this.#settings ??= readSettings((path) => {
      const bytes = read(path) ?? new Uint8Array(0);
      return decodeText(bytes) ?? new TextDecoder().decode(bytes);
    });
  }

  onChange(listener: () => void): void {
    this.#announce = listener;
  }

  /** Called with the paths that have changed in the tree; null if all may have. */
  onPaths(paths: readonly string[] | null): void {
    const isSetting = paths === null || SETTINGS_FILES.some((file) => paths.includes(file));
    if (isSetting) {
      this.#settings = null;
      this.#settingsChanges++;
    }
    const isRead = (path: string) => isDefinitionPath(path) || isDataRecordPath(path);
    if (isSetting || paths.some(isRead)) this.#announce();
  }

  onStorages(storages: ActiveStorages): void {
    this.#storages = storages;
    this.#announce();
  }

  /** Called when a part fails or recovers. One that is only starting has not failed. */
  onServed(part: ServedPart, works: boolean): void {
    if (works) this.#failed.delete(part);
    else this.#failed.add(part);
    this.#announce();
  }

  /** A report stays until the next one, and so outlives its node. */
  onReport(node: string, { at, results }: ReplicationReport): void {
    const entries = results.map((result) => [`${result.vmid} ${result.target}`, result] as const);
    this.#reports.set(node, { at, results: new Map(entries) });
    this.#announce();
  }

  /** The copies from which a takeover would start. */
  replicas(): readonly ReplicaStatus[] {
    return [...this.#reports].flatMap(([owner, { results }]) =>
      [...results.values()].flatMap(({ vmid, target: node, syncedAt, storages }) => {
        const kind = (["vm", "ct"] as const).find((each) => this.#owns(owner, each, vmid));
        // A job also runs for a guest whose volumes are all shared.
        const isCopy = syncedAt > 0 && storages.length > 0 &&
          jobFor(this.settings, { vmid, owner, node }) !== undefined;
        if (kind === undefined || !isCopy) return [];
        return [{ id: `${kind}:${vmid}`, node, as_of: new Date(1000 * syncedAt).toISOString() }];
      })
    );
  }

  inspect(host: Inspection): boolean {
    const { action } = host.subject;
    if (!isGuest(action)) return false;
    const owner = announced(host, `owner ${host.subject.id}`, () => this.#ownerOf(action));
    if (action.file === null || owner === null) return true;
    const obstacles: Obstacle[] = [];
    const check = this.#checkOf({ ...host, lacks: (each) => obstacles.push(each) }, action, owner);
    if (announced(host, "pve down", () => this.#failed.size > 0)) check.lacks(NOT_SERVED);
    const { settings, volumes, bridges, devices } = needsOf(action.file.text);
    for (const volume of volumes) needVolume(check, volume);
    needCopiesOfOneAge(check, volumes);
    for (const bridge of bridges) needBridge(check, bridge);
    for (const device of devices) needDevice(check, device, this.#parts.devices);
    if (action.kind === "vm") needMachine(check, settings, this.#parts.devices);
    for (const obstacle of ranked(obstacles, owner === host.node)) host.lacks(obstacle);
    return true;
  }

  #checkOf(host: Inspection, { vmid, file }: GuestAction, owner: string): GuestCheck {
    announced(host, "pve settings", () => this.#settingsChanges);
    return {
      ...host,
      vmid,
      owner,
      volumes: file?.volumes ?? {},
      settings: this.settings,
      isActive: (id) => announced(host, `storage ${id}`, () => this.#isActive(id)),
      hasDisk: (name) => announced(host, `disk ${name}`, () => this.#hasDisk(name)),
      replica: () =>
        announced(host, `replica ${vmid} ${owner} ${host.node}`, () => {
          return this.#replicaOf(owner, `${vmid} ${host.node}`);
        }),
    };
  }

  #hasDisk(name: string): boolean {
    return isDiskName(name) &&
      [diskPath(name), scheduledPath(name)].some((path) => this.#parts.read(path) !== null);
  }

  #isActive(storage: string): boolean | null {
    const { active, isComplete } = this.#storages;
    return active.includes(storage) || (isComplete ? false : null);
  }

  #replicaOf(owner: string, key: string): Replica | null {
    const report = this.#reports.get(owner);
    if (report === undefined) return null;
    const { syncedAt = 0, storages = [], isFailing = false } = report.results.get(key) ?? {};
    const isOld = report.at - syncedAt > STALE_COPY_SECONDS;
    return { storages: syncedAt === 0 ? [] : storages, isFailing, isOld };
  }

  #ownerOf({ kind, vmid }: GuestAction): string | null {
    return this.#parts.nodes().find((node) => this.#owns(node, kind, vmid)) ?? null;
  }

  #owns(node: string, kind: GuestAction["kind"], vmid: number): boolean {
    return this.#parts.read(definitionPath(node, vmid, kind)) !== null;
  }
}

export function isDefinitionPath(path: string): boolean {
  return path.startsWith("nodes/") && path.endsWith(".conf");
}

/** Reads a fact that is at hand, and has the guest judged again when it changes. */
function announced<Fact>(host: Inspection, key: string, read: () => Fact): Fact {
  const fact = host.ask<Fact>({ key, repeat: "announced", run: (done) => done(read()) });
  return fact === undefined ? read() : fact;
}

/**
 * Only the first few obstacles are kept, so those that decide come first: one that forbids a
 * takeover, and one that forbids a migration. The owner is always tried, as no node is better.
 */
function ranked(obstacles: readonly Obstacle[], isOwner: boolean): readonly Obstacle[] {
  const all = obstacles.map((each): Obstacle => {
    if (!isLackOfData(each)) return each;
    return isOwner ? { ...each, cause: "volume-missing" } : { ...each, isBinding: true };
  });
  const deciding = [all.find(isLackOfData), all.find((each) => !isCuredByMigration(each))];
  return [...deciding.filter((each) => each !== undefined), ...all];
}
