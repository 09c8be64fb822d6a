/** Reads a requirement's values off one host, and compares them with another host. Pure. @module */
import type { Distribution } from "../platform/distribution.ts";
import { adviseRemedy } from "./remedies.ts";
import type { Finding, Requirement } from "./requirement.ts";

type Of<Kind> = Extract<Requirement, { readonly kind: Kind }>;
export type Account = Of<"account">;

/** What a host has. Null always means that the thing is missing. */
export interface HostView {
  readonly distribution: Distribution;
  exists(path: string): boolean;
  /** `like` is a digest from another host, which the result must be comparable with. */
  digestFile(path: string, like: string): string | null;
  digestPassword(user: string, like: string): string | null;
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

export function needPackage(name: string, version = SAME): Requirement {
  return { kind: "package", name, version };
}

export function needAccount(type: string, nameOrId: string, id = SAME): Requirement {
  return { kind: "account", type, name: nameOrId, id, groups: "" };
}

export function needContent(path: string, home = ""): Of<"content"> {
  return { kind: "content", path, home, digest: "" };
}

/** The key by which a requirement is waived. */
export function identifyRequirement(need: Requirement): string {
  if ("key" in need) return need.key;
  if ("path" in need) return need.path;
  return `${need.kind === "account" ? need.type : need.kind}:${need.name}`;
}

/** Fills in this host's values, and drops what it lacks itself. Of two needs with one key, the stricter counts. */
export function describeNeeds(needs: readonly Requirement[], host: HostView): Requirement[] {
  const described = needs.flatMap((need) => describeNeed(need, host) ?? []);
  const isLax = (need: Requirement) =>
    need.kind === "file" || ("id" in need && need.id === "") ||
    ("version" in need && need.version === "");
  // In this order, a group is created before its users, and both before the package that would
  // choose other IDs.
  const rank = (need: Requirement) =>
    `${need.kind === "account" ? 0 : need.kind === "package" ? 1 : 2}${identifyRequirement(need)}`;
  return [...Map.groupBy(described, rank)].sort(([a], [b]) => a < b ? -1 : 1)
    .flatMap(([, alike]) => alike.find((each) => !isLax(each)) ?? alike.slice(0, 1));
}

function describeNeed(need: Requirement, host: HostView): Requirement | null {
  switch (need.kind) {
    case "content":
    case "password": {
      const digest = need.kind === "content"
        ? host.digestFile(need.path, need.digest)
        : host.digestPassword(need.name, "");
      return digest === null ? null : { ...need, digest };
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

function nameDropIn(path: string): string {
  return encodeURI(path.slice(path.lastIndexOf("/") + 1));
}

type Difference = Pick<Shortfall, "what" | "isMinor">;

export function listShortfalls(
  requirements: readonly Requirement[],
  host: HostView,
  source: string,
): Shortfall[] {
  const all = requirements.flatMap((requirement) => {
    const difference = compare(requirement, host, source);
    if (difference === null) return [];

    const remedy = adviseRemedy(requirement, host, source, requirements);
    return [{ ...difference, remedy, requirement, key: identifyRequirement(requirement) }];
  });
  // The service's own package will bring most of what is missing without it.
  const lacksOwnPackage = requirements.some((need) =>
    need.kind === "package" && need.version !== "" && host.findVersion(need.name) === null
  );
  return all.filter(({ requirement: need }) =>
    !lacksOwnPackage || need.kind === "package" || (need.kind === "account" && need.id !== "")
  );
}

function compare(need: Requirement, host: HostView, source: string): Difference | null {
  switch (need.kind) {
    case "file":
      return host.exists(need.path) ? null : { what: `${need.path} is missing` };
    case "content": {
      const digest = host.digestFile(need.path, need.digest);
      const state = digest === null ? "is missing" : `differs from the one on ${source}`;
      return digest === need.digest ? null : { what: `${need.path} ${state}` };
    }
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
function compareAccount({ type, name, id, groups }: Account, host: HostView): Difference | null {
  const own = host.findAccount(type, name);
  if (own === null) return { what: `the ${type} ${name} ${id && `(ID ${id}) `}is missing` };
  if (id !== "" && own.id !== id) {
    return { what: `the ${type} ${name} has the ID ${own.id} instead of ${id}` };
  }

  const absent = groups.split(",").filter((each) => !`,${own.groups}`.split(",").includes(each));
  return absent.length === 0
    ? null
    : { what: `the user ${name} is not in the group ${absent.join(", ")}` };
}

/** True for the IDs that useradd(8) gives to people and their groups. */
export function isPerson(id: string): boolean {
  return Number(id) >= 1000 && Number(id) < 60_000;
}
