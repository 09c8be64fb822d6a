/** Reads a requirement's values off one host, and compares them with another host. Pure. @module */
import { adviseInstall, type Distribution } from "../platform/distribution.ts";
import { shellWord } from "../text/shell_word.ts";
import { formatFetch, quoteForPasting } from "./remedies.ts";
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

type Difference = Omit<Shortfall, "key" | "requirement">;

export function listShortfalls(
  requirements: readonly Requirement[],
  host: HostView,
  source: string,
): Shortfall[] {
  const all = requirements.flatMap((requirement) => {
    const difference = requirement.kind === "account"
      ? compareAccount(requirement, host, requirements)
      : compare(requirement, host, source);
    return difference
      ? [{ ...difference, requirement, key: identifyRequirement(requirement) }]
      : [];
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
      return host.exists(need.path) ? null : adviseCopy(need.path, "is missing", { host, source });
    case "content": {
      const digest = host.digestFile(need.path, need.digest);
      const state = digest === null ? "is missing" : `differs from the one on ${source}`;
      return digest === need.digest ? null : adviseCopy(need.path, state, { host, source });
    }
    case "package":
      return comparePackage(need, host);
    case "password":
      return comparePassword(need, host.digestPassword(need.name, need.digest), source);
    case "unit":
      return compareUnit(need, host.listDropIns(need.name), source);
    case "link":
      return host.readLink(need.path) === need.target ? null : {
        what: `${need.path} is not a link to ${need.target}`,
        remedy: `move away what is there, and run ln -sT ${quoteForPasting(need.target)} ${
          quoteForPasting(need.path)
        }`,
      };
    case "mount":
      return host.findMountSource(need.path) === need.source ? null : {
        what: `${need.source} is not mounted at ${need.path}`,
        remedy: `mount it as on ${source}`,
      };
    case "port":
      return !host.isPortTaken(need.name) ? null : {
        what: `another program listens on ${need.name}`,
        remedy: "stop that program; ss -lntup names it",
      };
    default:
      return null;
  }
}

function adviseCopy(
  path: string,
  state: string,
  { host, source }: { readonly host: HostView; readonly source: string },
): Difference {
  // Only dpkg is asked for the owner of a file, but dnf takes a path in place of a package.
  if (host.distribution.manager === "dnf" && /^\/usr\/(?!local\/)/.test(path)) {
    const remedy = `${adviseInstall(host.distribution, [path])}, in the version of ${source}`;
    return { what: `${path} ${state}`, remedy };
  }
  const reload = path.includes("/systemd/") ? " && systemctl daemon-reload" : "";
  const remedy = `run ${formatFetch(source, [path])}${reload}`;
  return { what: `${path} ${state}`, remedy };
}

function comparePackage({ name, version }: Of<"package">, host: HostView): Difference | null {
  const own = host.findVersion(name);
  if (own === null) {
    return { what: `${name} is not installed`, remedy: adviseInstall(host.distribution, [name]) };
  }
  return version === "" || version === own ? null : {
    what: `${name} has the version ${own} instead of ${version}`,
    remedy: `${
      adviseInstall(host.distribution, [`${name}=${version}`])
    }, or upgrade it on both hosts`,
    isMinor: true,
  };
}

/** Equal passwords that were set separately have different hashes, so a difference proves nothing. */
function comparePassword(
  { name, digest }: Of<"password">,
  own: string | null,
  source: string,
): Difference | null {
  if (own === digest) return null;
  // The name passes through a shell on each host.
  const word = shellWord(shellWord(name));
  const remedy = `run ssh ${source} getent shadow ${word} | cut -d: -f1,2 | chpasswd -e`;
  return own === null
    ? { what: `the user ${name} has no password`, remedy }
    : { what: `the user ${name} may have another password`, remedy, isMinor: true };
}

/** The drop-ins of the source are files, which are compared as such. */
function compareUnit(
  { name, dropIns }: Of<"unit">,
  own: readonly string[] | null,
  source: string,
): Difference | null {
  if (own === null) {
    const remedy = `install, link or unmask it as on ${source}, and run systemctl daemon-reload`;
    return { what: `systemd cannot load ${name}`, remedy };
  }
  const extra = own.find((path) => !dropIns.split(" ").includes(nameDropIn(path)));
  return extra === undefined ? null : {
    what: `${name} has the drop-in ${extra}, which it lacks on ${source}`,
    remedy: `run rsync -aR ${
      quoteForPasting(extra)
    } ${source}:/ && ssh ${source} systemctl daemon-reload`,
  };
}

/** Files on the disk belong to numbers, so each number must mean the same account on both hosts. */
function compareAccount(
  { type, name, id, groups }: Account,
  host: HostView,
  all: readonly Requirement[],
): Difference | null {
  const own = host.findAccount(type, name);
  if (own !== null && (id === "" || own.id === id)) {
    const absent = groups.split(",").filter((each) => !`,${own.groups}`.split(",").includes(each));
    return absent.length === 0 ? null : {
      what: `the user ${name} is not in the group ${absent.join(", ")}`,
      remedy: `run usermod --append --groups ${shellWord(absent.join())} ${shellWord(name)}`,
    };
  }
  const option = type === "user" ? "--uid" : "--gid";
  const holder = id === "" ? null : host.findAccount(type, id);
  const first = holder === null
    ? ""
    : `free that ID with ${type}mod ${option} NUMBER ${shellWord(holder.name)}, then `;
  const hasGroup = type === "user" &&
    all.some((each) => identifyRequirement(each) === `group:${name}`);
  const command = [
    ...own === null ? [`${type}add`, ...hasGroup ? ["--gid", name] : []] : [`${type}mod`],
    ...own === null && type === "user" && isPerson(id)
      ? ["--create-home", ...hasGroup ? [] : ["--no-user-group"]]
      : [],
    ...id === "" ? ["--system"] : [option, id],
    name,
  ];
  return {
    what: own === null
      ? `the ${type} ${name} ${id && `(ID ${id}) `}is missing`
      : `the ${type} ${name} has the ID ${own.id} instead of ${id}`,
    remedy: `${first}run ${command.map(shellWord).join(" ")}`,
  };
}

/** True for the IDs that useradd(8) gives to people and their groups. */
export function isPerson(id: string): boolean {
  return Number(id) >= 1000 && Number(id) < 60_000;
}
