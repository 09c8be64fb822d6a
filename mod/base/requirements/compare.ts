/** Reads a requirement's values off one host, and compares them with another host. Pure. @module */
import type { Distribution } from "../platform/distribution.ts";
import { listAccountDifferences } from "./accounts.ts";
import { compareFirewalls } from "./firewall.ts";
import { findWithheld, parsePermissions } from "./permissions.ts";
import { nameDropIn } from "./places.ts";
import { listPortNames, listPublicPorts } from "./ports.ts";
import { adviseRemedy, PROTECT_WHOLE_SERVER } from "./remedies.ts";
import type { Finding, Requirement } from "./requirement.ts";

type Of<Kind> = Extract<Requirement, { readonly kind: Kind }>;
export type Account = Of<"account">;
export type Setting = Of<"setting">;

/** What a host has. Null always means that the thing is missing. */
export interface HostView {
  readonly distribution: Distribution;
  readonly addresses: ReadonlySet<string>;
  exists(path: string): boolean;
  hasLocale(name: string): boolean;
  readSetting(need: Setting): string;
  /** `like` is a digest from another host, which the result must be comparable with. */
  digestFile(path: string, like: string): string | null;
  digestPassword(user: string, like: string): string | null;
  /** False if the package manager certainly cannot install this package. */
  isOffered(name: string): boolean;
  findVersion(name: string): string | null;
  findAccount(type: string, nameOrId: string): Account | null;
  listDropIns(unit: string): readonly string[] | null;
  readLink(path: string): string | null;
  findMountSource(path: string): string | null;
  isPortTaken(port: string): boolean;
}

/** How a host falls short of a requirement. The texts leave out that host's name. */
export interface Shortfall extends Finding {
  readonly requirement: Requirement;
  /** True if the service would probably run there all the same. */
  readonly isMinor?: true;
}

/** Stands for a version or an ID that must be the same on both hosts, until it has been read. */
export const SAME = "=";
/** Stands for the digest of what is too large, or cannot be read. It equals no other. */
export const UNHASHED = "?";
/** A longer value of a setting would be cut in the record. */
const VALUE_MAX = 4096;

export function needPackage(name: string, version = SAME): Requirement {
  return { kind: "package", name, version };
}

export function needAccount(type: string, nameOrId: string, id = SAME): Requirement {
  return { kind: "account", type, name: nameOrId, id, groups: "" };
}

export function needContent(path: string, home = ""): Of<"content"> {
  return { kind: "content", path, home, digest: "" };
}

export function needSetting(type: string, name: string): Setting {
  return { kind: "setting", type, name, value: "" };
}

/** Returns the need for the firewall's rules on each port that other hosts can reach at `address`. */
export function needFirewall(needs: readonly Requirement[], address: string | null): Setting[] {
  const family = address?.includes(":") ? "6" : "";
  return listPublicPorts(listPortNames(needs))
    .map((id) => needSetting("firewall", id.replace("/", `${family}/`)));
}

/** The key by which a requirement is waived. */
export function identifyRequirement(need: Requirement): string {
  if ("key" in need) return need.key;
  if ("path" in need) return need.path;
  if (need.kind === "setting" && need.type === "zone") return "time-zone";
  return `${"type" in need ? need.type : need.kind}:${need.name}`;
}

/** Fills in this host's values, and drops what it lacks itself. Of two needs with one key, the stricter counts. */
export function describeNeeds(needs: readonly Requirement[], host: HostView): Requirement[] {
  const described = needs.flatMap((need) => describeNeed(need, host) ?? []);
  const groups = described.flatMap((need) =>
    "group" in need && need.group && describeNeed(needAccount("group", need.group, ""), host) || []
  );
  const isLax = (need: Requirement) =>
    need.kind === "file" || ("id" in need && need.id === "") ||
    ("version" in need && need.version === "");
  // In this order, a group is created before its users, and both before the package that would
  // choose other IDs.
  const rank = (need: Requirement) =>
    `${need.kind === "account" ? 0 : need.kind === "package" ? 1 : 2}${identifyRequirement(need)}`;
  return [...Map.groupBy([...described, ...groups], rank)].sort(([a], [b]) => a < b ? -1 : 1)
    .flatMap(([, alike]) => alike.find((each) => !isLax(each)) ?? alike.slice(0, 1));
}

