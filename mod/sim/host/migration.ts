/** Transfers memory between two simulated virtual machines. @module */
import type { HostProcesses, SimPlant } from "../plant.ts";
import type { Proc } from "./proc.ts";
import { draw } from "../options.ts";
import type { World } from "../world.ts";

const SEND_MS = [20, 400] as const;

/**
 * Sends a virtual machine's memory to its copy, which is listening on `port` on the target host.
 */
export function migrate(
  world: World,
  { plant, processes }: { readonly plant: SimPlant; readonly processes: HostProcesses },
  proc: Proc,
  port: number,
): void {
  const prng = world.prng(`migration ${proc.id} ${port}`);
  const { migration } = proc;
  migration.status = "active";
  const { migrationFails, migrationHalf } = world.options;
  const faults = [prng.chance(migrationFails), prng.chance(migrationHalf)];
  const [fails, half] = plant.migrationsFail ? faults : [false, false];
  world.after(draw(prng, SEND_MS), () => {
    if (processes.get(proc.id) !== proc || migration.status !== "active") return;
    const target = plant.awaitedAt(port);
    const isSame = target?.id === proc.id && target.migration.key === migration.key;
    if (target === null || !isSame || fails) {
      migration.status = "failed";
      return;
    }
    plant.deliver(target);
    // Simulate a migration that delivers all memory, but whose source reports a failure and keeps
    // running.
    if (half) {
      migration.status = "failed";
      plant.outlive(proc.id);
    } else {
      migration.status = "completed";
      processes.halt(proc, true);
    }
  });
}
