/** Plans how a compose project runs from a replicated disk. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import { pinnedName, repositoryOf } from "../../../ha/agents/container/container.ts";
import { digestsIn, isLocal } from "../../../ha/agents/container/images.ts";
import { fieldsOf, listOf, textOf } from "../../../ha/agents/container/mounts.ts";
import { TAG_PREFIX } from "../../../ha/agents/container/store.ts";
import type { Facts, ImageFact } from "./facts.ts";
import { isVolatile, placeOfFolder } from "./host_paths.ts";
import {
  type Accounted,
  accountFor,
  declarationOf,
  engineName,
  factOf,
  type Setting,
} from "./mounts.ts";
import type { ComposeService, Project } from "./project.ts";
import { containerRefusals, mountRefusal, serviceRefusals } from "./refusals.ts";

/** A volume whose data goes into the store. */
export interface MovedVolume {
  readonly name: string;
  readonly key: string;
  /** The volume that has its data now; null if there is none yet. */
  readonly source: string | null;
  /** Where it is mounted, if the compose file gives it no name. */
  readonly anonymous: { readonly service: string; readonly target: string } | null;
}

export interface PinnedImage {
  /** As the compose file names it. */
  readonly name: string;
  readonly id: string;
  readonly tag: string;
  readonly bytes: number;
  /** `REPOSITORY@DIGEST`; null if no registry is known to have it. */
  readonly digest: string | null;
}

/** What moves, and what each host must have. It holds no secret. */
export interface Layout {
  readonly directories: readonly string[];
  readonly volumes: readonly MovedVolume[];
  readonly images: readonly PinnedImage[];
  readonly hostFiles: readonly string[];
  /** Volumes and networks that the compose program does not create. */
  readonly external: readonly { readonly type: "volume" | "network"; readonly name: string }[];
  /** The longest time that a service may take to stop. */
  readonly graceS: number;
}

export interface ProjectPlan {
  readonly layout: Layout;
  readonly mounts: readonly Accounted[];
  /** The plan must not be carried out unless this is empty. */
  readonly refusals: readonly string[];
}

/** What the user has asked for. */
export interface Wishes {
  readonly store: string;
  readonly address: string | null;
  /** More directories to move. */
  readonly data: readonly string[];
  /** The volumes that the store has already. */
  readonly stored?: readonly MovedVolume[];
}

const GRACE_S = 10;
const SECONDS: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1 };

export function planProject(project: Project, facts: Facts, wishes: Wishes): ProjectPlan {
  const home = factOf(project.folder, facts);
  const homePlace = placeOfFolder(home);
  const given = [
    ...homePlace === "directory" ? [home.real] : [],
    ...wishes.data.map((path) => factOf(path, facts).real),
  ];
  const account = (setting: Setting) =>
    project.services.flatMap((each) => accountFor(each, setting));
  const first = { project, facts, moving: given, store: wishes.store };
  // A file moves if another mount makes its directory move, so that takes a second pass.
  const found = account(first).flatMap(({ place, path }) =>
    place === "directory" ? path ?? [] : []
  );
  const setting = { ...first, moving: outermost([...given, ...found]) };
  const mounts = account(setting);
  const refusals = [
    ...homePlace === "shared"
      ? [
        `the project's directory moves with it, but ${home.real} holds other things too; put the ` +
        `project into a directory of its own, and keep its name with "name: ${project.name}"`,
      ]
      : [],
    ...mounts.flatMap((each) => mountRefusal(each, setting) ?? []),
    ...project.services.flatMap((each) => serviceRefusals(each, setting, wishes.address)),
    ...facts.containers.flatMap((each) => containerRefusals(each, mounts, setting)),
  ];
  const layout = {
    directories: setting.moving,
    volumes: movedVolumes(mounts, setting, wishes.stored ?? []),
    images: pinnedImages(setting),
    hostFiles: hostFiles(mounts, setting),
    external: externals(mounts, project),
    graceS: Math.max(GRACE_S, ...project.services.map(graceOf)),
  };
  return { layout, mounts, refusals: [...new Set(refusals)] };
}

function outermost(paths: readonly string[]): readonly string[] {
  const all = [...new Set(paths)];
  return all.filter((path) => !all.some((other) => other !== path && isWithin(path, other))).sort();
}

