/**
 * A kill cannot finish while its victims wait for a suspended disk, so the watchdog would reset the
 * host. Abandoning the disk frees them, but lets writes succeed that the other copy lacks. So that
 * happens only once everything that could confirm such a write has been sent SIGKILL.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import type { FreezeTarget } from "../../ports.ts";
import { writeControl } from "../process/cgroup.ts";
import type { ProcessHunt } from "../process/process_tracker.ts";
import { detachDisk, killDiskUsers } from "./abandon.ts";
import { findContainerGroups } from "./containers.ts";
import { isPopulated } from "./freezer.ts";
import { findKillableGroups } from "./units.ts";

/** What a blocked kill needs from the process port. */
export interface BlockedKillParts {
  readonly hunt: ProcessHunt;
  /** Returns the keeper's pid. The keeper may be unmounting the disk, and must survive. */
  readonly findKeeper: () => number;
}

/** Abandons the disks for which the kill of this node's resources waits. */
export class BlockedKill {
  readonly #parts: BlockedKillParts;
  #finishedKills = 0;
  /** The step that is changing the host. No resource may start before it has ended. */
  #step: Promise<unknown> = Promise.resolve();

  constructor(parts: BlockedKillParts) {
    this.#parts = parts;
  }

  /** Kills the targets, and fails the disks' requests. Throws if a kill would not silence a target. */
  async unblock(
    minors: readonly number[],
    targets: ReadonlyMap<ResourceId, FreezeTarget>,
  ): Promise<void> {
    const { hunt, findKeeper } = this.#parts;
    const finishedKills = this.#finishedKills;
    const groups = (await Promise.all(targets.values().map(findGroups))).flat();

    const owners = [...targets].filter(([, { by }]) => by !== "nothing").map(([id]) => id);
    const steps = [
      () => killGroups(groups),
      () => Promise.all(owners.map((id) => hunt.killAll({ id }, 0))),
      () => Promise.all(minors.map((minor) => killDiskUsers(minor, findKeeper()))),
      () => Promise.all(minors.map(detachDisk)),
    ];
    for (const step of steps) {
      if (finishedKills !== this.#finishedKills) return;
      this.#step = Promise.resolve(step());
      await this.#step;
    }
  }

  /** Called when a kill has succeeded. Resolves once nothing more is done to the disks. */
  async finish(): Promise<void> {
    this.#finishedKills++;
    await Promise.allSettled([this.#step]);
  }
}

async function findGroups(target: FreezeTarget): Promise<readonly string[]> {
  if (target.by === "unit") return await findKillableGroups(target.unit);
  return target.by === "containers" ? await findContainerGroups(target.filter) : [];
}

function killGroups(groups: readonly string[]): void {
  const left = groups.find((group) => !writeControl(group, "kill", "1") && isPopulated(group));
  if (left !== undefined) throw new Error(`The kernel cannot kill ${left}`);
}
