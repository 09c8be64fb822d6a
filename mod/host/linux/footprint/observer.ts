/**
 * Observes which files one service opens and writes. Its units have mount namespaces of their own. So
 * the kernel can leave out everybody else's accesses, by their mounts, and an event still shows whose
 * it is after the process has exited.
 *
 * @module
 */
import { isHarmless, stripFileName } from "../../../base/requirements/places.ts";
import { Sightings, type Silence } from "../../../base/requirements/sightings.ts";
import { readProcessFile } from "../data/processes.ts";
import { type Mount, mountAt, mountBelow, parseMounts, readMounts } from "../fuse/mountinfo.ts";
import { FAN_ACCESSES, FAN_OPEN, FAN_WRITES, Fanotify, type FileEvent } from "./fanotify.ts";
import { readLink, readText } from "./files.ts";
import { listPids, sharesHostMounts } from "./units.ts";

/** A mark keeps its inode in memory, and older kernels allow 8192. */
const MARKS_MAX = 4000;
const DELETED = / \(deleted\)$/;

export function isRemote({ type }: Mount): boolean {
  return /^(nfs4?|cifs|smb3|ceph|autofs|gfs2|ocfs2|fuse(\..*)?)$/.test(type);
}

/**
 * An unread event keeps its mount busy. So only the file systems that are mounted at boot are
 * watched: pentad unmounts none of those.
 */
function listWatchable(): readonly string[] {
  const mounts = readMounts();
  const listed = readText("/etc/fstab").split("\n").map((line) => line.trim().split(/\s+/))
    .filter(([source = "", , , options = ""]) => source[0] !== "#" && !options.includes("noauto"))
    .map(([, target = ""]) => mountAt(mounts, target));
  const system = ["/", "/etc", "/usr", "/var/lib"].map((path) => mountBelow(mounts, path));
  return [...new Set([...system, ...listed])].flatMap((mount) =>
    mount === null || isRemote(mount) || isHarmless(mount.target) ? [] : [mount.target]
  );
}

/** The caller must close it. */
export class Observer {
  readonly group: Fanotify;
  readonly sightings = new Sightings();
  readonly since = performance.now();
  /** When the kernel last had more events than it queues. */
  overflowedAt = -Infinity;
  /** The folders of the units' control groups. */
  controlGroups: readonly string[] = [];
  #pids = "";
  #mounts: ReadonlySet<number> = new Set();
  #marks = 0;
  /** The directory that this batch has silenced last. Thousands of its events may have been queued. */
  #silenced = "";

  /** Throws if the kernel refuses. */
  constructor() {
    const paths = listWatchable();
    this.group = new Fanotify(paths);
    for (const path of paths) this.group.ignoreMount(path);
  }

  /** With other barriers, files have other homes, so what was silenced must be seen again. */
  setBarriers(barriers: readonly string[]): void {
    if (barriers.join() !== this.sightings.barriers.join()) this.#heedAll();
    this.sightings.barriers = barriers;
  }

  /**
   * Takes some of the waiting events; returns true if there may be more. Must be called every few
   * seconds in any case, because the kernel reuses the IDs of a stopped unit's mounts.
   */
  drain(): boolean {
    return this.group.read((events) => {
      const former = this.#mounts;
      this.#silenced = "";
      this.#findMounts(events.length > 0);
      for (const [pid, own] of Map.groupBy(events, (event) => event.pid)) {
        const isOurs = this.#recognize(pid);
        for (const event of own) this.#attribute(event, isOurs, former);
      }
    });
  }

  /** Returns null if the process has exited. */
  #recognize(pid: number): boolean | null {
    const names = readProcessFile(pid, "cgroup").split(/[/\n ]/);
    if (names.length === 1) return null;
    return this.controlGroups.some((group) => names.includes(group.split("/").at(-1) ?? ""));
  }

  #attribute(event: FileEvent, isOurs: boolean | null, former: ReadonlySet<number>): void {
    if (event.fd < 0) return void (this.overflowedAt = performance.now());
    if (isOurs) return this.#record(event);
    const info = readProcessFile(Deno.pid, `fdinfo/${event.fd}`);
    const mount = Number(/^mnt_id:\s*(\d+)/m.exec(info)?.[1]);
    if (this.#mounts.has(mount) || (isOurs === null && former.has(mount))) this.#record(event);
    else if (isOurs === false) this.group.ignoreMount(event.fd);
  }

  #record({ fd, mask, pid }: FileEvent): void {
    const path = readLink(`/proc/self/fd/${fd}`).replace(DELETED, "");
    const directory = stripFileName(path);
    if (!path.startsWith("/") || directory === this.#silenced) return;
    const silence: Silence = this.sightings.add(path, (mask & FAN_WRITES) !== 0);
    const silenced = silence === "file" || silence === "directory" ? FAN_ACCESSES : FAN_OPEN;
    if (++this.#marks > MARKS_MAX) this.#heedAll();
    if (silence === "file" || silence === "opens") return this.group.ignoreFile(fd, silenced);
    if (silence === "directory") this.#silenced = directory;
    // The unit may have a /tmp of its own, and the process may be in a chroot.
    if (this.group.ignoreDirectory(`/proc/${pid}/root${directory}`, silenced)) return;
    this.group.ignoreDirectory(directory, silenced);
  }

  #findMounts(isNeeded: boolean): void {
    const pids = this.controlGroups.flatMap(listPids);
    if (!isNeeded && pids.join() === this.#pids) return;
    this.#pids = pids.join();
    const views = Map.groupBy(
      pids,
      (pid) => readLink(`/proc/${pid}/ns/mnt`) + readLink(`/proc/${pid}/root`),
    );
    this.#mounts = new Set(
      views.values().flatMap(([pid = 0]) =>
        sharesHostMounts(pid) ? [] : parseMounts(readProcessFile(pid, "mountinfo"))
      ).map(({ id }) => id),
    );
  }

  #heedAll(): void {
    this.group.heedAll();
    this.#marks = 0;
  }
}
