/** Carries out the steps of an adoption on this host. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { MOUNT_BESIDE_PROXMOX } from "../../base/problem/proxmox_host.ts";
import { type Settings, SETTINGS_PATH } from "../../base/settings.ts";
import { parseJsonPlaces } from "../../base/text/json_places.ts";
import { bytesDurable } from "../../host/linux/fs/atomic_write.ts";
import { bytesAt, folderOf, isThere, smallText } from "../../host/linux/fs/files.ts";
import { formatAddress } from "../../host/linux/net/address.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import { KNOWN_HOSTS, namesOf, withHost } from "../../join/mod.ts";
import { COROSYNC_CONF } from "../../proxmox/adoption/corosync_conf.ts";
import { installDrbdTools } from "../../proxmox/adoption/drbd_tools.ts";
import type { Host, PmxcfsContent, Snapshot } from "../../proxmox/adoption/host.ts";
import { readPentadDatabase } from "../../proxmox/adoption/pentad_database.ts";
import {
  backUpPmxcfsDatabase,
  PMXCFS_DATABASE,
  readPmxcfsDatabase,
  writePmxcfsDatabase,
} from "../../proxmox/adoption/pmxcfs_database.ts";
import { reloadDaemons, removeUnfinishedCertificate } from "../../proxmox/adoption/refresh.ts";
import { halt, mustSystemctl, retire, wake } from "../../proxmox/adoption/retirement.ts";
import { hostStep, watchdogObstacle } from "../../proxmox/host/mod.ts";
import { TREE } from "../../proxmox/host/paths.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { untilDone } from "../client/outcome.ts";
import { editTreeFile } from "../client/tree_file.ts";
import { OTHER_LINK_PORT, PACKAGE_MARK, packagedPlaces, placesBelow } from "../install/places.ts";
import { ownHostKeys } from "../join/own_keys.ts";
import { setWitness } from "../witness/option.ts";
import * as daemon from "./daemon_calls.ts";
import {
  localFacts,
  localSettings,
  localStatus,
  nodeName,
  PVE_HOST,
  readTreeQuorum,
} from "./local_facts.ts";

const AUTHKEY = "/etc/corosync/authkey";

export function localHost(cli: Cli): Host {
  return {
    look: () => localFacts(cli),
    apply: (step) => hostStep(step).apply(PVE_HOST),
    async undo(step) {
      // A host without settings has no firewall rules.
      if (step !== "firewall" || isThere(SETTINGS_PATH)) await hostStep(step).undo(PVE_HOST);
    },
    async refreshProxmox() {
      await untilTreeWritable(cli);
      removeUnfinishedCertificate(nodeName());
      await mustRun(["pvecm", "updatecerts"]);
      await recordHostKeys(cli);
      await reloadDaemons();
    },
    backUpPmxcfs: () => Promise.try(backUpPmxcfsDatabase, PMXCFS_DATABASE),
    readPmxcfs: () => Promise.try(readPmxcfsDatabase, PMXCFS_DATABASE),
    writePmxcfs: (content) => Promise.try(writePmxcfs, content),
    readAuthkey: () => Promise.try(bytesAt, AUTHKEY),
    install: (links) => install(cli, links),
    installDrbdTools,
    async init(name) {
      await daemon.post(cli, "/v1/init", { name });
    },
    newTicket: (node) => daemon.newTicket(cli, node),
    async join(ticket) {
      await daemon.post(cli, "/v1/join", { ticket, disk: null });
    },
    untilWhole: (nodes) => daemon.untilWhole(cli, nodes),
    setWitness: (witness) => setWitness(cli, witness),
    enterMaintenance: (nodes) => daemon.enterMaintenance(cli, nodes),
    confirmDead: (names) => daemon.confirmDead(cli, names),
    setMode: (mode) => daemon.setMode(cli, mode),
    readPentad: () => readPentad(cli),
    writePentad: (changes) => daemon.writeTree(cli, changes),
    setServing: (on) => setServing(cli, on),
    watchdogObstacle: () => watchdogObstacle(PVE_HOST),
    unprotect: (guest, how) => daemon.unprotectGuest(cli, guest, how),
    async halt() {
      // Half of a pair without a witness keeps its lease, but cannot disarm. The other half cannot
      // take over either, so the lease protects nothing.
      const status = await localStatus(cli);
      const isStranded = status?.quorate === false && status.votes.expected === 2;
      if (!isStranded) await untilReleased(cli);
      await halt(await foldersOf(cli), isStranded);
    },
    wake,
    retire: async () => await retire(await foldersOf(cli)),
  };
}

async function foldersOf(cli: Cli): Promise<Pick<Settings, "state" | "run">> {
  return await localSettings(cli) ?? placesBelow("");
}

async function mustRun(command: readonly string[]): Promise<void> {
  const { code, out, err } = await outputOf(command);
  if (code !== 0) throw new Error(`${command.join(" ")}: ${(err || out).trim()}`);
}

/** pentad and pmxcfs both mount the tree as they start, and get their quorum some seconds later. */
function untilTreeWritable(cli: Cli): Promise<void> {
  const now = `${TREE} is read-only, because this host has no quorum`;
  return untilDone(cli, () => Promise.resolve(readTreeQuorum() ? { done: "" } : { now }));
}

