/**
 * Control groups for resources (cgroups(7), Documentation/admin-guide/cgroup-v2.rst). Child
 * processes stay in the group of their parent, unless a program with root privileges deliberately
 * moves them. So a child that left the session, cleared its environment and lost its parents is
 * still found.
 *
 * If this process cannot create groups (it is not root, or there is no cgroup2), process_tracker.ts
 * has to recognise processes by their environment, session and parent alone.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../../base/id.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableText } from "../fs/readable.ts";
import { removeInMemory } from "../fs/memory_paths.ts";

/**
 * Name of the directory that contains all of pentad's control groups, below the mount point of
 * cgroup2.
 */
const ROOT = "pentad";
/** How many levels of subgroups are searched for a resource's processes. */
const DEPTH_MAX = 8;
/** The groups in which systemd and the container engines make theirs. */
const PARENT_GROUP = /\.slice$|^(docker|libpod_parent)$/;

/** The group of the programs that the daemon starts and does not track, such as health checks. */
export const UNTRACKED = `/sys/fs/cgroup/${ROOT}/untracked`;

/**
 * Shell commands with which such a program gives up the daemon's privileges: the exemption from the
 * OOM killer, and the weights of its unit.
 */
export const AS_ORDINARY =
  `{ echo 0 >/proc/self/oom_score_adj; echo 0 >${UNTRACKED}/cgroup.procs; } 2>/dev/null`;

/** Creates the group that {@link AS_ORDINARY} enters. Without it, a program stays in the unit. */
export function makeUntrackedGroup(): void {
  try {
    inMemory(`/sys/fs/cgroup/cgroup.controllers`, Deno.statSync);
    makeGroup(UNTRACKED);
  } catch {
    // The host has no cgroup v2, or this process may not create groups.
  }
}

/** What the processes of a control group do: run, monitor or clean up a resource, or run its hook. */
export type GroupKind = typeof GROUP_KINDS[number];
const GROUP_KINDS = ["resource", "monitor", "undo", "hook"] as const;

/**
 * The control groups for one kind of process on one node, for example
 * `pentad/TOKEN/resource/exec:web`.
 */
export class ControlGroups {
  readonly #folder: string;

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * Creates the directory for one kind of control group; returns null if that is impossible.
   */
  static of(token: string, kind: GroupKind): ControlGroups | null {
    for (const mount of mounts()) {
      const folder = `${mount}/${ROOT}/${token}/${kind}`;
      try {
        makeGroup(folder);
        return new ControlGroups(folder);
      } catch {
        // Try the next mount: this one is read-only, or belongs to another user.
      }
    }
    return null;
  }

  /** Removes all of a node's empty control groups, whatever their kind. */
  static removeAll(token: string): void {
    for (const kind of GROUP_KINDS) ControlGroups.of(token, kind)?.remove();
  }

  /**
   * Creates the control group for resource `id`. A process joins it by writing 0 to its
   * `cgroup.procs`.
   */
  make(id: ResourceId): string {
    const folder = `${this.#folder}/${id}`;
    makeGroup(folder);
    return folder;
  }

  /** Maps the pid of each process in these groups to its resource. */
  members(): Map<number, ResourceId> {
    const found = new Map<number, ResourceId>();
    for (const id of this.#ids()) {
      for (const folder of tree(`${this.#folder}/${id}`)) {
        for (const pid of readPids(`${folder}/cgroup.procs`)) found.set(pid, id);
      }
    }
    return found;
  }

  /**
   * Sends SIGKILL to all processes of resource `id`, or of all resources, faster than they can
   * fork. Needs Linux 5.14.
   */
  kill(id?: ResourceId, spared?: ReadonlySet<ResourceId>): void {
    for (const each of id === undefined ? this.#ids() : [id]) {
      // If the kernel lacks `cgroup.kill`, the caller signals each process instead.
      if (!spared?.has(each)) writeControl(`${this.#folder}/${each}`, "kill", "1");
    }
  }

