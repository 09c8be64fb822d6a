/**
 * A kill cannot finish while its victims wait for a suspended disk, so the watchdog would reset the
 * host. Abandoning the disk frees them, but lets writes succeed that the other copy lacks. So that
 * happens only once everything that could confirm such a write has been sent SIGKILL.
 * The keeper does this, because the search for a disk's users may itself wait for a disk.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import type { FreezeTarget } from "../../ports.ts";
import { writeControl } from "../process/cgroup.ts";
import type { ProcessHunt } from "../process/process_tracker.ts";
import { findContainerGroups } from "./containers.ts";
import { isPopulated } from "./freezer.ts";
import { findKillableGroups } from "./units.ts";

/** Abandons the disks for which the kill of this node's resources waits. */
export class BlockedKill {
  readonly #hunt: ProcessHunt;
  readonly #abandon: (minor: number) => Promise<void>;
  /** Identifies the kill in progress, over all its attempts. */
  #kill: symbol | null = null;
  #isUnblocking = false;
  /** The step that is changing the host. No resource may start before it has ended. */
  #step: Promise<unknown> = Promise.resolve();

  constructor(hunt: ProcessHunt, abandon: (minor: number) => Promise<void>) {
    this.#hunt = hunt;
    this.#abandon = abandon;
  }

  /** Called before each attempt to kill. */
  begin(): void {
    this.#kill ??= Symbol();
  }

  /** Kills the targets, and fails the disks' requests. Returns null, or why it has not done so. */
  async unblock(
    minors: readonly number[],
    targets: ReadonlyMap<ResourceId, FreezeTarget>,
  ): Promise<string | null> {
    const kill = this.#kill;
    if (kill === null) return "Nothing is being killed";
    if (this.#isUnblocking) return "An earlier attempt is still under way";

    this.#isUnblocking = true;
    try {
      const groups = (await Promise.all(targets.values().map(findGroups))).flat();
      const owners = [...targets].filter(([, { by }]) => by !== "nothing").map(([id]) => id);
      const steps = [
        () => killGroups(groups),
        () => Promise.all(owners.map((id) => this.#hunt.killAll({ id }, 0))),
        ...minors.map((minor) => () => this.#abandon(minor)),
      ];
      for (const step of steps) {
        if (kill !== this.#kill) break;
        this.#step = Promise.resolve(step());
        await this.#step;
      }
      return null;
    } catch (error) {
      return messageOf(error).replaceAll("\n", " ");
    } finally {
      this.#isUnblocking = false;
    }
  }

  /** Called when the kill has succeeded. Resolves once nothing more is done to the disks. */
  async finish(): Promise<void> {
    this.#kill = null;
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
