/**
 * Reads what containers mount, to find data that would stay behind in a move: an engine's volumes
 * exist only on the node that created them, and the engine silently creates empty ones elsewhere.
 *
 * @module
 */
import { parseJson } from "../../../base/codec/json.ts";

/** What one container, or one service of a compose project, will mount. */
export interface Mounts {
  /** The service's name; null for a single container. */
  readonly service: string | null;
  /** The image whose own volumes `targets` must cover; null if that cannot be determined. */
  readonly image: string | null;
  /** Files and directories on the host. */
  readonly paths: readonly string[];
  /** The engine's volumes, except those that are known to be stored elsewhere. */
  readonly volumes: readonly Volume[];
  /** Every path in the container on which something is mounted. */
  readonly targets: readonly string[];
}

/** A volume that the engine manages. */
export interface Volume {
  /** Null for an anonymous volume. */
  readonly name: string | null;
  readonly target: string;
  /** The name of a volume that was created beforehand, so that only the engine can describe it. */
  readonly external?: string;
}

/** One entry of `volumes` in a compose file, or the value of `--volume` or `--mount`. */
export interface Mount {
  readonly type: string;
  readonly source: string;
  readonly target: string;
}

export type Fields = Readonly<Record<string, unknown>>;

/** Both engines name an anonymous volume with 64 hexadecimal digits. */
const ANONYMOUS = /^[0-9a-f]{64}$/;
/** In the short syntax, any other source is the name of a volume. */
const HOST_PATH = /^[/.~]/;

export function isAnonymous(name: string): boolean {
  return ANONYMOUS.test(name);
}

/**
 * Reads the output of `compose config`, as JSON; returns null if it is not a project. `file` is the
 * compose file, because podman-compose prints paths relative to it.
 */
export function readProject(output: string, file: string): readonly Mounts[] | null {
  const project = fieldsOf(parseJson(output.slice(Math.max(0, output.search(/^\{/m)))));
  if (project.services === undefined) return null;
  const folder = file.slice(0, file.lastIndexOf("/"));
  return Object.entries(fieldsOf(project.services))
    // pentad enables no profile, so a service that belongs to one never starts.
    .filter(([, service]) => listOf(fieldsOf(service).profiles).length === 0)
    .map(([name, service]) => {
      return readService(name, fieldsOf(service), { declared: fieldsOf(project.volumes), folder });
    });
}

function readService(
  service: string,
  { image, volumes: entries, volumes_from: inherited, tmpfs }: Fields,
  { declared, folder }: { readonly declared: Fields; readonly folder: string },
): Mounts {
  const mounts = listOf(entries).map((each) =>
    typeof each === "string" ? readShort(each) : readLong(fieldsOf(each))
  );
  const volumes = mounts.filter(({ type }) => type === "volume").flatMap(({ source, target }) => {
    const { driver, driver_opts: options, external, name } = fieldsOf(declared[source]);
    if (!isLocal(driver, options)) return [];
    const volume = { name: source === "" ? null : source, target };
    if (!external) return [volume];
    return [{ ...volume, external: textOf(fieldsOf(external).name) || textOf(name) || source }];
  });
  const paths = mounts.filter(({ type, source }) => type === "bind" && !source.startsWith("~"))
    .map(({ source }) =>
      source.startsWith("/") ? source : `${folder}/${source.replace(/^\.\//, "")}`
    );
  const inMemory = listOf(tmpfs).map((each) => readTmpfs(textOf(each)));
  return {
    service,
    image: listOf(inherited).length === 0 && typeof image === "string" ? image : null,
    paths,
    volumes,
    targets: [...mounts, ...inMemory].map(({ target }) => target),
  };
}

/** Reads the arguments of `run`, which precede the image. */
export function readOptions(options: readonly string[], image: string): Mounts {
  const pairs = options.map((option, at) => {
    const [name = "", value = options[at + 1] ?? ""] = option.split(/=(.*)/s);
    return { name, value };
  });
  const mounts = pairs.flatMap(({ name, value }) => {
    if (name === "--volume" || name === "-v") return [readShort(value)];
    if (name === "--tmpfs") return [readTmpfs(value)];
    return name === "--mount" ? [readMountOption(value)] : [];
  });
  const isIndirect = pairs.some(({ name }) =>
    name === "--volumes-from" || name === "--image-volume"
  );
  return {
    service: null,
    image: isIndirect ? null : image,
    paths: mounts.filter(({ type }) => type === "bind").map(({ source }) => source),
    volumes: mounts.filter(({ type }) => type === "volume").map(({ source, target }) =>
      source === "" ? { name: null, target } : { name: source, target, external: source }
    ),
    targets: mounts.map(({ target }) => target),
  };
}

/** Reads `[SOURCE:]TARGET[:OPTIONS]`. */
export function readShort(text: string): Mount {
  const [first = "", second = ""] = text.split(":");
  if (!second.startsWith("/")) return { type: "volume", source: "", target: plain(first) };
  return { type: HOST_PATH.test(first) ? "bind" : "volume", source: first, target: plain(second) };
}

export function readLong({ type, source, target }: Fields): Mount {
  return { type: textOf(type) || "volume", source: textOf(source), target: plain(textOf(target)) };
}

export function readTmpfs(text: string): Mount {
  return { type: "tmpfs", source: "", target: plain(text.split(":")[0] ?? "") };
}

/** Reads `KEY=VALUE,…`, in which both engines accept several spellings. */
function readMountOption(text: string): Mount {
  const fields: Fields = Object.fromEntries(text.split(",").map((each) => each.split(/=(.*)/s)));
  const isElsewhere = /\bvolume-driver=(?!local\b)|\bvolume-opt=device=/.test(text);
  return readLong({
    type: isElsewhere ? "remote" : fields.type,
    source: fields.source ?? fields.src,
    target: fields.target ?? fields.destination ?? fields.dst,
  });
}

/** Returns the volumes that an image declares, from its `Config.Volumes`, and nothing covers. */
export function uncovered(output: string, { targets }: Mounts): readonly string[] {
  const declared = Object.keys(fieldsOf(parseJson(output))).map(plain);
  return declared.filter((path) => !targets.includes(path));
}

/**
 * Returns the names of the volumes in the output of `volume inspect` that the engine stores in its
 * own directory; null if the output cannot be parsed.
 */
export function localVolumesIn(output: string): readonly string[] | null {
  const volumes = parseJson(output);
  if (!Array.isArray(volumes)) return null;
  return volumes.map(fieldsOf).filter(({ Driver, Options }) => isLocal(Driver, Options))
    .map(({ Name }) => textOf(Name));
}

/** With a `device`, the driver `local` mounts something else: NFS, a tmpfs, a host directory. */
function isLocal(driver: unknown, options: unknown): boolean {
  return ["", "local"].includes(textOf(driver)) && fieldsOf(options).device === undefined;
}

export function plain(path: string): string {
  return path.replace(/(.)\/+$/, "$1");
}

export function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? value as Fields : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : value === undefined || value === null ? [] : [value];
}

export function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}
