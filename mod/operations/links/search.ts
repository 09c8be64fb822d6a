/**
 * Finds a link by trying it. Prefixes prove nothing: a rented server or a tunnel has a /32, and every
 * host with Docker has 172.17.0.1/16. Pure.
 *
 * @module
 */
import { predates } from "../../base/build/build.ts";
import { parseIp } from "../../base/ip.ts";
import type { NodeStatus } from "../../node/view.ts";
import { isThere } from "../../node/votes.ts";
import { ask, type Asking } from "../calls.ts";
import { ADDRESSES_MAX } from "../control/calls.ts";
import type { Ground } from "../operation.ts";

const FIRST_VERSION = "0.3.0";

/** IP addresses by node. */
export type Addresses = Readonly<Record<string, string>>;

interface LinkFilter {
  /** An interface or an address at any end. */
  readonly name?: string;
  /** Must hold for all ends. */
  readonly allows?: (address: string) => boolean;
}

interface End {
  readonly node: string;
  readonly address: string;
  readonly device: string;
}

/** Returns a sentence about a node that may not know links; null if all do. */
export function findOldNode(nodes: readonly NodeStatus[]): string | null {
  const old = nodes.find(({ self, version }) =>
    !self && predates(version ?? "0.1.0", FIRST_VERSION)
  );
  if (old === undefined) return null;
  return isThere(old.state)
    ? `${old.name} runs an older version of pentad; run pentad upgrade --all`
    : `${old.name} is ${old.state}`;
}

export function whyUnaskable(nodes: readonly string[], { status }: Ground): string | null {
  const asked = status.nodes.filter(({ name }) => nodes.includes(name));
  const away = asked.find(({ state }) => !isThere(state));
  return away === undefined ? findOldNode(asked) : `${away.name} is ${away.state}`;
}

/** Returns addresses between which all nodes reach each other; null if there are none. */
export function* findLink(
  nodes: readonly string[],
  { name, allows = () => true }: LinkFilter,
  cluster: Ground,
): Asking<Addresses | null> {
  if (whyUnaskable(nodes, cluster) !== null) return null;
  const all: End[] = [];
  for (const node of nodes) all.push(...yield* listEnds(node));
  const ends = all.filter(({ node, address }) =>
    allows(address) && !all.some((other) => other.node !== node && other.address === address)
  );
  const starts = ends.filter(({ node, address, device }) =>
    name === undefined ? node === nodes[0] : [address, device].includes(name)
  );
  for (const start of starts) {
    const link = yield* completeLink(start, nodes, ends);
    if (link !== null) return link;
  }
  return null;
}

function* listEnds(node: string): Asking<End[]> {
  const { text } = yield* ask("askMember", node, { kind: "list-addresses" });
  return text.split("\n", ADDRESSES_MAX).flatMap((line) => {
    const [address = "", device = ""] = line.split(" ");
    return parseIp(address) === null ? [] : [{ node, address, device }];
  });
}

function* completeLink(
  start: End,
  nodes: readonly string[],
  ends: readonly End[],
): Asking<Addresses | null> {
  const link = [start];
  for (const node of nodes.filter((each) => each !== start.node)) {
    const end = yield* reach(ends.filter((each) => each.node === node), start);
    if (end === undefined) return null;
    for (const other of link) if ((yield* reach([other], end)) === undefined) return null;
    link.push(end);
  }
  return Object.fromEntries(link.map(({ node, address }) => [node, address]));
}

/** Returns the one of a node's `ends` from which it gets an answer from `target`. */
function* reach(ends: readonly End[], target: End): Asking<End | undefined> {
  if (ends[0] === undefined) return undefined;
  const from = ends.map(({ address }) => address);
  const { text } = yield* ask("askMember", ends[0].node, {
    kind: "reach",
    from,
    to: target.address,
  });
  return ends.find(({ address }) => address === text);
}
