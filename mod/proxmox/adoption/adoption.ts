/** The steps that put pentad in the place of corosync, pmxcfs and the HA manager. @module */
import { isNodeName } from "../../base/id.ts";
import { parseIp } from "../../base/ip.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { hostStep, type HostStepName } from "../host/mod.ts";
import { hostFaults, isRetiring, isTouched, refuse, taskFaults } from "./checks.ts";
import { clusterNameIn, COROSYNC_CONF, corosyncNodes } from "./corosync_conf.ts";
import type { Host, PlannedWitness } from "./host.ts";
import { maintainedNodes, pendingCommands, unrest } from "./manager_state.ts";
import { type Merge, withCluster, withJoiner } from "./merged_tree.ts";
import { namesOf, newestOf, type Node, onEach, type Procedure, type Step } from "./survey.ts";
import type { Survey } from "./survey.ts";
import { changesBetween, limitFaults, textIn, type Tree } from "./tree.ts";

export const REPLACED = "pentad will replace corosync, pmxcfs and the HA manager of Proxmox VE; " +
  "guests keep running, but /etc/pve and the web interface pause during the switch, and from " +
  "then on they depend on pentad";
const NO_WITNESS = "two hosts without a witness cannot take over from each other: if one fails, " +
  "its guests stay down, and /etc/pve becomes read-only on the other. To avoid that, add " +
  "--witness root@HOST, with any small third machine";
export const DRBD_TOOLS = "install drbd-utils with apt, for the replicated storage";

/** Checks the hosts, and returns what remains to be done. Throws if they are not fit. */
export async function planAdoption(
  survey: Survey,
  witness: PlannedWitness | null,
): Promise<Procedure> {
  refuse(hostFaults(survey));
  const { nodes, isAdopted } = survey;
  const members = isRetiring(survey) ? [] : nodes.filter(({ cluster }) => cluster !== null);
  const pmxcfs = isAdopted ? new Map() : (await newestOf(nodes, readPmxcfs)).tree;
  const merge = await merged(survey, (await newestOf(members, (host) => host.readPentad())).tree);
  const hasBegun = nodes.some(({ begun }) => begun.includes("lrm"));
  refuse([...merge.conflicts, ...limitFaults(merge.tree), ...hasBegun ? [] : unrest(pmxcfs)]);

  const hasWitness = members.some(({ daemon }) => daemon?.hasWitness);
  const founder = members.find(({ servesProxmox }) => servesProxmox) ?? members[0] ?? survey.here;
  const plan = { ...survey, members, founder, pmxcfs, witness: hasWitness ? null : witness };
  const needsConsent = isAdopted ? !survey.joiners.every(isTouched) : !nodes.some(isTouched);
  const isUnwitnessed = nodes.length === 2 && !hasWitness && witness === null;
  return {
    steps: [...preparation(plan), ...formation(plan), ...handOver(plan), ...completion(plan)],
    notes: [...merge.notes, ...isUnwitnessed ? [NO_WITNESS] : []],
    risk: needsConsent ? REPLACED : null,
  };
}

interface Plan extends Survey {
  /** The nodes that are members of pentad's cluster already. */
  readonly members: readonly Node[];
  /** The member through which the cluster is changed. */
  readonly founder: Node;
  /** The cluster's tree in pmxcfs; empty once it is adopted. */
  readonly pmxcfs: Tree;
  readonly witness: PlannedWitness | null;
}

/** pentad's tree with all that pmxcfs still holds. */
async function merged({ nodes, isAdopted, joiners }: Survey, pentad: Tree): Promise<Merge> {
  if (!isAdopted) return withCluster(pentad, (await newestOf(nodes, readPmxcfs)).tree);
  let all: Merge = { tree: pentad, conflicts: [], notes: [] };
  for (const { name, host } of joiners) {
    const { tree, conflicts, notes } = withJoiner(all.tree, name, (await host.readPmxcfs()).tree);
    all = { tree, conflicts: [...all.conflicts, ...conflicts], notes: [...all.notes, ...notes] };
  }
  return all;
}

function readPmxcfs(host: Host): ReturnType<Host["readPmxcfs"]> {
  return host.readPmxcfs();
}

function applying(name: HostStepName, nodes: readonly Node[]): readonly Step[] {
  const open = nodes.filter(({ done }) => !done.includes(name));
  return onEach(open, { name, does: hostStep(name).description }, ({ host }) => host.apply(name));
}

/** The steps that leave Proxmox VE as it is. */
function preparation(plan: Plan): readonly Step[] {
  const { nodes } = plan;
  const withPmxcfs = nodes.filter(({ servesProxmox }) => !servesProxmox);
  const halted = nodes.filter(({ isHalted }) => isHalted);
  const leftovers = isRetiring(plan)
    ? [
      ...onEach(nodes, { name: "halt", does: "end the old daemon" }, ({ host }) => host.halt()),
      ...onEach(
        nodes,
        { name: "retire", does: "set its state aside" },
        ({ host }) => host.retire(),
      ),
    ]
    : onEach(halted, { name: "wake", does: "start pentad again" }, ({ host }) => host.wake());
  // A failure is only reported: guests on shared storage need no DRBD, and a host may have no mirror.
  const equip = async ({ host }: Node) => await host.installDrbdTools() ?? undefined;
  // Once Proxmox VE's services have begun to stop, nothing may wait for a mirror.
  const unequipped = nodes.filter((node) => !node.hasDrbdTools && !isTouched(node));
  return [
    ...onEach(unequipped, { name: "drbd", does: DRBD_TOOLS }, equip),
    ...onEach(
      withPmxcfs,
      { name: "backup", does: "back up config.db, and verify the copy" },
      ({ host }) => host.backUpPmxcfs(),
    ),
    ...applying("ssh", nodes),
    ...leftovers,
  ];
}

