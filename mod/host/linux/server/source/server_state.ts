/** Asks a machine or a container what it runs. @module */
import { GATED_TYPES } from "../../../../base/server/source/unit_roles.ts";
import {
  parsePorts,
  parseUnits,
  type ServerState,
  UNIT_PROPERTIES,
  type UnitStatus,
} from "../../../../base/server/source/workload.ts";

/** Runs a program there, and returns its output; throws if it fails. */
export type ProgramRunner = (command: readonly string[]) => Promise<string>;

/** Returns the units and the listening ports. */
export async function readServerState(run: ProgramRunner): Promise<ServerState> {
  const system = await run(["systemctl", "show", "--property=SystemState", "--value"]);
  const units = await readUnits(run, [...GATED_TYPES, "scope"]);
  return {
    isBooted: ["running", "degraded"].includes(system.trim()),
    units,
    ports: parsePorts(await run(["ss", "-Hlntu"])),
  };
}

/** Returns the units of these types that systemd has loaded. */
export async function readUnits(
  run: ProgramRunner,
  types: readonly string[],
): Promise<UnitStatus[]> {
  const show = ["systemctl", "show", "--all", `--property=${UNIT_PROPERTIES}`];
  return parseUnits(await run([...show, ...types.map((type) => `*.${type}`)]));
}
