/**
 * Maps a keepalived configuration to its pentad equivalent. Each host has its own file, and all of
 * the files are needed to determine the preferred host.
 *
 * @module
 */
import { isNodeName } from "../../../base/id.ts";
import { parseIp } from "../../../base/ip.ts";
import { checksOf, tellChecks } from "./checks.ts";
import { parseKeepalived, type Statement } from "./conf.ts";
import type { ConfigLine } from "./files.ts";
import { fateOf } from "./settings.ts";
import { unitsOf } from "./units.ts";
import { type Plan, PlanWriter, ruleName, setting, THIRD_VOTE } from "../plan.ts";
import { unreadableAt } from "../text.ts";

/** The configuration of one host. */
export interface HostConfig {
  readonly path: string;
  /**
   * The name of the host; if it is missing, it is derived by comparing the configurations of all
   * hosts.
   */
  readonly name?: string;
  readonly lines: readonly ConfigLine[];
}

interface Host {
  readonly name: string;
  readonly statements: readonly Statement[];
}

/** One `vrrp_instance` on one host. */
interface Instance {
  readonly host: Host;
  readonly statement: Statement;
  readonly priority: number;
}

/**
 * Default VRRP priorities: `OWNER` if the host has `state MASTER`, otherwise `PRIORITY`.
 */
const [PRIORITY, OWNER] = [100, 255];
const ADDRESSES: readonly string[] = ["virtual_ipaddress", "virtual_ipaddress_excluded"];
/**
 * The `vrrp_instance` settings that are converted to resources and rules, and so are not reported
 * separately.
 */
const PARTS: readonly string[] = [
  ...[...ADDRESSES, "interface", "priority", "nopreempt", "track_script", "track_process"],
];

/** Imports the configuration of one or several hosts. */
export function importKeepalived(configs: readonly HostConfig[]): Plan {
  const writer = new PlanWriter();
  const parsed = configs.map(({ path, lines }) => ({ path, statements: parseKeepalived(lines) }));
  const given = configs.flatMap(({ name }) => name ?? []);
  const names = given.length === configs.length ? given : namesOf(parsed);
  const hosts = parsed.map(({ statements }, at) => ({ name: names[at] ?? "", statements }));
  const instances = new Map<string, Instance[]>();
  for (const host of hosts) {
    tellOthers(writer, host);
    tellChecks(writer, host.statements);
    for (const statement of host.statements) {
      if (statement.words[0] !== "vrrp_instance") continue;
      const key = addressesIn(statement)[0]?.words[0]?.split("/")[0] ?? "";
      const value = Number(valueOf(statement, "priority"));
      const isMaster = valueOf(statement, "state") === "MASTER";
      const priority = value || (isMaster ? OWNER : PRIORITY);
      const known = instances.get(key) ?? [];
      instances.set(key, [...known, { host, statement, priority }]);
    }
  }
  const members = new Map<string, readonly string[]>();
  for (const [key, all] of instances) {
    const found = importInstance(writer, all, { key, hosts });
    for (const { statement } of all) members.set(statement.words[1] ?? "", found);
  }
  importSyncGroups(writer, hosts, members);
  const [first] = hosts[0]?.statements ?? [];
  if (first !== undefined && hosts.length <= 2) {
    const place = { ...first.place, line: 1 };
    writer.tell(place, "two hosts without a third vote", "by hand", THIRD_VOTE);
  }
  return writer.finish({
    ...{ origin: "keepalived", cluster: null },
    ...{ nodes: hosts.map(({ name }) => name), witness: false },
  });
}

/**
 * Derives host names from `router_id`, from the directory names or from the file names, whichever
 * first gives each host a unique name.
 */
