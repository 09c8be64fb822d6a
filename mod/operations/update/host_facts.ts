/** What an update finds out about a host. Pure. @module */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { isWithin } from "../../base/requirements/places.ts";
import { parseRequirements, requirementsPath } from "../../base/requirements/record.ts";
import { readResources, RESOURCES_FILE } from "../../ha/mod.ts";
import type { Asking } from "../calls.ts";
import { recordIn } from "../files/definitions.ts";
import type { Ground } from "../operation.ts";
import { plansIn } from "../protect/record.ts";
import { lookForLines } from "../protect/task.ts";
import { findSeries, type Versions } from "./packages.ts";
import { listStaying } from "./placement.ts";
import { INSPECT_HOST } from "./scripts.ts";

const SHARED_BY_DATABASES = ["/etc/mysql", "/etc/redis"];

export interface HostFacts {
  /** Only of database servers, and of the services' own packages. */
  readonly versions: Versions;
  readonly isHalfInstalled: boolean;
  /** The packaged checksum of each file in a replicated configuration directory. */
  readonly conffiles: Readonly<Record<string, string>>;
  /** The resources that run replaced code, unless they cannot leave the host. */
  readonly stale: readonly string[];
  /** The other units that do. */
  readonly staleUnits: readonly string[];
  readonly whyReboot: string | null;
  readonly kernelFlaws: readonly string[];
}

/** Inspects the host of the node that takes the step. */
export function* inspectHost(cluster: Ground, node: string): Asking<HostFacts> {
  const { files, status } = cluster;
  const hasDisk = status.disks?.some(({ nodes }) => nodes.includes(node));
  const lines = yield* lookForLines(INSPECT_HOST, hasDisk ? "drbd" : "");
  const list = (tag: string) =>
    lines.filter((line) => line.startsWith(`${tag} `)).map((line) => line.slice(tag.length + 1));
  const packages = list("package").map((line) => line.split(" "))
    .filter(([, state]) => state !== "config-files" && state !== "not-installed");
  const own = [...listOwnPackages(cluster).values()].flat();
  const replicated = [
    ...plansIn(files).flatMap(({ service }) => service.directories.map(({ path }) => path)),
    ...status.databases === undefined ? [] : SHARED_BY_DATABASES,
  ];
  return {
    versions: Object.fromEntries(
      packages.map(([name = "", , version = ""]) => [name, version] as const)
        .filter(([name, version]) => own.includes(name) || findSeries(name, version) !== null),
    ),
    isHalfInstalled: list("journal").length > 0 ||
      packages.some(([, state]) => state !== "installed"),
    conffiles: Object.fromEntries(
      list("conffile").map((line) => line.split(" "))
        .filter(([path = ""]) => replicated.some((folder) => isWithin(path, folder))),
    ),
    ...attributeGroups(cluster, node, list("stale")),
    whyReboot: list("reboot").at(-1) ?? null,
    kernelFlaws: list("flaw"),
  };
}

/** For each protected service or database, the packages that must be the same on its hosts. */
export function listOwnPackages({ files, status }: Ground): ReadonlyMap<string, readonly string[]> {
  const ids = [
    ...status.services?.map(({ resource }) => resource) ?? [],
    ...status.databases?.map(({ name }) => databaseResource(name)) ?? [],
  ];
  return new Map(ids.map((id) => {
    const needs = parseRequirements(files.read(requirementsPath(id)))?.requirements ?? [];
    return [id, needs.flatMap((need) => need.kind === "package" && need.version ? need.name : [])];
  }));
}

/** Finds the resources to which these control groups belong. */
function attributeGroups(
  cluster: Ground,
  node: string,
  groups: readonly string[],
): Pick<HostFacts, "stale" | "staleUnits"> {
  const { files, status } = cluster;
  const { resources } = readResources(
    files.text(RESOURCES_FILE),
    recordIn(cluster, RESOURCES_FILE),
  );
  const owners = new Map<string, string>();
  for (const { service } of plansIn(files)) {
    for (const unit of service.layout?.children ?? []) owners.set(unit, service.resource);
  }
  const staying = listStaying(status, node);
  for (const [id, { action }] of resources) {
    if (staying.includes(id)) continue;
    owners.set(id, id).set(id.replace(/^vm:(.*)/, "$1.scope"), id)
      .set(id.replace(/^ocf:(.*)/, "pentad-database-$1.service"), id);
    if (action?.kind === "systemd") owners.set(action.unit, id);
  }
  const names = [...new Set(groups.flatMap((path) => path.split("/")))];
  // A server that an older version has started runs in no unit of its own.
  const advised = (status.databases ?? []).filter(({ findings }) =>
    findings?.some((each) => each.key === "restart" && each.node === node)
  ).map(({ name }) => databaseResource(name));
  return {
    stale: [...new Set([...names, ...advised].flatMap((name) => owners.get(name) ?? []))],
    staleUnits: names.filter((name) => name.endsWith(".service") && !owners.has(name)),
  };
}
