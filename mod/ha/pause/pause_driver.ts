/** Carries out the HA core's orders about a pause, through the keeper and the kinds' drivers. @module */
import { type ResourceId, resourceId } from "../../base/id.ts";
import type {
  FreezeTarget,
  PausableService,
  PausePlan,
  PauseRecord,
  ProcessPort,
} from "../../host/ports.ts";
import { type KindDriver, readNote } from "../agents/agent_driver.ts";
import { Drbd, LOOK_MS } from "../agents/disk/drbd.ts";
import { kindOf, kindOfAction } from "../kinds.ts";

const BLOCKED = / role:Primary suspended:(?!no\b(?!-))/;

/** What the HA core asks of the host about a pause. */
export type PauseEffect =
  | { readonly kind: "pause-plan"; readonly plan: PausePlan | null }
  /** `pause-all` carries out the plan, and kills the rest. `pause-done` answers both. */
  | { readonly kind: "pause-all" | "pause-resume"; readonly tag: number }
  /** Kills the paused services with these members. The next `pause-all` confirms that. */
  | { readonly kind: "pause-drop"; readonly members: readonly ResourceId[] }
  | {
    readonly kind: "pause-check";
    readonly disks: PausableService["disks"];
    /** The disks whose blocked requests are to fail. */
    readonly abandoned: readonly string[];
  }
  /** Asks which disks a kill waits for; `kill-blocked` answers. */
  | { readonly kind: "kill-check"; readonly disks: PausableService["disks"] }
  /** Abandons these disks. `running` lists all resources that are paused or being killed. */
  | {
    readonly kind: "kill-unblock";
    readonly disks: PausableService["disks"];
    readonly running: readonly ResourceId[];
  };

/** What the host tells the HA core about a pause. */
export type PauseEvent =
  | { readonly kind: "pause-changed"; readonly record: PauseRecord | null }
  | { readonly kind: "pause-checked"; readonly isConnected: boolean }
  | { readonly kind: "kill-blocked"; readonly disks: PausableService["disks"] }
  | { readonly kind: "kill-unblocked"; readonly failure: string | null }
  | {
    readonly kind: "pause-done";
    readonly tag: number;
    readonly failure: string | null;
    readonly record: PauseRecord | null;
  };

/** What the pause shares with the driver of all other actions. */
export interface PauseDriverParts {
  readonly processes: ProcessPort;
  readonly drivers: ReadonlyMap<string, KindDriver>;
  readonly feed: (event: PauseEvent) => void;
  /** Called for each resource just before it is thawed. */
  readonly onResume?: (id: ResourceId) => void;
  /** Cancels the starts in progress, and tells the drivers that all but `spared` are killed. */
  readonly callOff: (spared: readonly ResourceId[]) => void;
}

/** Pauses and resumes this node's services. */
export class PauseDriver {
  readonly #parts: PauseDriverParts;
  #isChecking = false;

  constructor(parts: PauseDriverParts) {
    this.#parts = parts;
    const { processes, feed } = parts;
    processes.pause?.onChange(() => feed({ kind: "pause-changed", record: this.read() }));
  }

  read(): PauseRecord | null {
    return this.#parts.processes.pause?.read() ?? null;
  }

  perform(effect: PauseEffect): void {
    if (effect.kind === "pause-plan") return this.#plan(effect.plan);
    if (effect.kind === "pause-drop") return this.#drop(effect.members);
    if (effect.kind === "pause-check") return this.#check(effect);
    if (effect.kind === "kill-check") return this.#checkKill(effect.disks);
    if (effect.kind === "kill-unblock") return this.#unblockKill(effect.disks, effect.running);

    const { processes, drivers, feed, callOff } = this.#parts;
    const done = (failure: string | null) =>
      feed({ kind: "pause-done", tag: effect.tag, failure, record: this.read() });
    if (effect.kind === "pause-all") {
      callOff(this.#listMembers());
      return processes.pause === undefined ? processes.killAll(done) : processes.pause.begin(done);
    }

    // The addresses come first, so that no process finds its address missing.
    for (const id of this.#listMembers()) {
      processes.renew(id);
      this.#parts.onResume?.(id);
      drivers.get(kindOf(id)?.name ?? "")?.onResume?.(id);
    }
    processes.pause?.resume(done);
  }

  #listMembers(): readonly ResourceId[] {
    return this.read()?.plan.services.flatMap(({ members }) => members) ?? [];
  }

