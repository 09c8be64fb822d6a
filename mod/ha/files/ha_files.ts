/**
 * The part of the replicated tree that the HA core reads, in the version that this node has
 * applied: the resources, the manager's decisions, the commands queued for the manager, and the
 * holder of the manager's lock.
 *
 * @module
 */
import { type Padding, PADDING_FILE, parsePadding } from "../../base/padding.ts";
import { COMMANDS_FILE, PROTECTED_FILE, RESOURCES_FILE } from "../../base/tree_paths.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { type ClusterSpec, memberOf, nameOf } from "../../base/cluster/cluster.ts";
import { NODE_ID_MAX, type NodeId, nodeId, type ResourceId } from "../../base/id.ts";
import type { Instant } from "../../base/time.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { Change, Fact } from "../../streams.ts";
import { DataRecords, isDataRecordPath } from "../readiness/data_records.ts";
import { FenceTimes } from "../manager/fence_times.ts";
import { type BatteryNote, parsePower, POWER_FILE } from "./power_supply.ts";
import { type Datacenter, DATACENTER_FILE, readDatacenter } from "./datacenter.ts";
import { FENCE_FILE, type FenceDevices, NO_DEVICES, readDevices } from "../fencing/devices.ts";
import { InstanceAges } from "../instances/ages.ts";
import type { FileFault } from "./last_good.ts";
import { isSectionPath, SectionFiles } from "./section_files.ts";
import { fileText } from "./text.ts";
import { isMachinePath, Machines } from "./vm_definitions.ts";
import { LockDirectories } from "../ownership/stale_locks.ts";
import { meantPath, type MisnamedFile } from "./misnamed.ts";
import { DISARM_FILE, type Mode, modeIn } from "./mode.ts";
import {
  indexProtectedServices,
  isUnpadded,
  parseProtectedServices,
  type ProtectedService,
} from "./protected_services.ts";
import type { Definitions } from "./resources.ts";
import type { RuleBook } from "../rules/lookup.ts";
import { RemovedResources } from "./removed_resources.ts";
import { EMPTY_STATUS, type ManagerStatus, parseStatus, STATUS_FILE } from "./manager_status.ts";

/**
 * List of the nodes that were removed by force and may still be alive: one line `ID NAME` for each.
 */
export const OUT_FILE = TREE_FILES.outNodes.path;
/**
 * Path of the manager lock, a directory in `/etc/pve`. The node that last wrote the directory holds
 * the lock, and the directory's version serves as the manager's epoch number.
 */
export const LOCK = TREE_FILES.managerLock.path;

type Applied = Pick<
  Extract<Fact, { fact: "config.applied" }>,
  "changes" | "index" | "whole"
>;

/** The holder of the manager lock, and the lock's version (the manager's epoch). */
export interface Lock {
  readonly epoch: number;
  readonly holder: NodeId;
}

