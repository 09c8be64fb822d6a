/**
 * Decides whether this node can be rebooted or upgraded now, based on what would happen to votes
 * and resources. Pure. A finding of level `fail` means that the reboot or upgrade would do harm;
 * one of level `warn` is something that an administrator should know beforehand.
 *
 * @module
 */
import { type Formats, upgradeFault } from "../../base/text/formats.ts";
import { perNode } from "../../base/instances.ts";
import { formatMillis } from "../../base/time.ts";
import { RESTART_MS, timingOf } from "../../base/timing.ts";
import { isThere, profileOf, votesWithout } from "../../explain/mod.ts";
import { strandedOn } from "../../explain/protection.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Simulation } from "../../sim/simulation.ts";
import { grantsRestarts } from "../install/disarming.ts";
import { type Finding, ill, well } from "./finding.ts";

/** How the cluster would continue without this node. */
export type Outlook = Pick<Simulation, "quorate" | "resources">;

/** The program to which the node would be upgraded. */
export interface NextProgram {
  readonly version: string;
  readonly formats: Formats;
  readonly bytes: number;
  /** True if this is the same build as the installed one. */
  readonly inUse: boolean;
  /** The features that the cluster uses and this program lacks, and how to stop using each. */
  readonly lacks: readonly { readonly what: string; readonly remedy: string }[];
}

/** The current installation on this host. */
export interface Installed {
  readonly version: string;
  readonly formats: Formats;
  /** True if a package or `pentad install` has installed it, and systemd starts it. */
  readonly managed: boolean;
  /**
   * Free space in bytes in the locations where the new executable would be stored and unpacked;
   * null if unknown.
   */
  readonly freeBytes: number | null;
}

/**
 * Free space that an upgrade needs, as a multiple of the size of the program file: one for the file
 * itself, and about three for the unpacked content of a compressed file.
 */
const ROOM = 4;

/** Checks whether the node that reported `status` can be rebooted now. */
export function rebootFindings(
  status: StatusDocument,
  outlook: Outlook | null,
  enabled: boolean | null,
): Finding[] {
  const self = status.nodes.find((node) => node.self);
  if (status.cluster === null || self === undefined) return [noMember(), ...ofBoot(enabled)];
  const { name } = self;
  const found = [
    ...ofNow(status),
    ...ofOthers(status),
    ofVotes(status, name),
    ...ofResources(status, name, outlook),
    ...(status.leader === name
      ? [well(
        "lead",
        "this node is the leader, and will hand over leadership before it stops",
      )]
      : []),
    ...ofBoot(enabled),
  ];
  // Suggest the reboot only if no check has failed.
  if (found.some(({ level }) => level === "fail")) return found;
  const drain = `pentad node drain ${name} --reboot drains this node first and waits until it ` +
    `is back`;
  return [...found, well("next", drain)];
}

/**
 * Checks whether the node that reported `status` can be upgraded now; `next` is null if the user
 * did not specify a new executable.
 */
export function upgradeFindings(
  status: StatusDocument,
  here: Installed,
  next: NextProgram | null,
): Finding[] {
  const self = status.nodes.find((node) => node.self);
  const member = status.cluster !== null && self !== undefined;
  return [
    ...(next === null ? [] : ofFile(here, next)),
    here.managed
      ? well("install", `pentad ${here.version} is installed and managed by systemd`)
      : ill(
        "warn",
        "install",
        "pentad is not installed as a systemd service: an upgrade would not restart the daemon",
        "run pentad install, or restart the daemon manually after the upgrade",
      ),
    ...(member
      ? [...ofNow(status), ...ofOthers(status), ofRestart(status, self.name)]
      : [noMember()]),
  ];
}

function noMember(): Finding {
  return well("cluster", "this host is not in a cluster: nothing depends on it");
}

function ofNow({ quorate, config, ha }: StatusDocument): Finding[] {
  const found = [
    quorate && config.writable
      ? well(
        "quorum",
        "the cluster has a quorum, and its configuration can be changed",
      )
      : ill(
        "fail",
        "quorum",
        quorate ? "the configuration cannot be changed" : "this node has no quorum",
        "see pentad status for missing nodes; wait, or bring them back first",
      ),
  ];
  if (ha.mode !== "armed") {
    const what = `HA is ${ha.mode}: resources on this node would not start elsewhere`;
    found.push(ill("warn", "ha", what, "run pentad ha arm, unless this is intended"));
  }
  return found;
}

/** Warns about other nodes that are not online, because they cannot take over resources. */
function ofOthers({ nodes }: StatusDocument): Finding[] {
  const away = nodes.filter(({ self, state }) => !self && state !== "online");
  return away.map(({ name, state }) =>
    ill(
      "warn",
      "others",
      `${name} is ${state}`,
      "wait until it is online again: take down only one node at a time",
    )
  );
}

