/**
 * The keeper's part in a pause. When the lease ends, it freezes the services of the daemon's plan,
 * and the kill spares them. A service that cannot be shown to stand still is killed after all.
 * A frozen process runs again only through {@link KeeperPause.resume}.
 *
 * @module
 */
import { JOB_PREFIX, type ResourceId } from "../../../base/id.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { FreezeTarget } from "../../ports.ts";
import { listTasks } from "../process/cgroup.ts";
import type { HeldList } from "../process/cleanup_records.ts";
import type { ProcessHunt } from "../process/process_tracker.ts";
import type { RunPaths } from "../process/run_directory.ts";
import { abandonDisk } from "./abandon.ts";
import { findContainerGroups, hasOwnAddress } from "./containers.ts";
import {
  awaitFreeze,
  freezeGroup,
  isPopulated,
  isStillFrozen,
  killFrozenGroup,
  thawGroup,
} from "./freezer.ts";
import { readPause, type StoredPause, writePause } from "./pause_files.ts";
import { findNamedGroups, findUnitGroups } from "./units.ts";

const FREEZE_MS: Millis = 3000;

/** What a pause needs from its keeper. */
export interface KeeperPauseParts {
  readonly paths: RunPaths;
  readonly hunt: ProcessHunt;
  readonly held: HeldList;
  readonly log: (text: string) => void;
  /** Called when a pause has begun or is ending. */
  readonly onChange: () => void;
}

/** Freezes, watches, thaws and kills the paused services. */
export class KeeperPause {
  readonly #parts: KeeperPauseParts;
  #state: StoredPause | null;
  /** The paused resources and jobs, each with its frozen groups. */
  readonly #frozen = new Map<ResourceId, Set<string>>();
  #isFreezing = false;
  #frozenAt = boottime();
  readonly #abandoning = new Set<number>();

  /** What an earlier keeper has paused is ended, because nobody has watched it since. */
  constructor(parts: KeeperPauseParts) {
    this.#parts = parts;
    this.#state = readPause(parts.paths.pause);
    this.end();
  }

  get phase(): StoredPause["phase"] | null {
    return this.#state?.phase ?? null;
  }