/** What the HA core knows from the replicated tree. */
export class HaFiles {
  /** Log index of the newest change that was applied. */
  index = 0;
  /** The definitions of resources, rules and groups. */
  readonly sections = new SectionFiles();
  /** Version of `ha/resources.cfg`; 0 if there is no such file. */
  resourcesVersion = 0;
  datacenter: Datacenter = readDatacenter("");
  #padding: Padding = "auto";
  /** The nodes that have reported running on battery, keyed by name. */
  power: ReadonlyMap<string, BatteryNote> = new Map();
  /** The fence devices that switch the members' power. */
  fenceDevices: FenceDevices = NO_DEVICES;
  readonly machines = new Machines();
  readonly locks = new LockDirectories();
  /** The records of disks and databases. */
  readonly records = new DataRecords();
  readonly fenceTimes = new FenceTimes();
  readonly instanceAges = new InstanceAges();
  readonly removed = new RemovedResources();
  status: ManagerStatus = EMPTY_STATUS;
  /** Version of `ha/manager_status`; 0 if there is no such file. */
  statusVersion = 0;
  /**
   * True if `ha/manager_status` exists but cannot be read. The manager then decides nothing, and no
   * resource is started.
   */
  damaged = false;
  commands: readonly string[] = [];
  commandsVersion = 0;
  lock: Lock | null = null;
  /**
   * Names of the nodes that were removed by force. Such a node may still be running resources that
   * the manager considers stopped.
   */
  out: ReadonlyMap<NodeId, string> = new Map();
  /**
   * True if the list of nodes that were removed by force cannot be read, so it may name any node.
   */
  outDamaged = false;
  /** The unparsable lines in the list of nodes that were removed by force. */
  outUnread: readonly string[] = [];
  outVersion = 0;
  mode: Mode = "armed";
  /** Version of `ha/disarmed`, which records whether HA is disarmed; 0 if there is no such file. */
  modeVersion = 0;
  /** The version that `ha/manager_status` had when it was created; 0 if that is not known. */
  #createdAt = 0;
  #protectedServices: readonly ProtectedService[] = [];
  #protectedIndex: {
    readonly services: readonly ProtectedService[];
    readonly rules: RuleBook;
    readonly index: ReadonlyMap<ResourceId, ProtectedService>;
  } | null = null;
  readonly #directories = new Set<string>();
  /** Files that are ignored because of their names, each with the path that was probably meant. */
  readonly #misnamed = new Map<string, string>();

  /**
   * Applies the changes of a transaction. If `whole` is true, the changes list the entire tree, so
   * any file that is not listed does not exist.
   */
  apply({ changes, index, whole }: Applied, now: Instant): void {
    const before = this.definitions;
    if (whole) this.#clear();
    this.index = Math.max(this.index, index);
    for (const change of changes) {
      this.machines.apply(change);
      this.locks.apply(change);
      this.#one(change);
    }
    if (whole) this.#createdAt = 0;
    this.sections.read();
    this.removed.note(before, this.definitions, this.status);
    this.fenceTimes.note(this.status, now, whole);
    this.instanceAges.note(this.status, now);
  }

  get definitions(): Definitions {
    return this.sections.definitions;
  }

  get rules(): RuleBook {
    return this.sections.rules;
  }

  /** The resources that `pentad protect` has set up, each with its service. */
  get protectedResources(): ReadonlyMap<ResourceId, ProtectedService> {
    const [services, rules] = [this.#protectedServices, this.rules];
    if (this.#protectedIndex?.services !== services || this.#protectedIndex.rules !== rules) {
      const index = indexProtectedServices(services, this.sections);
      this.#protectedIndex = { services, rules, index };
    }
    return this.#protectedIndex.index;
  }

  get isPaddingOff(): boolean {
    return this.#padding === "off";
  }

  /** True if there are protected services, and they alone are taken over without padding. */
  get hasUnpaddedServices(): boolean {
    return this.#padding === "auto" && this.#protectedServices.length > 0;
  }

  /** True if the resource belongs to such a service. */
  isUnpadded(id: ResourceId): boolean {
    const service = this.hasUnpaddedServices ? this.protectedResources.get(id) : undefined;
    const resource = this.definitions.resources.get(id);
    return service !== undefined && resource !== undefined &&
      isUnpadded(resource, this.#protectedServices, this.sections);
  }

  /** The resources that go to another node at every shutdown, even at a reboot. */
  get handedOver(): { has(id: ResourceId): boolean } {
    return this.datacenter.hasShutdownPolicy ? new Set() : this.protectedResources;
  }

  /** All errors in the files that the HA core reads. */
  get faults(): readonly FileFault[] {
    const own: FileFault[] = [];
    if (this.damaged) {
      const why =
        "the file cannot be read, so the manager will not start or move anything; running " +
        "resources keep running";
      own.push({ file: STATUS_FILE, line: 1, why });
    }
    if (this.outDamaged) {
      const why =
        'a line is not of the form "ID NAME" and could refer to any node, so no resource can start';
      own.push({ file: OUT_FILE, line: 1, why });
    }
    const { sections, datacenter, fenceDevices } = this;
    return [...own, ...sections.faults, ...datacenter.faults, ...fenceDevices.faults];
  }

  /** Files that look like HA configuration files, but are ignored because they are misnamed. */
  get misnamed(): readonly MisnamedFile[] {
    return Array.from(this.#misnamed, ([file, meant]) => ({ file, meant }));
  }

  /**
   * True if `ha/manager_status` has been deleted since it had the given `version`, even if it was
   * recreated later.
   */
  wasRemoved(version: number): boolean {
    return version > 0 && (this.statusVersion === 0 || version < this.#createdAt);
  }

  /** True if the directory exists. Only directories that the HA core creates are tracked. */
  hasDirectory(path: string): boolean {
    return this.#directories.has(path);
  }

  /** Nodes that are no longer members but may still run resources, with their names. */
  former(spec: ClusterSpec): ReadonlyMap<NodeId, string> {
    const gone = [...this.status.nodes.keys()].filter((id) => memberOf(spec, id) === undefined);
    return new Map([...gone.map((id) => [id, nameOf(spec, id)] as const), ...this.out]);
  }

  #clear(): void {
    this.power = new Map();
    this.sections.clear();
    this.resourcesVersion = 0;
    this.machines.clear();
    this.locks.clear();
    this.records.clear();
    this.datacenter = readDatacenter("");
    this.#padding = "auto";
    this.#protectedServices = [];
    this.fenceDevices = NO_DEVICES;
    this.status = EMPTY_STATUS;
    this.statusVersion = 0;
    this.damaged = false;
    this.commands = [];
    this.commandsVersion = 0;
    this.lock = null;
    this.#setOut("", 0);
    this.mode = "armed";
    this.modeVersion = 0;
    this.#directories.clear();
    this.#misnamed.clear();
  }

  #one({ path, kind, version, data, writer }: Change): void {
    if (path === RESOURCES_FILE) this.resourcesVersion = kind === "file" ? version : 0;
    if (isSectionPath(path)) {
      return this.sections.note(path, kind === "file" ? data : null, version);
    }
    if (kind === "directory" && DIRECTORIES.includes(path)) this.#directories.add(path);
    else this.#directories.delete(path);
    const meant = kind === "file" ? meantPath(path) : null;
    if (meant === null) this.#misnamed.delete(path);
    else this.#misnamed.set(path, meant);
    const bytes = kind === "file" ? data : null;
    if (isDataRecordPath(path)) return this.records.note(path, bytes);
    switch (path) {
      case LOCK:
        this.lock = kind === "directory" ? { epoch: version, holder: writer } : null;
        return;
      case DATACENTER_FILE:
        this.datacenter = readDatacenter(fileText(bytes).text);
        return;
      case PADDING_FILE:
        this.#padding = parsePadding(bytes);
        return;
      case PROTECTED_FILE:
        this.#protectedServices = parseProtectedServices(fileText(bytes).text);
        return;
      case FENCE_FILE:
        this.fenceDevices = readDevices(bytes);
        return;
      case STATUS_FILE: {
        const status = bytes === null ? EMPTY_STATUS : parseStatus(bytes);
        this.damaged = status === null;
        this.status = status ?? EMPTY_STATUS;
        if (this.statusVersion === 0) this.#createdAt = version;
        this.statusVersion = bytes === null ? 0 : version;
        return;
      }
      case POWER_FILE:
        this.power = parsePower(fileText(bytes).text);
        return;
      case COMMANDS_FILE:
        this.commands = linesOf(bytes);
        this.commandsVersion = bytes === null ? 0 : version;
        return;
      case DISARM_FILE:
        this.mode = kind === "gone" ? "armed" : modeIn(bytes ?? new Uint8Array(0));
        this.modeVersion = kind === "gone" ? 0 : version;
        return;
      case OUT_FILE: {
        const text = kind === "gone" ? "" : bytes === null ? null : decodeText(bytes);
        return this.#setOut(text, kind === "gone" ? 0 : version);
      }
    }
  }

  #setOut(text: string | null, version: number): void {
    const lines = (text ?? "").split("\n").filter((line) => line.trim() !== "");
    const out = new Map<NodeId, string>();
    this.outUnread = lines.filter((line) => {
      const [, number, name = ""] = /^(\d{1,5}) (\S+)$/.exec(line.trim()) ?? [];
      const id = Number(number);
      const isRead = id >= 1 && id <= NODE_ID_MAX;
      if (isRead) out.set(nodeId(id), name);
      return !isRead;
    });
    this.out = out;
    this.outDamaged = text === null || this.outUnread.length > 0;
    this.outVersion = version;
  }
}

/** The directories that contain the HA core's files, outermost first. */
export const DIRECTORIES: readonly string[] = ["ha", "priv", "priv/lock"];

const FILES: ReadonlySet<string> = new Set([
  DATACENTER_FILE,
  PADDING_FILE,
  PROTECTED_FILE,
  FENCE_FILE,
  POWER_FILE,
  STATUS_FILE,
  COMMANDS_FILE,
  OUT_FILE,
  LOCK,
  DISARM_FILE,
  ...DIRECTORIES,
]);

/** True if the HA core reads the path, or must warn that the path is ignored. */
export function isHaPath(path: string): boolean {
  return FILES.has(path) || isSectionPath(path) || isMachinePath(path) || isDataRecordPath(path) ||
    meantPath(path) !== null;
}

function linesOf(bytes: Uint8Array | null): string[] {
  const text = bytes === null ? "" : decodeText(bytes) ?? "";
  return text.split("\n").filter((line) => line.trim() !== "");
}
