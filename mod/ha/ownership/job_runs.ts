/**
 * A running job has a cleanup record like a resource, so it is killed when the lease ends. This ends
 * it before an orderly stop takes its data away.
 *
 * @module
 */
import { JOB_PREFIX, type ResourceId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import type { Held, ProcessPort } from "../../host/ports.ts";
import { type Done, once, undoHeld } from "../agents/agent_driver.ts";
import { SYSTEMCTL } from "../agents/systemd/unit.ts";

/** Enough to remove a lock file. The service's clients wait meanwhile. */
const GRACE_MS: Millis = 3000;
const KILL_MS: Millis = 30_000;

/** The run consists of `units`, and ends before any of `resources` stops. */
export function describeJobRun(
  id: ResourceId,
  { units, resources }: Readonly<Record<"units" | "resources", readonly string[]>>,
  path: string,
): Held {
  const step = { undo: "command", environment: { PATH: path }, timeoutMs: KILL_MS } as const;
  const undo = units.map((unit) => ({ ...step, command: SYSTEMCTL.end(unit) }));
  return { id, undo, note: `${resources.join(" ")}\n${units.join(" ")}` };
}

export class JobRuns {
  readonly #processes: ProcessPort;
  /** Several mounts may stop at once, and all wait for the same run. */
  readonly #waiting = new Map<ResourceId, Done[]>();

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  /** Calls `stop` once no job uses the resource, or else `fail`. */
  endBefore(resource: ResourceId, stop: () => void, fail: Done): void {
    for (const id of this.#processes.listHeld?.(JOB_PREFIX) ?? []) {
      const [resources = [], units = []] = (this.#processes.note(id) ?? "").split("\n").map((
        line,
      ) => line.split(" "));
      if (!resources.includes(resource)) continue;
      return this.#end(
        id,
        units,
        (failure) => failure ? fail(failure) : this.endBefore(resource, stop, fail),
      );
    }
    stop();
  }

  #end(id: ResourceId, units: readonly string[], done: Done): void {
    if (this.#waiting.has(id)) return void this.#waiting.get(id)?.push(done);
    const [processes, waiting] = [this.#processes, [done]];
    this.#waiting.set(id, waiting);
    const finish: Done = (failure) => {
      this.#waiting.delete(id);
      for (const each of waiting) each(failure);
    };
    const command = ["systemctl", "stop", "--", ...units];
    const environment = { PATH: processes.places.path };
    // First the command that may be starting the run at this moment.
    processes.stop(id, 0, (why) => {
      if (why !== null) return finish(once(why));
      processes.operate(
        { id, command, environment, timeoutMs: GRACE_MS, role: "undo", output: "all" },
        () => undoHeld(processes, id, finish),
      );
    });
  }
}
