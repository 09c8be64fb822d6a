/**
 * One simulated Proxmox VE host: its guests' processes, which exist apart from pentad's cleanup
 * records, and a plain driver for them. The real migration driver runs on top of that.
 *
 * @module
 */
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import { requestId, type ResourceId } from "../../../mod/base/id.ts";
import type { GuestAction } from "../../../mod/ha/agents/action.ts";
import {
  type Done,
  type DriverPorts,
  holdFor,
  type HostDrivers,
  type KindDriver,
  NOT_FOUND,
  once,
  printNote,
  type Starting,
  undoHeld,
} from "../../../mod/ha/agents/agent_driver.ts";
import { definitionPath, ownershipFailure } from "../../../mod/ha/agents/vm/vm.ts";
import { vmidOf } from "../../../mod/ha/files/vm_definitions.ts";
import type { Held, ProcessPort, Undo } from "../../../mod/host/ports.ts";
import { GuestMigration } from "../../../mod/proxmox/guests/migration.ts";
import type { SimNode, World } from "../../sim/harness/mod.ts";
import type { Operation } from "../../../mod/streams.ts";

/** A guest's process. `incoming`: it waits for memory. `sent`: it has sent all of its own. */
export interface GuestProcess {
  state: "running" | "incoming" | "paused" | "sent";
  /** How often the guest had begun to run anywhere when its memory arrived here. */
  memoryOf: number;
}

/** What a host needs from the cluster of hosts. */
export interface Surroundings {
  readonly world: World;
  /** Lets a guest's process execute, and checks that it may. */
  run(host: PveHost, id: ResourceId): void;
  /** Runs pentad's migration command. */
  migrate(host: PveHost, words: readonly string[], exit: Exit): void;
  /** Notes that the next rename of a definition is not the manager's. */
  expectRename(id: ResourceId, to: string): void;
}

export type Exit = (status: number | null, output?: string) => void;

/** A migration task, as its host sees it. */
export interface Task {
  signal(name: string): void;
}

const KILL: Undo = { undo: "command", command: ["kill"], environment: {}, timeoutMs: 1 };
const KILL_LISTED = "kill-listed";
const START_MS = 300;
const WRITE_MS = 5000;
let requests = 0;

function standingStep(guests: readonly ResourceId[]): Undo {
  return { undo: "command", command: [KILL_LISTED, ...guests], environment: {}, timeoutMs: 1 };
}

function listedIn(step: Undo): readonly ResourceId[] {
  const [program, ...guests] = step.undo === "command" ? step.command : [];
  return program === KILL_LISTED ? guests as ResourceId[] : [];
}

export class PveHost {
  readonly node: SimNode;
  readonly guests = new Map<ResourceId, GuestProcess>();
  /** The ticket of each guest: its number, or what the source has renamed it to. */
  readonly tickets = new Map<ResourceId, string>();
  /** The tasks that pentad has started, with those that wait for them. */
  readonly tasks = new Map<ResourceId, Task[]>();
  /** The rollback that is working on each guest. */
  readonly rollbacks = new Map<ResourceId, symbol>();
  /** If set, the next daemon keeps no standing record, like that of an older version. */
  isOlder = false;
  /** If set, the standing record cannot be written. */
  isRunFull = false;
  /** The guests that fail to start here. */
  readonly broken = new Set<ResourceId>();
  /** Rises when the host goes down, which ends its SSH sessions. */
  boots = 0;
  /** Called when the driver has deleted the record of a guest that keeps running. */
  onRelease = () => {};
  readonly #around: Surroundings;
  readonly #cleanups = new Map<ResourceId, readonly Undo[]>();

