/**
 * Compares the versions of a service's packages on its hosts. Only dpkg's answers count. That apt
 * offers nothing proves nothing, because a mirror may be out of reach, a package may be held, and a
 * command need not call apt at all. Pure.
 *
 * @module
 */
import type { Change, Versions } from "./packages.ts";
import { type Host, mustInstall, type Round, type Stage } from "./round.ts";
import { listOutdatedNodes, listPackages, type UpdatedService } from "./services.ts";
import { findNode } from "./stage.ts";

/** From the start of the package manager until the host is inspected again. */
const IN_PLACE_STAGES: readonly Stage[] = ["apply", "restart", "verify", "review", "revert"];
const TURN_STAGES: readonly Stage[] = ["install", "inspect"];

/** Returns what the package manager may have changed since the host's last inspection; null if nothing. */
function findUninspectedChanges(round: Round, host: Host): readonly Change[] | null {
  if (findNode(round) !== host.node) return null;
  if (TURN_STAGES.includes(round.stage)) return mustInstall(round, host) ? host.changes : null;

  const changes = round.installation?.changes ?? [];
  return IN_PLACE_STAGES.includes(round.stage) && changes.length > 0 ? changes : null;
}

/**
 * Returns the versions that a service meets on a node; null if they are unknown. apt installs exactly
 * the planned versions, whereas nobody can foresee what a command installs.
 */
export function findVersionsOn(
  round: Round,
  node: string,
  names: readonly string[],
): Versions | null {
  const host = round.hosts.find((each) => each.node === node);
  if (host === undefined) return null;

  const changes = findUninspectedChanges(round, host);
  if (changes === null) return isHalfInstalled(host, names) ? null : host.versions;
  if (round.command !== null) return null;
  const planned = Object.fromEntries(changes.map(([name, , to]) => [name, to]));
  return { ...host.versions, ...planned };
}

/** After an interrupted installation, dpkg may name the old version beside the files of the new one. */
function isHalfInstalled({ unconfigured = [] }: Host, names: readonly string[]): boolean {
  return unconfigured.some((name) => names.includes(name));
}

/**
 * Returns true if dpkg has reported that a node has these versions of the service's packages. A package
 * that only one side has is no other version, unless `protect` has recorded it for the service.
 */
export function hasVersions(
  round: Round,
  service: UpdatedService,
  { node, versions }: { readonly node: string; readonly versions: Versions | null },
): boolean {
  const names = listPackages(round, service.id);
  const host = round.hosts.find((each) => each.node === node);
  if (host === undefined || versions === null) return false;
  if (findUninspectedChanges(round, host) !== null || isHalfInstalled(host, names)) return false;

  const compared = names.filter((name) =>
    service.packages.includes(name) || (versions[name] && host.versions[name])
  );
  const hasEvidence = compared.some((name) => versions[name]);
  return hasEvidence && compared.every((name) => host.versions[name] === versions[name]);
}

/** Returns the other hosts of a service that are not known to have the same versions as `reference`. */
export function listUnequalNodes(
  round: Round,
  service: UpdatedService,
  reference: string,
): string[] {
  const versions = findVersionsOn(round, reference, listPackages(round, service.id));
  return service.nodes
    .filter((node) => node !== reference && !hasVersions(round, service, { node, versions }));
}

/** Returns true if this update has, or may have, changed one of the service's packages on a node. */
export function mayHaveChanged(round: Round, { id }: UpdatedService, node: string): boolean {
  const names = listPackages(round, id);
  const host = round.hosts.find((each) => each.node === node);
  if (host === undefined) return false;

  const isUnderWay = findUninspectedChanges(round, host) !== null;
  const versions = isUnderWay ? findVersionsOn(round, node, names) : host.versions;
  const before = host.surveyedVersions ?? {};
  return names.some((name) => versions === null || versions[name] !== before[name]);
}

/**
 * Returns the hosts that would have old code once the service has run on `node`. Hosts that differed
 * before this update count only if they still wait for a package, because either may be the newer one.
 */
export function listNodesBehind(round: Round, service: UpdatedService, node: string): string[] {
  const unequal = listUnequalNodes(round, service, node);
  if (mayHaveChanged(round, service, node)) return unequal;

  const outdated = listOutdatedNodes(round, service, "");
  return outdated.includes(node) ? [] : unequal.filter((each) => outdated.includes(each));
}

/** Names a package of the service that this update has left with different versions on its hosts. */
export function describeDifference(round: Round, service: UpdatedService): string[] {
  if (!service.nodes.some((node) => mayHaveChanged(round, service, node))) return [];

  const hosts = round.hosts.filter(({ node }) => service.nodes.includes(node));
  const differing = listPackages(round, service.id)
    .find((name) => new Set(hosts.flatMap(({ versions }) => versions[name] ?? [])).size > 1);
  if (differing === undefined) return [];

  const found = hosts.map(({ node, versions }) => `${versions[differing] ?? "none"} on ${node}`);
  return [
    `the hosts of ${service.name} have different versions of ${differing}: ${found.join(", ")}; ` +
    "install the same version on each",
  ];
}
