/**
 * Observes which files one service opens and writes. Its units have mount namespaces of their own. So
 * the kernel can leave out everybody else's accesses, by their mounts, and an event still shows whose
 * it is after the process has exited.
 *
 * @module
 */
import { isHarmless, isWithin, stripFileName } from "../../../base/requirements/places.ts";
import { Sightings, type Silence } from "../../../base/requirements/sightings.ts";
import { readProcessFile } from "../data/processes.ts";
import { parseMounts, readMounts } from "../fuse/mountinfo.ts";
import { Coverage } from "./coverage.ts";
import { FAN_ACCESSES, FAN_OPEN, FAN_WRITES, Fanotify, type FileEvent } from "./fanotify.ts";
import { attempt, listDirectory, readLink, UNDECODABLE } from "./files.ts";
import { listPids, sharesHostMounts } from "./units.ts";

/** A mark keeps its inode in memory, and older kernels allow 8192. */
const MARKS_MAX = 4000;
const DELETED = / \(deleted\)$/;
/** Without events, the mounts are read again after this time. */
const REFRESH_MS = 1000;

/** The caller must close its group. Throws if the kernel refuses. */
export class Observer {
  readonly group = new Fanotify();
  readonly coverage = new Coverage(this.group);
  readonly sightings = new Sightings();
  readonly since = performance.now();
  /** When the kernel last had more events than it queues. */
  overflowedAt = -Infinity;
  /** The mount points at which a unit has written to something that the host does not have there. */
  readonly unplaced = new Set<string>();
  /** The folders of the units' control groups. */
  controlGroups: readonly string[] = [];
  /** The paths that resources unmount. */
  managed: readonly string[] = [];
  #refreshedAt = -Infinity;
  #hostMounts = "";
  /** The units' mount points, by the IDs of the mounts. */
  #present: ReadonlyMap<number, string> = new Map();
  /** Also those that are gone, for as long as their events may be waiting. */
  #known = new Map<number, string>();
  /** The identities of the files without a home that were written. */
  readonly #homeless = new Map<string, string>();
  #marks = 0;
  /** The directory that this batch has silenced last. Thousands of its events may have been queued. */
  #silenced = "";

  /** With other barriers, files have other homes, so what was silenced must be seen again. */
  setBarriers(barriers: readonly string[]): void {
    if (barriers.join() !== this.sightings.barriers.join()) this.#heedAll();
    this.sightings.barriers = barriers;
  }

