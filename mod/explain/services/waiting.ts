/**
 * After an outage, a service may be down until a certain node returns, and only an administrator can
 * know that it never will. This file names that node and the next command, which works as printed.
 * It also keeps other messages from announcing a takeover that cannot happen. Pure.
 *
 * @module
 */
import { perNode } from "../../base/instances.ts";
import { deployCommand } from "../../base/problem/proxmox_host.ts";
import type { NodeStatus, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { isThere } from "../../node/votes.ts";
import { hasMoved } from "../address_warnings.ts";
import { needsConfirmation, whenTaken, wordOf } from "../outlook.ts";

/** Why some resources stay down, however long one waits. */
export interface NodeWait {
  readonly resources: readonly ResourceStatus[];
  /** Follows "waiting for". */
  readonly awaited: string;
  /** Follows "pentad cannot start it by itself, because". */
  readonly obstacle: string;
  readonly remedy: string;
}

/** A disk or a database whose current data is only on nodes that are absent. */
interface AbsentData {
  readonly kind: "disk" | "database";
  readonly name: string;
  readonly holder: string;
  readonly isSoleOwner: boolean;
  /** A node that is there and has an older copy, if there is one. */
  readonly fallback: string | undefined;
  /** The resources that cannot start without it. */
  readonly users: readonly ResourceStatus[];
}

/** The states in which a resource does not leave its node when that node dies. */
const AT_REST: readonly string[] = ["stopped", "error", "recovery", "freeze"];

/** Returns the first thing that an administrator would have to overrule; null if there is none. */
export function findNodeWait(status: StatusDocument): NodeWait | null {
  const { failed, quorate, ha, nodes } = status;
  const down = status.resources.filter(isDown);
  if (down.length === 0 || failed !== null || ha.mode === "disarmed") return null;
  if (!quorate) {
    // Without a quorum, only what this node restarts by itself is known not to be running.
    const waiting = down.filter(({ protection }) => protection?.code !== "ha.not-running");
    return waiting.length === 0 ? null : waitForQuorum(status, waiting);
  }

  const [removed] = ha.out;
  if (removed !== undefined) {
    const awaited = `${removed} to be confirmed dead`;
    const obstacle = `${removed} was removed by force, and may still be running`;
    return { resources: down, awaited, obstacle, remedy: adviseConfirmation(status, removed) };
  }

  for (const node of nodes.filter(({ state }) => state === "down")) {
    if (ha.unwitnessed) {
      const awaited = `${node.name}, which may have gone on alone while the witness was away`;
      const obstacle = `${node.name} may have gone on alone while the witness was away`;
      return { ...waitForDeath(status, node.name, down), awaited, obstacle };
    }

    const isUnproven = needsConfirmation(node) && !ha.dead.includes(node.name);
    const resources = down.filter(({ node: host, state }) =>
      host === node.name && (state === "freeze" || (state === "fence" && isUnproven))
    );
    if (resources.length > 0) return waitForDeath(status, node.name, resources);
  }

  const [data] = listAbsentData(status);
  return data === undefined ? null : waitForData(status, data);
}

/** Says whether and when an absent node's resources start elsewhere; empty if it has none. */
export function describeTakeover(node: NodeStatus, status: StatusDocument): string {
  const { ha, quorate, resources } = status;
  const hosted = perNode(resources)
    .filter((each) => each.node === node.name && !AT_REST.includes(each.state))
    .filter(({ wanted }) => wanted === "started");
  if (hosted.length === 0 || ha.dead.includes(node.name)) return "";
  if (!quorate) return "takeover only once there is a quorum";
  if (ha.mode === "disarmed") return "takeover only after pentad ha arm";

  const stranded = new Set(
    listAbsentData(status).flatMap(({ users }) => users.map(({ id }) => id)),
  );
  const count = hosted.filter(({ id }) => stranded.has(id)).length;
  if (count === hosted.length) return "no takeover, because no other copy is known to be current";

  const reasons = hosted.filter(({ id }) => !stranded.has(id))
    .flatMap(({ protection }) => protection?.stranded ?? []);
  if (count + reasons.length === hosted.length) return `no takeover, because ${reasons[0]}`;

  const exception = count > 0 ? "the other copy is old" : reasons[0];
  return `takeover ${whenStarted(node, status)}${exception ? `, except where ${exception}` : ""}`;
}

/** The command that puts a new host in the place of a lost one. */
export function replaceCommand(host: string, { serves_proxmox }: StatusDocument): string {
  return `${serves_proxmox ? deployCommand(host) : `pentad deploy ${host}`} --replace`;
}

/** Says when a takeover begins. A proof of death is not enough while this node starts nothing. */
function whenStarted(node: NodeStatus, { ha }: StatusDocument): string {
  const awaited = ha.out[0] ?? (ha.unwitnessed ? node.name : undefined);
  if (awaited === undefined || needsConfirmation(node)) return whenTaken(node);
  return `only after the death of ${awaited} is confirmed`;
}

function isDown({ wanted, state, standstill }: ResourceStatus): boolean {
  return wanted === "started" && state !== "started" && standstill === undefined;
}

function waitForQuorum(status: StatusDocument, down: readonly ResourceStatus[]): NodeWait | null {
  const { ha, nodes, witness, interfaces, starting_ms: startingMs } = status;
  const voters = nodes.filter(({ vote }) => vote > 0);
  const missing = voters.filter(({ state }) => !isThere(state));
  // A node that has moved or has lost its own network must not be led to overrule the others.
  const isCutOff = interfaces.length > 0 && interfaces.every(({ up }) => !up);
  if (isCutOff || hasMoved(status) || !voters.some(({ self }) => self)) return null;
  if (missing.length === 0) return null;

  const names = missing.map(({ name }) => name).join(" or ");
  const lacksWitness = witness?.votes === true && witness.reached_by.length === 0;
  // The witness would bring a quorum, but nothing is taken from a sole owner.
  const needsPeer = ha.unwitnessed ||
    down.every(({ node }) => node === names && ha.sole_owners?.includes(node));
  const whom = lacksWitness && !needsPeer ? `${names} or the witness` : names;
  const awaited = `${whom}: without a quorum, this node cannot know what runs elsewhere`;
  const obstacle = needsPeer
    ? `${names} had the right to go on alone, and may still be running`
    : "this host has no quorum, and cannot know what runs elsewhere";
  const wait = { resources: down, awaited, obstacle };
  const isSilent = missing.every(({ state }) => state === "down" || state === "unknown");
  if (!isSilent) return { ...wait, remedy: `repair the network to ${names}` };

  const lost = voters.length > 2
    ? "all others are lost for good, switch them off"
    : whom === names
    ? `${names} is lost for good, switch it off`
    : `both are lost for good, switch ${names} off`;
  const force = `; if ${lost}, and run pentad config force-single --accept-risk=data-loss`;
  return { ...wait, remedy: `start ${whom}${startingMs === null ? force : ""}` };
}

function waitForDeath(
  status: StatusDocument,
  name: string,
  resources: readonly ResourceStatus[],
): NodeWait {
  const isFrozen = resources.every(({ state }) => state === "freeze");
  return {
    resources,
    awaited: `${name}, ${
      isFrozen ? "which was shut down" : "whose silence does not prove its death"
    }`,
    obstacle: isFrozen
      ? `${name} was shut down, and its services are set to wait for it`
      : `the silence of ${name} does not prove that it has stopped`,
    remedy: `start ${name}, or ${adviseConfirmation(status, name)}`,
  };
}

function adviseConfirmation(status: StatusDocument, name: string): string {
  const advice = `make sure that ${name} is off, and run pentad node confirm-dead ${
    wordOf(name)
  } --yes`;
  const data = listAbsentData(status).find(({ holder }) => holder === name);
  return data === undefined ? advice : `${advice}; then, ${adviseLoss(data)}`;
}

function adviseLoss({ kind, name, fallback }: AbsentData): string {
  if (fallback === undefined) return "restore a backup";
  return `to give up its last writes, run pentad ${kind} use ${name} --on ${fallback} --accept-loss`;
}

function waitForData(status: StatusDocument, data: AbsentData): NodeWait {
  const { ha, nodes } = status;
  const { holder, isSoleOwner, users: resources } = data;
  const isMember = nodes.some((node) => node.name === holder);
  if (isSoleOwner && isMember && !ha.dead.includes(holder)) {
    return waitForDeath(status, holder, resources);
  }

  const choices = [...isMember ? [`start ${holder}`] : [], adviseLoss(data)];
  const awaited = `${holder}, which may have newer data`;
  const obstacle = `${holder} may have newer data than this host`;
  return { resources, awaited, obstacle, remedy: choices.join("; or, ") };
}

function listAbsentData(status: StatusDocument): AbsentData[] {
  const { nodes, disks = [], databases = [] } = status;
  const present = nodes.filter(({ state }) => isThere(state) || state === "stopping")
    .map(({ name }) => name);
  const all = [
    ...disks.map((disk) => ({ ...disk, kind: "disk" as const })),
    ...databases.map((database) => ({ ...database, kind: "database" as const, flaws: [] })),
  ];

  return all.flatMap(({ kind, name, nodes: copies, current, sole_owner: owner, flaws = [] }) => {
    const [holder] = current;
    if (holder === undefined || current.some((node) => present.includes(node))) return [];

    const fallback = copies.find((node) =>
      present.includes(node) &&
      !flaws.some((each) => each.node === node && each.flaw === "incomplete")
    );
    const users = listUsers(status, kind === "disk" ? `disk:${name}` : `ocf:${name}`);
    const isSoleOwner = owner === holder;
    return users.length === 0 ? [] : [{ kind, name, holder, isSoleOwner, fallback, users }];
  });
}

/** Returns the members of the services that are down and need the disk or database `id`. */
function listUsers({ resources }: StatusDocument, id: string): ResourceStatus[] {
  const findService = (each: ResourceStatus) => each.protection?.service ?? each.id;
  const down = resources.filter(isDown);
  const direct = down.filter((each) =>
    each.id === id || each.disks?.some((name) => `disk:${name}` === id)
  );
  const services = new Set(direct.map(findService));
  return down.filter((each) => services.has(findService(each)));
}
