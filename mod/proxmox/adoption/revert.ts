/** The steps that return the tree, the watchdog and HA to Proxmox VE. @module */
import { RESOURCES_FILE } from "../../base/tree_paths.ts";
import { guestOf } from "../../config/state/vmid_index.ts";
import { isGuestId } from "../../ha/kinds.ts";
import { parseSections } from "../../ha/mod.ts";
import { hostStep, type HostStepName } from "../host/mod.ts";
import { isTouched, refuse, taskFaults } from "./checks.ts";
import { COROSYNC_CONF } from "./corosync_conf.ts";
import { dropStorages, planPlainGuests } from "./plain_guests.ts";
import { returnedTree } from "./returned_tree.ts";
import { namesOf, newestOf, type Node, onEach, type Procedure, type Step } from "./survey.ts";
import type { Survey } from "./survey.ts";
import { filtered, guestsIn, textIn, type Tree } from "./tree.ts";

/**
 * When nodes meet, pmxcfs keeps the tree with the highest version. A dead host's may be a little
 * higher than that of any host that can be asked.
 */
const VERSION_MARGIN = 1_000_000;
const AUTHKEY_BYTES = 256;

/**
 * Checks the hosts, and returns what remains to be done. `dead` names the members that the survey
 * leaves out, because the administrator vouches that they are off.
 */
export async function planRevert(survey: Survey, dead: readonly string[]): Promise<Procedure> {
  const { nodes, isAdopted, joiners } = survey;
  if (!isAdopted && !nodes.some(isTouched)) {
    return { steps: [], notes: [], risk: null };
  }
  refuse(revertFaults(survey, dead));
  const staying = nodes.filter((node) => !joiners.includes(node));
  if (keepsPentad(survey)) {
    const arm = {
      name: "arm",
      does: "arm pentad's HA again, for its own resources",
      run: async () => await nodes.find(({ daemon }) => daemon?.isQuorate)?.host.setMode("armed"),
    };
    return { steps: [...giveBack(nodes), arm, ...undoing("ssh", nodes)], notes: [], risk: null };
  }
  const { tree } = await newestOf(membersOf(nodes), (host) => host.readPentad());
  const own = parseSections(textIn(tree, RESOURCES_FILE)).sections
    .map(({ type, id }) => `${type}:${id}`).filter((id) => !isGuestId(id));
  const hasBegun = nodes.some(({ isHalted }) => isHalted);
  const guests = await planPlainGuests(tree, staying);
  const unmanaged = `Proxmox VE cannot manage ${own.join(", ")}; nothing will monitor them, or ` +
    "start them after a reboot";
  const risks = hasBegun ? [] : [...own.length > 0 ? [unmanaged] : [], ...guests.risks];
  return {
    steps: [
      ...guests.steps,
      ...stopPentad(survey, dead),
      // Once the cluster is dissolved, nothing would remember a host that had only begun to join.
      ...dissolve(joiners),
      ...isAdopted ? [returnTree(survey, staying)] : [],
      ...dissolve(staying),
    ],
    notes: isAdopted ? [...guests.notes, ...notesOn(tree, staying, dead)] : [],
    risk: risks.join("; ") || null,
  };
}

function revertFaults({ here, nodes, isAdopted, joiners }: Survey, dead: readonly string[]) {
  const online = nodes.flatMap(({ daemon }) => daemon?.online ?? []);
  const isWorking = nodes.every(({ isHalted }) => !isHalted) && isAdopted;
  return [
    ...dead.filter((name) => online.includes(name)).map((name) => `"${name}" is not dead`),
    ...nodes.filter(({ version }) => version === null).map(({ name }) =>
      `"${name}" does not run Proxmox VE: run pentad leave there`
    ),
    ...joiners.includes(here) ? ["this host has not joined yet: run the command on another"] : [],
    ...isAdopted && membersOf(nodes).length === 0 ? ["no host has pentad's database"] : [],
    // Without a quorum, a task may never end.
    ...isWorking ? taskFaults(nodes.filter(({ daemon }) => daemon?.isQuorate)) : [],
  ];
}

/** A cluster with resources of its own stays, as long as nothing has been copied into it. */
function keepsPentad({ nodes, isAdopted }: Survey): boolean {
  return !isAdopted && nodes.some(({ daemon }) => (daemon?.resources.length ?? 0) > 0) &&
    nodes.every(({ begun, isHalted }) => !begun.includes("pmxcfs") && !isHalted);
}

function membersOf(nodes: readonly Node[]): readonly Node[] {
  return nodes.filter(({ cluster }) => cluster !== null);
}

