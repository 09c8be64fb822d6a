/** Finds every reason to refuse an adoption before it changes anything. Pure. @module */
import { buildName, THIS_BUILD } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { COROSYNC_CONF } from "./corosync_conf.ts";
import type { HostFacts } from "./host.ts";
import { namesOf, type Node, type Survey } from "./survey.ts";
import type { Tree } from "./tree.ts";

/** Maximum number of reasons that a refusal lists. */
const NAMED_MAX = 10;

/** Throws if there is a reason. */
export function refuse(reasons: readonly string[]): void {
  if (reasons.length === 0) return;
  throw new ProblemError("import.hosts-unfit", firstOf(reasons, NAMED_MAX, "; "));
}

function notProxmox({ name }: { readonly name: string }): string {
  return `"${name}" does not run Proxmox VE, which every member must; for a third vote, make it ` +
    "a witness instead: pentad witness install";
}

function inOtherCluster({ name }: HostFacts): string {
  return `"${name}" belongs to another Proxmox VE cluster; only a single host can join, so remove ` +
    "it from that cluster, and reinstall it";
}

function obstaclesOf({ name, obstacles }: HostFacts): readonly string[] {
  return obstacles.map(({ why }) => `on "${name}", ${why}`);
}

/** Why a host cannot join an adopted cluster; `name` is the one that the user has chosen for it. */
export function newcomerFaults(host: HostFacts, name: string | null): readonly string[] {
  if (host.version === null) return [notProxmox(host)];
  return [
    ...obstaclesOf(host),
    ...taskFaults([host]),
    ...host.pmxcfs?.nodes ? [inOtherCluster(host)] : [],
    ...name === null || name === host.name
      ? []
      : [`a node of Proxmox VE has the name of its host, "${host.name}": omit --name`],
  ];
}

/**
 * Throws for a host on which Proxmox VE's own join has emptied the database, and has never had a
 * quorum to fill it. The remedy deletes that database, so it must hold nothing else.
 */
export function refuseHalfJoined(
  { name, isPmxcfsQuorate }: Pick<HostFacts, "name" | "isPmxcfsQuorate">,
  pmxcfs: Tree,
): void {
  const files = [...pmxcfs].filter(([, data]) => data !== null).map(([path]) => path);
  if (isPmxcfsQuorate === true || files.join() !== COROSYNC_CONF) return;
  const why = `Join Cluster or pvecm add has emptied /etc/pve on "${name}", which now waits for ` +
    "a quorum of corosync";
  throw new ProblemError("proxmox.half-joined", why);
}

/** Why a new host cannot join under its name, unless it replaces a member. */
export function namesakeFaults(
  { name, cluster }: Pick<HostFacts, "name" | "cluster">,
  members: readonly string[],
): readonly string[] {
  // An interrupted run may have made the host itself that member.
  if (cluster !== null || !members.includes(name)) return [];
  return [
    `there is already a member named "${name}": if that one is off for good, add --replace; ` +
    "otherwise install the new host under another name",
  ];
}

export function taskFaults(nodes: readonly Pick<Node, "name" | "tasks">[]): readonly string[] {
  return nodes.filter(({ tasks }) => tasks.length > 0).map(({ name, tasks }) =>
    `"${name}" is running ${tasks.join(", ")}: wait until that has ended`
  );
}

export function hostFaults(survey: Survey): readonly string[] {
  const { nodes, isAdopted } = survey;
  const strangers = nodes.filter(({ version }) => version === null);
  if (strangers.length > 0) return strangers.map(notProxmox);
  return [
    ...nodes.flatMap(obstaclesOf),
    ...taskFaults(nodes.filter(({ servesProxmox }) => !servesProxmox)),
    ...isAdopted ? joinerFaults(survey) : clusterFaults(survey),
    ...isRetiring(survey) ? [] : pentadFaults(survey),
  ];
}

/** True if the way back has begun to dissolve pentad's cluster, and pmxcfs has the valid tree. */
export function isRetiring({ nodes, isAdopted }: Survey): boolean {
  return !isAdopted && nodes.some(({ isHalted }) => isHalted);
}

/** True if an adoption has changed the host. A pmxcfs that has merely failed does not count. */
export function isTouched({ begun, done }: HostFacts): boolean {
  return begun.some((step) => step !== "pmxcfs") || done.includes("pmxcfs");
}

function isStoppingPmxcfs(node: Node): boolean {
  return isTouched(node) && (node.begun.includes("corosync") || node.begun.includes("pmxcfs"));
}

function clusterFaults({ here, nodes }: Survey): readonly string[] {
  const faults: string[] = [];
  const names = here.pmxcfs?.nodes ?? [here.name];
  const hasBegun = nodes.some(isStoppingPmxcfs);
  for (const { name, pmxcfs, isPmxcfsQuorate } of nodes) {
    if (!names.includes(name)) {
      faults.push(`"${name}" is a member of pentad's cluster, but not of Proxmox VE's: remove it`);
    } else if (pmxcfs === null) faults.push(`the config.db of "${name}" cannot be read`);
    else if (!hasBegun && isPmxcfsQuorate !== true) {
      faults.push(`Proxmox VE has no quorum on "${name}": see pvecm status there`);
    }
  }
  if (new Set(nodes.map(({ version }) => version?.major)).size > 1) {
    const versions = nodes.map(({ name, version }) => `${version?.text} on "${name}"`);
    faults.push(`the hosts run Proxmox VE ${versions.join(", ")}: complete the upgrade first`);
  }
  return faults;
}

function joinerFaults({ nodes, joiners }: Survey): readonly string[] {
  // The pmxcfs of the adopted cluster's own hosts was stopped before the first got the setting.
  return nodes.filter((node) =>
    !node.servesProxmox && !joiners.includes(node) && !isStoppingPmxcfs(node)
  ).map(inOtherCluster);
}

function pentadFaults({ nodes }: Survey): readonly string[] {
  const members = nodes.filter(({ cluster }) => cluster !== null);
  if (new Set(members.map(({ cluster }) => cluster?.id)).size > 1) {
    return [`${namesOf(members).join(", ")} are in different pentad clusters: run pentad leave`];
  }
  const voters = members.flatMap(({ cluster }) => cluster?.members ?? [])
    .filter(({ isVoter }) => isVoter);
  const build = buildName(THIS_BUILD);
  return nodes.flatMap(({ name, cluster, daemon }) => {
    if (cluster === null && namesOf(voters).includes(name)) {
      return [
        `"${name}" is listed as a member, but has no state: complete an interrupted --revert, or ` +
        `run pentad deploy ${name} --replace`,
      ];
    }
    if (cluster === null || daemon === null || daemon.build === build) return [];
    return [
      `"${name}" runs pentad ${daemon.build}, but this is ${build}: run pentad upgrade FILE --all`,
    ];
  });
}
