/** Maps corosync settings to their pentad equivalents. @module */
import { isNodeName } from "../../../base/id.ts";
import { parseIp } from "../../../base/ip.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { type Block, type Entry, parseCorosync } from "./conf.ts";
import { type Outcome, type Plan, type PlanWriter, setting, THIRD_VOTE } from "../plan.ts";
import { unreadableAt } from "../text.ts";

type Fate = readonly [outcome: Exclude<Outcome, "written">, here: string];

const TIMES: Fate = [
  "built in",
  "the cluster's profile sets all timeouts: see pentad init --profile",
];
const NO_MULTICAST: Fate = ["none", "pentad sends only unicast packets"];
const LOG: Fate = [
  "built in",
  "pentad writes to the journal: see journalctl -u pentad and pentad events",
];
const ENCRYPTED: Fate = ["built in", "pentad always encrypts, with a key that it generates itself"];
const MAJORITY: Fate = [
  "none",
  "pentad needs more than half of all votes, regardless of earlier membership",
];
const PAIR: Fate = ["by hand", THIRD_VOTE];

/** What the import report says about each corosync setting; the first matching pattern wins. */
const FATES: readonly (readonly [pattern: RegExp, fate: Fate | ((value: string) => Fate)])[] = [
  [/^totem\.config_version$/, ["built in", "every configuration change has a version"]],
  [/^totem\.version$/, ["built in", "the nodes agree on a protocol version automatically"]],
  [/^totem\.(secauth|crypto_\w+|keyfile|key)$/, ENCRYPTED],
  [/^totem\.(transport|ip_version)$/, [
    "built in",
    "UDP for heartbeats and TCP for everything else",
  ]],
  [/^totem\.(link_mode|rrp_\w+)$/, ["built in", "heartbeats go over all links at the same time"]],
  [/^totem\.(token|consensus|join|hold|merge|downcheck|send_join|max_\w+|window_size)/, TIMES],
  [/^totem\.(miss_count|fail_recv|seqno|heartbeat_failures|knet_(ping|pong))/, TIMES],
  [/^totem\.(netmtu|knet_mtu|knet_pmtud_interval)$/, [
    "built in",
    "pentad's packets fit the standard MTU",
  ]],
  [/^totem\.interface\.(linknumber|ringnumber)$/, [
    "built in",
    'each link is an entry in "links" in the settings',
  ]],
  [/^totem\.interface\.(mcast|broadcast|ttl|bindnetaddr)/, NO_MULTICAST],
  [/^totem\.interface\.knet_link_priority$/, ["built in", "all links are used at the same time"]],
  [/^totem\.interface\.knet_(ping|pong)/, TIMES],
  [/^quorum\.provider$/, ["built in", "quorum is a majority of the votes"]],
  [/^quorum\.expected_votes$/, ["built in", "pentad counts its members"]],
  [/^quorum\.two_node$/, (value) => value === "1" ? PAIR : ["built in", "the default"]],
  [/^quorum\.(wait_for_all|last_man_standing|auto_tie_breaker|allow_downscale)/, MAJORITY],
  [/^quorum\.device\b/, [
    "by hand",
    "run pentad witness install on that host, then pentad storage witness set -",
  ]],
  [/^logging\b/, LOG],
  [/^(system|uidgid|qb)\b/, ["none", "it applies only to corosync's own process"]],
];

/** The settings in a `node` block that share a single line of the import report. */
const OF_NODE = /^(name|nodeid|quorum_votes|ring\d+_addr)$/;

/** What a `corosync.conf` says about the whole cluster. */
export type ClusterFacts = Pick<Plan, "cluster" | "nodes" | "witness">;

