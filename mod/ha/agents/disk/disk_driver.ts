/**
 * Driver for resources of kind `disk`: a replicated disk runs on the node that may write to it.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import type { DiskAction } from "../action.ts";
import {
  type Done,
  endCommands,
  holdFor,
  type KindDriver,
  type MonitorSpec,
  NOT_FOUND,
  once,
  type Starting,
  type StartSpec,
  takeOver,
  unchecked,
} from "../agent_driver.ts";
import {
  changeOf,
  DISK_TIMEOUTS,
  Drbd,
  failureOf,
  isAbsent,
  LOOK_MS,
  roleOf,
  wordsOf,
} from "./drbd.ts";

export class DiskDriver implements KindDriver<DiskAction> {
  readonly #processes: ProcessPort;
  readonly #drbd: Drbd;
  /** The disks whose cleanup record is known to have this version's demotion. */
  readonly #renewed = new Set<ResourceId>();

  constructor(processes: ProcessPort) {
    this.#processes = processes;
    this.#drbd = new Drbd(processes);
  }

  prepare({ id, action }: StartSpec<DiskAction>): () => void {
    return this.#drbd.preload(id, "primary", action.disk);
  }

  prepareStop({ id, action }: StartSpec<DiskAction>, done: () => void): void {
    this.#drbd.preload(id, "secondary", action.disk);
    done();
  }

  start(spec: Starting<DiskAction>, done: Done): void {
    const { id, action: { disk } } = spec;
    this.#drbd.ask(spec, disk, (failure, isAlreadyWriter) => {
      if (failure !== null) return done(failure);
      if (!isAlreadyWriter) return this.#take(spec, done);
      // This node is already the writer, perhaps after an interrupted start. Demote the disk to
      // check that nothing else is using it: if something is, stopping the resource would fail
      // later, and a failed stop fences the whole node.
      const timeoutMs = DISK_TIMEOUTS.stop;
      const command = changeOf("secondary", disk);
      this.#drbd.run({ id, command, timeoutMs, role: "undo" }, ({ status }) => {
        if (status === 0) return this.#take(spec, done);
        const why = `disk ${disk} is already in use on this node, but not by this resource`;
        done(once(`${why}; the disks of a virtual machine need no resources of their own`));
      });
    });
  }

  /**
   * Takes over a disk of which this node is already the writer. Used only for `pentad disk adopt`,
   * because in any other case a virtual machine may be using the disk.
   */
  find(spec: Starting<DiskAction>, done: Done): void {
    this.#look(spec, (result) => {
      if (result.status !== 0 && !isAbsent(result)) return done(once(wordsOf("role", result)));
      if (!isWriter(result)) return done(once(NOT_FOUND));
      takeOver(this.#processes, { spec, undo: [this.#drbd.demotion(spec.action.disk)] }, done);
    });
  }

  #take(spec: Starting<DiskAction>, done: Done): void {
    const { id, action: { disk } } = spec;
    holdFor(this.#processes, { spec, undo: [this.#drbd.demotion(disk)] }, (refused) => {
      if (refused !== null) return done(once(refused));
      const timeoutMs = spec.timeoutMs ?? DISK_TIMEOUTS.start;
      this.#drbd.promote({ id, timeoutMs }, disk, done);
    });
  }

  stop({ id, action }: StartSpec<DiskAction>, graceMs: Millis | null, done: Done): void {
    const timeoutMs = graceMs ?? DISK_TIMEOUTS.stop;
    const command = changeOf("secondary", action.disk);
    this.#drbd.run({ id, command, timeoutMs, role: "undo" }, (result) => {
      if (result.status !== 0) return done(failureOf("secondary", result));
      endCommands(this.#processes, id, done);
    });
  }

  monitor(spec: MonitorSpec<DiskAction>, done: (health: ProcessHealth) => void): void {
    this.#renewRecord(spec);
    this.#look(spec, (result) => {
      if (isAbsent(result)) return done({ state: "stopped" });
      if (result.status !== 0) return done(unchecked(`has no result: ${wordsOf("role", result)}`));
      done({ state: isWriter(result) ? "running" : "stopped" });
    });
  }

  /** A disk may gain a pool while it runs, and the demotion of an older version would then fail. */
  #renewRecord({ id, action }: StartSpec<DiskAction>): void {
    const note = this.#renewed.has(id) ? null : this.#processes.note(id);
    if (!note) return;
    try {
      this.#processes.amend({ id, note, undo: [this.#drbd.demotion(action.disk)] });
      this.#renewed.add(id);
    } catch {
      // The run directory is full. The next monitor tries again.
    }
  }

  #look({ id, action, timeoutMs }: StartSpec<DiskAction>, done: (role: OperationResult) => void) {
    const command = roleOf(action.disk);
    this.#drbd.run({ id, command, timeoutMs: timeoutMs ?? LOOK_MS, role: "look" }, done);
  }
}

function isWriter({ status, output }: OperationResult): boolean {
  return status === 0 && output.trim().startsWith("Primary");
}
