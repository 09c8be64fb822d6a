/** Manages the witness server as a systemd service. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { systemctl, systemdRuns } from "../../host/linux/system/systemd.ts";
import { VolumeFiles } from "../../host/witness/serve/volume_files.ts";

const SERVICE = "pentad-witness.service";
const LOOK_MS = 100;
/** How often systemd is asked whether a server that does not respond yet has failed. */
const ASK_MS = 2000;
const RESTARTS_MAX = 3;

/**
 * Starts the server with the installed program, now and at each boot. A restart does not affect
 * clusters, because their nodes reconnect. Returns null on success, "" if systemd is not running,
 * else the reason for the failure.
 */
export async function startWitness(root: string): Promise<string | null> {
  if (root !== "" || !systemdRuns()) return "";
  await systemctl("daemon-reload");
  for (const verb of ["enable", "restart"]) {
    const { success, said } = await systemctl(verb, SERVICE);
    if (!success) return `systemctl ${verb} ${SERVICE}: ${said}`;
  }
  return null;
}

/**
 * Waits for a server that was just started, which takes minutes on a slow host. Returns null once it
 * serves, and otherwise why it does not. One that keeps exiting is not waited for.
 */
export async function waitForWitness(state: string, limitMs: number): Promise<string | null> {
  const countRestarts = async () =>
    Number((await systemctl("show", "--value", "--property=NRestarts", SERVICE)).said);
  const before = await countRestarts();
  for (const end = performance.now() + limitMs; performance.now() < end;) {
    if (await isServing(state, ASK_MS)) return null;
    if (await countRestarts() - before >= RESTARTS_MAX) return "it exits each time that it starts";
  }
  return `it did not respond within ${limitMs / 1000} s`;
}

/** Waits until the server with this state directory accepts connections; false on timeout. */
export async function isServing(state: string, limitMs: number): Promise<boolean> {
  for (const end = performance.now() + limitMs;;) {
    if (addressIn(state)) return true;
    if (performance.now() >= end) return false;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

function addressIn(state: string): string | null {
  try {
    return new VolumeFiles(state).serverAddress();
  } catch (error) {
    // The server has not created its directory yet.
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** Stops the witness server, and keeps it from starting at the next boot. */
export async function stopWitness(root: string): Promise<void> {
  if (root === "" && systemdRuns()) await systemctl("disable", "--now", SERVICE);
}

/** Upgrades a witness-only host by running `witness install` from the new executable `file`. */
export async function upgradeWitness(file: string, root: string): Promise<void> {
  const args = ["witness", "install", "--quiet", ...(root === "" ? [] : ["--root", root])];
  const { success, stderr } = await new Deno.Command(file, { args, stdin: "null" }).output();
  if (success) return;
  const said = new TextDecoder().decode(stderr).trim();
  throw new ProblemError("witness.no-server", `failed to install "${file}": ${said}`);
}
