/**
 * `pentad drill watchdog`: lets the hardware watchdog reset this host, and measures when it does.
 * With that result, the device can prove the host's death where softdog cannot be used.
 *
 * @module
 */
import { cautiousSeconds } from "../../base/platform/watchdog_proof.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import { formatMillis } from "../../base/time.ts";
import { timingOf } from "../../base/timing.ts";
import { profileOf } from "../../explain/mod.ts";
import { OpenWatchdogs } from "../../host/linux/watchdog/open_watchdogs.ts";
import {
  awaitReset,
  MEASUREMENT_LIMIT_MS,
  readMeasurement,
} from "../../host/linux/watchdog/reset_measurement.ts";
import { isSoftdog } from "../../host/linux/watchdog/softdog.ts";
import { startCountdown } from "../../host/linux/watchdog/watchdog_arming.ts";
import { usableWatchdogs, type WatchdogFacts } from "../../host/linux/watchdog/watchdog_choice.ts";
import { fitIdentityOf } from "../../host/linux/watchdog/watchdog_fitness.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { SIMULATION_MS } from "../client/operation.ts";
import { readSettingsFile } from "../settings_file.ts";

/** If one of these ended the command, the record would end before the reset. */
const ENDINGS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGTSTP"] as const;

/** The result includes the error of the measurement, so the drill aims at a reset this much earlier. */
const MEASURING_MS = 1000;

/** The options of the drill. `path` is the settings file. */
export interface WatchdogDrillOptions {
  readonly path: string;
  readonly yes: boolean;
  readonly dryRun: boolean;
}

/** The device to measure, and its timeout. */
interface WatchdogDrillPlan {
  readonly device: WatchdogFacts;
  readonly seconds: number;
}

/** If the drill works, the host is reset, and this function never returns. */
export async function drillWatchdog(cli: Cli, options: WatchdogDrillOptions): Promise<void> {
  // The drill resets this host, so it must not ask the daemon of another. The getter throws then.
  void cli.socket;
  const settings = await readSettingsFile(cli.io, options.path);
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const obstacle = findResetObstacle(status, settings) ?? await askOkToStop(cli, status, settings);
  if (obstacle !== null) throw new ProblemError("ha.drill-unsafe", obstacle);

  const plan = planDrill(settings, status);
  const { device: { identity, name }, seconds } = plan;
  const what = `"${identity ?? name}" gets a timeout of ${seconds} s and no keepalive, so it ` +
    "resets this host like a power cut; after the boot, pentad check shows the result";
  if (options.dryRun) return report(cli, plan, { text: what, exit: EXIT.changes });
  if (!options.yes) throw new ProblemError("ha.drill-consent", what);

  cli.print.note(`now: ${what}`);
  const wasInterrupted = await measure(settings, plan);
  const text = wasInterrupted
    ? "the drill was interrupted, and has measured nothing"
    : `the watchdog did not reset this host within ${formatMillis(MEASUREMENT_LIMIT_MS)}, so it ` +
      "never counts as proof; check the firmware's settings, or let pentad use softdog";
  report(cli, plan, { text, exit: wasInterrupted ? EXIT.failed : EXIT.degraded });
}

/** Returns why this host must not be reset now; null if its node has nothing to lose. */
export function findResetObstacle(
  { cluster, nodes, resources }: Pick<StatusDocument, "cluster" | "nodes" | "resources">,
  { name, watchdog }: Pick<Settings, "name" | "watchdog">,
): string | null {
  if (watchdog !== "auto") {
    return `"watchdog" is "${watchdog}" in the settings, so no device is used`;
  }
  if (cluster === null) return null;
  const self = nodes.find((node) => node.self);
  if (self?.name !== name) return "the drill resets this host, but another node's daemon answered";
  if (self.state !== "maintenance") {
    return `${name} is not in maintenance: run pentad node drain ${name} first`;
  }
  const left = resources.find(({ node, state }) => node === name && state !== "stopped");
  return left === undefined ? null : `${left.id} is still on ${name}`;
}

async function askOkToStop(
  cli: Cli,
  { cluster, nodes }: StatusDocument,
  { name }: Settings,
): Promise<string | null> {
  if (cluster === null || nodes.length === 1) return null;
  const path = `/v1/nodes/${name}/ok-to-stop`;
  return (await cli.client.get<{ why: string | null }>(path, { limitMs: SIMULATION_MS })).why;
}

function planDrill({ state }: Settings, status: StatusDocument): WatchdogDrillPlan {
  const timeoutMs = timingOf(profileOf(status)).watchdogMs;
  const device = usableWatchdogs(timeoutMs).find(({ identity }) => !isSoftdog(identity));
  if (device === undefined) {
    throw new ProblemError(
      "ha.drill-refused",
      "this host has no hardware watchdog that pentad uses",
    );
  }

  const aimMs = timeoutMs - MEASURING_MS;
  const unmeasured = { identity: device.identity ?? "", timeoutMs: aimMs, measurement: null };
  const seconds = cautiousSeconds({ ...unmeasured, measurement: readMeasurement(state) }) ??
    cautiousSeconds(unmeasured);
  if (seconds === null) {
    const why = "this timing profile is too fast for a hardware watchdog without softdog";
    throw new ProblemError("ha.drill-refused", why);
  }
  return { device, seconds };
}

/** Returns only if the host has not been reset: true if a signal has ended the drill. */
async function measure(
  { state }: Settings,
  { device, seconds }: WatchdogDrillPlan,
): Promise<boolean> {
  await new Deno.Command("sync").output();
  const interrupted = new AbortController();
  const interrupt = () => interrupted.abort();
  for (const name of ENDINGS) Deno.addSignalListener(name, interrupt);
  const open = new OpenWatchdogs();
  try {
    const file = open.open(device);
    const identity = file === null ? null : fitIdentityOf(file);
    if (
      file === null || identity === null || isSoftdog(identity) || !startCountdown(file, seconds)
    ) {
      const why = `${device.name} is in use, or cannot reset this host after ${seconds} s`;
      throw new ProblemError("ha.drill-refused", why);
    }
    await awaitReset(state, { file, identity, seconds }, interrupted.signal);
    return interrupted.signal.aborted;
  } finally {
    open.releaseAll();
    for (const name of ENDINGS) Deno.removeSignalListener(name, interrupt);
  }
}

function report(
  cli: Cli,
  { device, seconds }: WatchdogDrillPlan,
  { text, exit }: { readonly text: string; readonly exit: number },
): void {
  cli.exit = exit;
  if (cli.print.format !== "json") return cli.print.line(text);
  const watchdog = device.identity ?? device.name;
  cli.print.json({ schema: "pentad.watchdog-drill/1", watchdog, seconds, text, changed: true });
}
