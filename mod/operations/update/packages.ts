/** What apt would change, and which of that an update refuses. Pure. @module */

export type Versions = Readonly<Record<string, string>>;

/** A package, its version before, and afterwards. A version is empty if it is not installed. */
export type Change = readonly [name: string, from: string, to: string];

export interface PackagePlan {
  readonly node: string;
  readonly versions: Versions;
  readonly changes: readonly Change[];
}

/** The part of a database server's version within which its data stays readable in both directions. */
const SERIES: ReadonlyMap<string, RegExp> = new Map([
  ["postgresql", /^\d+/],
  ...["mariadb", "mysql", "redis", "valkey"].map((name) =>
    [`${name}-server`, /^\d+\.\d+/] as const
  ),
]);
const VITAL = ["pentad", "drbd-utils", "proxmox-ve", ...SERIES.keys()];

/** Reads the output of `apt-get --simulate`. */
export function parseChanges(lines: readonly string[]): Change[] {
  return lines.flatMap((line) => {
    const [, name, from = "", to = ""] =
      /^(?:Inst|Remv|Purg) (\w\S*)(?: \[(\S+)\])?(?: \(([^\s)]+))?/.exec(line) ?? [];
    return name === undefined ? [] : [[name, from, to] as const];
  });
}

/** Returns the argument with which `apt-get install` makes a change. */
export function formatRequest([name, , to]: Change): string {
  return to === "" ? `${name}-` : `${name}=${to}`;
}

/**
 * Returns `NAME=VERSION` for each unconfigured package that apt will not unpack again by itself. apt
 * overlooks dpkg's journal, so after a power cut it also plans a version that is already unpacked.
 */
export function listInterrupted(
  { versions, changes }: Pick<PackagePlan, "versions" | "changes">,
  unconfigured: readonly string[] = [],
): string[] {
  return unconfigured
    .filter((name) => changes.every(([each, , to]) => each !== name || to === versions[name]))
    .map((name) => `${name}=${versions[name]}`);
}

/** Returns null for a package that is no database server. */
export function findSeries(name: string, version = ""): string | null {
  return SERIES.get(name)?.exec(version.replace(/^\d+:/, ""))?.[0] ?? null;
}

/** Returns the database servers that are in both lists, with different major versions. */
function listMajorChanges(before: Versions, after: Versions): string[] {
  return Object.keys(before).filter((name) =>
    after[name] && findSeries(name, before[name]) !== findSeries(name, after[name])
  );
}

/**
 * Names a major version that `after` would bring to a host, and that no host has so far. Once an
 * administrator has put it on one, the others may follow.
 */
export function findNewMajor(
  before: Versions,
  after: Versions,
  hosts: readonly Pick<PackagePlan, "versions">[],
): string | undefined {
  return listMajorChanges(before, after).find((name) =>
    hosts.every(({ versions }) =>
      findSeries(name, versions[name]) !== findSeries(name, after[name])
    )
  );
}

/** Says why these changes must not be made; null if they may. `own` are the services' packages. */
export function judgeChanges(hosts: readonly PackagePlan[], own: readonly string[]): string | null {
  for (const { node, versions, changes } of hosts) {
    for (const change of changes) {
      const [name, from, to] = change;
      const hold = `to leave it out, run apt-mark hold ${name} on each host`;
      if (to === "" && (VITAL.includes(name) || own.includes(name))) {
        return `apt would remove ${name} from ${node}; ${hold}`;
      }
      if (findNewMajor(versions, { [name]: to }, hosts) !== undefined) {
        return `${name} would go from ${from} to ${to} on ${node}, a new major version; ${hold}`;
      }
      if (name === "pve-manager" && parseInt(to) > parseInt(from)) {
        return `Proxmox VE would go from ${from} to ${to} on ${node}, a new major version; follow ` +
          "its upgrade guide on one host after the other, each in maintenance";
      }
      const other = hosts.find((each) =>
        to !== "" && (findOutcome(each, change, own) || to) !== to
      );
      if (other === undefined) continue;
      return `${node} would get ${name} ${to}, but ${other.node} would have ` +
        `${findOutcome(other, change, own)}; give them the same sources and holds`;
    }
  }
  return null;
}

/** The version that a host would have, if it must be the same. Hosts may run different distributions. */
function findOutcome(
  { versions, changes }: PackagePlan,
  [name, from]: Change,
  own: readonly string[],
): string | undefined {
  const [, before, after] = changes.find(([each]) => each === name) ?? [];
  if (own.includes(name)) return after ?? versions[name];
  return from !== "" && before === from ? after : undefined;
}