function hasPentad({ cluster, daemon, isHalted, servesProxmox }: Node): boolean {
  return cluster !== null || daemon !== null || isHalted || servesProxmox;
}

function notesOn(pentad: Tree, hosts: readonly Node[], dead: readonly string[]): readonly string[] {
  const { tree, lost } = returnedTree(pentad, hosts);
  const pair = "Proxmox VE needs both of two hosts for its quorum, unless corosync has a QDevice " +
    "(pvecm qdevice setup); without one, a host with HA guests resets itself when the other fails";
  return [
    ...lost.map((each) => `not kept: ${each}`),
    ...hosts.length === 2 && !/\bdevice\s*\{/.test(textIn(tree, COROSYNC_CONF)) ? [pair] : [],
    ...dead.map((name) =>
      `"${name}" is left out of corosync.conf, and must never boot as it is, because its pentad ` +
      `could start guests a second time: reinstall it, then run pvecm add there. Proxmox VE ` +
      `recovers its HA guests; move the definitions of the others out of /etc/pve/nodes/${name}`
    ),
  ];
}

function undoing(name: HostStepName, nodes: readonly Node[]): readonly Step[] {
  const does = hostStep(name).undoDescription;
  const begun = nodes.filter((node) => node.begun.includes(name));
  return onEach(begun, { name, does }, ({ host }) => host.undo(name));
}

function stopPentad({ nodes }: Survey, dead: readonly string[]): readonly Step[] {
  // Without a quorum HA cannot be disarmed; `halt` then deals with each node's lease.
  const manager = nodes.filter(({ daemon }) => daemon?.isQuorate && daemon.resources.length > 0);
  return [
    ...onEach(
      manager.slice(0, 1),
      { name: "disarm", does: "disarm pentad's HA, which releases the watchdogs" },
      async ({ host }) => {
        if (dead.length > 0) await host.confirmDead(dead);
        await host.setMode("disarmed");
      },
    ),
    ...undoing("serve", nodes),
    ...onEach(
      nodes.filter(hasPentad),
      { name: "halt", does: "end pentad's daemon; the guests keep running" },
      ({ host }) => host.halt(),
    ),
  ];
}

/** Reads the trees again: only now that all daemons have ended are they final. */
function returnTree({ nodes, joiners }: Survey, hosts: readonly Node[]): Step {
  const run = async () => {
    const { tree: pentad } = await newestOf(membersOf(hosts), (host) => host.readPentad());
    // A host that has not completed its join keeps its guests, so the cluster must not start them.
    const kept = await Promise.all(joiners.map(({ host }) => host.readPmxcfs()));
    const isKept = (path: string) =>
      guestOf(path) !== null &&
      kept.some(({ tree }) => [...guestsIn(tree).values()].includes(path));
    const { tree } = returnedTree(filtered(dropStorages(pentad), (path) => !isKept(path)), hosts);
    const version = Math.max(...nodes.map(({ pmxcfs }) => pmxcfs?.version ?? 0)) + VERSION_MARGIN;
    const authkey = tree.has(COROSYNC_CONF) ? await authkeyOf(hosts) : null;
    for (const { host } of hosts) await host.writePmxcfs({ version, tree, authkey });
  };
  const does = `write the present tree into config.db (${namesOf(hosts).join(", ")})`;
  return { name: "copy", does, run };
}

async function authkeyOf(hosts: readonly Node[]): Promise<Uint8Array> {
  const keys = await Promise.all(hosts.map(({ host }) => host.readAuthkey()));
  return keys.find((key) => key !== null) ?? crypto.getRandomValues(new Uint8Array(AUTHKEY_BYTES));
}

function dissolve(nodes: readonly Node[]): readonly Step[] {
  return [
    ...onEach(
      nodes.filter(({ servesProxmox }) => servesProxmox),
      { name: "switch", does: 'turn the setting "proxmox" off' },
      ({ host }) => host.setServing(false),
    ),
    ...onEach(
      nodes.filter(hasPentad),
      { name: "retire", does: "disable pentad, and set its state directory aside" },
      ({ host }) => host.retire(),
    ),
    ...giveBack(nodes),
    ...onEach(
      nodes.filter(isTouched),
      { name: "proxmox", does: "remove pentad's firewall rules, and reload Proxmox VE's daemons" },
      async ({ host }) => {
        await host.refreshProxmox();
        await host.undo("firewall");
      },
    ),
    ...undoing("ssh", nodes),
  ];
}

function giveBack(nodes: readonly Node[]): readonly Step[] {
  const order = ["pmxcfs", "corosync", "watchdog", "crm", "lrm"] as const;
  return order.flatMap((name) => undoing(name, nodes));
}