  /** The resources whose cleanup records stay. */
  get members(): ReadonlySet<ResourceId> {
    return new Set(this.#frozen.keys());
  }

  /** The resources whose processes stay. An address has none, except a call to its provider. */
  get spared(): ReadonlySet<ResourceId> {
    return new Set(this.#frozen.keys().filter((id) => this.#state?.targets[id]?.by !== "nothing"));
  }

  /** Takes the daemon's newest plan, unless a pause is under way. */
  loadPlan(): void {
    if ((this.phase ?? "planned") === "planned") this.#save(readPause(this.#parts.paths.pausePlan));
  }

  /** Carries out the plan. It freezes what it can find by name before it first waits. */
  async freeze(): Promise<void> {
    if (this.#state?.phase !== "planned") return;
    const { plan } = this.#state;
    this.#isFreezing = true;
    this.#save({ ...this.#state, phase: "paused" });
    this.#parts.onChange();

    await Promise.all(plan.services.map(({ members }) => this.#freezeService(members)));
    this.#isFreezing = false;
    this.#frozenAt = boottime();
    if (this.phase !== "paused") return;

    const services = plan.services.filter(({ members }) =>
      members.some((id) => this.#frozen.has(id))
    );
    const state = { ...this.#state, plan: { ...plan, services }, groups: this.#groups };
    this.#save(services.length === 0 ? null : state);
  }

  /** Returns why the pause cannot go on; null if it can. `heardAt`: the daemon's last message. */
  findBreach(heardAt: Instant): string | null {
    if (this.#state?.phase !== "paused" || this.#isFreezing) return null;
    const thawed = this.#groups.find((group) => !isStillFrozen(group));
    if (thawed !== undefined) return `another program has thawed or removed ${thawed}`;
    if (readPause(this.#parts.paths.pause) === null) return "their record is gone";

    const silenceMs = boottime() - Math.max(heardAt, this.#frozenAt);
    return silenceMs > this.#state.plan.patienceMs ? "no daemon attends to them" : null;
  }

  /** Thaws everything; false if nothing is paused. The caller has checked the lease. */
  resume(): boolean {
    if (this.#state?.phase !== "paused") return false;
    for (const group of this.#groups) thawGroup(group);
    this.#frozen.clear();
    this.#save({ ...this.#state, phase: "planned", groups: [] });
    return true;
  }

  /** Kills the paused service with this member, unless it is the only one. True if it has. */
  dropService(member: ResourceId): boolean {
    if (this.#state?.phase !== "paused" || this.#isFreezing) return false;
    const { plan } = this.#state;
    const service = plan.services.find(({ members }) => members.includes(member));
    if (service === undefined || plan.services.length === 1) return false;

    const ids = new Set([...service.members, ...this.#listJobs(service.members)]);
    // systemd removes the group of a killed unit, so the units come first.
    this.#parts.held.strikeUnits(this.members.difference(ids));
    for (const id of ids) this.#drop(id);
    const services = plan.services.filter((each) => each !== service);
    this.#save({ ...this.#state, plan: { ...plan, services }, groups: this.#groups });
    return true;
  }

  /** Drops the plan, and kills what is frozen. The record stays until {@link onAllGone}. */
  end(): void {
    if (this.#state?.phase === "planned") this.#save(null);
    if (this.#state?.phase !== "paused") return;

    const { plan, groups } = this.#state;
    for (const group of groups) killFrozenGroup(group);
    this.#frozen.clear();
    // Only the disk of a service that has passed the checks may be abandoned.
    const services = this.#isFreezing ? [] : plan.services;
    this.#save({ ...this.#state, phase: "ending", plan: { ...plan, services }, groups: [] });
    this.#parts.onChange();
  }

  onAllGone(): void {
    this.#save(null);
  }

  /** Fails the blocked requests of a disk, if its service was paused and has been killed. */
  async abandon(minor: number): Promise<void> {
    const services = this.#state?.phase === "ending" ? this.#state.plan.services : [];
    const disk = services.flatMap(({ disks }) => disks).find((each) => each.minor === minor);
    if (disk === undefined || this.#abandoning.has(minor)) return;

    this.#abandoning.add(minor);
    await abandonDisk(minor, this.#parts.paths).catch((error) => {
      this.#parts.log(`cannot let go of disk ${disk.name}: ${messageOf(error)}`);
    });
    this.#abandoning.delete(minor);
  }

  get #groups(): readonly string[] {
    return [...this.#frozen.values()].flatMap((groups) => [...groups]);
  }

  /** A job that cannot pause is killed alone, but any other member takes its service along. */
  async #freezeService(members: readonly ResourceId[]): Promise<void> {
    const targets = this.#state?.targets ?? {};
    const jobs = this.#listJobs(members);
    const [kept] = await Promise.all([
      Promise.all(members.map((id) => this.#tryFreeze(id, [targets[id] ?? { by: "processes" }]))),
      ...jobs.map((id) => {
        const units = this.#parts.held.listUnits(id);
        return this.#tryFreeze(id, units.map((unit) => ({ by: "unit", unit })));
      }),
    ]);
    if (kept.includes(false)) [...members, ...jobs].forEach((id) => this.#drop(id));
  }

  /** The first line of a job's note names the resources that it uses. */
  #listJobs(members: readonly ResourceId[]): readonly ResourceId[] {
    const { held } = this.#parts;
    return (held.ids() ?? []).filter((id) => {
      const record = id.startsWith(JOB_PREFIX) ? held.read(id) : null;
      const [used = ""] = record === null || record === "damaged" ? [] : record.note.split("\n");
      return members.some((member) => used.split(" ").includes(member));
    });
  }

  async #tryFreeze(id: ResourceId, targets: readonly FreezeTarget[]): Promise<boolean> {
    this.#frozen.set(id, new Set());
    try {
      await Promise.all(targets.map((target) => this.#freezeTarget(id, target)));
      for (const group of this.#frozen.get(id) ?? []) {
        if (!await awaitFreeze(group, FREEZE_MS)) throw new Error("A thread is still running");
        if (!this.#parts.held.hasLink(id) && hasOwnAddress(group)) {
          throw new Error("It has an address of its own on the network");
        }
      }
      return true;
    } catch (error) {
      if (this.phase === "paused") this.#parts.log(`cannot pause ${id}: ${messageOf(error)}`);
      this.#drop(id);
      return false;
    }
  }

  async #freezeTarget(id: ResourceId, target: FreezeTarget): Promise<void> {
    if (target.by === "nothing") return;
    const { hunt } = this.#parts;
    if (hunt.groups === null) throw new Error("This host has no cgroup v2");
    const own = hunt.groups.make(id);
    if (isPopulated(own)) this.#add(id, [own]);

    if (target.by === "containers") return this.#add(id, await findContainerGroups(target.filter));
    if (target.by === "unit") {
      this.#add(id, findNamedGroups(target.unit));
      return this.#add(id, await findUnitGroups([target.unit]));
    }

    const found = await hunt.find({ environments: true, id });
    const inside = listTasks(own, "procs");
    if (inside.length === 0) throw new Error("It has no process to freeze");
    if (found.some(({ pid }) => !inside.includes(pid))) {
      throw new Error("A process has left its control group");
    }
  }

  #add(id: ResourceId, groups: readonly string[]): void {
    const frozen = this.#frozen.get(id);
    if (frozen === undefined || this.#state === null) throw new Error("It is being killed");
    for (const group of groups) frozen.add(group);

    if (!this.#save({ ...this.#state, groups: this.#groups })) {
      throw new Error("The run directory cannot be written");
    }
    if (!groups.every(freezeGroup)) throw new Error("The kernel cannot freeze it");
  }

  #drop(id: ResourceId): void {
    for (const group of this.#frozen.get(id) ?? []) killFrozenGroup(group);
    this.#frozen.delete(id);
  }

  #save(state: StoredPause | null): boolean {
    this.#state = state;
    return writePause(this.#parts.paths.pause, state);
  }
}