function describeNeed(need: Requirement, host: HostView): Requirement | null {
  switch (need.kind) {
    case "file":
    case "content": {
      if (need.digest === undefined) return host.exists(need.path) ? need : null;
      const digest = host.digestFile(need.path, need.digest);
      if (digest === UNHASHED) return reportUncompared(need, need.path);
      return digest === null ? null : { ...need, digest };
    }
    case "password": {
      const digest = host.digestPassword(need.name, "");
      return digest === null ? null : { ...need, digest };
    }
    case "locale":
      return host.hasLocale(need.name) ? need : null;
    case "setting": {
      const value = host.readSetting(need);
      return value.length > VALUE_MAX ? reportUncompared(need, "the firewall") : { ...need, value };
    }
    case "package": {
      const version = host.findVersion(need.name);
      return version === null ? null : { ...need, version: need.version && version };
    }
    case "account": {
      const account = host.findAccount(need.type, need.name);
      return account && { ...account, id: need.id && account.id };
    }
    case "unit":
      return { ...need, dropIns: host.listDropIns(need.name)?.map(nameDropIn).join(" ") ?? "" };
    default:
      return need;
  }
}

function reportUncompared(need: Requirement, subject: string): Requirement {
  const what = `${subject} is not compared, because it is too large or cannot be read`;
  return { kind: "doubt", key: identifyRequirement(need), what, remedy: PROTECT_WHOLE_SERVER };
}

type Difference = Pick<Shortfall, "what" | "isMinor">;

export function listShortfalls(
  requirements: readonly Requirement[],
  host: HostView,
  source: string,
): Shortfall[] {
  const groups = requirements.filter((need) => need.kind === "account")
    .flatMap(({ group = "", groups }) => [group, ...groups.split(",")]).filter(Boolean)
    .map((name) => needAccount("group", name, ""));
  const byKey = new Map(
    [...groups, ...requirements].map((need) => [identifyRequirement(need), need]),
  );
  const all = requirements.flatMap((requirement) => {
    const difference = compare(requirement, host, source);
    if (difference === null) return [];

    const remedy = adviseRemedy(requirement, { host, source, all: byKey });
    return [{ ...difference, remedy, requirement, key: identifyRequirement(requirement) }];
  });
  // The service's own package will bring most of what is missing without it.
  const lacksOwnPackage = requirements.some((need) =>
    need.kind === "package" && need.version !== "" && host.findVersion(need.name) === null
  );
  return all.filter(({ requirement: need }) =>
    !lacksOwnPackage || need.kind === "package" ||
    (need.kind === "setting" && need.type !== "log") ||
    (need.kind === "account" && need.id !== "")
  );
}

function compare(need: Requirement, host: HostView, source: string): Difference | null {
  switch (need.kind) {
    case "file":
    case "content":
      return compareFile(need, host, source);
    case "locale":
      return host.hasLocale(need.name) ? null : { what: `the locale ${need.name} is missing` };
    case "setting":
      return compareSetting(need, host, source);
    case "package":
      return comparePackage(need, host);
    case "account":
      return compareAccount(need, host);
    case "password":
      return comparePassword(need, host.digestPassword(need.name, need.digest));
    case "unit":
      return compareUnit(need, host.listDropIns(need.name), source);
    case "link":
      return host.readLink(need.path) === need.target
        ? null
        : { what: `${need.path} is not a link to ${need.target}` };
    case "mount":
      return host.findMountSource(need.path) === need.source
        ? null
        : { what: `${need.source} is not mounted at ${need.path}` };
    case "port":
      return host.isPortTaken(need.name)
        ? { what: `another program listens on ${need.name}` }
        : null;
    default:
      return null;
  }
}

