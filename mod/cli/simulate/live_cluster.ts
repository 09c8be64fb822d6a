/** Describes the current cluster as the starting point for a simulation. @module */
import type { CheckList } from "../../api/checks/routes.ts";
import { checksText } from "../../api/imported_sections.ts";
import type { WitnessState } from "../../api/node/storage_node.ts";
import { SECOND_RELEASE } from "../../base/build/build.ts";
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { isResourceId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { PROTECTED_FILE } from "../../base/tree_paths.ts";
import { parseProtectedServices } from "../../ha/files/protected_services.ts";
import { isGuestId } from "../../ha/kinds.ts";
import { isCuredByMigration, isLackOfData } from "../../ha/readiness/obstacle.ts";
import type { NodeStatus, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { isThere, profileOf, witnessVotes } from "../../explain/mod.ts";
import type { Client } from "../client/client.ts";
import { knownStatus } from "../client/settled_status.ts";
import type { SimulationFile } from "./file.ts";
import { PROXMOX_GUEST } from "../../base/problem/proxmox_host.ts";

export type Reader = Pick<Client, "get" | "send">;

/** States in which a resource counts as placed on its node. */
const THERE: readonly string[] = ["started", "request_start", "relocate"];

/**
 * How many seconds the simulation waits for an offline node to count as dead. This is longer than
 * the timeout after which the cluster declares a silent node dead.
 */
const AWAY_SECONDS = { standard: 90, fast: 15, quiet: 15 } as const;

/** How many seconds the simulation allows for arming or disarming HA to take effect. */
const TURN_SECONDS = 5;

/**
 * Reads nodes, load, resources, rules and settings from the daemon. `dying` is a silent node that
 * the simulation treats as present, with its resources, because its death will be simulated.
 */
export async function liveCluster(
  client: Reader,
  dying: string | null = null,
): Promise<SimulationFile> {
  const status = await knownStatus(client);
  if (status.cluster === null) {
    throw new ProblemError("join.not-a-member", "this host is not a member of a cluster");
  }
  const { resources } = await client.get<{
    resources: readonly (ResourceStatus & { readonly properties: Record<string, string> })[];
  }>("/v1/ha/resources");
  // `holding` contains the HA rules that are in effect; older daemons do not send it.
  const { holding } = await client.get<{ readonly holding?: string }>("/v1/ha/rules");
  const profile = profileOf(status);
  const nodes = new Set(status.nodes.map(({ name }) => name));
  const proxmoxHosts = new Set(
    resources.filter(({ detail }) => detail.startsWith(PROXMOX_GUEST)).map(({ node }) => node),
  );
  const clamp = (value: number | null) => Math.min(1, Math.max(0, value ?? 0));
  return {
    ...{
      seed: 1,
      profile,
      witness: await witnessOf(client, status),
      events: awayIn(status, profile, dying),
    },
    nodes: status.nodes.map((node) => ({
      ...{ name: node.name, load: clamp(node.load), memory: clamp(node.memory) },
      ...{ io_delay: clamp(node.io_delay), watchdog: hasWatchdog(node, status) },
      ...(node.size && {
        size: { memory_bytes: node.size.memory_bytes, cores: node.size.cores },
      }),
      ...(node.proofs?.some(({ proof }) => proof === "fence-agent") && { fence_device: true }),
      ...(proxmoxHosts.has(node.name) && { proxmox: true }),
      ...(node.state === "maintenance" && { maintenance: true }),
      ...failingOn(status, node.name),
    })),
    resources: resources.flatMap((resource) => {
      const { id, node, home, state, wanted, reason, properties, instances } = resource;
      if (wanted === "removed") return [];
      // A stopped guest also counts as placed on a node, because its definition stays on the node
      // where it last ran.
      const hasPlace = THERE.includes(state) || (state === "fence" && node === dying) ||
        (state === "stopped" && isGuestId(id));
      const at = instances
        ? instancesOf(resource, dying)
        : node !== null && hasPlace
        ? { node }
        : {};
      const back = typeof home === "string" && nodes.has(home) ? { home } : {};
      const failed = state === "error" ? { failed: reason } : {};
      // Omit the resource's `group` property, because the HA rules already cover its effect.
      const { group: _, ...own } = properties;
      // The simulator cannot see why a gate does not count.
      if (status.ungated?.some((each) => each.id === id)) delete own.network_gate;
      const data = { ...notReady(resource), ...copiesOf(status, id) };
      return isResourceId(id) ? [{ id, properties: own, ...at, ...back, ...failed, ...data }] : [];
    }),
    rules: holding ?? await textOf(client, "ha/rules.cfg"),
    ...(status.ha.checks && { checks: await checksOf(client) }),
    ...await readWaits(client, status),
    datacenter: await textOf(client, "datacenter.cfg"),
  };
}

/** The padding still applies while any node runs an older version, whatever the setting says. */
async function readWaits(
  client: Reader,
  { nodes, services, databases }: StatusDocument,
): Promise<Pick<SimulationFile, "padding" | "protected">> {
  const own = nodes.find(({ self }) => self);
  const text = services || databases ? await textOf(client, PROTECTED_FILE) : "";
  const ids = parseProtectedServices(text).map(({ resource }) => resource);
  if (ids.length === 0) return own?.padding === false ? { padding: false } : {};
  if (own?.protected_padding === false) return { protected: ids };
  return { protected: ids, padding: own?.padding ?? true };
}

/** The nodes that have an instance, and those on which it has failed, even if it is being retried. */
function instancesOf(
  { instances = [], restarts_by_node: restarts = {} }: ResourceStatus,
  dying: string | null,
): { nodes: string[]; failed_on?: string[] } {
  const failed = instances.filter(({ node, state }) =>
    state === "error" || (state === "request_start" && Object.hasOwn(restarts, node))
  ).map(({ node }) => node);
  const nodes = instances.filter(({ node, state }) =>
    !failed.includes(node) && (THERE.includes(state) || (state === "fence" && node === dying))
  ).map(({ node }) => node);
  return { nodes, ...(failed.length > 0 && { failed_on: failed }) };
}

/** What other nodes lack for a resource. Failing checks are simulated as such. */
function notReady(
  { protection }: ResourceStatus,
): { not_ready?: Record<string, string>; causes?: Record<string, string> } {
  const lacks = (protection?.obstacles ?? []).filter(({ cause }) => cause !== "check-failed")
    .map(({ node, reason }) => [node, reason.replace(/ on \S+$/, "").slice(0, 1000)]);
  if (lacks.length === 0) return {};
  const causes = (protection?.obstacles ?? [])
    .filter((each) => isLackOfData(each) || isCuredByMigration(each))
    .map(({ node, cause }) => [node, cause]);
  return {
    not_ready: Object.fromEntries(lacks),
    ...(causes.length > 0 && { causes: Object.fromEntries(causes) }),
  };
}

/** The current copies of a disk or a database, unless a takeover could not rely on them. */
function copiesOf(
  { disks = [], databases = [], nodes }: StatusDocument,
  id: string,
): { copies?: string[] } {
  const found = disks.find(({ name }) => `disk:${name}` === id) ??
    databases.find(({ name }) => databaseResource(name) === id);
  if (found === undefined || found.current.length < 2) return {};
  const hasRelease = nodes.some(({ name, version = SECOND_RELEASE.version }) =>
    found.nodes.includes(name) && version.startsWith(SECOND_RELEASE.version)
  );
  const isFaulty = found.faults.some(({ node }) => node === found.writer);
  return hasRelease || isFaulty ? {} : { copies: [...found.current] };
}

async function checksOf(client: Reader): Promise<string> {
  return checksText((await client.get<CheckList>("/v1/ha/checks")).checks);
}

/** A resource's own check is left out, because it says nothing about the node. */
function failingOn({ ha }: StatusDocument, name: string): { failing_checks?: string[] } {
  const failing = (ha.checks ?? []).filter(({ node, resource, state }) =>
    node === name && resource === undefined && state === "failing"
  );
  return failing.length === 0 ? {} : { failing_checks: failing.map(({ check }) => check) };
}

/**
 * True if a node has a watchdog. A silent node does not report this, so it is assumed to have one
 * if the cluster has declared it dead, or will do so after a timeout.
 */
function hasWatchdog(
  { name, armed, dead_in_ms }: NodeStatus,
  { ha }: StatusDocument,
): boolean {
  // While HA is disarmed, no node uses its watchdog, so there is no way to tell whether this node
  // has one; assume that it does.
  if (ha.mode !== "armed") return true;
  return armed ?? (dead_in_ms !== null || ha.dead.includes(name));
}

/**
 * Returns the kind of witness: `true` for a disk, `remote` for any other kind, `false` for none. A
 * witness is simulated only in a two-node cluster.
 */
async function witnessOf(
  client: Reader,
  status: StatusDocument,
): Promise<SimulationFile["witness"]> {
  if (status.nodes.length !== 2 || witnessVotes(status) === 0) return false;
  // Older daemons support only disks as witnesses, and do not send `place`.
  const { place = null } = await client.get<Partial<WitnessState>>("/v1/storage/witness");
  return place === null ? true : "remote";
}

/**
 * Returns events that bring the simulated cluster into the current state: nodes that are silent now
 * are switched off for long enough to count as dead, and HA is disarmed if it is disarmed now.
 * Nodes that fell silent while HA was disarmed are switched off only after the simulated cluster
 * has been disarmed.
 */
function awayIn(
  { nodes, ha }: StatusDocument,
  profile: keyof typeof AWAY_SECONDS,
  dying: string | null,
): SimulationFile["events"] {
  const events = nodes.flatMap(({ name: node, self, state }): SimulationFile["events"] => {
    return self || isThere(state) || node === dying ? [] : [{ event: "power", node, to: "off" }];
  });
  const later = (each: typeof events[number]) =>
    ha.mode === "arming" && "node" in each && ha.unguarded.includes(each.node);
  const [before, meanwhile] = [events.filter((each) => !later(each)), events.filter(later)];
  const away = { event: "delay", seconds: AWAY_SECONDS[profile] } as const;
  const soon = { event: "delay", seconds: TURN_SECONDS } as const;
  return [
    ...(before.length === 0 ? [] : [...before, away]),
    ...(ha.mode === "armed" ? [] : [{ event: "ha", to: "disarmed" } as const, soon]),
    ...(meanwhile.length === 0 ? [] : [...meanwhile, away]),
    ...(ha.mode === "arming" ? [{ event: "ha", to: "armed" } as const, soon] : []),
  ];
}

async function textOf(client: Reader, path: string): Promise<string> {
  try {
    const { bytes } = await client.send("GET", `/v1/config/${path}`);
    return decodeText(bytes) ?? "";
  } catch (error) {
    if (error instanceof ProblemError && error.problem.code === "config.not-found") return "";
    throw error;
  }
}
