/** The ports on which a service listens, and the local services that it talks to, from ss(8). @module */
import { adviseProtect } from "../../../base/requirements/classify.ts";
import type { Outline } from "../../../base/requirements/inspector_calls.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { readProcessFile } from "../data/processes.ts";
import { runForLines } from "./units.ts";

/** From here on, the kernel chooses the ports of clients. */
const EPHEMERAL_MIN = 32_768;
const LOOPBACK = /^(\[::ffff:)?127\.|^\[::1\]/;
/** Each host has its own of these, and a service finds the same there. */
const HOST_SERVICE =
  /^(systemd-.*|dbus(-broker)?|u?nscd|nslcd|sssd.*|rsyslog|syslog-ng|pentad)\.service$/;

export interface Listener {
  readonly protocol: string;
  /** `*` for all addresses. */
  readonly host: string;
  /** The path of a Unix socket stands here too. */
  readonly port: string;
  readonly inode: string;
  readonly pids: readonly number[];
}

/** To find the processes, ss reads the descriptors of all. */
export async function listListeners({ withPids = false } = {}): Promise<readonly Listener[]> {
  return (await runForLines("ss", "-Hlnetux", ...withPids ? ["-p"] : [])).map((line) => {
    const [protocol = "", , , , local = "", inode = ""] = line.split(/\s+/);
    const pids = [...line.matchAll(/,pid=(\d+),/g)].map(([, pid]) => Number(pid));
    if (protocol.startsWith("u_")) {
      return { protocol: "unix", host: "", port: shorten(local), inode, pids };
    }
    const at = local.lastIndexOf(":");
    const host = local.slice(0, at).replace(/%.*/, "").replace(/^(0\.0\.0\.0|\[::\])$/, "*");
    return { protocol, host, port: local.slice(at + 1), inode: findInode(line), pids };
  });
}

function findInode(line: string): string {
  return / ino:(\d+)/.exec(line)?.[1] ?? "";
}

function shorten(path: string): string {
  return path.replace(/^\/var\/run\//, "/run/");
}

/** `name` is that of a requirement of the kind `port`. */
export function isPortTaken(listeners: readonly Listener[], name: string): boolean {
  const [, protocol, host, port] = /^(\w+)\/(.*):(\d+)$/.exec(name) ?? [];
  return listeners.some((each) =>
    each.protocol === protocol && each.port === port &&
    (each.host === host || each.host === "*" || host === "*")
  );
}

export function describePorts(own: readonly Listener[], { address }: Outline): Requirement[] {
  const moving = address?.split("/")[0];
  const isPortable = ({ host }: Listener) => host === "*" || host.replace(/[[\]]/g, "") === moving;
  const servers = own.filter(({ port }) => Number(port) < EPHEMERAL_MIN);
  const ports = servers.filter((each) => isPortable(each) || LOOPBACK.test(each.host))
    .map(({ protocol, host, port }) => `${protocol}/${host}:${port}`);
  const stuck = servers.filter(({ protocol, host, port }) =>
    moving !== undefined && protocol === "tcp" && !LOOPBACK.test(host) &&
    !servers.some((other) => other.port === port && isPortable(other))
  );
  const isLocal = moving !== undefined && servers.length > 0 &&
    servers.every(({ host }) => LOOPBACK.test(host));
  const remedy = `let it listen on ${moving}, or on all addresses`;
  const what = `it listens only on loopback, so no client reaches it at ${moving}`;
  return [
    ...isLocal ? [{ kind: "advice", key: "loopback", what, remedy } as const] : [],
    ...ports.map((name) => ({ kind: "port", name } as const)),
    ...stuck.map(({ port }) => ({
      kind: "unreplicated" as const,
      key: `port:${port}`,
      what: `it listens on port ${port} of its host's own address, but not of ${moving}`,
      remedy,
    })),
  ];
}

/** Returns the local TCP ports and Unix sockets to which these sockets are connected. */
export async function listEndpoints(inodes: ReadonlySet<string>): Promise<readonly string[]> {
  const filter = "( dst 127.0.0.0/8 or dst [::1] )";
  const tcp = await runForLines("ss", "-Hnet", "state", "established", filter);
  const unix = (await runForLines("ss", "-Hnx")).map((line) => line.split(/\s+/));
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