  #plan(plan: PausePlan | null): void {
    const targets: Record<ResourceId, FreezeTarget> = {};
    for (const id of plan?.services.flatMap(({ members }) => members) ?? []) {
      const target = this.#findTarget(id);
      if (target !== null) targets[id] = target;
    }

    const services = plan?.services.filter(({ members }) => members.every((id) => id in targets));
    this.#parts.processes.pause?.plan(
      plan && services?.length ? { ...plan, services } : null,
      targets,
    );
  }

  #drop(members: readonly ResourceId[]): void {
    const { processes, callOff } = this.#parts;
    callOff(this.#listMembers().filter((id) => !members.includes(id)));
    for (const id of members) processes.pause?.drop(id);
  }

  /** Goes by the settings with which the resource was started, because its definition may change. */
  #findTarget(id: ResourceId): FreezeTarget | null {
    const note = this.#parts.processes.note(id);
    if (note === null) return { by: "processes" };
    const action = readNote(note)?.action;
    return action === undefined ? null : kindOfAction(action).freezeTarget?.(action, id) ?? null;
  }

  #check({ disks, abandoned }: Extract<PauseEffect, { readonly kind: "pause-check" }>): void {
    const { processes, feed } = this.#parts;
    processes.pause?.attend();
    const [id] = this.#listMembers();
    if (id === undefined || disks.length === 0 || this.#isChecking) return;

    this.#isChecking = true;
    this.#readDrbd(id, (shows) => {
      this.#isChecking = false;
      for (const { name, minor } of disks) {
        if (shows(name, BLOCKED) && abandoned.includes(name)) processes.pause?.abandon(minor);
      }
      const isConnected = disks.some(({ name }) => shows(name, / connection:Connected/));
      feed({ kind: "pause-checked", isConnected });
    });
  }

  /** Goes by the keeper's record, because the keeper also kills what it has failed to freeze. */
  #checkKill(all: PausableService["disks"]): void {
    const paused = this.read()?.plan.services.flatMap(({ disks }) => disks) ?? [];
    const killed = all.filter(({ name }) => !paused.some((disk) => disk.name === name));
    const [first] = killed;
    if (first === undefined) return;

    this.#readDrbd(resourceId(`disk:${first.name}`), (shows) => {
      const disks = killed.filter(({ name }) => shows(name, BLOCKED));
      if (disks.length > 0) this.#parts.feed({ kind: "kill-blocked", disks });
    });
  }

  #unblockKill(disks: PausableService["disks"], running: readonly ResourceId[]): void {
    const { processes, feed } = this.#parts;
    const done = (failure: string | null) => feed({ kind: "kill-unblocked", failure });
    const paused = this.#listMembers();

    const targets = new Map<ResourceId, FreezeTarget>();
    for (const id of running.filter((each) => !paused.includes(each))) {
      const target = this.#findTarget(id);
      if (target === null) return done(`${id} might confirm a blocked write`);
      targets.set(id, target);
    }
    processes.pause?.unblockKill(disks.map(({ minor }) => minor), targets, done);
  }

  #readDrbd(id: ResourceId, done: (shows: (disk: string, state: RegExp) => boolean) => void): void {
    const command = ["drbdsetup", "events2", "--now"];
    const drbd = new Drbd(this.#parts.processes);
    drbd.run({ id, command, timeoutMs: LOOK_MS, role: "look" }, ({ output }) => {
      const lines = output.split("\n");
      done((disk, state) =>
        lines.some((line) => line.includes(` name:${disk} `) && state.test(line))
      );
    });
  }
}