/** Adds a line to the import report for each setting in `corosync.conf`. */
export function importCorosync(writer: PlanWriter, file: string, text: string): ClusterFacts {
  const root = parseCorosync(file, text);
  const totem = root.blocks.find(({ name }) => name === "totem");
  const list = root.blocks.find(({ name }) => name === "nodelist");
  if (totem === undefined && list === undefined) {
    throw unreadableAt({ file, line: 1 }, "there is neither a totem nor a nodelist block");
  }
  const cluster = totem?.entries.find(({ name }) => name === "cluster_name")?.value ?? null;
  const nodes = (list?.blocks ?? []).filter(({ name }) => name === "node").map(nameOf);
  const twice = nodes.find((name, at) => nodes.indexOf(name) !== at);
  if (twice !== undefined) {
    throw unreadableAt({ file, line: list?.line ?? 1 }, `two nodes are named "${twice}"`);
  }
  for (const { path, entry } of entriesIn(root, "")) tell(writer, { file, path, entry });
  for (const [at, node] of (list?.blocks ?? []).entries()) {
    if (node.name === "node") {
      tellNode(writer, { file, node, name: nodes[at] ?? "", cluster, isFirst: at === 0 });
    }
  }
  const quorum = root.blocks.find(({ name }) => name === "quorum");
  const witness = quorum?.blocks.some(({ name }) => name === "device") === true;
  const isTold = quorum?.entries.some(({ name, value }) => name === "two_node" && value === "1");
  if (nodes.length === 2 && !witness && isTold !== true) {
    const [outcome, here] = PAIR;
    writer.tell(
      { file, line: list?.line ?? 1 },
      "two nodes without a quorum device",
      outcome,
      here,
    );
  }
  return { cluster, nodes, witness };
}

interface Found {
  readonly path: string;
  readonly entry: Entry;
}

/**
 * Returns all settings in a block and its nested blocks, except a node's name, ID, votes and
 * addresses, which {@link tellNode} reports together.
 */
function entriesIn(block: Block, path: string): Found[] {
  const inner = path === "" ? "" : `${path}.`;
  const own = block.entries.filter(({ name }) => {
    return path !== "nodelist.node" || !OF_NODE.test(name);
  });
  return [
    ...own.map((entry) => ({ path: inner + entry.name, entry })),
    ...block.blocks.flatMap((each) => entriesIn(each, inner + each.name)),
  ];
}

function tell(writer: PlanWriter, { file, path, entry }: Found & { readonly file: string }): void {
  const place = { file, line: entry.line };
  const found = setting(path, entry.value, ": ");
  if (path === "totem.cluster_name") {
    return writer.tell(place, found, "by hand", `pentad init ${shellWord(entry.value)}`);
  }
  const fate = FATES.find(([pattern]) => pattern.test(path))?.[1] ??
    ["none", "pentad has no such setting"] as const;
  const [outcome, here] = typeof fate === "function" ? fate(entry.value) : fate;
  writer.tell(place, found, outcome, here);
}

function tellNode(
  writer: PlanWriter,
  { file, node, name, cluster, isFirst }: {
    readonly file: string;
    readonly node: Block;
    readonly name: string;
    readonly cluster: string | null;
    readonly isFirst: boolean;
  },
): void {
  const own = node.entries.filter((entry) => OF_NODE.test(entry.name));
  const found = own.map((entry) => setting(entry.name, entry.value)).join(", ");
  const links = own.filter((entry) => entry.name.startsWith("ring")).map(({ value }) => value);
  const command = isFirst
    ? `pentad init ${shellWord(cluster ?? "NAME")}`
    : "pentad join --ticket -";
  const votes = own.find((entry) => entry.name === "quorum_votes")?.value ?? "1";
  const remark = votes === "1" ? "" : `; in pentad it has one vote, not ${votes}`;
  const addresses = links.length === 0 ? "" : ` with links ${links.join(", ")}`;
  writer.tell(
    { file, line: node.line },
    found === "" ? "node" : found,
    "by hand",
    `the node ${name}${addresses}: ${command}${remark}`,
  );
}

/** Returns a corosync node's name; if it has none, derives one from `ring0_addr` or its node ID. */
function nameOf({ entries }: Block, at: number): string {
  const value = (wanted: string) => entries.find(({ name }) => name === wanted)?.value;
  const address = value("ring0_addr") ?? "";
  const host = parseIp(address) === null ? address : "";
  const [label = ""] = (value("name") ?? host).split(".");
  return isNodeName(label) ? label : `node${value("nodeid") ?? at + 1}`;
}
