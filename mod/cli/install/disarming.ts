/**
 * Disarms HA for a restart of the daemon that a released version takes part in. Such a version
 * neither announces a restart nor grants one, and it does not renew the lifetime of an address.
 *
 * @module
 */
import { type Build, predates } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatMillis } from "../../base/time.ts";
import { timingOf } from "../../base/timing.ts";
import { isThere, profileOf } from "../../explain/mod.ts";
import { infoAt } from "../../host/linux/fs/files.ts";
import { systemdRuns } from "../../host/linux/system/systemd.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { untilMode } from "../client/outcome.ts";
import { asRoot } from "./as_root.ts";
import { statusOf } from "./change.ts";

/** Exists while HA has to be armed again, so that a rerun completes an interrupted command. */
const REARM_FILE = "/run/pentad-rearm";
const LOOK_MS = 250;

/** True if a daemon can announce its restart: every member that may be the manager grants one. */
export function grantsRestarts({ nodes }: Pick<StatusDocument, "nodes">): boolean {
  return nodes.every(({ self, state, version }) =>
    !(self || isThere(state)) || (version !== undefined && !lacksRestarts(version))
  );
}

/** `advised`: the lease leaves the next daemon enough time, unless the host is busy. */
export type Disarming = "needless" | "advised" | "required";

/** Whether the resources depend on a disarmed HA while a daemon switches to the build `next`. */
export function disarmingFor(status: StatusDocument, next: Build): Disarming {
  const { ha, quorate, nodes, resources } = status;
  if (ha.mode !== "armed" || !quorate || resources.length === 0) return "needless";
  if (grantsRestarts(status)) return "needless";
  if (profileOf(status) !== "standard") return "required";
  const isOwnOld = nodes.some(({ self, version }) => self && lacksRestarts(version));
  const addressesExpire = lacksRestarts(next.version) && !isOwnOld &&
    resources.some(({ id }) => id.startsWith("ip:"));
  return addressesExpire ? "required" : "advised";
}

/** Version 0.1.0 neither announces nor grants a restart, and reports no versions. */
function lacksRestarts(version: string | undefined): boolean {
  return version === undefined || predates(version, "0.2.0");
}

/** Calls `restart`, which switches daemons to the build `next`, with HA disarmed if need be. */
export async function whileSafe(
  cli: Cli,
  next: Build,
  restart: () => Promise<void>,
): Promise<void> {
  try {
    await disarmFor(cli, next);
    await restart();
  } finally {
    await armAgain(cli);
  }
}

/** Throws if HA must be disarmed, but cannot be now. */
export async function disarmFor(cli: Cli, next: Build): Promise<void> {
  const status = systemdRuns() ? await statusOf(cli) : null;
  const disarming = status === null ? "needless" : disarmingFor(status, next);
  if (disarming === "needless") return;
  asRoot(() => Deno.writeTextFileSync(REARM_FILE, ""));
  try {
    await cli.client.change("POST", "/v1/ha/disarm", { json: {}, limitMs: cli.waitMs });
  } catch (error) {
    // The upgrade may be the remedy for whatever keeps HA from being disarmed.
    if (disarming === "required" || !(error instanceof ProblemError)) throw error;
    const lease = formatMillis(timingOf("standard").leaseMs);
    return cli.print.note(
      `warning: HA cannot be disarmed (${error.problem.why}), so the next daemon has ${lease}`,
    );
  }
  cli.print.note("HA is disarmed for the restart, because version 0.1.0 takes part in it");
  await untilMode(cli, "disarmed");
}

/** Arms HA if {@link disarmFor} has disarmed it. Only warns if that fails. */
export async function armAgain(cli: Cli): Promise<void> {
  if (infoAt(REARM_FILE) === null) return;
  const end = performance.now() + cli.waitMs;
  while ((await statusOf(cli))?.config.writable !== true && performance.now() < end) {
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
  try {
    await cli.client.change("POST", "/v1/ha/arm", { json: {}, limitMs: cli.waitMs });
    await untilMode(cli, "armed");
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    cli.print.note(`warning: HA is not armed yet (${error.problem.why}); run pentad ha arm`);
  }
  asRoot(() => Deno.removeSync(REARM_FILE));
}
