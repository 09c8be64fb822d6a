/**
 * Disarms HA for the duration of an operation. The status lags behind the manager, so the mode is
 * read from the files, in which the manager takes a command and sets the mode at once. Pure.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { isThere } from "../../explain/mod.ts";
import { DISARM_FILE, type Mode, modeIn } from "../../ha/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Draft } from "../draft.ts";
import { pendingCommands } from "../files/commands.ts";
import { orderManager } from "../files/definitions.ts";
import type { Cluster } from "../operation.ts";

/** The lock of the operations that disarm HA. */
export const HA_MODE_LOCK = "ha-mode";
/**
 * Not empty while an operation has to arm HA again. `ha arm` and `ha disarm` empty it: a second
 * `disarm` changes nothing else, so the operation could not tell that it was given.
 */
export const REARM_FILE = TREE_FILES.rearm.path;

/** States of a resource that is starting, stopping or moving. */
const MOVING: readonly string[] = [
  "fence",
  "recovery",
  "relocate",
  "request_start",
  "request_stop",
];
/** A node that is proven dead is at rest; one whose fate is still undecided is not. */
const AT_REST: readonly string[] = ["online", "maintenance", "down"];

/** Throws unless all nodes and resources are in a stable state, which disarming requires. */
export function mustRest({ nodes, resources }: StatusDocument): void {
  const node = nodes.find(({ state }) => !AT_REST.includes(state));
  if (node !== undefined) {
    throw new ProblemError("ha.not-settled", `"${node.name}" is ${node.state}`);
  }
  const moving = resources.find(({ state }) => MOVING.includes(state));
  if (moving !== undefined) {
    throw new ProblemError("ha.not-settled", `"${moving.id}" is in state ${moving.state}`);
  }
}

/** The mode that HA is in once the manager has read its commands. */
export function intendedMode(files: Draft): Mode {
  const [order, mode] = [pendingOrder(files), modeIn(files.read(DISARM_FILE))];
  if (order === "disarm") return "disarmed";
  return order === "arm" && mode === "disarmed" ? "arming" : mode;
}

/** True if the manager would drop a command that is given now. */
export function isDisarmed({ files, status }: Pick<Cluster, "files" | "status">): boolean {
  return status.ha.mode === "disarmed" || intendedMode(files) === "disarmed";
}

export function mustBeArmed(cluster: Pick<Cluster, "files" | "status">): void {
  if (!isDisarmed(cluster)) return;
  throw new ProblemError("ha.disarmed", "the manager is paused until you run pentad ha arm");
}

/** Asks the manager to disarm HA, unless an administrator has done so. */
export function disarm(files: Draft, status: StatusDocument): void {
  // The file may be left from an operation that was cancelled by force.
  if (intendedMode(files) === "disarmed") return files.remove(REARM_FILE);
  mustRest(status);
  orderManager({ files }, "disarm");
  files.write(REARM_FILE, "An operation has disarmed HA, and will arm it again.\n");
}

/** Returns what keeps HA from being disarmed on all nodes; null if it is. Throws if it will not be. */
export function whyNotDisarmed({ files, status }: Cluster): string | null {
  if (intendedMode(files) !== "disarmed") {
    const why = files.text(REARM_FILE) === ""
      ? "an administrator has armed HA in the meantime"
      : "HA is still armed: pentad events shows why the manager has refused";
    throw new ProblemError("ha.not-settled", why);
  }
  if (pendingOrder(files) !== null) return "waiting for the manager to disarm HA";
  // Whether a silent node has released its watchdog is unknown.
  const held = status.nodes.filter(({ state, armed }) => state === "online" && armed === true);
  if (status.ha.mode === "disarmed" && held.length === 0) return null;
  return modeText(status.ha.mode, held.map(({ name }) => name));
}

/** Arms HA if this operation has disarmed it, and no administrator has chosen a mode since. */
export function rearm(files: Draft): void {
  if (files.text(REARM_FILE) !== "") orderManager({ files }, "arm");
  files.remove(REARM_FILE);
}

/** Returns what arming still waits for; null if it is complete, or only silent nodes are missing. */
export function whyStillArming({ files, status: { ha, nodes } }: Cluster): string | null {
  const mode = intendedMode(files);
  if (mode === "disarmed") return null;
  if (pendingOrder(files) !== null) return "waiting for the manager to arm HA";
  const isSilent = (name: string) =>
    !nodes.some((each) => each.name === name && isThere(each.state));
  const isStuck = ha.unguarded.length > 0 && ha.unguarded.every(isSilent);
  return ha.mode === mode && (mode === "armed" || isStuck) ? null : modeText(ha.mode, ha.unguarded);
}

/** The manager obeys only the last of these commands. */
function pendingOrder(files: Draft): string | null {
  const orders = pendingCommands(files.text(COMMANDS_FILE)).map((words) => words.join(" "));
  return orders.findLast((order) => order === "arm" || order === "disarm") ?? null;
}

function modeText(mode: Mode, awaited: readonly string[]): string {
  return `HA is ${mode}${awaited.length === 0 ? "" : `, and is waiting for ${awaited.join(", ")}`}`;
}