  constructor(node: SimNode, around: Surroundings) {
    this.node = node;
    this.#around = around;
    const { host } = node;
    const { onEnd } = host;
    host.onEnd = (how) => {
      if (!host.powered) this.#onOff();
      onEnd(how);
    };
    const { programs } = host.processes;
    programs.set("perl", (words, exit) => (around.migrate(this, words, exit), () => {}));
    programs.set("/bin/sh", (words, exit) => (exit(this.#script(words)), () => {}));
  }

  get name(): string {
    return this.node.name;
  }

  /** True if the keeper would kill the guest. */
  keeps(id: ResourceId): boolean {
    return this.#cleanups.get(id)?.includes(KILL) === true;
  }

  /** True if the standing record lists the guest. */
  lists(id: ResourceId): boolean {
    return [...this.#cleanups.values()].flat().some((step) => listedIn(step).includes(id));
  }

  /** True if Proxmox VE finds a quorum, and may write to the tree. */
  get isQuorate(): boolean {
    return this.node.runtime?.node.config.virtualFiles.members().cluster.quorate === 1;
  }

  pathOf(id: ResourceId): string {
    return definitionPath(this.name, vmidOf(id) ?? 0, id.startsWith("ct:") ? "ct" : "vm");
  }

  /** The guest's definition, if this host's copy of the tree has it in this host's directory. */
  definition(id: ResourceId): string | null {
    const data = this.node.runtime?.node.config.read(this.pathOf(id)) ?? null;
    return data === null ? null : decodeText(data);
  }

  /** Changes the tree. A write that is reported as failed may still take effect. */
  write(operations: readonly Operation[], done: (ok: boolean) => void): void {
    const { runtime, answers } = this.node;
    const { world } = this.#around;
    let isOpen = true;
    const end = (ok: boolean) => {
      if (isOpen) world.after(1, () => done(ok));
      isOpen = false;
    };
    if (runtime === null || this.node.host.paused) return end(false);
    const number = (++requests).toString(16).padStart(12, "0");
    const base = runtime.node.config.view().applied;
    const signed = {
      request: requestId(`ffff${number}`),
      base,
      author: "pve",
      reason: "",
      time: 0,
    };
    answers.set(number, ({ ok }) => end(ok));
    world.after(WRITE_MS, () => end(false));
    const transaction = { ...signed, expect: [], operations };
    runtime.request({ request: "config.propose", tag: number, transaction });
  }

  /** Moves a definition from here, as Proxmox VE or an administrator does. */
  rename(id: ResourceId, to: PveHost, done: (ok: boolean) => void = () => {}): void {
    this.#around.expectRename(id, to.name);
    this.write([{ op: "rename", path: this.pathOf(id), to: to.pathOf(id) }], done);
  }

  readonly drivers: HostDrivers = (ports) => {
    const driver = this.#guestDriver(ports);
    return new Map([["vm", driver], ["ct", driver]]);
  };

  /** Carries out the cleanup steps when the keeper kills a resource, which the simulator omits. */
  #recording(shared: DriverPorts["process"]): ProcessPort {
    const port = { hold: shared.hold.bind(shared), amend: shared.amend.bind(shared) };
    const isRefused = ({ id }: Held) => this.isRunFull && id.startsWith("guests:");
    // The action driver writes the standing record through the same port.
    shared.hold = (held, done) =>
      isRefused(held) ? done("No space left on device") : port.hold(held, (why) => {
        const proc = why === null ? this.node.host.processes.get(held.id) : null;
        if (proc !== null) this.#cleanups.set(held.id, held.undo);
        proc?.onGone.unshift(() => this.#onGone(held.id, proc.killed));
        if (why === null && proc === null) return done("Everything is being killed");
        done(why);
      });
    shared.amend = (held) => {
      if (isRefused(held)) throw new Error("No space left on device");
      if (shared.note(held.id) !== null) this.#cleanups.set(held.id, held.undo);
      port.amend(held);
    };
    // The simulator's stop would end the record, too.
    const stop: ProcessPort["stop"] = (id, _graceMs, done) => {
      this.#killTasks(id);
      this.#later(shared, id, () => done(null, false));
    };
    const undo: ProcessPort["undo"] = (id, done) =>
      shared.undo(id, () => {
        this.#cleanUp(id);
        done(null);
      });
    const own: Partial<ProcessPort> = { stop, undo };
    return new Proxy(shared, {
      get(target, name: keyof ProcessPort) {
        const member = own[name] ?? target[name];
        return typeof member === "function" ? member.bind(target) : member;
      },
    });
  }

  #onGone(id: ResourceId, isKilled: boolean): void {
    if (isKilled) {
      this.#killTasks(id);
      this.#cleanUp(id);
    }
    this.#cleanups.delete(id);
  }

  #cleanUp(id: ResourceId): void {
    for (const step of this.#cleanups.get(id) ?? []) {
      const killed = step === KILL ? [id] : listedIn(step);
      for (const guest of killed) {
        this.guests.delete(guest);
        this.rollbacks.delete(guest);
      }
      if (killed.length === 0 && step.undo === "command") this.#script(step.command.slice(1));
    }
  }

  #killTasks(id: ResourceId): void {
    for (const task of [...this.tasks.get(id) ?? []].reverse()) task.signal("KILL");
  }

  #onOff(): void {
    this.boots++;
    for (const id of [...this.tasks.keys()]) this.#killTasks(id);
    for (const each of [this.guests, this.tickets, this.rollbacks, this.#cleanups]) each.clear();
  }

  #script([, , name, files = "", argument = ""]: readonly string[]): number {
    const vmid = files.split("/").at(-1);
    const id = `vm:${vmid}` as ResourceId;
    if (name === "pentad-offer") this.tickets.set(id, argument);
    if (name === "pentad-withdraw") this.tickets.delete(id);
    if (name === "pentad-resume" && this.tickets.get(id) === "running") this.#around.run(this, id);
    if (name !== "pentad-signal") return 0;
    (this.tasks.get(id) ?? this.tasks.get(`ct:${vmid}` as ResourceId))?.[0]?.signal(argument);
    return 0;
  }

  /** Calls `next` in the daemon that owns `port`, unless that has died by then. */
  #later(port: ProcessPort, id: ResourceId, next: () => void): void {
    port.monitor({ id, command: null, timeoutMs: 1000 }, next);
  }

