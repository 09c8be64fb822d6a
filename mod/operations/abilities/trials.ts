/** Has the hosts try what is needed of them, for `protect` and `check` alike. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { adviseOpening, type Opening } from "../../base/platform/firewall.ts";
import {
  NO_TRIAL,
  type PortState,
  TARGETS_MAX,
  type Trial,
  type TrialFinding,
  type TrialReport,
} from "../../base/platform/trial.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { StatusDocument } from "../../node/view.ts";
import { isThere } from "../../node/votes.ts";
import { ask, type Asking } from "../calls.ts";
import type { Flow } from "./ports.ts";

const FIRST_VERSION = "0.3.0";
/** How many ports of one host a finding names. */
const NAMED_MAX = 6;

export interface NodeFinding extends TrialFinding {
  /** Where the remedy applies. */
  readonly node: string;
}

export interface Trials {
  readonly status: StatusDocument;
  readonly asked: readonly string[];
  readonly reports: ReadonlyMap<string, TrialReport>;
  readonly states: ReadonlyMap<Flow, PortState>;
  /** About all but the ports. */
  readonly findings: readonly NodeFinding[];
}

/** Each flow is tried from where it begins. A node that is away or too old tries nothing. */
export function* runTrials(
  needs: ReadonlyMap<string, Partial<Trial>>,
  flows: readonly Flow[],
  status: StatusDocument,
): Asking<Trials> {
  const listOwn = (node: string) => flows.filter(({ from }) => from === node).slice(0, TARGETS_MAX);
  const asked = status.nodes
    .filter(({ self, state, version = "0.1.0" }) =>
      self || (isThere(state) && !predates(version, FIRST_VERSION))
    )
    .map(({ name }) => name).filter((name) => needs.has(name) || listOwn(name).length > 0);
  const trials = asked.map((node) =>
    [node, { ...NO_TRIAL, ...needs.get(node), targets: listOwn(node) }] as const
  );
  const reports = yield* ask("tryHosts", new Map(trials));
  const states = new Map(
    asked.flatMap((node) =>
      listOwn(node).map((flow, at) => [flow, reports.get(node)?.states[at] ?? "unknown"] as const)
    ),
  );
  const findings = asked.flatMap((node) =>
    reports.get(node)?.findings.map((each) => ({ ...each, node })) ?? []
  );
  return { status, asked, reports, states, findings };
}

/** Returns one finding for each host that some of these flows do not reach. */
export function reportBlocked(flows: readonly Flow[], trials: Trials): NodeFinding[] {
  const blocked = flows.filter((flow) => trials.states.get(flow) === "blocked");
  return [...Map.groupBy(blocked, ({ to }) => to)].map(([node, own]) => {
    const name = (describe: (flow: Flow) => string) =>
      firstOf([...new Set(own.map(describe))], NAMED_MAX);
    const ports = name(({ port, purpose }) => `${port} (${purpose})`);
    const what = `${name(({ from }) => from)} cannot reach TCP port ${ports} at ${
      name(({ host }) => host)
    }`;
    const openings = own.slice(0, NAMED_MAX).map((flow): Opening => ({ ...flow, protocol: "tcp" }));
    return { node, key: "port", what, remedy: adviseFirewall(node, openings, trials) };
  });
}

/** A host that cannot be asked most likely has the same firewall as this one. */
export function adviseFirewall(
  node: string,
  openings: readonly Opening[],
  { reports, status }: Trials,
): string {
  const firewall = reports.get(node)?.firewall;
  if (firewall) return adviseOpening(firewall, openings);
  if (firewall === null) {
    return "no rule filters what comes in, so look at the sender's rules, the route, and the provider's firewall";
  }
  const likely = reports.get(status.node?.name ?? "")?.firewall ??
    { kind: "ufw" as const, chains: [] };
  return `open the firewall; if that is ${likely.kind}, ${adviseOpening(likely, openings)}`;
}

export function formatFinding({ node, what, remedy }: NodeFinding): string {
  return `${node}: ${what}; on ${node}, ${remedy}`;
}
