/**
 * Two hosts' firewalls always differ in their text, so only what they do to one service is compared.
 * A summary follows a new connection through the chains, and has a line for each rule that could
 * decide about it. The bare line `drop` means that only what the other lines accept gets through.
 * Pure.
 *
 * @module
 */
import type { Chain } from "./ruleset.ts";

export interface HostFirewall {
  readonly chains: readonly Chain[];
  readonly addresses: ReadonlySet<string>;
}

/** The chains and interfaces of programs that keep their own rules on each host. */
const GENERATED =
  /^(docker(?!-user)|f2b|libvirt|pvefw|cni|netavark|kube|lo$|br-\w{12}|virbr|veth|lx[cd]br|podman)/;
const GENERATED_TABLE = / (docker|f2b|libvirt|proxmox|netavark|lx[cd]|incus)/;
const VERDICT = /^(.*?) (accept|drop|reject|return|jump|goto|masquerade|[sd]nat|redirect)( .*)?$/;
const MATCH = / (nfproto|l4proto|dport|ct state|[io]if) (!= )?(\S+)/g;
const NAT = /\b(masquerade|[sd]nat|redirect)\b/;
/** A rate limit, or a rule for one address, is aimed at some clients, and not at the service. */
const BAN = /limit|hitcount|saddr [\da-f.:]+( |$)/;
const ADDRESS = /(\d+(\.\d+){3}|[\da-f]*(:[\da-f]*){2,})(?![\w/])/g;

/** New connections to a port; or, without one, those that the host forwards. */
interface Traffic {
  readonly isIPv6: boolean;
  readonly protocol: string | undefined;
  readonly port: string | undefined;
}

interface Step {
  /** What remains of the rule's matches, once all that is known of the traffic is filled in. */
  readonly condition: string;
  readonly verb: string;
  readonly target: string;
  readonly namesPort: boolean;
}

/** `name` is such as `tcp/80`, `udp6/53` or `forward`. A star marks each address of the host's own. */
export function summarizeFirewall({ chains, addresses }: HostFirewall, name: string): string {
  const [, protocol, port] = /^(\D+)6?\/(\d+)$/.exec(name) ?? [];
  const traffic = { isIPv6: /^[a-z]+6/.test(name), protocol, port };
  const hooks = ["prerouting", ...port ? ["input"] : ["forward", "postrouting"]];
  const family = traffic.isIPv6 ? /^(ip6|inet) / : /^(ip|inet) /;
  const known = new Map(chains.map((each) => [`${each.table} ${each.name}`, each]));

  const lines = [...known.values()].filter(({ table, hook }) =>
    hooks.includes(hook) && family.test(table) && !GENERATED_TABLE.test(table)
  ).flatMap((chain) => summarizeChain(chain, followChain(chain, traffic, known), traffic));
  return [...new Set(lines)].sort().join("\n")
    .replace(ADDRESS, (address) => addresses.has(address) ? `${address}*` : address);
}

function summarizeChain({ hook, policy }: Chain, steps: Step[], { port }: Traffic): string[] {
  const last = steps.find(({ condition }) => condition === "");
  const isClosed = (last?.verb ?? policy) === "drop";
  const counts = ({ condition, verb, namesPort }: Step) => {
    if (verb === "accept") return isClosed;
    if (verb !== "drop") return port ? namesPort : hook === "postrouting";
    return (namesPort || hook === "forward") && !BAN.test(condition);
  };

  const lines = steps.filter(counts).map(({ condition, verb, target }) =>
    `${condition} ${verb}${NAT.test(verb) ? target : ""}`.trim()
  );
  return isClosed ? [...lines, "drop"] : lines;
}

