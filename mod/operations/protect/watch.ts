/**
 * What the inspector is told about a protected service. The daemon's main thread loads this, so it
 * imports no schema. Pure.
 *
 * @module
 */
import { needAccount, needContent, needPackage } from "../../base/requirements/compare.ts";
import type { Outline, StandbySettings } from "../../base/requirements/inspector_calls.ts";
import { ANY_DISK, MOUNTS_FOLDER } from "../../base/requirements/places.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import { engineOf, type Resource } from "../../ha/mod.ts";
import type { Watch } from "./host_calls.ts";
import { DROP_IN, formatNameDropIn } from "./nfs/server_name.ts";
import { listFiles, type Plan, readUnitLayout } from "./plan.ts";
import type { JobOwner } from "../../base/jobs/findings.ts";

/** The waiver with which a service's units keep the host's mounts, and are not observed. */
const OBSERVATION = "observation";

export interface Neighbours {
  /** The plans of all protected services. */
  readonly plans: readonly Plan[];
  /** The present members of its group. What an administrator has added moves with it too. */
  readonly members: readonly Resource[];
  readonly waived: readonly string[];
}

export function describeWatch(
  plan: Pick<Plan, "recipe" | "service" | "address">,
  { plans, members, waived }: Neighbours,
): Watch {
  const { service: { name, directories, packages, users }, address } = plan;
  const layout = readUnitLayout(plan);
  const root = `${MOUNTS_FOLDER}/${name}`;
  const actions = members.flatMap(({ action }) => action ?? []);
  const mounts = actions.flatMap((action) =>
    action.kind === "ocf" && action.type === "Filesystem" ? action.parameters.directory ?? [] : []
  ).filter((path) => path !== root && !directories.some((each) => each.path === path));
  const others = plans.map(({ service }) => service).filter((each) => each.name !== name);
  const outline: Outline = {
    name,
    units: [...layout.members, ...layout.children],
    partners: actions.flatMap((action) => action.kind === "systemd" ? [action.unit] : []),
    directories: [
      ...directories,
      ...mounts.map((path) => ({ path, role: "data", hasForeignOwners: true } as const)),
    ],
    foreign: Object.fromEntries(
      others.flatMap((each) => each.directories.map(({ path }) => [path, each.name])),
    ),
    foreignUnits: Object.fromEntries(
      others.flatMap((each) => each.units.map((unit) => [unit, each.name])),
    ),
    root: directories.length === 0 && !plan.service.extraBytes ? null : root,
    address,
    needs: [
      ...listDatabaseNeeds(plan.service),
      ...packages.map((each) => needPackage(each)),
      ...users.flatMap((each) => [needAccount("user", each), needAccount("group", each)]),
      ...layout.members.length > 0 ? [] : listFiles(plan.service).map((path) => needContent(path)),
    ],
    waived,
  };
  return { outline, isolated: waived.includes(OBSERVATION) ? [] : layout.isolated };
}

/** Returns what a database that replicates itself cannot start without. */
function listDatabaseNeeds({ name, resource, details }: Plan["service"]): Requirement[] {
  const list = (fact: string): string[] =>
    resource.startsWith("ocf:") && Object(details)[fact]?.match(/.+/g) || [];
  return [
    ...list("files").map((path) => ({ kind: "file", path, usedBy: name } as const)),
    ...list("locales").map((each) => ({ kind: "locale", name: each, usedBy: name } as const)),
  ];
}

/** Returns the paths at which these resources may mount something. */
export function listManagedPaths(resources: readonly Resource[]): string[] {
  return resources.flatMap(({ action }) => {
    const isScript = action?.kind === "exec" ||
      (action?.kind === "systemd" && !action.unit.endsWith(".mount"));
    if (isScript) return ANY_DISK;
    if (action?.kind === "ocf") {
      const paths = Object.values(action.parameters).map((value) => value.replace(/\/+$/, ""));
      return action.type === "Filesystem" || engineOf(action) !== null
        ? paths
        : [...paths, ANY_DISK];
    }
    const name = action?.kind === "systemd" ? /(.*)\.mount$/.exec(action.unit)?.[1] : undefined;
    return name === undefined ? [] : decodeMountName(name);
  }).filter((value) => value.startsWith("/"));
}

/** A mount unit is named after the bytes of its path, as systemd-escape(1) writes them. */
function decodeMountName(name: string): string {
  return `/${name.replaceAll("-", "/")}`.replace(
    /(\\x[\da-fA-F]{2})+/g,
    (bytes) => new TextDecoder().decode(Uint8Array.fromHex(bytes.replaceAll("\\x", ""))),
  );
}

export function describeStandby({ recipe, service, address }: Plan): StandbySettings {
  const { name, units, packages } = service;
  const directories = service.directories.filter(({ role }) => role === "data").map(({ path }) =>
    path
  );
  const dropIns = recipe === "nfs" ? { [DROP_IN]: formatNameDropIn(name) } : {};
  const mountPoints = service.directories.map(({ path }) => path);
  return { name, units, directories, mountPoints, dropIns, packages, address };
}

/** A database that replicates itself has its unit and its data in the details. */
export function describeJobOwner({ service }: Plan): JobOwner {
  const { name, units, directories, resource, details } = service;
  if (!resource.startsWith("ocf:")) {
    return {
      name,
      units,
      directories: directories.map(({ path }) => path),
    };
  }
  const { unit, data } = Object(details);
  return { name, units: unit ? [unit] : [], directories: data ? [data] : [] };
}
