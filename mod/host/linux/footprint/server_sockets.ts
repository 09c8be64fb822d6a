/** Reads the sockets on which a service waits for clients, and who uses them. It only looks. @module */
import type { Outline, Traffic } from "../../../base/requirements/inspector_calls.ts";
import {
  identifyPort,
  isWildcard,
  judgePorts,
  type ServerSocket,
  stripPrefix,
} from "../../../base/requirements/ports.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { listed, listInstances, type Shown } from "../../../base/requirements/unit_properties.ts";
import { HERE } from "../../ffi/abi.ts";
import { readSocketOptions } from "../../ffi/pidfd.ts";
import { readProcessFile } from "../data/processes.ts";
import { listDescriptors } from "../data/references.ts";
import { attempt, cacheByFile, readLink, readText } from "./files.ts";
import { type Listener, listListeners, splitEndpoint } from "./sockets.ts";
import { listPids, locateControlGroup, nameUnit, runForLines, showUnits } from "./units.ts";

/** A socket beyond this is found by its control group, but cannot be asked for its options. */
const DESCRIPTORS_MAX = 512;
/** A host may lend lower ports to its clients, but hardly any program listens on a random one. */
const RANDOM_TCP_PORT_MIN = 32_768;
const CLIENTS_MAX = 64;
const ADDRESS = /\b\d{1,3}(\.\d{1,3}){3}\b|\b[\da-f]{4}(:[\da-f]{0,4}){2,7}/gi;
/** With any of these, the kernel tells a server to which address a datagram was sent. */
const DESTINATION_OPTIONS = [
  [HERE.IPPROTO_IP, HERE.IP_PKTINFO],
  [HERE.IPPROTO_IP, HERE.IP_RECVORIGDSTADDR],
  [HERE.IPPROTO_IPV6, HERE.IPV6_RECVPKTINFO],
  [HERE.IPPROTO_IPV6, HERE.IPV6_RECVORIGDSTADDR],
] as const;

interface Holder {
  readonly inode: string;
  readonly pid: number;
  readonly descriptor: number;
}

/** The ports that each service had at its last survey, by its name. */
const previousPorts = new Map<string, readonly string[]>();
const readAddresses = cacheByFile((path) => findAddresses(readText(path)));

/** Reads a service's sockets, and returns a function that judges them, given its configuration files. */
export async function surveyPorts(
  units: readonly Shown[],
  { name, address, recorded }: Outline,
  { isPlan, hasRestarted }: { readonly isPlan: boolean; readonly hasRestarted: boolean },
): Promise<(files: Iterable<string>) => readonly Requirement[]> {
  const sockets = await listServerSockets(units);
  const previous = previousPorts.get(name) ?? [];
  previousPorts.set(name, sockets.map(identifyPort));

  const context = { address, previous, hasRestarted, recorded: recorded ?? (isPlan ? null : []) };
  const lines = units.map((unit) => readProcessFile(Number(unit("MainPID")[0]), "cmdline"));
  return ([...files]) => {
    const isConfigured = (wanted: string) =>
      findAddresses(lines.join("\n")).has(wanted) ||
      files.some((path) => readAddresses(path)?.has(wanted));
    return judgePorts(sockets, { ...context, isConfigured });
  };
}

