/** The daemon's side of a pause. The keeper does the work, so that it also happens without a daemon. @module */
import type { ResourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import type { FreezeTarget, PausePlan, PausePort, PauseRecord } from "../../ports.ts";
import type { Keeper } from "../keeper/client.ts";
import { fitsOnLine } from "../keeper/protocol.ts";
import { runPaths } from "../process/run_directory.ts";
import { readPause, type StoredPause, writePause } from "./pause_files.ts";

/** A keeper of an older version never answers `unblock`. */
const UNBLOCK_MS: Millis = 15_000;

/** Passes the plan and the orders of a pause on to the keeper. */
export class LinuxPause implements PausePort {
  readonly begin: PausePort["begin"];
  /** True if this daemon has a plan, of which each new keeper must be told. */
  isPlanned = false;
  readonly #keeper: Keeper;

  /** `begin` belongs to the process port, because it also kills what does not pause. */
  constructor(keeper: Keeper, begin: PausePort["begin"]) {
    this.#keeper = keeper;
    this.begin = begin;
  }

  /** The resources that are paused, or planned to be. */
  get members(): ReadonlySet<ResourceId> {
    return new Set(this.read()?.plan.services.flatMap(({ members }) => members));
  }

  plan(plan: PausePlan | null, targets: StoredPause["targets"]): void {
    const path = runPaths(this.#keeper.runDirectory).pausePlan;
    this.isPlanned = writePause(path, plan && { phase: "planned", plan, targets, groups: [] });
    if (this.#keeper.canPause) this.#keeper.tell({ verb: "plan" });
  }

  read(): PauseRecord | null {
    const stored = readPause(runPaths(this.#keeper.runDirectory).pause);
    return stored && { phase: stored.phase, plan: stored.plan };
  }

  onChange(listener: () => void): void {
    this.#keeper.onNotice = listener;
  }

  resume(done: (failure: string | null) => void): void {
    this.#keeper.ask({ verb: "resume" }).then(done);
  }

  drop(id: ResourceId): void {
    if (this.#keeper.canPause) this.#keeper.tell({ verb: "drop", id });
  }

  attend(): void {
    if (this.#keeper.canPause) this.#keeper.tell({ verb: "attend" });
  }

  abandon(minor: number): void {
    if (this.#keeper.canPause) this.#keeper.tell({ verb: "abandon", minor });
  }

  unblockKill(
    minors: readonly number[],
    targets: ReadonlyMap<ResourceId, FreezeTarget>,
    done: (failure: string | null) => void,
  ): void {
    const request = { verb: "unblock", minors, targets } as const;
    if (fitsOnLine(request)) this.#keeper.ask(request, UNBLOCK_MS).then(done);
    else queueMicrotask(() => done("Too many resources are being killed"));
  }
}
