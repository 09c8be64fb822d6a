/** A running member and the services that serve the API for it. @module */
import type { ChangeRequest } from "../../api/node/running_node.ts";
import type { PendingAddress } from "../../base/cluster/pending_address.ts";
import { ASK_COMMAND } from "../../base/cluster/replicated_disk.ts";
import type { Settings } from "../../base/settings.ts";
import { DATABASE_NAME } from "../../host/linux/database/port.ts";
import { LinuxFusePort } from "../../host/linux/fuse/port.ts";
import type { ProxmoxService } from "../../proxmox/service.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { ArchivePool } from "../history/worker_pool.ts";
import { Backups } from "../backup/service.ts";
import type { DiskTests } from "../disks/test_results.ts";
import { ResourceControl } from "../control/service.ts";
import { ScheduledCopies } from "../copies/scheduled/service.ts";
import { ReplicatedDisks } from "../copies/service.ts";
import { Volumes } from "../volumes/service.ts";
import { DATABASE_COMMAND } from "../../base/cluster/replicated_database.ts";
import { ProtectedServices } from "../requirements/services.ts";
import { ReplicatedDatabases } from "../databases/service.ts";
import { HistoryDesk } from "../history/service.ts";
import { rebootHost } from "./host_reboot.ts";
import { NodeRequests } from "../requests.ts";
import { MemberAddressBook } from "../members/addresses.ts";
import { KeyRenewal } from "../members/key_renewal.ts";
import { Tickets } from "../members/tickets.ts";
import { Membership } from "../members/membership.ts";
import { OwnFolders } from "../members/own_folders.ts";
import { Mounting } from "../mount.ts";
import { historyLimits, type HostPorts } from "../ports.ts";
import { Captures } from "../recorder/captures.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { SharedDisks } from "../disks/service.ts";
import type { Identity } from "./identity.ts";
import { editFile, inText } from "../members/edit_tree_file.ts";
import { drain } from "./leave.ts";
import { whyStopped } from "./why_stopped.ts";
import type { ProxmoxModule } from "./load_proxmox.ts";
import { Jobs } from "../jobs/service.ts";
import { Snapshots } from "../snapshots/service.ts";
import { ServiceBackups } from "../service_backups/service.ts";

/** Path of the FUSE device; see fuse(4). */
const FUSE_DEVICE = "/dev/fuse";

/** A running member. */
export interface Running {
  readonly runtime: NodeRuntime;
  readonly member: NodeRequests;
  readonly membership: Membership;
  readonly addresses: MemberAddressBook;
  readonly tickets: Tickets;
  readonly disks: SharedDisks;
  readonly tests: DiskTests;
  readonly renewal: KeyRenewal;
  readonly desk: HistoryDesk;
  readonly backups: Backups;
  readonly captures: Captures;
  readonly copies: ReplicatedDisks;
  readonly volumes: Volumes;
  readonly scheduled: ScheduledCopies;
  readonly databases: ReplicatedDatabases;
  readonly services: ProtectedServices;
  readonly jobs: Jobs;
  readonly snapshots: Snapshots;
  readonly serviceBackups: ServiceBackups;
  readonly control: ResourceControl;
  /** Null unless this node serves Proxmox VE. */
  readonly proxmox: ProxmoxService | null;
  readonly ports: HostPorts;
  /**
   * Creates this node's own directories in the configuration tree. Null if mounting is disabled,
   * because the directories are needed only as targets of the mount's symbolic links.
   */
  readonly folders: OwnFolders | null;
  /** Keeps the tree mounted. Null if the settings turn the mount off. */
  mounting: Mounting | null;
}

/** The input of {@link surround}. */
export interface RunningParts extends Pick<Running, "runtime" | "ports" | "tests"> {
  readonly identity: Identity;
  readonly pending: readonly PendingAddress[];
  readonly settings: Settings;
  readonly pool: ArchivePool;
  readonly recorder: Recorder;
  readonly proxmox: ProxmoxModule | null;
}

