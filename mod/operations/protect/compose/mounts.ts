/** Accounts for everything that the containers of a compose project mount. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import { encodeText } from "../../../base/codec/bytes.ts";
import { crc32 } from "../../../base/codec/checksum.ts";
import { type Fields, fieldsOf, listOf, textOf } from "../../../ha/agents/container/mounts.ts";
import type { Facts, PathFact } from "./facts.ts";
import { type PathPlace, placeOfPath } from "./host_paths.ts";
import type { ComposeService, Project, ServiceMount } from "./project.ts";

/** One mount of one service, and what becomes of it. */
export interface Accounted {
  readonly service: string;
  readonly target: string;
  /** `volume`: its data moves into the store. `memory`: a tmpfs, or a part of an image. */
  readonly place: PathPlace | "volume" | "memory" | "device";
  /** The volume's name in the engine; null if it is not a volume. */
  readonly volume: string | null;
  /** The volume's name in the compose file. */
  readonly key: string;
  /** True if pentad has named the volume, because the compose file does not. */
  readonly isAnonymous: boolean;
  /** The path on the host; null if there is none. */
  readonly path: string | null;
}

/** What the accounting of a mount depends on. */
export interface Setting {
  readonly project: Project;
  readonly facts: Facts;
  /** Directories that move in any case. */
  readonly moving: readonly string[];
  readonly store: string;
}

const NOTHING = { volume: null, key: "", isAnonymous: false, path: null } as const;

/** Returns a service's mounts: first the entries of `volumes`, in order, and then all others. */
export function accountFor(service: ComposeService, setting: Setting): readonly Accounted[] {
  const own = [...service.volumes, ...service.others];
  const covered = [...own.map(({ target }) => target), ...inheritedTargets(service, setting)];
  const declared = (setting.facts.images.get(service.name)?.volumes ?? [])
    .filter((target) => !covered.includes(target))
    .map((target) => ({ type: "volume", source: "", target, isReadOnly: false }));
  return [...own, ...declared].map((mount) => ({
    service: service.name,
    target: mount.target,
    ...placeOf(service.name, mount, setting),
  }));
}

/** Returns where a service gets the mounts of other services, through `volumes_from`. */
export function inheritedTargets(
  service: ComposeService,
  setting: Setting,
  seen: readonly string[] = [],
): readonly string[] {
  const names = listOf(service.fields.volumes_from)
    .map((each) => textOf(each).replace(/^service:/, "").split(":")[0]);
  return setting.project.services
    .filter(({ name }) => names.includes(name) && !seen.includes(name))
    .flatMap((other) => [
      ...other.volumes.map(({ target }) => target),
      ...setting.facts.images.get(other.name)?.volumes ?? [],
      ...inheritedTargets(other, setting, [...seen, other.name]),
    ]);
}

type Placed = Omit<Accounted, "service" | "target">;

function placeOf(service: string, mount: ServiceMount, setting: Setting): Placed {
  const { type, source, target, isReadOnly } = mount;
  if (type === "bind" || type === "file") {
    return { ...NOTHING, ...placeOfBind(source, isReadOnly, setting) };
  }
  if (type !== "volume") return { ...NOTHING, place: "memory" };
  if (source !== "") return placeOfVolume(source, setting);
  // The name must be the same after each update, and different for /a/b and /a-b.
  const last = (target.split("/").at(-1) ?? "").replace(/[^\w.-]/g, "");
  const key = `${service}_${last}_${crc32(encodeText(target)).toString(16).padStart(8, "0")}`;
  const volume = `${setting.project.name}_${key}`;
  return { place: "volume", volume, key, isAnonymous: true, path: null };
}

export function factOf(path: string, { paths }: Facts): PathFact {
  return paths.get(path) ?? { real: path, type: "missing", fileSystem: "" };
}

function placeOfBind(
  path: string,
  isReadOnly: boolean,
  { facts, moving }: Setting,
): Pick<Placed, "place" | "path"> {
  const fact = factOf(path, facts);
  const place = moving.some((folder) => isWithin(fact.real, folder))
    ? "directory"
    : placeOfPath(path, fact, isReadOnly);
  // The other host may lack the links that lead to the data.
  return { place, path: place === "directory" ? fact.real : path };
}

function placeOfVolume(key: string, setting: Setting): Placed {
  const { project, facts, store } = setting;
  const volume = volumeName(key, project);
  const named = { ...NOTHING, volume, key };
  const declared = declarationOf(key, project);
  // An existing volume counts, because the engine does not change it when the file does.
  const { driver, options } = facts.volumes.find(({ name }) => name === volume) ??
    { driver: textOf(declared.driver), options: fieldsOf(declared.driver_opts) };
  if (!["", "local"].includes(driver)) return { ...named, place: "remote" };
  const [type, device] = [textOf(options.type), textOf(options.device)];
  if (device === "" || isWithin(device, store)) return { ...named, place: "volume" };
  if (isBound(options)) return { ...named, ...placeOfBind(device, false, setting) };
  if (type === "tmpfs") return { ...named, place: "memory" };
  return { ...named, place: /^(nfs|cifs|smb|ceph|gluster)/.test(type) ? "remote" : "device" };
}

/** True for the options of a volume that stands for a directory of the host. */
export function isBound(options: Fields): boolean {
  return /(^|,)r?bind(,|$)/.test(textOf(options.o));
}

export function declarationOf(key: string, { document }: Project): Fields {
  return fieldsOf(fieldsOf(document.volumes)[key]);
}

/** Returns the engine's name for a volume of the compose file. */
export function volumeName(key: string, project: Project): string {
  return engineName(key, declarationOf(key, project), project);
}

/** Returns the engine's name for a volume or a network. */
export function engineName(key: string, { name, external }: Fields, project: Project): string {
  return textOf(fieldsOf(external).name) || textOf(name) ||
    (external ? key : `${project.name}_${key}`);
}
