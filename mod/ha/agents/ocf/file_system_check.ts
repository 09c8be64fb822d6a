/**
 * Before `protect`, a service's data was on a root file system, which turns read-only at its first
 * error and is checked at the next boot. Replication copies damage as faithfully as data, so the
 * service's disk needs the same care: nothing starts on a file system that is marked as damaged before
 * e2fsck has had its turn. A clean one costs two reads of its superblock.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { FS_CHECKING, FS_ERRORS, FS_UNREPAIRED } from "../../../base/problem/running_faults.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessPort } from "../../../host/ports.ts";
import type { OcfAction } from "../action.ts";
import { type Done, endHeld, holdFor, type MonitorSpec, once } from "../agent_driver.ts";
import type { Starting } from "../agent_driver.ts";
import type { Failure } from "./ocf.ts";
import { findServiceDisk } from "./own_mount.ts";

/** A check that is cut short begins again from nothing, so in practice only the lease limits it. */
const CHECK_MS: Millis = 7 * 24 * 3600_000;
const REMOUNT_MS: Millis = 20_000;
/** These are bits of the exit status of e2fsck(8). */
const UNCORRECTED = 4;
const CANCELLED = 32;

/** The plain start and stop of a resource. */
interface MountSteps {
  mount(done: Done): void;
  unmount(done: Done): void;
}

export class FileSystemCheck {
  /** Is told what a start is busy with, and the empty text once that is over. */
  onProgress: (id: ResourceId, text: string) => void = () => {};
  readonly #processes: ProcessPort;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  /** Starts a resource. If it is the file system of a service, and damaged, a check comes first. */
  start(spec: Starting<OcfAction>, { mount, unmount }: MountSteps, done: Done): void {
    const { ext4 } = this.#processes;
    const disk = findServiceDisk(spec.action);
    if (disk === null || ext4 === undefined) return mount(done);

    const andThen = (next: () => void): Done => (failure) => failure ? done(failure) : next();
    const finish = () => {
      this.onProgress(spec.id, "");
      this.#stopIgnoringErrors(spec, () => done(null));
    };
    const mountAsItIs = () => mount(andThen(finish));
    if (spec.action.parameters.run_fsck === "no" || ext4.inspect(disk.target)) return mountAsItIs();

    const repair = () => this.#repair(spec, disk.source, andThen(mountAsItIs));
    // After a power cut, the mark may be only in the journal, which the mount replays.
    const lookAgain = () =>
      ext4.needsCheck(disk.source, (isDue) => isDue ? unmount(andThen(repair)) : finish());
    ext4.needsCheck(disk.source, (isDue) => isDue ? repair() : mount(andThen(lookAgain)));
  }

  /**
   * Passes on the remark about a running resource: empty for a sound file system, and undefined for
   * anything else. Errors are no failure, because the other host has the same ones, and reads still work.
   */
  monitor(spec: MonitorSpec<OcfAction>, done: (remark: string | undefined) => void): void {
    const disk = findServiceDisk(spec.action);
    const mounted = disk && this.#processes.ext4?.inspect(disk.target);
    if (!mounted) return done(undefined);

    const remark = mounted.errorCount > 0 ? FS_ERRORS : "";
    if (spec.isReadOnly || !mounted.ignoresErrors) done(remark);
    else this.#stopIgnoringErrors(spec, () => done(remark));
  }

  /**
   * Runs e2fsck as a process of the resource, so that it begins only under the lease, and is killed
   * when that ends. It has a record of its own, because the keeper expects one creation for each.
   */
  #repair(spec: Starting<OcfAction>, device: string, done: Done): void {
    const { id } = spec;
    const processes = this.#processes;
    holdFor(processes, { spec, undo: [] }, (refused) => {
      if (refused !== null) return done(once(refused));
      this.onProgress(id, `${FS_CHECKING} ${device}`);
      processes.operate({
        id,
        // Without -f, it would overlook errors that are only counted.
        command: ["e2fsck", "-fp", device],
        environment: { PATH: processes.places.path },
        timeoutMs: CHECK_MS,
        role: "start",
        output: "all",
      }, (result) => endHeld(processes, id, (left) => done(judgeCheck(result, device) ?? left)));
    });
  }

  /** Remounts a file system that was made with `errors=continue`. If that fails, the next monitor tries again. */
  #stopIgnoringErrors(
    { id, action }: Pick<Starting<OcfAction>, "id" | "action">,
    done: () => void,
  ): void {
    const { directory = "", options = "" } = action.parameters;
    const { ext4, places } = this.#processes;
    if (options.includes("errors=") || !ext4?.inspect(directory)?.ignoresErrors) return done();
    this.#processes.operate({
      id,
      command: ["mount", "-o", "remount,errors=remount-ro", directory],
      environment: { PATH: places.path },
      timeoutMs: REMOUNT_MS,
      role: "look",
      output: "all",
    }, () => done());
  }
}

/** As at a boot, an e2fsck that is missing or cannot do its job prevents no mount. The warning then stays. */
function judgeCheck({ status, failure }: OperationResult, device: string): Failure | null {
  if (failure?.absent) return null;
  if (status === null || (status & CANCELLED) !== 0) {
    return once(`e2fsck has not finished: ${failure?.why ?? "it was cancelled"}`);
  }
  if ((status & UNCORRECTED) === 0) return null;
  return { why: `${FS_UNREPAIRED} ${device}`, scope: "everywhere" };
}