function compareFile(
  { path, digest }: Of<"file" | "content">,
  host: HostView,
  source: string,
): Difference | null {
  if (digest === undefined) return host.exists(path) ? null : { what: `${path} is missing` };
  const own = host.digestFile(path, digest);
  const state = own === null ? "is missing" : `differs from the one on ${source}`;
  return own === digest ? null : { what: `${path} ${state}` };
}

function compareSetting(need: Setting, host: HostView, source: string): Difference | null {
  const { type, name, value } = need;
  const own = host.readSetting(need);
  if (own === value) return null;

  if (type === "log") return own === "" ? { what: `${name}, where it logs, is missing` } : null;
  if (type === "mode") {
    // A missing file has a finding of its own.
    const withheld = own && findWithheld(parsePermissions(value), parsePermissions(own));
    return withheld ? { what: `${name} lacks ${withheld} that it has on ${source}` } : null;
  }
  if (type === "zone") return { what: `the time zone differs from ${name}, which ${source} has` };
  if (type === "hosts") return { what: `/etc/hosts does not give ${name} the address ${value}` };
  if (type !== "firewall") return { what: `${name} is not ${value}, unlike on ${source}` };

  const { how, ...rest } = compareFirewalls(value, own, host.addresses) ?? {};
  const traffic = name.includes("/") ? name : `forwarding IPv${name.endsWith("6") ? 6 : 4}`;
  return how ? { what: `the firewall for ${traffic} ${how}, unlike on ${source}`, ...rest } : null;
}

function comparePackage({ name, version }: Of<"package">, host: HostView): Difference | null {
  const own = host.findVersion(name);
  if (own === null) return { what: `${name} is not installed` };
  return version === "" || version === own
    ? null
    : { what: `${name} has the version ${own} instead of ${version}`, isMinor: true };
}

/** Equal passwords that were set separately have different hashes, so a difference proves nothing. */
function comparePassword({ name, digest }: Of<"password">, own: string | null): Difference | null {
  if (own === digest) return null;
  return own === null
    ? { what: `the user ${name} has no password` }
    : { what: `the user ${name} may have another password`, isMinor: true };
}

/** The drop-ins of the source are files, which are compared as such. */
function compareUnit(
  { name, dropIns }: Of<"unit">,
  own: readonly string[] | null,
  source: string,
): Difference | null {
  if (own === null) return { what: `systemd cannot load ${name}` };
  const extra = own.find((path) => !dropIns.split(" ").includes(nameDropIn(path)));
  return extra === undefined
    ? null
    : { what: `${name} has the drop-in ${extra}, which it lacks on ${source}` };
}

/** Files on the disk belong to numbers, so each number must mean the same account on both hosts. */
function compareAccount(need: Account, host: HostView): Difference | null {
  const { type, name, id, groups } = need;
  const own = host.findAccount(type, name);
  if (own === null) return { what: `the ${type} ${name} ${id && `(ID ${id}) `}is missing` };
  if (id !== "" && own.id !== id) {
    return { what: `the ${type} ${name} has the ID ${own.id} instead of ${id}` };
  }

  const details = listAccountDifferences(need, own)
    .map((field) => `the ${field} ${own[field]} instead of ${need[field]}`);
  if (details.length > 0) return { what: `the user ${name} has ${details.join(", and ")}` };

  const absent = groups.split(",").filter((each) => !`,${own.groups}`.split(",").includes(each));
  return absent.length === 0
    ? null
    : { what: `the user ${name} is not in the group ${absent.join(", ")}` };
}

/** True for the IDs that useradd(8) gives to people and their groups. */
export function isPerson(id: string): boolean {
  return Number(id) >= 1000 && Number(id) < 60_000;
}
