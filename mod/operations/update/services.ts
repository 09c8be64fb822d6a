/**
 * The protected services as an update sees them: where each has its data, and which changes of its
 * packages a host still lacks. Pure.
 *
 * @module
 */
import { CONFIG_BACKUPS } from "../../base/shell/database_functions.ts";
import type { PackageQuery, ServicePackages } from "../../base/updates/service_packages.ts";
import type { Ground } from "../operation.ts";
import { partsOfService, rootOf } from "../protect/group/members.ts";
import { listLivePlans } from "../protect/outline.ts";
import type { Change } from "./packages.ts";
import type { Host, Round } from "./round.ts";

export interface UpdatedService extends Omit<PackageQuery, "isHere"> {
  readonly name: string;
  /** The resource or group that stands for it. */
  readonly id: string;
  readonly resources: readonly string[];
  /** The node that has its directories or its writer; null if none has. */
  readonly node: string | null;
  /** The nodes that could run it. */
  readonly nodes: readonly string[];
}

/** Returns the services that `protect` has set up, or those of them that `ids` names. */
export function listServices(cluster: Ground, ids?: readonly string[]): UpdatedService[] {
  const { files, status } = cluster;
  const plans = listLivePlans(files).filter(({ service }) =>
    ids?.includes(service.resource) ?? true
  );
  return plans.map((plan) => {
    const { name, resource: id, units, packages, directories, details } = plan.service;
    const isDatabase = id.startsWith("ocf:");
    const resources = partsOfService(cluster, id);
    const first = status.resources.find((each) => each.id === resources[0]);
    const copies = (isDatabase ? status.databases : status.disks) ?? [];
    const service = {
      name,
      id,
      resources,
      units,
      packages,
      node: first?.state === "started" ? first.node : null,
      nodes: copies.find((each) => each.name === name)?.nodes ??
        status.nodes.map((each) => each.name),
      engine: isDatabase ? plan.recipe : null,
      root: plan.disk === null ? null : rootOf(plan),
      directories: isDatabase
        ? [String(Object(details).config)]
        : directories.map(({ path }) => path),
    };
    return isDatabase ? { ...service, backups: `${CONFIG_BACKUPS}/${name}` } : service;
  });
}

/** Returns true if pentad replicates files or tables for the service. */
export function hasData({ root, engine }: UpdatedService): boolean {
  return root !== null || engine !== null;
}

/** Returns a service's packages. A host with a newer version may know of one that the others do not. */
export function listPackages(
  { hosts }: Round,
  id: string,
  kinds: readonly (keyof ServicePackages)[] = ["own", "server"],
): string[] {
  const known = hosts.flatMap(({ services }) => services?.[id] ?? []);
  return [...new Set(known.flatMap((each) => kinds.flatMap((kind) => each[kind])))];
}

/** Returns what dpkg still has to do on a host for these packages, as far as that can be foreseen. */
export function listPending(round: Round, host: Host, names: readonly string[]): Change[] {
  if (host.hasRunCommand) return [];
  const model = round.hosts.find(({ hasRunCommand }) => hasRunCommand);
  const planned = round.command === null ? host.changes : model ? [] : host.offered ?? [];

  return names.flatMap((name): Change[] => {
    const from = host.versions[name] ?? "";
    const to = model?.versions[name] ?? from;
    const change = planned.find(([each]) => each === name);
    if (change !== undefined) return [change];
    return to !== from || host.unconfigured?.includes(name) ? [[name, from, to]] : [];
  });
}

/** Returns the other hosts of a service that still have to install some of its packages. */
export function listOutdatedNodes(round: Round, service: UpdatedService, except: string): string[] {
  const names = listPackages(round, service.id);
  return round.hosts.filter((host) => listPending(round, host, names).length > 0)
    .map(({ node }) => node).filter((node) => node !== except && service.nodes.includes(node));
}

/** Returns true if two hosts have different versions of one of these packages. */
export function differInVersions(
  { hosts }: Round,
  nodes: readonly [string, string],
  names: readonly string[],
): boolean {
  const pair = hosts.filter(({ node }) => nodes.includes(node));
  return names.some((name) =>
    new Set(pair.flatMap(({ versions }) => versions[name] ?? [])).size > 1
  );
}
