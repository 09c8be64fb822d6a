/** The listening sockets of this host, and the local services that a service talks to, from ss(8). @module */
import { adviseProtect } from "../../../base/requirements/classify.ts";
import type { Outline } from "../../../base/requirements/inspector_calls.ts";
import { isWildcard } from "../../../base/requirements/ports.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { readProcessFile } from "../data/processes.ts";
import { requireLines } from "./units.ts";

/** Each host has its own of these, and a service finds the same there. */
const HOST_SERVICE =
  /^(systemd-.*|dbus(-broker)?|u?nscd|nslcd|sssd.*|rsyslog|syslog-ng|pentad)\.service$/;

export interface Listener {
  readonly protocol: "tcp" | "udp" | "unix" | "packet";
  readonly host: string;
  /** The path of a Unix socket stands here too. */
  readonly port: string;
  readonly inode: string;
  readonly pids: readonly number[];
  readonly queued: number;
  /** The control group of the process that has created it. */
  readonly group: string;
}

/** To find the processes, ss reads the descriptors of all. */
export async function listListeners({ withPids = false } = {}): Promise<readonly Listener[]> {
  return (await requireLines("ss", "-Hlnetux", ...withPids ? ["-p"] : [])).map((line) => {
    const [kind = "", , queue, , local = "", inode = ""] = line.split(/\s+/);
    const pids = [...line.matchAll(/,pid=(\d+),/g)].map(([, pid]) => Number(pid));
    const common = { pids, queued: Number(queue), group: / cgroup:(\S+)/.exec(line)?.[1] ?? "" };
    if (kind.startsWith("u_")) {
      return { ...common, protocol: "unix", host: "", port: shorten(local), inode };
    }
    const protocol = kind === "udp" ? "udp" : "tcp";
    return { ...common, protocol, ...splitEndpoint(local), inode: findInode(line) };
  });
}

/** Splits such a text as `[::ffff:192.0.2.1]%eth0:80` into a plain address and a port. */
export function splitEndpoint(text: string): Pick<Listener, "host" | "port"> {
  const at = text.lastIndexOf(":");
  const host = text.slice(0, at).replace(/^\[(::ffff:(?=\d+\.))?|[\]%].*/g, "");
  return { host, port: text.slice(at + 1) };
}

function findInode(line: string): string {
  return / ino:(\d+)/.exec(line)?.[1] ?? "";
}

function shorten(path: string): string {
  return path.replace(/^\/var\/run\//, "/run/");
}

/** `name` is that of a requirement of the kind `port`. */
export function isPortTaken(listeners: readonly Listener[], name: string): boolean {
  const [protocol, endpoint = ""] = name.split("/");
  const { host, port } = splitEndpoint(endpoint);
  return listeners.some((each) =>
    each.protocol === protocol && each.port === port &&
    (each.host === host || isWildcard(each.host) || host === "*")
  );
}

/** Returns the local TCP ports and Unix sockets to which these sockets are connected. */
export async function listEndpoints(inodes: ReadonlySet<string>): Promise<readonly string[]> {
  const filter = "( dst 127.0.0.0/8 or dst [::1] )";
  const tcp = await requireLines("ss", "-Hnet", "state", "established", filter);
  const unix = (await requireLines("ss", "-Hnx")).map((line) => line.split(/\s+/));
  return [
    ...tcp.filter((line) => inodes.has(findInode(line)))
      .flatMap((line) => line.trim().split(/\s+/)[3]?.split(":").at(-1) ?? []),
    ...unix.flatMap(([, , , , path = "", , , peer = ""]) =>
      inodes.has(peer) ? [shorten(path)] : []
    ),
  ].filter((each) => each !== "*" && !/^\/run\/(systemd|dbus)\//.test(each));
}

/** Returns the unit behind each of the endpoints that another service offers. */
export async function findProviders(
  endpoints: readonly string[],
  others: readonly Listener[],
  { units, partners }: Outline,
): Promise<ReadonlyMap<string, string>> {
  const wanted = new Set(endpoints.map(shorten));
  const isUsed = ({ protocol, port }: Listener) => protocol !== "udp" && wanted.has(port);
  if (!others.some(isUsed)) return new Map();
  return new Map(
    (await listListeners({ withPids: true })).filter(isUsed).flatMap(({ port, pids }) => {
      const unit = pids.flatMap((pid) => readProcessFile(pid, "cgroup").split(/[/\n]/))
        .find((name) => name.endsWith(".service"));
      const isOther = unit && !HOST_SERVICE.test(unit) && ![...units, ...partners].includes(unit);
      return isOther ? [[port, unit]] : [];
    }),
  );
}

export function reportProvider(unit: string, outline: Outline): Requirement {
  const other = outline.foreignUnits[unit] ?? /^pentad-database-(.*)\.service$/.exec(unit)?.[1];
  return {
    kind: "unreplicated",
    key: `unit:${unit}`,
    what: `it talks to ${unit} on its own host, which does not move with it`,
    remedy: other === undefined
      ? adviseProtect(outline, [unit])
      : `let it connect to the address of ${other}, and restart it`,
  };
}
