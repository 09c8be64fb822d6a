/** Writes the two files that each backup carries beside the data. @module */
import {
  NAMES_MAX,
  type ServerDefinition,
  type ServiceDefinition,
} from "../../../base/recovery/definition.ts";
import { findOutage } from "../../../base/recovery/outage.ts";
import { findWorkload } from "../../../base/server/source/workload.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { findRunningServer, readOutput } from "../server/run/container.ts";
import { readServerState } from "../server/source/server_state.ts";
import { loadTraits } from "../server/source/traits.ts";
import { writeInventory } from "./inventory.ts";

export const DEFINITION_FILE = "definition.json";
export const INVENTORY_FILE = "inventory";

export interface CompanionRequest {
  readonly definition: ServiceDefinition;
  /** Where the service's disk is mounted. */
  readonly root: string;
  /** The directory of the opened snapshot that becomes `/` of the backup. */
  readonly files: string;
  /** The directory that gets the two files. */
  readonly folder: string;
}

/** Writes the inventory of a snapshot, and the definition with what only this host can see. */
export async function writeCompanions(request: CompanionRequest): Promise<void> {
  const { definition, files, folder } = request;
  const server = definition.server && await observeServer(definition.server, request);
  const contents = await writeInventory(files, `${folder}/${INVENTORY_FILE}`);

  // The administrator may have grown the disk by hand.
  const size = Math.max(definition.disk.size, capacitySync(files)?.bytes ?? 0);
  const text = JSON.stringify({ ...definition, server, disk: { size, ...contents } }, null, 2);
  await Deno.writeTextFile(`${folder}/${DEFINITION_FILE}`, `${text}\n`, { mode: 0o600 });
}

/** A server changes over the years, so its trial expects what runs today, and not what was planned. */
async function observeServer(
  server: ServerDefinition,
  { definition: { name }, root }: CompanionRequest,
): Promise<ServerDefinition> {
  const { mounts, devices, ...others } = await loadTraits({ root });
  const traits = { ...others, mounts: [...mounts], devices: [...devices] };

  // A server that is stopped, or that does not answer, still gets its backup.
  const run = await findRunningServer(name).catch(() => null);
  const state = run && await readServerState((words) => readOutput(run, words)).catch(() => null);
  if (!state?.isBooted) return { ...server, traits };

  // Any user may open a port for a while, so only those count that the plan has named too.
  const found = findWorkload({ ...state, units: state.units.filter((unit) => !unit.isUnwanted) });
  const workload = {
    ...found,
    units: found.units.slice(0, NAMES_MAX),
    ports: server.workload.ports.filter((port) => state.ports.includes(port)),
  };
  const { units, ports } = findOutage(state, server.workload.ports);
  return { ...server, traits, workload, outage: { units: units.slice(0, NAMES_MAX), ports } };
}