/** The steps that form pentad's cluster beside pmxcfs. */
function formation({ nodes, members, founder, pmxcfs, witness }: Plan): readonly Step[] {
  const { host: cluster } = founder;
  const corosync = textIn(pmxcfs, COROSYNC_CONF);
  const name = clusterNameIn(corosync)?.replaceAll(/[_.]/g, "-") ?? "";
  const clusterName = isNodeName(name) ? name : "pve";
  const others = nodes.filter((node) => !members.includes(node));
  const isDown = ({ daemon, isHalted }: Node) => daemon === null && !isHalted;
  return [
    ...onEach(
      [...others, ...members.filter(isDown)],
      { name: "install", does: "install and start pentad" },
      (node) => node.host.install(linksOf(node, corosync)),
    ),
    ...applying("firewall", nodes.filter(({ isPmxcfsQuorate }) => isPmxcfsQuorate)),
    ...onEach(
      others.filter((node) => node === founder),
      { name: "init", does: `create the cluster "${clusterName}"` },
      ({ host }) => host.init(clusterName),
    ),
    // The members of a cluster change one at a time.
    ...others.filter((node) => node !== founder).flatMap((node) =>
      onEach(
        [node],
        { name: "join", does: "join the cluster" },
        async ({ name, host }) => await host.join(await cluster.newTicket(name)),
      )
    ),
    // An adopted cluster may be unable to form until its repair is complete.
    ...nodes.every(({ servesProxmox }) => servesProxmox) ? [] : untilWhole(nodes),
    ...witness === null ? [] : [{
      name: "witness",
      does: witness.does,
      run: async () => await cluster.setWitness(await witness.provide()),
    }],
  ];
}

/** pentad's heartbeats use the networks that the administrator has chosen for corosync's. */
function linksOf({ name, address }: Node, corosync: string): readonly string[] {
  const all = corosyncNodes(corosync);
  const isUsable = all.every(({ rings }) => [...rings.values()].every((each) => parseIp(each)));
  const rings = all.find((node) => node.name === name)?.rings.values() ?? [];
  const links = isUsable ? [...rings] : [];
  return links.length > 0 || address === null ? links : [address];
}

/** Each host is asked, because the others still report a daemon as online while it restarts. */
function untilWhole(nodes: readonly Node[]): readonly Step[] {
  return onEach(
    nodes,
    { name: "quorum", does: "wait until all hosts vote in pentad's cluster" },
    ({ host }) => host.untilWhole(namesOf(nodes)),
  );
}

/** Each step is complete on all hosts before the next begins; DESIGN.md explains their order. */
function handOver(plan: Plan): readonly Step[] {
  const { nodes, founder: { host: cluster }, isAdopted, joiners } = plan;
  const pending = nodes.filter(({ servesProxmox }) => !servesProxmox);
  const disarm = {
    name: "disarm",
    does: "disarm pentad's HA, so that it starts nothing yet",
    async run() {
      // The manager ignores this order while HA is disarmed, and would move guests once it is armed.
      if (!isAdopted) await cluster.enterMaintenance(maintainedNodes(plan.pmxcfs));
      await cluster.setMode("disarmed");
    },
  };
  const idle = {
    name: "tasks",
    does: "check again that no task is running",
    run: async () => refuse(taskFaults(await Promise.all(pending.map(({ host }) => host.look())))),
  };
  const copy = {
    name: "copy",
    does: "copy all files of /etc/pve, except for locks and HA state",
    run: () => copyTree(plan),
  };
  return [
    ...pending.length > 0 ? [disarm] : [],
    ...applying("lrm", nodes),
    ...applying("crm", nodes),
    ...applying("watchdog", nodes),
    ...pending.length > 0 ? [idle] : [],
    ...applying("corosync", nodes),
    ...applying("pmxcfs", nodes),
    ...!isAdopted || joiners.length > 0 ? [copy] : [],
    ...onEach(
      nodes.filter(({ servesProxmox, done }) => !servesProxmox || !done.includes("serve")),
      { name: "switch", does: "restart pentad with its tree on /etc/pve" },
      ({ host }) => host.setServing(true),
    ),
    ...applying("serve", nodes),
  ];
}

/** Reads the trees again: only now that pmxcfs has stopped everywhere are they final. */
async function copyTree(plan: Plan): Promise<string> {
  const { host: cluster } = plan.founder;
  const { tree: before } = await cluster.readPentad();
  const { tree, conflicts } = await merged(plan, before);
  refuse([...conflicts, ...limitFaults(tree)]);
  const changes = changesBetween(before, tree);
  await cluster.writePentad(changes);
  const sources = plan.isAdopted ? plan.joiners : plan.nodes;
  const dropped = pendingCommands((await newestOf(sources, readPmxcfs)).tree);
  const copied = `${changes.length} files and directories were copied`;
  return dropped.length === 0
    ? copied
    : `${copied}; repeat these HA requests: ${dropped.join(", ")}`;
}

function completion({ nodes, founder }: Plan): readonly Step[] {
  const arm = async () => {
    for (const { name, host } of nodes) {
      const obstacle = await host.watchdogObstacle();
      if (obstacle !== null) throw new ProblemError(obstacle.code, `on "${name}", ${obstacle.why}`);
    }
    await founder.host.setMode("armed");
  };
  return [
    ...untilWhole(nodes),
    ...onEach(nodes, { name: "proxmox", does: REFRESH }, ({ host }) => host.refreshProxmox()),
    { name: "arm", does: "check the watchdogs, and arm HA", run: arm },
  ];
}

const REFRESH = "create missing certificates and SSH keys, and reload Proxmox VE's daemons";
