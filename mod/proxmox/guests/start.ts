/** Starts a guest through Proxmox VE, or adopts one that already runs. @module */
import { resourceId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import type { GuestAction } from "../../ha/agents/action.ts";
import { CALLED_OFF, holdFor, once, printNote } from "../../ha/agents/agent_driver.ts";
import type { Starting } from "../../ha/agents/agent_driver.ts";
import { Drbd } from "../../ha/agents/disk/drbd.ts";
import type { Failure } from "../../ha/agents/ocf/ocf.ts";
import { DISK_LINKS, linkedDisks } from "../../ha/agents/vm/disk_links.ts";
import type { DiskPlace } from "../../ha/agents/vm/late_disks.ts";
import type { VmDisks } from "../../ha/agents/vm/replicated_disks.ts";
import { ownershipFailure, VM_TIMEOUTS } from "../../ha/agents/vm/vm.ts";
import type { Undo } from "../../host/ports.ts";
import type { GuestSpec, HostGuests } from "./host_guests.ts";
import { killStep } from "./kill_commands.ts";
import { readOutcome } from "./pve_calls.ts";
import { ageOf, isStart, type PveTask } from "./tasks.ts";

/** The longest start that pentad waits for by default. */
const SLOW_START_MS: Millis = 900_000;
/** Proxmox VE gives a machine more time to start if it has more memory than this. */
const MUCH_MEMORY_MIB = 30 * 1024;
/** After a takeover, ext4's multi-mount protection delays each of a container's volumes by 42 s. */
const MOUNT_MS: Millis = 60_000;
const LINK = 'mkdir -p "$1" && cd "$1" && shift && while [ "$1" ]; do ' +
  'ln -sfn "$2" "$1" || exit; shift 2; done';

type Spec = Starting<GuestAction>;

/**
 * Returns how long a start may take. In place of the default limit, a machine gets more time if
 * Proxmox VE itself allows it minutes.
 */
export function startLimitMs({ timeoutMs, action }: GuestSpec): Millis {
  if (timeoutMs !== null && timeoutMs !== VM_TIMEOUTS.start) return timeoutMs;
  const [text = ""] = (action.file?.text ?? "").split(/^\[/m, 1);
  if (action.kind === "ct") {
    return VM_TIMEOUTS.start + MOUNT_MS * (text.match(/^mp\d+:/gm)?.length ?? 0);
  }
  const memory = Number(/^memory:\s*(?:current=)?(\d+)/m.exec(text)?.[1] ?? 0);
  const isSlow = /^(hostpci\d+|hugepages|vmstate):/m.test(text) || memory > MUCH_MEMORY_MIB;
  return isSlow ? SLOW_START_MS : VM_TIMEOUTS.start;
}

/** False for a start that has hung, such as one whose daemon is no longer there to end it. */
export function isTimely(task: PveTask): boolean {
  return !isStart(task) || ageOf(task) < SLOW_START_MS;
}

export class GuestStart {
  readonly #host: HostGuests;
  readonly #disks: VmDisks;

  constructor(host: HostGuests, disks: VmDisks) {
    this.#host = host;
    this.#disks = disks;
  }

  async start(spec: Spec): Promise<Failure | null> {
    const failure = ownershipFailure(spec.action, spec.node);
    if (failure !== null) return failure;
    const presence = await this.#host.presence.look(spec.action);
    if (presence === "unknown") return once("pentad cannot tell whether the guest runs here");
    return presence === "running" ? await this.#adopt(spec) : await this.#launch(spec);
  }

  async #adopt(spec: Spec): Promise<Failure | null> {
    const { process: processes } = this.#host.ports;
    const drbd = new Drbd(processes);
    const demotions = linkedDisks(spec.action)
      .filter((name) => processes.note(resourceId(`disk:${name}`)) === null)
      .map((name) => drbd.demotion(name));
    const held = this.#recordOf(spec, demotions);
    // The target of a migration has had a record since before the guest arrived.
    if (processes.note(spec.id) !== null) processes.amend({ id: spec.id, ...held });
    else {
      const refused = await this.#hold(spec, held);
      if (refused !== null) return refused;
    }
    // To back up a stopped machine, Proxmox VE runs a halted QEMU. A start lets the guest run in it.
    if (this.#host.lockOf(spec) === "backup" && await this.#host.runState(spec) === "prelaunch") {
      return await this.#call(spec);
    }
    processes.made(spec.id);
    return null;
  }

  async #launch(spec: Spec): Promise<Failure | null> {
    const places = await new Promise<Failure | readonly DiskPlace[]>((resolve) => {
      this.#disks.find(spec, linkedDisks(spec.action), resolve);
    });
    if ("why" in places) return places;
    // The record comes before the wait, because a rollback may start the guest by itself.
    const refused = await this.#hold(spec, this.#recordOf(spec, this.#disks.demotions(places)));
    const failure = refused ?? await this.#acquire(spec, places);
    if (failure !== null) return failure;
    // Proxmox VE starts a machine during its backup, but not a container.
    const refusal = await this.#callAfter(spec, (task) => !isBackupOfMachine(spec, task));
    if (!isLocked(refusal)) return refusal;
    // A task may have locked the guest just before the call, or a backup has no QEMU yet.
    const again = await this.#callAfter(spec, () => true);
    if (!isLocked(again) || this.#host.lockOf(spec) === null) return again;
    const unlock = `${spec.action.kind === "vm" ? "qm" : "pct"} unlock ${spec.action.vmid}`;
    // The lock is in the definition, so every other node would refuse the guest too.
    return { why: `${again?.why}; if no task holds the lock, run ${unlock}`, scope: "everywhere" };
  }

  /** Waits for the tasks that are in the way, and starts the guest unless one of them has. */
  async #callAfter(spec: Spec, isInTheWay: (task: PveTask) => boolean): Promise<Failure | null> {
    const host = this.#host;
    await host.awaitTasks(spec, (task) => !spec.calledOff() && isTimely(task) && isInTheWay(task));
    if (spec.calledOff()) return once(CALLED_OFF);
    if (host.lockOf(spec) !== null || await host.presence.look(spec.action) !== "running") {
      return await this.#call(spec);
    }
    host.ports.process.made(spec.id);
    return null;
  }

  async #call(spec: Spec): Promise<Failure | null> {
    const limits = { role: "start", timeoutMs: startLimitMs(spec) } as const;
    const result = await this.#host.call(spec, { verb: "start" }, limits);
    const { error } = readOutcome(result);
    const presence = await this.#host.presence.look(spec.action);
    // A task may fail after the guest has started, for example in its hook script.
    if (result.status !== null && presence === "running") return null;
    if (error === null && presence === "unknown") return null;
    const why = error ?? "the guest ended right after its start";
    return { why: `Proxmox VE: ${why}`, scope: result.failure?.absent === true ? "node" : "once" };
  }

  /** Makes this node the writer of the guest's replicated disks, and links them for Proxmox VE. */
  async #acquire(spec: Spec, places: readonly DiskPlace[]): Promise<Failure | null> {
    if (places.length === 0) return null;
    const timeoutMs = startLimitMs(spec);
    const failure = await new Promise<Failure | null>((resolve) => {
      this.#disks.promote({ id: spec.id, timeoutMs }, places, resolve);
    });
    if (failure !== null) return failure;
    const links = places.flatMap(({ name, device }) => [name, device]);
    const command = ["/bin/sh", "-c", LINK, "sh", DISK_LINKS, ...links];
    const result = await this.#host.run(spec, command, { role: "start", timeoutMs });
    if (result.status === 0) return null;
    const why = result.failure?.why ?? result.output.trim();
    return once(`cannot link the guest's disks in ${DISK_LINKS}: ${why}`);
  }

  #recordOf(spec: Spec, demotions: readonly Undo[]): { undo: readonly Undo[]; note: string } {
    // With `by`, a daemon without the setting `proxmox` knows to hand the machine to `qm`.
    const action: GuestAction = spec.action.kind === "vm"
      ? { ...spec.action, file: null, by: "qm" }
      : { ...spec.action, file: null };
    const kill = killStep(action, this.#host.ports.process.places.path);
    return { undo: [kill, ...demotions], note: printNote({ ...spec, action }) };
  }

  #hold(spec: Spec, held: { undo: readonly Undo[]; note: string }): Promise<Failure | null> {
    return new Promise((resolve) => {
      holdFor(this.#host.ports.process, { spec, ...held }, (refused) => {
        resolve(refused === null ? null : once(refused));
      });
    });
  }
}

function isBackupOfMachine({ action }: Spec, { type }: PveTask): boolean {
  return action.kind === "vm" && type === "vzdump";
}

function isLocked(failure: Failure | null): boolean {
  return failure?.why.includes(" is locked (") === true;
}