function movedVolumes(
  mounts: readonly Accounted[],
  { facts, store }: Setting,
  stored: readonly MovedVolume[],
): readonly MovedVolume[] {
  const volumes = new Map<string, MovedVolume>();
  for (const { place, volume: name, key, isAnonymous, service, target } of mounts) {
    if (place !== "volume" || name === null) continue;
    const mounted = facts.containers.filter((each) => each.service === service)
      .flatMap((each) => each.mounts).find((each) => each.target === target)?.source;
    const source = facts.volumes.find((each) => each.name === (mounted ?? name))?.name ?? null;
    volumes.set(name, { name, key, source, anonymous: isAnonymous ? { service, target } : null });
  }
  // A service whose profile is not enabled now may need its volume on another host later.
  const known = [
    ...mounts.map(({ volume }) => volume),
    ...volumes.values().map((each) => each.source),
  ];
  for (const { name, key, driver, options, stranger } of facts.volumes) {
    const device = textOf(options.device);
    const isPlain = driver === "local" && (device === "" || isWithin(device, store));
    if (known.includes(name) || !isPlain || stranger !== "") continue;
    volumes.set(name, { name, key: key || name, source: name, anonymous: null });
  }
  for (const { name, key } of stored.filter(({ name }) => !known.includes(name))) {
    volumes.set(name, { name, key, source: null, anonymous: null });
  }
  return [...volumes.values()].sort((a, b) => a.name < b.name ? -1 : 1);
}

function pinnedImages({ project, facts }: Setting): readonly PinnedImage[] {
  const images = new Map<string, PinnedImage>();
  for (const service of project.services) {
    const image = facts.images.get(service.name);
    if (image === undefined) continue;
    const { image: name, fields } = service;
    const [digest] = fields.build === undefined && !isLocal(name)
      ? digestsIn(image.digests.filter((each) => !isLocal(each)), name)
      : [];
    const known = image.digests.find((each) => each.endsWith(`@${digest}`));
    const tag = tagOf(service, image, project);
    images.set(`${tag} ${name}`, {
      name,
      id: image.id,
      tag,
      bytes: image.bytes,
      digest: known === undefined ? null : pinnedName(known),
    });
  }
  return [...images.values()];
}

/** Returns a name that stands for exactly this image on every host. */
export function tagOf(service: ComposeService, { id }: ImageFact, project: Project): string {
  const words = repositoryOf(service.image).split("/").at(-1)?.toLowerCase().match(/[a-z0-9]+/g);
  return `${TAG_PREFIX}${words?.join("-") ?? "image"}:${project.name}-${id.slice(0, 12)}`;
}

function hostFiles(mounts: readonly Accounted[], { project, facts }: Setting): readonly string[] {
  const paths = mounts.flatMap(({ place, path }) => place === "directory" ? [] : path ?? []);
  const needed = [...paths, ...project.services.flatMap(devicesOf)].filter((path) => {
    const { type } = factOf(path, facts);
    return type !== "missing" && (type === "other" || !isVolatile(path));
  });
  return [...new Set(needed)].sort();
}

/** Returns the device files of the host that a service uses. */
export function devicesOf({ fields }: ComposeService): readonly string[] {
  return listOf(fields.devices)
    .map((each) => textOf(each).split(":")[0] || textOf(fieldsOf(each).source))
    .filter((path) => path.startsWith("/"));
}

export function externals(mounts: readonly Accounted[], project: Project): Layout["external"] {
  const volumes = mounts.flatMap((mount) => isPremade(mount, project) ? mount.volume ?? [] : []);
  const networks = Object.entries(fieldsOf(project.document.networks))
    .filter(([, network]) => fieldsOf(network).external)
    .map(([key, network]) => engineName(key, fieldsOf(network), project));
  return [
    ...[...new Set(volumes)].map((name) => ({ type: "volume", name } as const)),
    ...networks.map((name) => ({ type: "network", name } as const)),
  ];
}

/** True for a volume outside the store that the compose program would create as a plain one. */
export function isPremade({ place, volume, key }: Accounted, project: Project): boolean {
  if (volume === null || place === "volume") return false;
  const { driver, driver_opts: options, external } = declarationOf(key, project);
  const isDescribed = !external && (options !== undefined || (driver ?? "local") !== "local");
  // Some versions of podman-compose ignore the driver and its options.
  return !isDescribed || project.program === "podman-compose";
}

function graceOf({ fields }: ComposeService): number {
  const parts = [...textOf(fields.stop_grace_period).matchAll(/([\d.]+)([a-z]+)/g)];
  return Math.ceil(
    parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (SECONDS[unit] ?? 0), 0),
  );
}
