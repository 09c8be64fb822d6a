/**
 * Reports in the output formats of `ha-manager` and `pvecm`, for users and scripts. Pure.
 *
 * @module
 */
import type { NodeStatus, ResourceStatus, StatusDocument } from "../../node/view.ts";

/** States in which a node takes part in the cluster. */
const ONLINE: readonly string[] = ["online", "maintenance"];

/** What `ha-manager status` prints. */
export function haStatus(status: StatusDocument, resources: readonly ResourceStatus[]): string {
  const { quorate, dc, nodes, ha, node: self, at } = status;
  const when = dateText(at);
  const isArmed = ha.mode !== "disarmed";
  return lines([
    quorate ? "quorum OK" : `quorum No quorum on node '${self?.name ?? status.node?.name}'!`,
    ...(dc === null ? [] : [`master ${dc} (active, ${when})`]),
    isArmed ? "fencing armed (CRM watchdog active)" : "fencing disarmed (CRM watchdog released)",
    ...nodes.toSorted(byName).map((node) =>
      `lrm ${node.name} (${agentState(node, isArmed)}, ${when})`
    ),
    ...resources.toSorted((a, b) => a.id < b.id ? -1 : 1).map(({ id, node, state }) =>
      `service ${id} (${node ?? "---"}, ${state})`
    ),
  ]);
}

function agentState({ state, resources }: NodeStatus, isArmed: boolean): string {
  if (state === "maintenance") return "maintenance mode";
  if (!ONLINE.includes(state)) return "old timestamp - dead?";
  return isArmed && resources.length > 0 ? "active" : "idle";
}

/** A section of an HA configuration file: its header and its properties. */
export interface PrintedSection {
  readonly head: string;
  readonly properties: Readonly<Record<string, unknown>>;
}

/** What `ha-manager config`, `groupconfig` and `rules config` print. */
export function sectionsText(sections: readonly PrintedSection[]): string {
  return sections.map(({ head, properties }) =>
    lines([
      head,
      ...Object.entries(properties).toSorted(([a], [b]) => a < b ? -1 : 1)
        .map(([key, value]) => `\t${key} ${value}`),
      "",
    ])
  ).join("");
}

/** What `pvecm nodes` prints. */
export function nodesText({ nodes }: Pick<StatusDocument, "nodes">): string {
  const online = nodes.filter(({ state }) => ONLINE.includes(state));
  return lines([
    "",
    ...titled("Membership information"),
    "    Nodeid      Votes Name",
    ...online.map(({ id, vote, name, self }) =>
      `${pad(id, 10)} ${pad(vote, 10)} ${name}${self ? " (local)" : ""}`
    ),
  ]);
}

/** What `pvecm status` prints; `addresses` maps each node's name to its address. */
export function clusterText(
  status: StatusDocument,
  addresses: ReadonlyMap<string, string>,
): string {
  const { cluster, config, quorate, votes, nodes, at } = status;
  const online = nodes.filter(({ state }) => ONLINE.includes(state));
  const witness = votes.expected - nodes.reduce((sum, { vote }) => sum + vote, 0);
  const hasWitness = witness > 0;
  const present = votes.present - online.reduce((sum, { vote }) => sum + vote, 0) > 0;
  const self = nodes.find((node) => node.self)?.id ?? 0;
  return lines([
    ...titled("Cluster information"),
    ...values({
      ...{ Name: cluster?.name ?? "", "Config Version": config.version },
      ...{ Transport: "pentad", "Secure auth": "on" },
    }),
    "",
    ...titled("Quorum information"),
    ...values({
      ...{ Date: dateText(at), "Quorum provider": "pentad", Nodes: online.length },
      ...{ "Node ID": hex(self), "Ring ID": `${self}.${config.term.toString(16)}` },
      Quorate: quorate ? "Yes" : "No",
    }),
    "",
    ...titled("Votequorum information"),
    ...values({
      ...{ "Expected votes": votes.expected, "Highest expected": votes.expected },
      ...{ "Total votes": votes.present },
      Quorum: `${votes.needed}${quorate ? "" : " Activity blocked"}`,
      Flags: [...(quorate ? ["Quorate"] : []), ...(hasWitness ? ["Qdevice"] : [])].join(" "),
    }),
    "",
    ...titled("Membership information"),
    hasWitness ? "    Nodeid      Votes    Qdevice Name" : "    Nodeid      Votes Name",
    ...online.map(({ id, vote, name, self: isSelf }) => {
      const device = hasWitness ? ` ${pad(present ? "A,V,NMW" : "A,NV,NMW", 10)}` : "";
      const local = isSelf ? " (local)" : "";
      return `${hex(id)} ${pad(vote, 10)}${device} ${addresses.get(name) ?? name}${local}`;
    }),
    ...(hasWitness ? [`${hex(0)} ${pad(witness, 10)} ${pad("", 10)} Qdevice`] : []),
  ]);
}

function titled(title: string): readonly string[] {
  return [title, "-".repeat(title.length)];
}

/** Column at which the value begins in the `Key: value` lines of `pvecm status`. */
const VALUE_AT = 18;

function values(entries: Readonly<Record<string, string | number>>): readonly string[] {
  return Object.entries(entries).map(([key, value]) => `${`${key}:`.padEnd(VALUE_AT)}${value}`);
}

function hex(id: number): string {
  return `0x${id.toString(16).padStart(8, "0")}`;
}

function pad(value: string | number, width: number): string {
  return String(value).padStart(width);
}

function byName(a: NodeStatus, b: NodeStatus): number {
  return a.name < b.name ? -1 : 1;
}

/** Formats a time as ctime(3) does, in local time. */
function dateText(at: string): string {
  const date = new Date(at);
  const [day = "", month = "", dayOfMonth = "", year = "", time = ""] = date.toString().split(" ");
  return `${day} ${month} ${dayOfMonth.replace(/^0/, " ")} ${time} ${year}`;
}

function lines(all: readonly string[]): string {
  return all.map((line) => `${line}\n`).join("");
}
