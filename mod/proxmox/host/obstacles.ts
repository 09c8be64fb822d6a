/** What makes the hand-over of a host unsafe. Changes nothing. @module */
import { creditHardware } from "../../base/platform/watchdog_proof.ts";
import { timingOf } from "../../base/timing.ts";
import { type Problem, ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { readableNames, readableText } from "../../host/linux/fs/readable.ts";
import { systemdRuns } from "../../host/linux/system/systemd.ts";
import { watchdogHost } from "../../host/linux/system/checkup.ts";
import { isSoftdog, SOFTDOG_FORBIDDEN } from "../../host/linux/watchdog/softdog.ts";
import { watchdogsBelow } from "../../host/linux/watchdog/watchdog_choice.ts";
import { systemdWatchdog } from "../../host/linux/watchdog/watchdog_claims.ts";
import { settingsOf } from "./host_settings.ts";
import { COROSYNC, CRM, LRM, MUX, QDEVICE } from "./masks.ts";
import { CLUSTER } from "./overrides.ts";
import { isMarked } from "./own_files.ts";
import { sshObstacle } from "./root_login.ts";
import { type PveHost, stepFailure } from "./step.ts";
import { isMasked, unitPath } from "./units.ts";
import { mustBeKnownPve } from "./version.ts";

/** Returns every reason not to begin the hand-over on this host. */
export function hostObstacles(host: PveHost): Promise<readonly Problem[]> {
  const reasons = [
    systemdRuns() ? null : "systemd is not running on this host",
    sshObstacle(host),
    ...foreignUnits(host).map((path) => `"${path}" changes a unit that pentad replaces; remove it`),
    ...watchdogsBelow(host.root).filter(({ nowayout }) => nowayout).map(({ name }) =>
      `${name} cannot be stopped, and would reset this host after ${MUX} has exited; load its ` +
      "driver with nowayout=0, and reboot"
    ),
  ];
  const problems = reasons.filter((why) => why !== null).map((why) => stepFailure(why).problem);
  return Promise.resolve([...versionObstacles(host), ...problems]);
}

/** Returns why HA must not be armed on a host that has been handed over; null if it may. */
export function watchdogObstacle(host: PveHost): Promise<Problem | null> {
  const why = whyNoWatchdog(host);
  return Promise.resolve(
    why === null ? null : new ProblemError("proxmox.no-watchdog", why).problem,
  );
}

function whyNoWatchdog(host: PveHost): string | null {
  const settings = settingsOf(host);
  const { watchdog, softdog, profile } = settings;
  if (watchdog === "process") return null;
  if (watchdog === "none") return 'the settings contain "watchdog": "none"';
  if (systemdWatchdog(host.root) !== null) return "systemd uses the watchdog (RuntimeWatchdogSec)";

  const facts = watchdogHost(host.root, settings);
  const usable = facts.watchdogs.filter(({ idle }) => idle === null);
  const refusal = softdog ? facts.softdogRefusal : SOFTDOG_FORBIDDEN;
  const isLoaded = usable.some(({ identity }) => isSoftdog(identity));
  const noSoftdog = isLoaded ? facts.softdogFault : refusal;
  // The daemon replaces a softdog that is not known to work, such as the one of watchdog-mux.
  if (refusal === null || noSoftdog === null) return null;

  const hardware = usable.find(({ identity }) => !isSoftdog(identity));
  if (hardware === undefined) return noSoftdog;
  const credit = creditHardware({
    identity: hardware.identity ?? hardware.name,
    timeoutMs: timingOf(profile).watchdogMs,
    measurement: facts.measurement,
    isSoftdogOff: !softdog,
  });
  return "why" in credit ? `${noSoftdog}, and ${credit.why}` : null;
}

function versionObstacles({ root }: PveHost): Problem[] {
  try {
    mustBeKnownPve(root);
    return [];
  } catch (error) {
    if (error instanceof ProblemError) return [error.problem];
    throw error;
  }
}

/** An administrator's units, which pentad would overwrite, and drop-ins that would alter its own. */
function foreignUnits(host: PveHost): string[] {
  const units = [LRM, CRM, MUX, QDEVICE, COROSYNC, CLUSTER]
    .filter((unit) => !isMasked(host, unit)).map((unit) => unitPath(host, unit))
    .filter((path) => isThere(path) && !isMarked(path));
  const dropIns = [LRM, CLUSTER].map((unit) => `${unitPath(host, unit)}.d`)
    .flatMap((folder) => readableNames(folder).map((name) => `${folder}/${name}`))
    .filter((path) => path.endsWith(".conf"))
    .filter((path) => /^\s*(ExecStart|ExecStop|Type|Restart)\s*=/m.test(readableText(path) ?? ""));
  return [...units, ...dropIns];
}