  /** True if any process is running in the control group of resource `id`. */
  isBusy(id: ResourceId): boolean {
    return tree(`${this.#folder}/${id}`).some((folder) =>
      readPids(`${folder}/cgroup.procs`).length > 0
    );
  }

  /**
   * Removes the empty control groups. A group with processes stays, and so do the groups above it.
   */
  remove(): void {
    for (const id of this.#ids()) {
      for (const folder of tree(`${this.#folder}/${id}`).reverse()) removeInMemory(folder);
    }
    const token = parentOf(this.#folder);
    for (const folder of [this.#folder, token, parentOf(token)]) removeInMemory(folder);
  }

  #ids(): ResourceId[] {
    return folders(this.#folder).filter(isResourceId);
  }
}

/** Writes a group's file `cgroup.NAME`; false if the group or the file does not exist. */
export function writeControl(group: string, name: "kill" | "freeze", value: "0" | "1"): boolean {
  try {
    inMemory(
      `${group}/cgroup.${name}`,
      (path) => Deno.writeTextFileSync(path, value, { create: false }),
    );
    return true;
  } catch {
    return false;
  }
}

/** Reads a group's file `cgroup.NAME`; empty if the group does not exist. */
export function readControl(group: string, name: "events" | "freeze"): string {
  return readableText(`${group}/cgroup.${name}`) ?? "";
}

/** Returns the processes or the threads of a group and of those below it. */
export function listTasks(group: string, kind: "procs" | "threads"): number[] {
  return tree(group).flatMap((folder) => readPids(`${folder}/cgroup.${kind}`));
}

/**
 * Returns the groups of this host's units and containers that have a wanted name. It does not look
 * inside them, because a container or a user's manager has units of the same names.
 */
export function findSystemGroups(isWanted: (name: string) => boolean): string[] {
  const search = (folder: string): string[] =>
    folders(folder).flatMap((name) => {
      if (isWanted(name)) return [`${folder}/${name}`];
      return PARENT_GROUP.test(name) ? search(`${folder}/${name}`) : [];
    });

  const [mount] = mounts();
  const top = /^0::(.*)\/init\.scope$/m.exec(readableText("/proc/1/cgroup") ?? "")?.[1] ?? "";
  return mount === undefined ? [] : search(`${mount}${top}`);
}

/**
 * Returns where cgroup2 is mounted: alone at /sys/fs/cgroup, or beside the controllers of cgroup
 * v1.
 */
function mounts(): string[] {
  try {
    // Each line: ID PARENT MAJOR:MINOR ROOT MOUNTPOINT OPTIONS… - TYPE SOURCE OPTIONS
    // (proc_pid_mountinfo(5)).
    return inMemory("/proc/self/mountinfo", Deno.readTextFileSync).split("\n").flatMap((line) => {
      const [place, type] = line.split(" - ");
      const point = place?.split(" ")[4];
      return type?.startsWith("cgroup2 ") && point !== undefined ? [point] : [];
    });
  } catch {
    return [];
  }
}

/** Returns a directory and all directories below it, parents first. */
function tree(folder: string, depth = 0): string[] {
  if (depth > DEPTH_MAX) return [];
  return [
    folder,
    ...folders(folder).flatMap((name) => tree(`${folder}/${name}`, depth + 1)),
  ];
}

function folders(folder: string): string[] {
  try {
    return [...inMemory(folder, Deno.readDirSync)].filter((each) => each.isDirectory).map((
      { name },
    ) => name);
  } catch {
    return [];
  }
}

function readPids(path: string): number[] {
  try {
    return inMemory(path, Deno.readTextFileSync).split("\n").filter((line) => line !== "").map(
      Number,
    );
  } catch {
    return [];
  }
}

function parentOf(folder: string): string {
  return folder.slice(0, folder.lastIndexOf("/"));
}

function makeGroup(folder: string): void {
  inMemory(folder, () => Deno.mkdirSync(folder, { recursive: true }));
}