  /** Follows the mounts of the host and of the units. If `isLazy`, an equal list of mounts is trusted. */
  refresh({ isLazy = false } = {}): void {
    const text = readProcessFile(Deno.pid, "mountinfo");
    if (!isLazy || text !== this.#hostMounts) this.coverage.update(parseMounts(text), this.managed);
    this.#hostMounts = text;
    this.#refreshedAt = performance.now();
    this.#findMounts();
  }

  /**
   * Takes some of the waiting events; returns true if there may be more. Must be called every few
   * seconds in any case, because the kernel reuses the IDs of a stopped unit's mounts.
   */
  drain(): boolean {
    if (performance.now() > this.#refreshedAt + REFRESH_MS) this.refresh({ isLazy: true });
    const hadEvents = this.group.read((events) => {
      this.#silenced = "";
      if (events.length > 0) this.#findMounts();
      for (const [pid, own] of Map.groupBy(events, (event) => event.pid)) {
        const isOurs = this.#recognize(pid);
        for (const event of own) this.#attribute(event, isOurs);
      }
    });
    if (!hadEvents) this.#known = new Map(this.#present);
    return hadEvents;
  }

  /** Finds the files again that were written under a temporary name. Elsewhere, a home covers them. */
  followRenames(): void {
    const gone = [...this.#homeless].filter(([path, identity]) => identify(path) !== identity);
    const wanted = new Set(gone.map(([, identity]) => identity));
    const mountPoints = new Set(readMounts().map(({ target }) => target));
    for (const [path] of gone) this.#homeless.delete(path);

    for (const directory of new Set(gone.map(([path]) => stripFileName(path)))) {
      for (const path of listDirectory(directory) ?? []) {
        if (!mountPoints.has(path) && wanted.has(identify(path))) this.sightings.add(path, true);
      }
    }
  }

  /** Returns null if the process has exited. One outside this PID namespace has the ID 0. */
  #recognize(pid: number): boolean | null {
    const names = readProcessFile(pid, "cgroup").split(/[/\n ]/);
    if (names.length === 1) return pid === 0 ? false : null;
    return this.controlGroups.some((group) => names.includes(group.split("/").at(-1) ?? ""));
  }

  #attribute(event: FileEvent, isOurs: boolean | null): void {
    if (event.fd < 0) return void (this.overflowedAt = performance.now());
    const info = readProcessFile(Deno.pid, `fdinfo/${event.fd}`);
    const mount = Number(/^mnt_id:\s*(\d+)/m.exec(info)?.[1]);
    if (this.#present.has(mount) || (isOurs ?? this.#known.has(mount))) {
      this.#record(event, this.#place(event, this.#known.get(mount) ?? "/"));
    } else if (isOurs === false) {
      this.#known.delete(mount);
      this.group.ignoreMount(event.fd);
    }
  }

  /** Returns an event's path on this host. Once a unit has stopped, the kernel omits the mount point. */
  #place({ fd, mask }: FileEvent, mountPoint: string): string {
    const link = `/proc/self/fd/${fd}`;
    const shown = readLink(link).replace(DELETED, "");
    // The kernel gives no path that is longer than PATH_MAX.
    if (shown === "") this.unplaced.add(mountPoint);
    if (mountPoint === "/" || shown === "") return shown;

    const whole = (mountPoint + shown).replace(/\/$/, "");
    const identity = identify(link, Deno.statSync);
    const found = [shown, whole].find((path) => identify(path) === identity);
    if (found !== undefined) return found;

    // A unit's own /var/tmp ends with the unit.
    const isExplained = readLink(link) !== shown || shown.includes(UNDECODABLE) ||
      isHarmless(mountPoint) || mountPoint === "/var/tmp";
    if ((mask & FAN_WRITES) !== 0 && !isExplained) this.unplaced.add(mountPoint);
    return isWithin(shown, mountPoint) ? shown : whole;
  }

  #record({ fd, mask, pid }: FileEvent, path: string): void {
    const directory = stripFileName(path);
    if (!path.startsWith("/") || directory === this.#silenced) return;
    const silence: Silence = this.sightings.add(path, (mask & FAN_WRITES) !== 0);
    if (silence === "file" && !isHarmless(path)) {
      this.#homeless.set(path, identify(`/proc/self/fd/${fd}`, Deno.statSync));
    }

    const silenced = silence === "file" || silence === "directory" ? FAN_ACCESSES : FAN_OPEN;
    if (++this.#marks > MARKS_MAX) this.#heedAll();
    if (silence === "file" || silence === "opens") return this.group.ignoreFile(fd, silenced);
    if (silence === "directory") this.#silenced = directory;
    // The unit may have a /tmp of its own, and the process may be in a chroot.
    if (this.group.ignoreDirectory(`/proc/${pid}/root${directory}`, silenced)) return;
    this.group.ignoreDirectory(directory, silenced);
  }

  #findMounts(): void {
    const views = Map.groupBy(
      this.controlGroups.flatMap(listPids),
      (pid) => readLink(`/proc/${pid}/ns/mnt`) + readLink(`/proc/${pid}/root`),
    );
    this.#present = new Map(
      views.values().flatMap(([pid = 0]) => {
        // A process in a chroot sees only the mounts inside it, by their paths from there.
        const root = readLink(`/proc/${pid}/root`).replace(/\/$/, "");
        const mounts = sharesHostMounts(pid) ? [] : parseMounts(readProcessFile(pid, "mountinfo"));
        return mounts.map(({ id, target }) =>
          [id, (root + target).replace(/(.)\/$/, "$1")] as const
        );
      }),
    );
    for (const [id, target] of this.#present) this.#known.set(id, target);
  }

  #heedAll(): void {
    this.group.heedAll();
    this.#marks = 0;
  }
}

/** Tells files apart, even if one has the inode number of a deleted one. */
function identify(path: string, stat = Deno.lstatSync): string {
  const info = attempt(() => stat(path));
  return info === null ? path : `${info.dev} ${info.ino} ${info.birthtime?.getTime()}`;
}
