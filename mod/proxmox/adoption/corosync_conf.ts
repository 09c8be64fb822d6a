/** Reads the nodes in `corosync.conf`, and makes that file match the present members. Pure. @module */
import { parseIp } from "../../base/ip.ts";

export const COROSYNC_CONF = "corosync.conf";

const NODE = /^[ \t]*node\s*\{([^{}]*)\}[ \t]*\r?\n?/gm;
const INTERFACE = /^[ \t]*interface\s*\{([^{}]*)\}[ \t]*\r?\n?/gm;
/** A quorum device, whose block has at most one level of blocks inside. */
const DEVICE = /^[ \t]*device\s*\{(?:[^{}]|\{[^{}]*\})*\}[ \t]*\r?\n?/m;
const RING = /^ring(\d)_addr$/;
/** corosync refuses a longer cluster name. */
const NAME_MAX = 15;

export interface CorosyncNode {
  readonly name: string;
  /** The address or host name on each link, by the link's number. */
  readonly rings: ReadonlyMap<string, string>;
  readonly id: number;
  readonly votes: string;
}

/** A host that is to be a node. */
export interface FutureNode {
  readonly name: string;
  /** The addresses of its heartbeat links. */
  readonly links: readonly string[];
  /** All addresses that it has. */
  readonly addresses: readonly string[];
}

export function corosyncNodes(text: string): readonly CorosyncNode[] {
  return [...withoutComments(text).matchAll(NODE)].map(([, body = ""]) => {
    const values = valuesIn(body);
    const rings = [...values].flatMap(([key, value]) => {
      const [, number] = RING.exec(key) ?? [];
      return number === undefined ? [] : [[number, value] as const];
    });
    return {
      name: values.get("name") ?? values.get("ring0_addr") ?? "",
      rings: new Map(rings.sort(([a], [b]) => Number(a) - Number(b))),
      id: Number(values.get("nodeid") ?? 0),
      votes: values.get("quorum_votes") ?? "1",
    };
  });
}

export function clusterNameIn(text: string): string | null {
  return valuesIn(withoutComments(text)).get("cluster_name") ?? null;
}

/**
 * Returns the configuration for these nodes. `former` is the one from before the adoption, or empty;
 * it is returned unchanged if it still fits.
 */
export function corosyncConfFor(
  former: string,
  cluster: string,
  members: readonly FutureNode[],
): string {
  return replaceNodes(former, cluster, nodesFor(corosyncNodes(former), members));
}

/** True if the file has exactly these nodes, with the same IDs, votes and addresses. */
export function listsNodes(text: string, nodes: readonly CorosyncNode[]): boolean {
  return printNodes(corosyncNodes(text)) === printNodes(nodes);
}

/** Returns the file with these nodes, and without the settings that no longer fit them. */
export function replaceNodes(
  former: string,
  cluster: string,
  after: readonly CorosyncNode[],
): string {
  if (listsNodes(former, after)) return former;
  const before = corosyncNodes(former);
  const links = after[0]?.rings ?? new Map();
  const names = (nodes: readonly CorosyncNode[]) => nodes.map(({ name }) => name).sort().join();
  const base = withoutComments(before.length === 0 ? newConf(cluster) : former);
  // These settings count votes for a particular number of nodes.
  const counted = names(before) === names(after)
    ? base
    : base.replace(DEVICE, "").replace(/^[ \t]*(two_node|expected_votes)\s*:.*\n/gm, "");
  return counted
    .replace(NODE, "")
    .replace(/^[ \t]*nodelist\s*\{[ \t]*\r?\n?/m, () => `nodelist {\n${printNodes(after)}`)
    .replace(
      INTERFACE,
      (block, body: string) => links.has(valuesIn(body).get("linknumber") ?? "0") ? block : "",
    )
    .replace(/(config_version\s*:\s*)(\d+)/, (_, key, version) => `${key}${Number(version) + 1}`);
}

/** Keeps each node's ID and the addresses that it still has, and the links that all nodes have. */
function nodesFor(
  before: readonly CorosyncNode[],
  members: readonly FutureNode[],
): readonly CorosyncNode[] {
  const numbers = [...before[0]?.rings.keys() ?? ["0"]];
  let highest = Math.max(0, ...before.map(({ id }) => id));
  const nodes = members.map(({ name, links, addresses }) => {
    const old = before.find((node) => node.name === name);
    const rings = numbers.flatMap((number, at) => {
      const was = old?.rings.get(number);
      const isKept = was !== undefined && (parseIp(was) === null || addresses.includes(was));
      const address = isKept ? was : links[at];
      return address === undefined ? [] : [[number, address] as const];
    });
    return { name, rings, id: old?.id ?? ++highest, votes: old?.votes ?? "1" };
  });
  const isCommon = (number: string) =>
    nodes.every(({ rings }) => rings.some(([each]) => each === number));
  return nodes.map((node) => ({
    ...node,
    rings: new Map(node.rings.filter(([number]) => isCommon(number))),
  }));
}

function printNodes(nodes: readonly CorosyncNode[]): string {
  return nodes.map(printNode).sort().join("");
}

function printNode({ name, id, votes, rings }: CorosyncNode): string {
  const lines = [
    `name: ${name}`,
    `nodeid: ${id}`,
    `quorum_votes: ${votes}`,
    ...[...rings].map(([number, address]) => `ring${number}_addr: ${address}`),
  ];
  return `  node {\n${lines.map((line) => `    ${line}\n`).join("")}  }\n`;
}

function newConf(cluster: string): string {
  return `logging {
  debug: off
  to_syslog: yes
}

nodelist {
}

quorum {
  provider: corosync_votequorum
}

totem {
  cluster_name: ${cluster.slice(0, NAME_MAX).replace(/-+$/, "")}
  config_version: 0
  interface {
    linknumber: 0
  }
  ip_version: ipv4-6
  link_mode: passive
  secauth: on
  version: 2
}
`;
}

function withoutComments(text: string): string {
  return text.replace(/^[ \t]*#.*\n?/gm, "");
}

function valuesIn(body: string): ReadonlyMap<string, string> {
  return new Map(
    [...body.matchAll(/^[ \t]*(\w+)[ \t]*:[ \t]*(\S+)/gm)].map(([, key = "", value = ""]) => [
      key,
      value,
    ]),
  );
}
