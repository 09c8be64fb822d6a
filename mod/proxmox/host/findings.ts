/** Checks and repairs a host that has been handed over. @module */
// deno-lint-ignore-file no-await-in-loop -- the steps depend on each other
import { messageOf } from "../../base/problem/message_of.ts";
import { SETTINGS_PATH } from "../../base/settings.ts";
import { type Finding, ill, well } from "../../explain/finding.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import { hostName } from "../../host/linux/system/host_facts.ts";
import { systemdRuns } from "../../host/linux/system/systemd.ts";
import { processNames } from "../../host/linux/watchdog/watchdog_claims.ts";
import type { ProxmoxHostFault } from "../../node/view.ts";
import { findBrokenReliances } from "../internals/check.ts";
import { settingsOf } from "./host_settings.ts";
import { COROSYNC, CRM, LRM, MUX } from "./masks.ts";
import { HOST_STEPS } from "./mod.ts";
import { CLUSTER, PMXCFS_STEP, SERVE_STEP, writeOverrides } from "./overrides.ts";
import { TREE } from "./paths.ts";
import type { HostStep, HostStepName, PveHost } from "./step.ts";
import { control } from "./units.ts";
import { KNOWN_MAJORS, pveVersion } from "./version.ts";

const CHECK = "proxmox";
const REPAIR = "run pentad install";

/** What it means if a step is no longer done. */
const DAMAGE: Readonly<Record<HostStepName, string>> = {
  firewall: "the firewall rules for pentad's ports are missing",
  ssh: "root cannot log in with an SSH key while pentad is down",
  lrm: `Proxmox VE's ${LRM} is running or can start, and would act on the same guests`,
  crm: `${CRM} is running or is not masked, and would act on the same guests`,
  watchdog: `${MUX} is running or is not masked, and would take the watchdog from pentad`,
  corosync: `${COROSYNC} is running or is not masked`,
  pmxcfs: `pmxcfs is running, or pentad's units for ${CLUSTER} are incomplete`,
  serve: `pentad's units ${CLUSTER} and ${LRM} are not active, and HA guests start only after them`,
};

type Check = (host: PveHost) => readonly Finding[] | Promise<readonly Finding[]>;

/** `pentad check` shows all findings of these, and `pentad status` their failures. */
const CHECKS: readonly Check[] = [ofVersion, ofSettings, ofSteps, ofReliances];

/** The findings of `pentad check` on a host where pentad serves Proxmox VE, or should. */
export async function proxmoxFindings(host: PveHost): Promise<Finding[]> {
  if (!settingsOf(host).proxmox) {
    const what = 'pmxcfs has been replaced, but the settings lack "proxmox": true';
    return [ill("fail", CHECK, what, "run pentad adopt /etc/pve again, or with --revert")];
  }
  const found = (await Promise.all(CHECKS.map((check) => check(host)))).flat();
  if (found.length > 0) return found;
  return [well(CHECK, `pentad serves Proxmox VE ${pveVersion(host.root)?.text}`)];
}

/** What `pentad proxmox-faults` reports to the daemon's `fault_watch.ts`. */
export async function findHostFaults(): Promise<readonly ProxmoxHostFault[]> {
  if (!systemdRuns()) return [];
  const found = await proxmoxFindings({ root: "", settings: SETTINGS_PATH, home: "/root" });
  // At shutdown, the units stop before the daemon does.
  if ((await outputOf(["systemctl", "is-system-running"])).out.trim() === "stopping") return [];
  return found.filter(({ level }) => level === "fail").map(({ what, fix }) => ({ what, fix }));
}

/** Returns the steps that must be repeated, in order. */
export async function undoneSteps(host: PveHost): Promise<readonly HostStep[]> {
  const done = await Promise.all(HOST_STEPS.map((step) => step.isDone(host)));
  return HOST_STEPS.filter((_, at) => !done[at]);
}

/** Writes this version's units, and repeats `steps`. No guest is stopped. */
export async function repair(host: PveHost, steps: readonly HostStep[]): Promise<void> {
  if (!steps.includes(PMXCFS_STEP)) {
    writeOverrides(host);
    await control("daemon-reload");
  }
  // The firewall's rules are in the tree, where the daemon restores them.
  for (const step of steps.filter(({ name }) => name !== "firewall" && name !== "serve")) {
    await step.apply(host);
    // pmxcfs may have taken the mount and the socket from the daemon.
    if (step === PMXCFS_STEP) await control("restart", "pentad.service");
  }
  if (steps.length > 0) await SERVE_STEP.apply(host);
}

function ofVersion({ root }: PveHost): Finding[] {
  const version = pveVersion(root);
  if (version !== null && KNOWN_MAJORS.includes(version.major)) return [];
  const what = `this pentad knows Proxmox VE ${KNOWN_MAJORS.join(" and ")}, but this host has ` +
    (version?.text ?? "none");
  const fix = "upgrade pentad, or give /etc/pve back with pentad adopt /etc/pve --revert";
  return [ill("fail", CHECK, what, fix)];
}

function ofSettings(host: PveHost): Finding[] {
  const { name, mount } = settingsOf(host);
  const [own = ""] = hostName().split(".");
  const restart = "and run systemctl restart pentad";
  const found: Finding[] = [];
  if (name !== own) {
    const what = `this node is named "${name}", but Proxmox VE knows it as "${own}"`;
    const fix = 'restore the former host name, or the former "name" in the settings, ' + restart;
    found.push(ill("fail", CHECK, what, fix));
  }
  if (mount !== TREE) {
    const what = `"mount" is "${mount}" in the settings, so Proxmox VE has no "${TREE}"`;
    found.push(ill("fail", CHECK, what, `set "mount": "${TREE}", ${restart}`));
  }
  return found;
}

async function ofSteps(host: PveHost): Promise<Finding[]> {
  if (!systemdRuns()) {
    return [ill("warn", CHECK, "systemd is not running", "check Proxmox VE's services yourself")];
  }
  try {
    const steps = await undoneSteps(host);
    const running = processNames(host.root);
    const strays = ["pmxcfs", COROSYNC].filter((program) =>
      running.has(program) && !steps.some(({ name }) => name === program)
    );
    return [
      ...steps.map(({ name }) => ill("fail", CHECK, DAMAGE[name], repairFor(name, running))),
      ...strays.map((program) =>
        ill("fail", CHECK, `${program} was started by hand`, `run kill $(pidof ${program})`)
      ),
    ];
  } catch (error) {
    return [ill("warn", CHECK, `the units cannot be checked: ${messageOf(error)}`, "run as root")];
  }
}

async function ofReliances({ root }: PveHost): Promise<Finding[]> {
  return (await findBrokenReliances(root)).map(({ what, fix }) => ill("fail", CHECK, what, fix));
}

function repairFor(step: HostStepName, running: ReadonlySet<string>): string {
  return step === "pmxcfs" && running.has("pmxcfs")
    ? `${REPAIR}; changes that were made through pmxcfs stay only in its own database`
    : REPAIR;
}