function ofVotes(status: StatusDocument, name: string): Finding {
  const { left, needed, witness } = votesWithout(status, name);
  const with_ = witness > 0 ? `, including ${witness} from the witness` : "";
  const what =
    `without this node, the number of votes drops to ${left}${with_}, and ${needed} are needed`;
  if (left >= needed) return well("votes", what);
  const isMissing = status.nodes.some(({ self, vote, state }) =>
    !self && vote > 0 && !isThere(state)
  );
  const fix =
    "without a quorum, the other nodes can neither change anything nor take over resources: " +
    (isMissing
      ? "bring the missing nodes back first"
      : "add a vote (a node or a witness), or accept that until this node is back");
  return ill("fail", "votes", what, fix);
}

function ofResources(status: StatusDocument, name: string, outlook: Outlook | null): Finding[] {
  const { resources, ha } = status;
  const running = resources.filter(({ state }) => state === "started");
  const here = perNode(running).filter(({ node }) => node === name);
  if (here.length === 0) return [well("resources", "no resources are running here")];
  if (ha.mode !== "armed" || outlook === null) {
    const ids = here.map(({ id }) => id).join(", ");
    const what = `${ids} would not start on another node`;
    return [ill("fail", "resources", what, "run pentad ha arm, or stop them first")];
  }
  const stranded = new Set(strandedOn(status, name));
  return running.flatMap((resource) => {
    const { id, node, protection } = resource;
    if (protection !== undefined && stranded.has(resource)) {
      const what = `${id} would not run anywhere: ${protection.reason}`;
      return [ill("fail", "resources", what, protection.remedy)];
    }
    const after = outlook.resources.find((each) => each.id === id);
    // Report a resource that runs on another node only if rebooting this node would stop it.
    if (after?.runs === true && node !== name) return [];
    // A plain reboot follows the shutdown policy, which by default keeps resources on their node.
    if (after?.runs === true) {
      return [well("resources", `${id} would move to ${after.node} if you drain this node first`)];
    }
    const why = after === undefined || after.why === "" ? "" : `: ${after.why}`;
    const fix = "make room for it, change the rule that keeps it here, or stop it first";
    return [ill("fail", "resources", `${id} would not run anywhere${why}`, fix)];
  });
}

function ofBoot(enabled: boolean | null): Finding[] {
  if (enabled === null) return [];
  return [
    enabled ? well("boot", "pentad is enabled to start at boot") : ill(
      "fail",
      "boot",
      "pentad is not enabled to start at boot: the node would stay offline",
      "run systemctl enable pentad",
    ),
  ];
}

/**
 * Describes what a restart of the daemon does: resources keep running, and the node's vote is
 * missing for a moment.
 */
function ofRestart(status: StatusDocument, name: string): Finding {
  const { left, needed } = votesWithout(status, name);
  const what =
    `while the daemon restarts, the number of votes drops to ${left}, and ${needed} are needed`;
  const { leaseMs, watchdogMs } = timingOf(profileOf(status));
  const isBusy = status.resources.some(({ node, state }) => node === name && state === "started");
  // The restart has a time limit, because the watchdog keeps counting down until the new daemon has
  // taken over the running resources.
  const limitMs = grantsRestarts(status) ? RESTART_MS : Math.min(leaseMs, watchdogMs);
  const limit = isBusy && status.armed
    ? ` if the new daemon is ready within ${formatMillis(limitMs)}; ` +
      `otherwise the watchdog resets this host (while HA is disarmed, there is no limit)`
    : "";
  if (left >= needed) return well("restart", `${what}; resources keep running${limit}`);
  const lease = formatMillis(leaseMs);
  const fix =
    "run pentad ha disarm before the restart and pentad ha arm after it, or add a witness; " +
    "otherwise the other nodes cannot change anything in the meantime, and may stop their " +
    `resources after ${lease}`;
  return ill("warn", "restart", what, fix);
}

function ofFile(here: Installed, next: NextProgram): Finding[] {
  const fault = upgradeFault(here.formats, next.formats);
  const found = [
    next.inUse
      ? ill(
        "warn",
        "file",
        `the file is pentad ${next.version}, which is already in use`,
        "no upgrade is needed",
      )
      : next.version === here.version
      ? well(
        "file",
        `the file is pentad ${next.version}, like the version in use, but is not the installed file`,
      )
      : well("file", `the file is pentad ${next.version}; version ${here.version} is in use`),
    fault === null
      ? well("formats", "its protocols and data formats match those of this node")
      : ill(
        "fail",
        "formats",
        fault,
        "stay on this version; to reach a newer one, install the versions in between first (see CHANGELOG)",
      ),
    ...next.lacks.map(({ what, remedy }) =>
      ill("fail", "features", `it lacks ${what}`, `stay on this version, or first: ${remedy}`)
    ),
  ];
  const grows = upgradeFault(next.formats, here.formats) !== null;
  if (fault === null && grows) {
    const what = "it stores data in a format that the installed version cannot read";
    found.push(ill(
      "warn",
      "formats",
      what,
      "you will not be able to roll back: run pentad config backup first",
    ));
  }
  if (here.freeBytes !== null && here.freeBytes < ROOM * next.bytes) {
    const [free, needed] = [here.freeBytes, ROOM * next.bytes].map(mebibytes);
    const what = `only ${free} MiB is free, but the upgrade needs ${needed} MiB`;
    found.push(ill("fail", "space", what, "free some space in /opt and /var"));
  }
  return found;
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / 2 ** 20);
}