function namesOf(
  hosts: readonly { readonly path: string; readonly statements: readonly Statement[] }[],
): readonly string[] {
  const routers = hosts.map(({ statements }) => {
    const globals = statements.find(({ words }) => words[0] === "global_defs");
    return globals === undefined ? "" : valueOf(globals, "router_id") ?? "";
  });
  const files = hosts.map(({ path }) => {
    const name = path.slice(path.lastIndexOf("/") + 1).replace(/\.conf$/, "");
    return name.replace(/^keepalived[-_.]?|[-_.]?keepalived$/g, "");
  });
  const folders = hosts.map(({ path }) => path.split("/").at(-2) ?? "");
  const fit = (names: readonly string[]) =>
    names.every((name) => isNodeName(name) && !["etc", "keepalived", "tmp"].includes(name)) &&
    new Set(names).size === names.length;
  return [routers, ...(hosts.length > 1 ? [folders] : []), files].find(fit) ??
    hosts.map((_, at) => `node${at + 1}`);
}

function valueOf({ children }: Statement, name: string): string | undefined {
  return children.find(({ words }) => words[0] === name)?.words[1];
}

function addressesIn({ children }: Statement): readonly Statement[] {
  return children.filter(({ words }) => ADDRESSES.includes(words[0] ?? ""))
    .flatMap((block) => block.children);
}

/** Adds the resources and rules of a VRRP instance; returns the IDs of its resources. */
function importInstance(
  writer: PlanWriter,
  all: readonly Instance[],
  { key, hosts }: { readonly key: string; readonly hosts: readonly Host[] },
): readonly string[] {
  const [first] = all;
  if (first === undefined) return [];
  const { statement, host } = first;
  const name = statement.words[1] ?? "";
  if (key === "") {
    writer.tell(statement.place, `vrrp_instance ${name}`, "none", "it has no address");
    return [];
  }
  const stays = all.some((each) => {
    return each.statement.children.some(({ words }) => words[0] === "nopreempt");
  });
  const addresses = importAddresses(writer, all, stays);
  const checks = checksOf(writer, { statement, statements: host.statements, name });
  const units = unitsOf(writer, name, all.flatMap((each) => each.statement.children));
  const members = [...addresses, ...checks, ...units.ids];
  for (const each of all) tellSettings(writer, each, units.used);
  if (members.length > 1) {
    writer.rule(statement.place, `vrrp_instance ${name}: everything on the same host`, {
      ...{ id: ruleName(name), kind: "resource-affinity" },
      properties: { resources: members.join(), affinity: "positive" },
    });
  }
  if (units.ids.length > 0) {
    writer.rule(statement.place, `vrrp_instance ${name}: its units start after its addresses`, {
      ...{ id: `${ruleName(name)}-order`, kind: "ordering" },
      properties: { resources: [...addresses, ...units.ids].join(), strict: "1" },
    });
  }
  const place = statement.children.find(({ words }) => words[0] === "priority")?.place ??
    statement.place;
  if (hosts.length === 1) {
    const here =
      "import the files of all hosts together, or run pentad ha rules add node-affinity " +
      `${ruleName(name)}-node --resources ${members.join()} --nodes NODE:${first.priority},NODE`;
    writer.tell(place, `${name}: priority ${first.priority}`, "by hand", here);
    return members;
  }
  const nodes = all.map((each) => `${each.host.name}:${each.priority}`);
  writer.rule(place, `${name}: priority ${all.map(({ priority }) => priority).join(", ")}`, {
    ...{ id: `${ruleName(name)}-node`, kind: "node-affinity" },
    properties: { resources: members.join(), nodes: nodes.join() },
  });
  return members;
}