  #guestDriver(ports: DriverPorts): KindDriver<GuestAction> {
    const port = this.#recording(ports.process);
    const look = (id: ResourceId, tell: (state?: GuestProcess["state"]) => void) =>
      this.#later(port, id, () => tell(this.guests.get(id)?.state));
    const start = (spec: Starting<GuestAction>, done: Done) => this.#start(port, spec, done);
    const transfers = new GuestMigration({ ...ports, process: port }, {
      start,
      killStep: () => KILL,
      look: ({ id }, tell) =>
        look(
          id,
          (state) => tell(state === "running" || state === "incoming" ? "other" : state ?? "down"),
        ),
      isOwnedUnlocked: ({ id }) => this.definition(id)?.includes("lock:") === false,
      unhalt: ({ id }, done) => {
        this.#around.run(this, id);
        done();
      },
    });
    return {
      transfers,
      ...(!this.isOlder && { standingStep }),
      start,
      find: ({ id }, done) => look(id, (state) => done(state ? null : once(NOT_FOUND))),
      stop: ({ id }, _graceMs, done) => undoHeld(port, id, done),
      release: ({ id }, done) => {
        port.free(id);
        this.onRelease();
        this.#later(port, id, () => done(null));
      },
      monitor: (spec, done) =>
        look(spec.id, (state) => {
          if (this.rollbacks.has(spec.id)) return done({ state: "running" });
          // LXC does not say why a container has ended.
          const orderly = spec.action.kind === "ct" && { isOrderly: true as const };
          if (state === undefined) return done({ state: "stopped", ...orderly });
          const runs = state === "running" || state === "paused";
          transfers.review(
            spec,
            runs ? { state: "running" } : { state: "failed", why: state },
            done,
          );
        }),
    };
  }

  #start(port: ProcessPort, spec: Starting<GuestAction>, done: Done): void {
    const { id, action } = spec;
    const failure = ownershipFailure(action, spec.node);
    if (failure !== null) return done(failure);
    const note = printNote({ ...spec, action: { ...action, file: null } });
    const boot = () => {
      const refused = port.refusal(id);
      const text = this.definition(id);
      if (refused !== null) return done(once(refused));
      if (this.guests.has(id)) return done(null);
      if (text === null || this.broken.has(id)) return done(once("start failed"));
      if (text.includes("lock:")) return done(once("it is locked"));
      this.#around.run(this, id);
      done(null);
    };
    const onHeld = (refused: string | null) => {
      if (refused !== null) return done(once(refused));
      this.#around.world.after(START_MS, () => this.#later(port, id, boot));
    };
    if (port.note(id) === null) return holdFor(port, { spec, undo: [KILL], note }, onHeld);
    port.amend({ id, undo: [KILL], note });
    port.renew(id);
    onHeld(null);
  }
}
