/** The trials of `pentad check`: this host, and its connections in both directions. Pure. @module */
import { hostOf, parseAddress } from "../../base/address.ts";
import { ANYWHERE } from "../../base/cluster/disk_place.ts";
import type { Opening } from "../../base/platform/firewall.ts";
import { type Finding, ill, well } from "../../explain/finding.ts";
import type { NodeStatus } from "../../node/view.ts";
import { ask, type Asking } from "../calls.ts";
import type { Ground } from "../operation.ts";
import { type Flow, listClusterFlows, listDataFlows, type Members, PEERS } from "./ports.ts";
import {
  adviseFirewall,
  type NodeFinding,
  reportBlocked,
  runTrials,
  type Trials,
} from "./trials.ts";

/** The smallest disk that `protect` chooses by itself. */
const FIRST_VOLUME = { from: ANYWHERE, size: 1024 ** 3 };

export function* checkAbilities(ground: Ground): Asking<Finding[]> {
  const { status } = ground;
  const self = status.node?.name ?? "";
  const members = yield* ask("memberAddresses");
  const flows = [
    ...listClusterFlows(members, yield* ask("witnessPlace")),
    ...listDataFlows(ground, members),
  ]
    .filter(({ from, to }) => from === self || to === self);
  const hasCopy = status.disks?.some(({ nodes }) => nodes.includes(self)) === true;
  // A cluster that already runs its services without disks has no use for DRBD.
  const isNew = !hasCopy && status.resources.length === 0 && members.length > 1;
  const needs = new Map([[self, {
    module: hasCopy || isNew,
    volume: isNew ? FIRST_VOLUME : null,
  }]]);
  const links = status.nodes.flatMap((node) => listSilentLinks(node, flows, members));
  const trials = yield* runTrials(needs, [...links.map(({ flow }) => flow), ...flows], status);
  if (!trials.reports.has(self)) return [];
  const unheard = status.nodes.filter(isUnheard).map(({ name }) => name);
  const closed = [
    ...links.flatMap((link) => judgeLink(link, trials)),
    ...reportBlocked(flows.filter(({ to }) => !unheard.includes(to)), trials),
    ...reportUnanswered(flows, trials),
  ];
  const passed = flows.filter((flow) => /^(open|unused)$/.test(trials.states.get(flow) ?? ""));
  const ports = new Set(passed.map(({ host, port }) => `${host} ${port}`)).size;
  return [
    ...trials.findings.map((finding) => gradeDiskFinding(finding, hasCopy)),
    ...closed.map(({ node, key, what, remedy, isMinor }) =>
      ill(isMinor ? "warn" : "fail", key, what, `on ${node}, ${remedy}`)
    ),
    ...closed.length === 0 && ports > 0
      ? [well("port", `no firewall blocks the TCP ports that were tried (${ports})`)]
      : [],
  ];
}

/** A node without a disk may never get one, so what it lacks must not change the exit code. */
function gradeDiskFinding({ key, what, remedy }: NodeFinding, hasCopy: boolean): Finding {
  if (!hasCopy) return well(key, `only if you add a replicated disk: ${what}; ${remedy}`);
  const level = key.startsWith("module") ? "fail" : "warn";
  return ill(level, key, `for replicated disks: ${what}`, remedy);
}

/** UDP has no handshake to try. So a link without heartbeats is tried with TCP, by `flow`. */
interface SilentLink {
  readonly peer: NodeStatus;
  readonly flow: Flow;
  readonly port: number;
  readonly ownPort: number;
}

function isUnheard({ links }: NodeStatus): boolean {
  return links.startsWith("0/");
}

function listSilentLinks(peer: NodeStatus, flows: readonly Flow[], members: Members): SilentLink[] {
  const flow = flows.find(({ to, purpose }) => to === peer.name && purpose === PEERS);
  if (peer.self || flow === undefined) return [];
  const listLinks = (node: string) => members.find(({ name }) => name === node)?.links ?? [];
  return listLinks(peer.name).flatMap((link, at) => {
    if (!isUnheard(peer) && !peer.links_out.includes(link)) return [];
    const [port = 0, ownPort = port] = [link, listLinks(flow.from)[at] ?? ""].map((each) =>
      parseAddress(each)?.port
    );
    return [{ peer, flow: { ...flow, host: hostOf(link) }, port, ownPort }];
  });
}

function judgeLink({ peer, flow, port, ownPort }: SilentLink, trials: Trials): NodeFinding[] {
  const state = trials.states.get(flow);
  // Its daemon is not running.
  if (state === "unknown" || (state === "unused" && isUnheard(peer))) return [];
  const isHere = !peer.one_way && Boolean(trials.reports.get(flow.from)?.firewall);
  const node = isHere ? flow.from : flow.to;
  const udp: Opening = { protocol: "udp", port: isHere ? ownPort : port, source: null };
  const what = state === "blocked"
    ? `${peer.name} at ${flow.host} is off or cut off, ` +
      `or a firewall blocks UDP port ${udp.port} and TCP port ${flow.port}`
    : `${peer.name} answers at ${flow.host}, but heartbeats do not pass, ` +
      `so a firewall probably blocks UDP port ${udp.port}`;
  const openings: Opening[] = state === "blocked" ? [udp, { ...flow, protocol: "tcp" }] : [udp];
  const remedy = `${adviseFirewall(node, openings, trials)}; also run pentad check on ${peer.name}`;
  return [{ node, key: "port", what, remedy, isMinor: true }];
}

/** A member that cannot connect to this one cannot say so either. */
function reportUnanswered(flows: readonly Flow[], trials: Trials): NodeFinding[] {
  const { asked, reports, states } = trials;
  const isReached = (node: string) =>
    flows.some((each) => each.to === node && each.purpose === PEERS && states.get(each) === "open");
  const flow = flows.find(({ from, purpose }) =>
    purpose === PEERS && asked.includes(from) && !reports.has(from) && isReached(from)
  );
  if (flow === undefined) return [];
  const what =
    `${flow.from} sends heartbeats but no answers, so it probably cannot reach TCP port ${flow.port} at ${flow.host}`;
  const remedy = adviseFirewall(flow.to, [{ ...flow, protocol: "tcp" }], trials);
  return [{ node: flow.to, key: "port", what, remedy, isMinor: true }];
}
