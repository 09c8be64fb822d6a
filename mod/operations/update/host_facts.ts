/** What an update finds out about a host. Pure. @module */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { parseRequirements, requirementsPath } from "../../base/requirements/record.ts";
import type { ServicePackages } from "../../base/updates/service_packages.ts";
import { readResources, RESOURCES_FILE } from "../../ha/mod.ts";
import type { Asking } from "../calls.ts";
import { recordIn } from "../files/definitions.ts";
import type { Ground } from "../operation.ts";
import { plansIn } from "../protect/record.ts";
import { askDataWorker, lookForLines } from "../protect/task.ts";
import { findSeries } from "./packages.ts";
import { listStaying } from "./placement.ts";
import type { HostFacts, Round } from "./round.ts";
import { INSPECT_HOST } from "./scripts.ts";
import { listPackages, listServices } from "./services.ts";
import { readAppliedVersions } from "./version_skew.ts";

/** Inspects the host of the node that takes the step. */
export function* inspectHost(cluster: Ground, node: string, round: Round): Asking<HostFacts> {
  const hasDisk = cluster.status.disks?.some(({ nodes }) => nodes.includes(node));
  const lines = yield* lookForLines(INSPECT_HOST, hasDisk ? "drbd" : "");
  const list = (tag: string) =>
    lines.filter((line) => line.startsWith(`${tag} `)).map((line) => line.slice(tag.length + 1));
  const packages = list("package").map((line) => line.split(" "))
    .filter(([, state]) => state !== "config-files" && state !== "not-installed");
  const services = yield* inspectServices(cluster, node);
  const own = [
    ...listOwnPackages(cluster).values(),
    ...Object.values(services).flatMap((each) => [each.own, each.server]),
    // A package may belong to a service only in the newer version that another host has.
    ...listServices(cluster).map(({ id }) => listPackages(round, id)),
    ...listServices(cluster).map(({ id }) => Object.keys(readAppliedVersions(cluster, id))),
  ].flat();
  return {
    versions: Object.fromEntries(
      packages.map(([name = "", , version = ""]) => [name, version] as const)
        .filter(([name, version]) => own.includes(name) || findSeries(name, version) !== null),
    ),
    isHalfInstalled: list("journal").length > 0 ||
      packages.some(([, state]) => state !== "installed"),
    services,
    unconfigured: packages.filter(([, state]) => state !== "installed").map(([name = ""]) => name)
      .filter((name) => own.includes(name)),
    conffiles: {},
    ...attributeGroups(cluster, node, list("stale")),
    whyReboot: list("reboot").at(-1) ?? null,
    kernelFlaws: list("flaw"),
  };
}

function* inspectServices(cluster: Ground, node: string): Asking<Record<string, ServicePackages>> {
  const queries = listServices(cluster).filter(({ nodes }) => nodes.includes(node))
    .map((service) => ({ ...service, isHere: service.node === node }));
  if (queries.length === 0) return {};

  const answers = yield* askDataWorker("list-service-packages", { queries });
  return Object.fromEntries(answers.map((answer, at) => [queries[at]?.id, answer]));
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
  // A container of Proxmox VE runs its own files, and its units are not the host's.
  const hostGroups = groups.filter((path) => !path.startsWith("/lxc/"));
  const names = [...new Set(hostGroups.flatMap((path) => path.split("/")))];
  // A server that an older version has started runs in no unit of its own.
  const advised = (status.databases ?? []).filter(({ findings }) =>
    findings?.some((each) => each.key === "restart" && each.node === node)
  ).map(({ name }) => databaseResource(name));
  return {
    stale: [...new Set([...names, ...advised].flatMap((name) => owners.get(name) ?? []))],
    staleUnits: names.filter((name) => name.endsWith(".service") && !owners.has(name)),
  };
}