function findAddresses(text: string): ReadonlySet<string | null> {
  return new Set(text.replace(/^[ \t]*(#|;|\/\/).*/gm, "").match(ADDRESS)?.map(stripPrefix));
}

export async function readTraffic(
  names: readonly string[],
  address: string | null,
): Promise<Traffic> {
  const named = await showUnits(names);
  const instances = named.flatMap(listInstances).filter((name) => !names.includes(name));
  const units = [...named, ...await showUnits(instances)];
  const sockets = await listServerSockets(units);
  const groups = units.map(locateControlGroup);
  const readAll = (file: string) =>
    groups.map((group) => attempt(() => Deno.readTextFileSync(`${group}/${file}`))).join("\n");

  const threads = sockets.some(({ queued }) => queued > 0) ? readAll("cgroup.threads") : "";
  const states = Map.groupBy(threads.split("\n").filter(Boolean).map(Number), readState);
  return {
    sockets,
    run: units.flatMap((unit) => unit("InvocationID")).join(),
    down: named.filter((unit) => !/^(active|reloading)$/.test(unit("ActiveState").join()))
      .map(nameUnit),
    cpuTime: readAll("cpu.stat").match(/(?<=^usage_usec )\d+/gm)?.join() ?? null,
    stopped: states.get("T") ?? [],
    isHeldUp: states.has("D") || states.has("t") || readAll("cgroup.events").includes("frozen 1"),
    directClients: await listDirectClients(sockets, stripPrefix(address)),
  };
}

/** Returns the state of a thread, as in proc_pid_stat(5). */
function readState(id: number): string {
  return /^State:\t(\w)/m.exec(readProcessFile(id, "status"))?.[1] ?? "";
}

async function listServerSockets(units: readonly Shown[]): Promise<ServerSocket[]> {
  const listeners = [...await listListeners(), ...listPacketSockets()];
  const range = Deno.readTextFileSync("/proc/sys/net/ipv4/ip_local_port_range");
  const [first = 0, last = 0] = range.split(/\s+/).map(Number);

  const sockets: ServerSocket[] = [];
  for (const unit of units) {
    const pids = listPids(locateControlGroup(unit));
    const holders = Map.groupBy(pids.flatMap(listHolders), ({ inode }) => inode);
    const activating = await listActivatingPorts(unit);
    for (const listener of listeners) {
      const { protocol, host, inode, queued, group } = listener;
      const port = Number(listener.port);
      const own = holders.get(inode) ?? [];
      const isActivating = activating.includes(`${protocol}/${port}`);
      const isInGroup = unit("ControlGroup").some((each) => `${group}/`.startsWith(`${each}/`));
      if (protocol === "unix" || !(own.length > 0 || isActivating || isInGroup)) continue;

      const lowest = protocol === "tcp" ? Math.max(first, RANDOM_TCP_PORT_MIN) : first;
      sockets.push({
        protocol,
        host,
        port,
        inode,
        queued,
        unit: nameUnit(unit),
        pids: own.map(({ pid }) => pid),
        isEphemeral: !isActivating && port >= lowest && port <= last,
        learnsAddress: protocol === "udp" && isWildcard(host) ? askOptions(own[0]) : null,
      });
    }
  }
  return sockets;
}

function listHolders(pid: number): Holder[] {
  return listDescriptors(pid).slice(0, DESCRIPTORS_MAX).flatMap((name) => {
    const inode = /^socket:\[(\d+)\]$/.exec(readLink(`/proc/${pid}/fd/${name}`))?.[1];
    return inode === undefined ? [] : [{ inode, pid, descriptor: Number(name) }];
  });
}

/** A DHCP server receives on such a socket. */
function listPacketSockets(): Listener[] {
  return readProcessFile(Deno.pid, "net/packet").split("\n").slice(1, -1).map((line) => {
    const [queued, , inode = ""] = line.trim().split(/\s+/).slice(-3);
    const nowhere = { host: "*", port: "0", group: "", pids: [] };
    return { ...nowhere, protocol: "packet", inode, queued: Number(queued) };
  });
}

/** Returns the ports on which systemd listens for a unit, such as `tcp/80`. */
async function listActivatingPorts(unit: Shown): Promise<string[]> {
  const names = listed(unit, "TriggeredBy").filter((name) => name.endsWith(".socket"));
  const active = (await showUnits(names)).filter((each) => each("ActiveState").includes("active"));
  return active.flatMap((each) => each("Listen")).flatMap((place) => {
    const [, port, type] = /^[^/@].*:(\d+)\S* \((Stream|Datagram)\)$/.exec(place) ?? [];
    return port === undefined ? [] : [`${type === "Stream" ? "tcp" : "udp"}/${port}`];
  });
}

function askOptions(holder: Holder | undefined): boolean | null {
  const values = holder && readSocketOptions(holder, DESTINATION_OPTIONS);
  return values?.some((value) => value !== 0) ?? null;
}

/** A connection that the server has closed stays in the kernel's table for another minute. */
async function listDirectClients(
  sockets: readonly ServerSocket[],
  address: string | null,
): Promise<string[]> {
  const ports = new Set(
    sockets.filter(({ protocol }) => protocol === "tcp").map(({ port }) => `sport = :${port}`),
  );
  if (address === null || ports.size === 0) return [];

  const filter = `( ${[...ports].join(" or ")} ) and not src [${address}]`;
  const lines = await runForLines(
    "ss",
    "-Hnt",
    "state",
    "connected",
    "exclude",
    "syn-recv",
    filter,
  );
  const clients = lines.flatMap((line) => {
    const [local, peer] = line.trim().split(/\s+/).slice(3).map((each) => splitEndpoint(each).host);
    const isOwn = peer === local || peer === address || peer?.startsWith("127.");
    return peer === undefined || isOwn || local === address ? [] : [peer];
  });
  return [...new Set(clients)].sort().slice(0, CLIENTS_MAX);
}