/** Returns the verdicts that the traffic can reach, in order. The kernel allows no loops. */
function followChain(chain: Chain, traffic: Traffic, known: ReadonlyMap<string, Chain>): Step[] {
  const steps: Step[] = [];
  let exceptions = "";
  for (const rule of chain.rules) {
    const step = applyRule(rule, traffic);
    if (step === null || GENERATED.test(step.target.trim())) continue;

    const next = known.get(chain.table + step.target);
    const isFinal = !["jump", "goto", "return"].includes(step.verb);
    const inner = next && !isFinal ? followChain(next, traffic, known) : [];
    for (const each of isFinal ? [{ ...step, condition: "" }] : inner) {
      const condition = exceptions + step.condition + each.condition;
      steps.push({ ...each, condition, namesPort: step.namesPort || each.namesPort });
      if (condition === "") return steps;
    }

    if (step.verb !== "return" && step.verb !== "goto") continue;
    if (step.condition === "") break;
    exceptions += ` unless (${step.condition.trim()})`;
  }
  return steps;
}

/** Returns null if the rule decides nothing about the traffic. */
function applyRule(rule: string, traffic: Traffic): Step | null {
  const [, matches = "", verb, target = ""] = VERDICT.exec(rule) ?? [];
  if (verb === undefined) return null;
  // Such a rule brings the traffic of another port here.
  const leadsHere = NAT.test(verb) && target.split(/[ :]/).includes(traffic.port ?? "none");
  const given = leadsHere ? { ...traffic, port: undefined } : traffic;

  let condition = matches;
  for (const [text, key = "", not = "", list = ""] of matches.matchAll(MATCH)) {
    const isMet = testMatch(key, list.split(","), given);
    if (isMet === (not !== "") || (key === "oif" && isMet !== null)) return null;
    if (isMet !== null || key.endsWith("if")) condition = condition.replace(text, "");
    if (isMet === null && key.endsWith("if")) condition += ` ${key} ${not}*`;
  }

  const namesPort = leadsHere || (traffic.port !== undefined && / dport \d/.test(matches));
  // Whichever interface or address it is opened on, clients are meant to get there.
  if (namesPort && verb === "accept") condition = / saddr (!= )?\S+/.exec(condition)?.[0] ?? "";
  return { condition, verb: verb === "reject" ? "drop" : verb, target, namesPort };
}

/** Returns whether the traffic has one of these values; null if that is not known. */
function testMatch(key: string, values: string[], { isIPv6, protocol, port }: Traffic) {
  switch (key) {
    case "nfproto":
      return values.includes("ipv6") === isIPv6;
    case "l4proto":
      return protocol === undefined ? null : values.includes(protocol);
    case "ct state":
      return values.includes("new");
    case "dport":
      return port === undefined || !/^\d/.test(values.join()) ? null : values.some((range) => {
        const [first = 0, last = first] = range.split(/[-:]/).map(Number);
        return first <= Number(port) && Number(port) <= last;
      });
    default:
      return values.every((name) => GENERATED.test(name)) ? false : null;
  }
}

/** Compares the summary of the service's host with that of a standby, which has these addresses. */
export function compareFirewalls(
  wanted: string,
  own: string,
  addresses: ReadonlySet<string>,
): { readonly how: string; readonly isMinor?: true } | null {
  // Each host may admit its peer, and needs no such rule for itself.
  const missing = subtractLines(wanted, own)
    .filter((line) => !addresses.has(/saddr (\S+)/.exec(line)?.[1] ?? ""));
  const isClosed = own.split("\n").includes("drop");
  const needed = missing.find((line) => NAT.test(line) || (isClosed && line.endsWith("accept")));
  if (needed !== undefined) return { how: `lacks the rule "${needed}"` };

  const extra = subtractLines(own, wanted).find((line) => !line.endsWith("accept"));
  if (extra === "drop") return { how: "is closed" };
  if (extra !== undefined) return { how: `has the rule "${extra}"` };
  const isWider = missing.some((line) => line.endsWith("drop"));
  return isWider ? { how: "lets more clients in", isMinor: true } : null;
}

/** An address that moves is only one host's own, so either way of reading a line counts. */
function subtractLines(summary: string, other: string): readonly string[] {
  const read = (line: string) => [line.replace(/\b\*/g, ""), line.replace(/[\da-f.:]+\*/g, "own")];
  const present = new Set(["", ...other.split("\n").flatMap(read)]);
  return summary.split("\n").map(read).filter((forms) => !forms.some((each) => present.has(each)))
    .map(([plain = ""]) => plain);
}
