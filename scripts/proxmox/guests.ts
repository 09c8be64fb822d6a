/** Finds the guests in the range, and their tasks. It only reads files, so it is cheap to repeat. @module */
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { findGuestAt } from "../../mod/base/proxmox/drives.ts";
import { parseStatus, type ServiceEntry, STATUS_FILE } from "../../mod/ha/files/manager_status.ts";
import { poll } from "../../mod/host/waiting.ts";
import type { Cluster } from "./cluster.ts";
import type { Host } from "./host.ts";

export const TREE = "/etc/pve/";

const SOCKETS = "/proc/net/unix";
const TASKS = "/var/log/pve/tasks/active";
const TASK_LINE = /^(UPID:[^:]+:(\w+):\w+:\w+:\w+:(\d+)\S*) \d(?: \w+ (.*))?$/gm;
const PATIENCE = { limitMs: 300_000, everyMs: 1500 };

export interface Guest {
  /** Such as `vm:100`. */
  readonly id: string;
  readonly kind: "vm" | "ct";
  readonly vmid: number;
  readonly node: string;
  readonly definition: string;
  readonly isRunning: boolean;
  /** Undefined unless it is in HA. */
  readonly ha: ServiceEntry | undefined;
  /** True while it has a task, or a process on the other host, or HA is changing its state. */
  readonly isBusy: boolean;
  /** The ID and the error of each recent task that has failed. */
  readonly failedTasks: readonly string[];
}

export type Guests = ReadonlyMap<number, Guest>;

export async function listGuests(cluster: Cluster): Promise<Guests> {
  const activities = await Promise.all(cluster.hosts.map(readActivity));
  const files = await cluster.first.readFiles(
    `${TREE}nodes/*/{qemu-server,lxc}/*.conf`,
    TREE + STATUS_FILE,
  );
  const status = parseStatus(encodeText(files[TREE + STATUS_FILE] ?? ""));
  const services = new Map<string, ServiceEntry>(status?.services);

  const guests = new Map<number, Guest>();
  for (const [path, definition] of Object.entries(files)) {
    const guest = findGuestAt(path.slice(TREE.length));
    if (guest === null || !cluster.isInRange(guest.vmid)) continue;
    const { id, kind, vmid, node } = guest;
    const socket = kind === "vm" ? `/qemu-server/${vmid}.qmp` : `/lxc/${vmid}/command`;
    const runners = activities.filter(({ sockets }) => sockets.includes(socket));
    const tasks = activities.flatMap((each) => each.tasks).filter((task) => task.vmid === vmid);
    const isRunning = runners.length > 0;
    const ha = services.get(id);
    const isBusy = tasks.some((task) => task.isActive) || runners.some((each) =>
      each.node !== node
    ) ||
      (ha !== undefined &&
        (ha.state !== (isRunning ? "started" : "stopped") || ha.transfer !== undefined));
    const failedTasks = tasks.flatMap(({ failure }) => failure ?? []);
    guests.set(vmid, { ...guest, definition, isRunning, ha, isBusy, failedTasks });
  }
  return guests;
}

/** Waits until `whyNot` has no objection, and returns the guests. Throws if that takes too long. */
export async function awaitGuests(
  cluster: Cluster,
  whyNot: (guests: Guests) => string | undefined,
): Promise<Guests> {
  let guests: Guests = new Map();
  const isMet = await poll(async () => {
    guests = await listGuests(cluster);
    return whyNot(guests) === undefined;
  }, PATIENCE);
  if (!isMet) throw new Error(`After ${PATIENCE.limitMs / 1000} s, ${whyNot(guests)}`);
  return guests;
}

async function readActivity(host: Host) {
  const files = await host.readFiles(SOCKETS, TASKS);
  const lines = [...(files[TASKS] ?? "").matchAll(TASK_LINE)];
  const tasks = [];
  for (const [, upid = "", pid = "", vmid, result] of lines) {
    // The list shows a task's end only later, but its process has the ID as a title.
    const titles = result ? {} : await host.readFiles(`/proc/${parseInt(pid, 16)}/cmdline`);
    tasks.push({
      vmid: Number(vmid),
      isActive: Object.values(titles).some((title) => title.startsWith("task UPID")),
      failure: !result || /^(OK|WARNINGS)/.test(result) ? null : `${upid} ${result}`,
    });
  }
  return { node: host.name, sockets: files[SOCKETS] ?? "", tasks };
}
