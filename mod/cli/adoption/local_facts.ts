/** Finds out where this host stands between Proxmox VE and pentad. Changes nothing. @module */
import { parseAddress } from "../../base/address.ts";
import { buildName } from "../../base/build/build.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { type Settings, SETTINGS_PATH } from "../../base/settings.ts";
import { isThere as isOnline } from "../../explain/mod.ts";
import { DATABASE_NAME } from "../../host/linux/database/port.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { isPmxcfsMounted } from "../../host/linux/fs/pmxcfs.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import { hostName } from "../../host/linux/system/host_facts.ts";
import type { Description } from "../../join/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import { COROSYNC_CONF, corosyncNodes } from "../../proxmox/adoption/corosync_conf.ts";
import { hasDrbdTools } from "../../proxmox/adoption/drbd_tools.ts";
import type { DaemonFacts, HostFacts } from "../../proxmox/adoption/host.ts";
import { readPentadDatabase } from "../../proxmox/adoption/pentad_database.ts";
import { PMXCFS_DATABASE, readPmxcfsDatabase } from "../../proxmox/adoption/pmxcfs_database.ts";
import { isHalted } from "../../proxmox/adoption/retirement.ts";
import { runningTasks } from "../../proxmox/adoption/tasks.ts";
import { textIn } from "../../proxmox/adoption/tree.ts";
import { installedDialect } from "../../proxmox/ha_files/dialect.ts";
import { HOST_STEPS, hostObstacles, type PveHost, pveVersion } from "../../proxmox/host/mod.ts";
import type { Cli } from "../cli.ts";
import { readSettingsFile } from "../settings_file.ts";
import { hasWitness } from "../witness/option.ts";

export const PVE_HOST: PveHost = { root: "", settings: SETTINGS_PATH, home: "/root" };
/** pmxcfs shows its quorum as the owner's permission to write to this link. */
const QUORUM_LINK = "/etc/pve/local";

/** This host's name in Proxmox VE. */
export function nodeName(): string {
  return hostName().replace(/\..*/, "");
}

/** Null if pentad is not installed. */
export async function localSettings({ io }: Cli): Promise<Settings | null> {
  return isThere(SETTINGS_PATH) ? await readSettingsFile(io, SETTINGS_PATH) : null;
}

/** Null if the daemon does not answer. */
export function localStatus({ client }: Cli): Promise<StatusDocument | null> {
  return client.get<StatusDocument>("/v1/status").catch(() => null);
}

export async function localFacts(cli: Cli): Promise<HostFacts> {
  const name = nodeName();
  const settings = await localSettings(cli);
  const status = await localStatus(cli);
  const steps = await Promise.all(HOST_STEPS.map(async (step) => {
    // The firewall's rules follow from the settings.
    const isKnown = step.name !== "firewall" || settings !== null;
    const isDone = isKnown && await step.isDone(PVE_HOST);
    return { name: step.name, isDone, isBegun: isKnown && !await step.isUndone(PVE_HOST) };
  }));
  return {
    name,
    version: pveVersion(),
    dialect: await installedDialect(),
    address: await addressOf(name),
    addresses: Deno.networkInterfaces().map(({ address }) => address),
    done: steps.filter(({ isDone }) => isDone).map((step) => step.name),
    begun: steps.filter(({ isBegun }) => isBegun).map((step) => step.name),
    obstacles: [...await hostObstacles(PVE_HOST), ...settingsObstacles(name, settings)],
    tasks: await runningTasks(),
    isPmxcfsQuorate: pmxcfsQuorum(),
    pmxcfs: pmxcfsFacts(),
    servesProxmox: settings?.proxmox ?? false,
    hasDrbdTools: hasDrbdTools(),
    isHalted: isHalted(),
    ...await pentadFacts(cli, settings, status),
  };
}

function settingsObstacles(name: string, settings: Settings | null): readonly Problem[] {
  const reasons = [
    ...settings === null || settings.name === name
      ? []
      : [`pentad calls the node "${settings.name}": run pentad node rename, or edit its settings`],
    ...settings?.watchdog === "none" ? ['the settings contain "watchdog": "none"'] : [],
  ];
  return reasons.map((why) => problem("import.hosts-unfit", why));
}

async function addressOf(name: string): Promise<string | null> {
  const { out } = await outputOf(["getent", "ahosts", name]);
  const addresses = out.split("\n").map((line) => line.split(" ")[0] ?? "");
  return addresses.find((address) => !/^(127\.|::1$|$)/.test(address)) ?? null;
}

function pmxcfsQuorum(): boolean | null {
  return isPmxcfsMounted("") ? readTreeQuorum() : null;
}

/** Asks `/etc/pve` for its quorum, as Proxmox VE's programs do. Returns null if nothing serves it. */
export function readTreeQuorum(): boolean | null {
  try {
    return ((Deno.lstatSync(QUORUM_LINK).mode ?? 0) & 0o200) !== 0;
  } catch {
    // A pmxcfs that was killed has left its mount behind.
    return null;
  }
}

function pmxcfsFacts(): HostFacts["pmxcfs"] {
  try {
    const { order: [version], tree } = readPmxcfsDatabase(PMXCFS_DATABASE);
    const nodes = corosyncNodes(textIn(tree, COROSYNC_CONF)).map(({ name }) => name);
    return { version, nodes: tree.has(COROSYNC_CONF) ? nodes : null };
  } catch {
    // The way back replaces the database, whatever has become of it.
    return null;
  }
}

async function pentadFacts(
  cli: Cli,
  settings: Settings | null,
  status: StatusDocument | null,
): Promise<Pick<HostFacts, "cluster" | "daemon">> {
  if (status === null) return { cluster: storedCluster(settings), daemon: null };
  const here = await cli.client.get<Description>("/v1/join/describe");
  const daemon: DaemonFacts = {
    build: buildName({ version: here.version, build: here.build ?? null }),
    isQuorate: status.quorate,
    resources: status.resources.map(({ id }) => id),
    online: status.nodes.filter(({ state }) => isOnline(state)).map(({ name }) => name),
    hasWitness: await hasWitness(cli),
  };
  const members = here.nodes.map(({ name, links, peer }) => {
    const { id = 0, role } = status.nodes.find((node) => node.name === name) ?? {};
    return { id, name, isVoter: role === "voter", ...hostsOf(links, peer) };
  });
  return { daemon, cluster: here.cluster && { ...here.cluster, members } };
}

function storedCluster(settings: Settings | null): HostFacts["cluster"] {
  const files = [DATABASE_NAME, "node.json"];
  if (settings === null || !files.every((name) => isThere(`${settings.state}/${name}`))) {
    return null;
  }
  try {
    const { spec } = readPentadDatabase(settings.state);
    const members = spec?.members.map(({ id, name, role, links, peer }) => (
      { id, name, isVoter: role === "voter", ...hostsOf(links, peer) }
    ));
    return spec && { id: spec.id, name: spec.name, members: members ?? [] };
  } catch (error) {
    // Without its members, this host would take itself for the whole cluster.
    if (settings.proxmox) throw error;
    return null;
  }
}

function hostsOf(links: readonly string[], peer: string) {
  const hostOf = (address: string) => parseAddress(address)?.hostname ?? address;
  return { links: links.map(hostOf), peer: hostOf(peer) };
}
