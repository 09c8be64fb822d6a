/** The steps that stop and mask Proxmox VE's HA services and corosync. @module */
// deno-lint-ignore-file no-await-in-loop -- units stop and start in order
import { isThere } from "../../host/linux/fs/files.ts";
import { processNames } from "../../host/linux/watchdog/watchdog_claims.ts";
import { isMarked, putFile, putLink, removeDropIn, removeFile } from "./own_files.ts";
import { type HostStep, type PveHost, stepFailure, waitUntil } from "./step.ts";
import { MASK_NOTE } from "./unit_texts.ts";
import { control, isMasked, MASK, stateOf, stopUnit, unitPath } from "./units.ts";

/** watchdog-mux keeps this directory while it has clients. If it exits then, the host resets. */
const MUX_ACTIVE = "/run/watchdog-mux.active";

export const LRM = "pve-ha-lrm";
export const CRM = "pve-ha-crm";
export const MUX = "watchdog-mux";
export const COROSYNC = "corosync";
export const QDEVICE = "corosync-qdevice";

interface Masking extends Pick<HostStep, "name" | "description" | "undoDescription"> {
  /** In the order in which they stop. */
  readonly units: readonly string[];
  /** Units that must have been retired before. */
  readonly after: readonly string[];
  readonly beforeStop?: (host: PveHost) => Promise<void>;
  readonly afterStart?: (host: PveHost) => Promise<void>;
}

export const LRM_STEP = maskingStep({
  name: "lrm",
  description: `stop and mask ${LRM}; the guests keep running`,
  undoDescription: `unmask and start ${LRM}`,
  units: [LRM],
  after: [],
});

export const CRM_STEP = maskingStep({
  name: "crm",
  description: `stop and mask ${CRM}`,
  undoDescription: `unmask and start ${CRM}`,
  units: [CRM],
  after: [LRM],
});

export const WATCHDOG_STEP = maskingStep({
  name: "watchdog",
  description: `stop and mask ${MUX}, which frees the watchdog for pentad`,
  undoDescription: `unmask and start ${MUX}`,
  units: [MUX],
  after: [LRM, CRM],
  beforeStop: ({ root }) =>
    waitUntil(
      () => !isThere(`${root}${MUX_ACTIVE}`),
      `${MUX} still has a client ("${MUX_ACTIVE}" exists), so stopping it would reset this ` +
        `host; see journalctl -u ${MUX}`,
    ),
  afterStart: mustHoldWatchdog,
});

/** Without corosync the host has no quorum, and a running HA service would reset it. */
export const COROSYNC_STEP = maskingStep({
  name: "corosync",
  description: `stop and mask ${COROSYNC}, and ${QDEVICE} if it is installed`,
  undoDescription: `unmask and start ${COROSYNC}, and ${QDEVICE} if it is installed`,
  units: [QDEVICE, COROSYNC],
  after: [LRM, CRM, MUX],
});

function maskingStep(masking: Masking): HostStep {
  const { name, description, undoDescription, units, after, beforeStop, afterStart } = masking;
  return {
    name,
    description,
    undoDescription,
    isDone: async (host) =>
      (await Promise.all(units.map((unit) => isRetired(host, unit)))).every(Boolean),
    isUndone: (host) => Promise.resolve(units.every((unit) => !isThere(notePath(host, unit)))),
    async apply(host) {
      await mustBeRetired(host, after);
      await beforeStop?.(host);
      for (const unit of units) await retire(host, unit);
    },
    async undo(host) {
      for (const unit of units.toReversed()) await restore(host, unit, afterStart);
    },
  };
}

/** True if Proxmox VE's program of this unit neither runs nor can be started. */
export async function isRetired(host: PveHost, unit: string): Promise<boolean> {
  const { isInstalled, isStopped, hasDaemon } = await stateOf(unit);
  if (isMarked(unitPath(host, unit))) return !hasDaemon;
  return isStopped && (isMasked(host, unit) || !isInstalled);
}

export async function mustBeRetired(host: PveHost, units: readonly string[]): Promise<void> {
  for (const unit of units) {
    if (!await isRetired(host, unit)) throw stepFailure(`${unit} must be stopped and masked first`);
  }
}

async function retire(host: PveHost, unit: string): Promise<void> {
  if (await isRetired(host, unit)) return;
  if (!isMasked(host, unit)) putFile(notePath(host, unit), MASK_NOTE);
  // A masked unit loses its ExecStop and its time limit. systemd would then kill an HA service that
  // is slow to stop, and the watchdog would reset the host.
  await stopUnit(unit);
  // After a start that timed out, the daemon outlives its unit. Only its own stop is safe.
  if (unit === LRM || unit === CRM) {
    await waitUntil(
      () => !processNames(host.root).has(unit),
      `${unit} still runs, although its unit has stopped; end it with ${unit} stop`,
    );
  }
  putLink(unitPath(host, unit), MASK);
  await control("daemon-reload");
  // Another unit may have started it in between.
  await stopUnit(unit);
}

/** Leaves a unit alone that an administrator had masked or disabled before the hand-over. */
async function restore(
  host: PveHost,
  unit: string,
  afterStart: Masking["afterStart"],
): Promise<void> {
  const note = notePath(host, unit);
  if (!isThere(note)) return;
  if (isMarked(unitPath(host, unit))) throw stepFailure(`pentad still takes the place of ${unit}`);
  if (isMasked(host, unit)) removeFile(unitPath(host, unit));
  await control("daemon-reload");
  const { isInstalled, isDisabled } = await stateOf(unit);
  if (isInstalled && !isDisabled) {
    await control("start", `${unit}.service`);
    await afterStart?.(host);
  }
  removeDropIn(note);
  await control("daemon-reload");
}

/**
 * systemd counts watchdog-mux as started before it has opened the device, and it creates its socket
 * only afterwards. Without a device it fails as it did before the hand-over.
 */
async function mustHoldWatchdog({ root }: PveHost): Promise<void> {
  if (!isThere(`${root}/dev/watchdog`)) return;
  await waitUntil(
    () => isThere(`${root}/run/watchdog-mux.sock`),
    `${MUX} cannot open the watchdog; if pentad still holds it, run pentad ha disarm`,
  );
}

function notePath(host: PveHost, unit: string): string {
  return `${unitPath(host, unit)}.d/pentad.conf`;
}