/** Creates the services that serve the API for a runtime. */
export function surround(parts: RunningParts): Running {
  const { runtime, ports, identity, settings, pool, recorder, tests } = parts;
  const database = `${settings.state}/${DATABASE_NAME}`;
  const member = createRequests(parts);
  const change = (ask: ChangeRequest) => member.change(ask);
  const limits = historyLimits(settings);
  const desk = new HistoryDesk({ runtime, pool, database, limits, change });
  const flushed = () => desk.flushed();
  const identityNow = () => ({ ...identity, ...runtime.node.join.keys });
  const backups = new Backups({
    ...{ settings, database, identity: identityNow, pool, recorder, flushed },
  });
  const renewal = new KeyRenewal(runtime, member);
  const addresses = new MemberAddressBook({ runtime, member, settings, pending: parts.pending });
  const membership = new Membership(runtime, member, {
    addresses,
    servesProxmox: settings.proxmox,
  });
  const tickets = new Tickets(runtime, member);
  const disks = new SharedDisks({ runtime, member, tests, places: ports.places });
  const captures = new Captures(runtime, settings.disks);
  const common = { runtime, member, settings, recorder };
  const copies = new ReplicatedDisks(common);
  const volumes = new Volumes({ runtime, member, copies, recorder });
  copies.onEvent = () => volumes.look();
  ports.process.provide(ASK_COMMAND, (words, limitMs) => copies.ask(words, limitMs));
  const scheduled = new ScheduledCopies(common);
  const { places } = ports.process;
  const services: ProtectedServices = new ProtectedServices({
    ...common,
    isReleasingDatabase: () => databases.isReleasing,
    callMember: (node, call) => control.call(node, call),
  });
  const { inspect } = services;
  const databases = new ReplicatedDatabases({ ...common, places, inspect });
  ports.process.provide(DATABASE_COMMAND, (words, limitMs) => databases.ask(words, limitMs));
  const folders = settings.mount === "off" ? null : new OwnFolders({ runtime, member });
  const snapshots: Snapshots = new Snapshots({
    ...common,
    callMember: (node, call) => control.call(node, call),
  });
  const serviceBackups = new ServiceBackups({ ...common, processes: ports.process });
  const control: ResourceControl = new ResourceControl({
    serviceBackups,
    runtime,
    member,
    databases,
    services,
    snapshots,
    processes: ports.process,
    run: settings.run,
  });
  return {
    folders,
    volumes,
    addresses,
    services,
    jobs: new Jobs({ ...common, processes: ports.process, inspect }),
    snapshots,
    serviceBackups,
    control,
    proxmox: proxmoxOf(parts, member, copies),
    ...{ runtime, member, membership, tickets, disks, tests, renewal, desk },
    ...{ backups, captures, copies, scheduled, databases, ports },
    mounting: null,
  };
}

function createRequests({ runtime, recorder }: RunningParts): NodeRequests {
  const say = (text: string) => recorder.write({ stream: "ha", text, routine: false, code: null });
  const onReboot = async () => {
    const why = await rebootHost();
    if (why !== null) say(`the host could not be rebooted: ${why}; reboot it manually`);
  };
  const member = new NodeRequests(runtime, onReboot);
  member.onBadRecord = badRecordLog(recorder);
  return member;
}

function proxmoxOf(
  { proxmox, runtime, settings, recorder }: RunningParts,
  member: NodeRequests,
  { labels }: ReplicatedDisks,
): ProxmoxService | null {
  const say = (text: string, code: string | null = null) =>
    recorder.write({ stream: "node", text, routine: false, code });
  if (proxmox === null) return null;
  return new proxmox.ProxmoxService({
    runtime,
    settings,
    labels,
    dialect: proxmox.dialect,
    say,
    drain: async () => drain(runtime, await whyStopped()),
    editText: (path, edit, reason) =>
      editFile({ runtime, member }, { path, edit: inText(edit), reason }),
    tree: {
      entry: (path) => member.entry(path),
      read: (path) => runtime.node.config.read(path),
      list: (folder) => (runtime.node.config.list(folder) ?? []).map(({ path }) => path),
    },
    commit: async (draft, reason) =>
      (await member.change({ ...draft.transaction(), author: "root", reason })).ok,
  });
}

/** Logs a refused record, but not again while its service keeps trying to store it. */
function badRecordLog(recorder: Recorder): NodeRequests["onBadRecord"] {
  const told = new Set<string>();
  return ({ code, why }) => {
    if (told.has(why)) return;
    told.add(why);
    recorder.write({ stream: "storage", text: `nothing was stored: ${why}`, routine: false, code });
  };
}

/** Creates the object that keeps the tree mounted; null if the settings turn the mount off. */
export function mountingOf(
  { mount: target, proxmox }: Settings,
  { runtime, recorder, guardFolder, onMounted }: {
    readonly runtime: NodeRuntime;
    readonly recorder: Recorder;
    readonly guardFolder: boolean;
    readonly onMounted: (isMounted: boolean) => void;
  },
): Mounting | null {
  if (target === "off") return null;
  const say = (text: string) =>
    recorder.write({ stream: "config", text, routine: false, code: null });
  const fuse = new LinuxFusePort({ device: FUSE_DEVICE });
  return new Mounting({
    runtime,
    fuse,
    target,
    guardFolder,
    replacesPmxcfs: proxmox,
    say,
    onMounted,
  });
}
