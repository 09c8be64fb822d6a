/** Derives from the definitions and rules what each node must inspect, and notices changes. @module */
import type { ResourceId } from "../../base/id.ts";
import { pausing } from "../../base/slices.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { Resource } from "../files/resources.ts";
import type { MachineFile } from "../files/vm_definitions.ts";
import { isGuest, kindOfAction } from "../kinds.ts";
import type { Subject } from "./inspection.ts";

/** Maximum number of directories that a resource is known to get from others. */
const MOUNTS_MAX = 64;

/** What some resources bring to their node. */
interface Supply {
  readonly mounts: readonly string[];
  readonly isUnknown: boolean;
}

const NO_SUPPLY: Supply = { mounts: [], isUnknown: false };

interface Known {
  /** The subject as text, to notice changes. */
  readonly text: string;
  readonly file: MachineFile | null;
  readonly disks: readonly string[];
  /** The version of `ha/resources.cfg` in which this node first saw the resource as it is. */
  readonly since: number;
}

export interface Changes {
  readonly changed: readonly Subject[];
  readonly removed: readonly ResourceId[];
}

export class Subjects {
  readonly #files: HaFiles;
  readonly #known = new Map<ResourceId, Known>();
  /** What the subjects were last derived from, apart from the definitions of guests. */
  #sources: readonly unknown[] = [];

  constructor(files: HaFiles) {
    this.#files = files;
  }

  /** The names of the disks that a resource writes to. */
  disksOf(id: ResourceId): readonly string[] {
    return this.#known.get(id)?.disks ?? [];
  }

  /** The version of `ha/resources.cfg` from which on a survey covers the resource. */
  since(id: ResourceId): number | null {
    return this.#known.get(id)?.since ?? null;
  }

  /** Returns what differs from the last call. `node` is this node's name. */
  update(node: string, version: number): Changes {
    const { definitions: { resources }, rules, records, machines } = this.#files;
    const sources = [resources, rules, records.layout, machines.labels.revision, node];
    const isSame = sources.every((each, at) => each === this.#sources[at]);
    this.#sources = sources;
    const supplies = new Supplies(this.#files);
    const routed = isSame ? [] : [...resources.values().filter(isRouted)];
    const changed: Subject[] = [];
    for (const resource of pausing(resources.values())) {
      const { id } = resource;
      const known = this.#known.get(id);
      const file = isGuest(resource.action) ? machines.of(id) : null;
      if (isSame && known?.file === file) continue;
      const action = machines.complete(resource.action);
      const disks = kindOfAction(action).disks?.(action) ?? [];
      const subject: Subject = {
        id,
        // Which node owns a guest says nothing about what it needs.
        action: isGuest(action) && action.file !== null
          ? { ...action, file: { ...action.file, node: "" } }
          : action,
        isWanted: resource.wanted === "started",
        isExcluded: rules.bound(id).nodeRules.some(({ nodes }) => !nodes.has(node)),
        isAdopted: resource.former !== undefined,
        hasPredecessor: rules.before(id).length > 0,
        mounts: supplies.mountsFor(id),
        mayGetMounts: supplies.before(id).isUnknown,
        usesDrbd: disks.some((disk) => records.isMirrored(disk)),
        ...(isRouted(resource) && { routedCount: routed.length }),
      };
      const text = JSON.stringify(subject);
      const since = known?.text === text ? known.since : version;
      this.#known.set(id, { text, file, disks, since });
      if (known?.text !== text) changed.push(subject);
    }
    const removed = isSame ? [] : [...this.#known.keys()].filter((id) => !resources.has(id));
    for (const id of removed) this.#known.delete(id);
    return { changed, removed };
  }
}

function isRouted({ action }: Pick<Subject, "action">): boolean {
  return action.kind === "ip" && action.provider !== undefined;
}

/** Works out which directories are filled before each resource starts. */
class Supplies {
  readonly #files: HaFiles;
  readonly #before = new Map<ResourceId, Supply>();
  readonly #beside = new Map<object, Supply>();

  constructor(files: HaFiles) {
    this.#files = files;
  }

  /** The mounts of the resources that start earlier, and of those that share its node. */
  mountsFor(id: ResourceId): readonly string[] {
    const group = this.#files.rules.group(id);
    if (group === null) return this.before(id).mounts;
    const beside = this.#beside.get(group) ?? merged(group.members.map((each) => this.#of(each)));
    this.#beside.set(group, beside);
    // What a resource brings itself cannot be what it is waiting for.
    const own = this.#of(id).mounts;
    const others = beside.mounts.filter((folder) => !own.includes(folder));
    return merged([this.before(id), { mounts: others, isUnknown: false }]).mounts;
  }

  before(id: ResourceId): Supply {
    const { rules } = this.#files;
    if (rules.before(id).length === 0) return NO_SUPPLY;
    // A loop, not recursion, because chains can be long. The rules in force have no cycle.
    const open = this.#before.has(id) ? [] : [id];
    for (let at = open.at(-1); at !== undefined; at = open.at(-1)) {
      const earlier = rules.before(at).map((each) => each.id);
      const unknown = earlier.filter((each) => !this.#before.has(each));
      if (unknown.length > 0) open.push(...unknown);
      else {
        const all = earlier.flatMap((
          each,
        ) => [this.#of(each), this.#before.get(each) ?? NO_SUPPLY]);
        this.#before.set(at, merged(all));
        open.pop();
      }
    }
    return this.#before.get(id) ?? NO_SUPPLY;
  }

  #of(id: ResourceId): Supply {
    const resource = this.#files.definitions.resources.get(id);
    return resource === undefined ? NO_SUPPLY : supplyOf(resource, this.#files);
  }
}

function supplyOf({ action }: Resource, { records }: HaFiles): Supply {
  const kind = kindOfAction(action);
  const provided = kind.provides?.(action) ?? [];
  if (provided === "unknown") return { mounts: [], isUnknown: true };
  const copies = (kind.disks?.(action) ?? []).flatMap((disk) => records.pathOf(disk) ?? []);
  const mounts = [...provided, ...copies].map((path) => path.replace(/\/+$/, ""));
  return { mounts: mounts.filter((path) => path.startsWith("/")), isUnknown: false };
}

function merged(supplies: readonly Supply[]): Supply {
  const mounts = [...new Set(supplies.flatMap((each) => each.mounts))];
  return {
    mounts: mounts.slice(0, MOUNTS_MAX),
    isUnknown: mounts.length > MOUNTS_MAX || supplies.some(({ isUnknown }) => isUnknown),
  };
}