function importAddresses(
  writer: PlanWriter,
  all: readonly Instance[],
  stays: boolean,
): readonly string[] {
  const [first] = all;
  const name = first?.statement.words[1] ?? "";
  const interfaces = new Set(all.map(({ statement }) => valueOf(statement, "interface")));
  const ids = new Map<string, string>();
  for (const { statement } of all) {
    for (const { place, words } of addressesIn(statement)) {
      const [address = "", ...options] = words;
      const [ip = "", cidr] = address.split("/");
      if (parseIp(ip) === null) throw unreadableAt(place, `"${address}" is not an IP address`);
      const found = `virtual_ipaddress ${words.join(" ")}`;
      const known = ids.get(ip);
      if (known !== undefined) {
        writer.tell(place, found, "built in", `part of ${known}`);
        continue;
      }
      const device = optionOf(options, "dev") ??
        (interfaces.size === 1 ? [...interfaces][0] : undefined);
      const id = `ip:${ruleName(name)}${ids.size === 0 ? "" : `-${ids.size + 1}`}`;
      const others = ["label", "scope", "broadcast", "brd"]
        .flatMap((each) => optionOf(options, each) === undefined ? [] : [each]);
      const isWritten = writer.resource(place, found, {
        ...{ id, node: null },
        properties: {
          address: ip,
          ...(cidr !== undefined && { cidr }),
          ...(device !== undefined && { interface: device }),
          ...(stays && { failback: "0" }),
        },
      }, others.length === 0 ? "" : `without its ${others.join(" and ")}`);
      ids.set(ip, isWritten ? id : ip);
    }
  }
  return [...ids.values()];
}

function optionOf(words: readonly string[], name: string): string | undefined {
  const at = words.indexOf(name);
  return at < 0 ? undefined : words[at + 1];
}

function tellSettings(
  writer: PlanWriter,
  { statement }: Instance,
  used: ReadonlySet<Statement>,
): void {
  const [, name = ""] = statement.words;
  for (const each of statement.children) {
    const { place, words: [key = "", ...values] } = each;
    if (PARTS.includes(key) || used.has(each)) continue;
    writer.tell(place, `${name}: ${setting(key, values.join(" "))}`, ...fateOf("instance", key));
  }
}

/**
 * Adds lines to the import report for all top-level statements other than VRRP instances, checks
 * and sync groups.
 */
function tellOthers(writer: PlanWriter, { statements }: Host): void {
  for (const { place, words: [key = "", ...values], children } of statements) {
    if (/^vrrp_(instance|script|track_process|sync_group)$/.test(key)) continue;
    if (key !== "global_defs") {
      writer.tell(place, [key, ...values].join(" "), ...fateOf("top", key));
      continue;
    }
    for (const { place: at, words: [name = "", ...rest] } of children) {
      writer.tell(at, `global_defs: ${setting(name, rest.join(" "))}`, ...fateOf("global", name));
    }
  }
}

/**
 * Imports keepalived's sync groups, which move the addresses of several VRRP instances together.
 */
function importSyncGroups(
  writer: PlanWriter,
  hosts: readonly Host[],
  members: ReadonlyMap<string, readonly string[]>,
): void {
  const seen = new Set<string>();
  for (const { place, words, children } of hosts.flatMap(({ statements }) => statements)) {
    const [key, name = ""] = words;
    if (key !== "vrrp_sync_group") continue;
    const found = `vrrp_sync_group ${name}`;
    for (const { place: at, words: [option = "", ...values] } of children) {
      if (option === "group" || members.has(option)) continue;
      writer.tell(
        at,
        `${found}: ${setting(option, values.join(" "))}`,
        ...fateOf("instance", option),
      );
    }
    if (seen.has(name)) {
      writer.tell(place, found, "built in", `part of the rule ${ruleName(name)}`);
      continue;
    }
    seen.add(name);
    // Older files list a sync group's VRRP instances directly, without a nested `group` block.
    const group = children.find((each) => each.words[0] === "group")?.children ??
      children.filter(({ words: [option = ""] }) => members.has(option));
    const resources = group.flatMap((each) => each.words).flatMap((each) =>
      members.get(each) ?? [each]
    );
    writer.rule(place, found, {
      ...{ id: ruleName(name), kind: "resource-affinity" },
      properties: { resources: resources.join(), affinity: "positive" },
    });
  }
}