/** `upgrade --all` looks a host's keys up by its address; Proxmox VE records them only by name. */
async function recordHostKeys(cli: Cli): Promise<void> {
  const settings = await localSettings(cli);
  if (!settings?.proxmox) return;
  const names = namesOf(settings.name, [...settings.links, settings.peer]);
  const edit = (text: string) => withHost(text, names, ownHostKeys());
  await editTreeFile(cli, KNOWN_HOSTS, edit, `adoption of ${settings.name}`);
}

async function install(cli: Cli, links: readonly string[]): Promise<void> {
  if (!isThere(`${(await foldersOf(cli)).state}/node.json`)) {
    const isNew = !isThere(SETTINGS_PATH);
    const program = isThere(PACKAGE_MARK) ? [packagedPlaces("").program] : cli.wiring.command;
    const address = links.slice(0, 1).flatMap((link) => ["--address", link]);
    await mustRun([...program, "install", "--no-start", "--name", nodeName(), ...address]);
    // All nodes need the same number of links, so only an administrator's own choice is kept.
    const [first, second] = (await localSettings(cli))?.links ?? [];
    const all = links.map((hostname) => formatAddress({ hostname, port: OTHER_LINK_PORT }));
    if (all.length > 1 && (isNew || (first === all[0] && second === undefined))) {
      editSettings({ links: all });
    }
  }
  await mustSystemctl("enable", "pentad.service");
  await mustSystemctl("restart", "pentad.service");
  await daemon.untilStatus(cli, () => null);
}

async function setServing(cli: Cli, on: boolean): Promise<void> {
  editSettings({ proxmox: on || undefined, mount: on ? TREE : MOUNT_BESIDE_PROXMOX });
  if (!on) return;
  const status = await localStatus(cli);
  // A restart leaves the guests running, and a stop would not.
  if (status?.mount.path !== TREE || status.mount.state !== "mounted") {
    await mustSystemctl("restart", "pentad.service");
  }
  await daemon.untilStatus(cli, ({ mount }) => mount.state === "mounted" ? null : mount.why ?? "");
}

function editSettings(values: Readonly<Record<string, unknown>>): void {
  const path = Deno.realPathSync(SETTINGS_PATH);
  const { mode } = Deno.statSync(path);
  const json = parseJsonPlaces(smallText(path));
  if (!json.ok) throw new Error(`"${SETTINGS_PATH}" is not valid JSON`);
  const text = `${JSON.stringify({ ...Object(json.value), ...values }, null, 2)}\n`;
  putFile(path, encodeText(text), mode ?? 0o640);
}

/** A daemon that ends while it holds its lease leaves its guests to the keeper and the watchdog. */
function untilReleased(cli: Cli): Promise<void> {
  return untilDone(cli, async () => {
    const status = await localStatus(cli);
    // Even a node without guests must wait, because the others may need its vote for their lease.
    const isEmpty = status === null || status.resources.length === 0;
    const isReleased = status?.guard.state !== "held" && !status?.armed;
    return isEmpty || isReleased ? { done: "" } : { now: "HA is still armed on this host" };
  });
}

async function readPentad(cli: Cli): Promise<Snapshot> {
  const status = await localStatus(cli);
  if (status?.config.writable) {
    try {
      return { order: [status.config.term, status.config.index], tree: await daemon.readTree(cli) };
    } catch (error) {
      // An interrupted run may just have ended another node's daemon, and with it the quorum.
      if ((await localStatus(cli))?.config.writable && !isProblem(error, "node.timeout")) {
        throw error;
      }
    }
  }
  const { order, tree } = readPentadDatabase((await foldersOf(cli)).state);
  return { order, tree };
}

function writePmxcfs({ version, tree, authkey }: PmxcfsContent): void {
  try {
    backUpPmxcfsDatabase(PMXCFS_DATABASE);
  } catch {
    // The old database is missing or damaged; the adoption has backed it up before.
  }
  // corosync reads its own copy, which pmxcfs would not replace with one of a lower version.
  const configuration = tree.get(COROSYNC_CONF);
  if (configuration) putFile(`${folderOf(AUTHKEY)}/${COROSYNC_CONF}`, configuration, 0o644);
  if (authkey !== null) putFile(AUTHKEY, authkey, 0o400);
  writePmxcfsDatabase(PMXCFS_DATABASE, tree, version);
}

function putFile(path: string, bytes: Uint8Array, mode: number): void {
  Deno.mkdirSync(folderOf(path), { recursive: true });
  bytesDurable(path, new Uint8Array(bytes));
  Deno.chmodSync(path, mode & 0o777);
}
