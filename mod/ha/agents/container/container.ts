/**
 * Reads the properties of resources of kind `container`: one container, or the containers of a
 * compose file.
 *
 * @module
 */
import { splitWords } from "../../../base/text/words.ts";

/** A container, or a compose project, that runs on podman or docker. */
export interface ContainerAction {
  readonly kind: "container";
  /** Name of the container, or of the compose project. */
  readonly name: string;
  readonly runs: SingleContainer | ComposeProject | StoredProject;
  /**
   * A command that exits with 0 if the resource is healthy; if null, it is healthy while its
   * containers run and their own health checks succeed.
   */
  readonly monitor: readonly string[] | null;
}

/** A container that is started with `docker run` or `podman run`. */
export interface SingleContainer {
  /**
   * The container image, as `REPOSITORY[:TAG]@sha256:…`. Without the digest, nodes could run
   * different versions.
   */
  readonly image: string;
  /** Arguments to `run` that precede the image name. */
  readonly options: readonly string[];
  /** Files and directories on this host that the container uses. */
  readonly paths: readonly string[];
  /** Host ports that the container uses, each as `PORT/PROTOCOL`. */
  readonly ports: readonly string[];
  /** Overrides the image's default command; empty if the image's own command runs. */
  readonly command: readonly string[];
}

export interface ComposeProject {
  /** Path of the compose file, which must be the same on each node. */
  readonly compose: string;
}

/** A compose project that runs from a store, as `pentad protect` defines it; see `store.ts`. */
export interface StoredProject extends ComposeProject {
  readonly store: string;
  readonly engine: EngineName;
  /** Images that the other nodes pull in advance, each as `REPOSITORY@DIGEST`. */
  readonly images: readonly string[];
  /** What its containers mount from each host, such as a socket. */
  readonly hostFiles: readonly string[];
}

export const ENGINES = ["docker", "podman"] as const;
export type EngineName = (typeof ENGINES)[number];

export function isStored(runs: ContainerAction["runs"]): runs is StoredProject {
  return "store" in runs;
}

/** Maximum number of ports in one published port range. */
const RANGE_MAX = 100;
const LISTS = [
  "volumes",
  "publish",
  "env",
  "options",
  "command",
  "monitor",
  "images",
  "host_files",
];
const NAME = /^[A-Za-z0-9][\w.-]+$/;
const PROJECT = /^[a-z0-9][a-z0-9_-]*$/;
const REPOSITORY = /^[A-Za-z0-9][\w.:/-]*$/;
const DIGEST = /^sha256:[0-9a-f]{64}$/;
const PUBLISHED = /^(?:(?:\[[0-9a-f:.]+\]|[\d.]+):)?(\d+)(?:-(\d+))?:\d+(?:-\d+)?(?:\/(tcp|udp))?$/;

/**
 * Options of `docker run` that users must not specify, because pentad sets them itself or they
 * would prevent it from managing the container.
 */
const OWN_OPTIONS: ReadonlySet<string> = new Set([
  ...["--name", "--detach", "-d", "--rm", "--pull", "--interactive", "-i", "--tty", "-t", "-it"],
  "--cidfile",
]);

export const RESTARTS =
  "the engine would start the container at boot, on every node that ever ran it";

/**
 * Parses the resource's properties into a description of how to run it, or returns an error
 * message.
 */
export function readContainer(
  name: string,
  properties: ReadonlyMap<string, string>,
): ContainerAction | string {
  const lists = new Map<string, readonly string[]>();
  for (const key of LISTS) {
    const words = splitWords(properties.get(key) ?? "");
    if (words === null) return `a quote in "${key}" is not closed`;
    lists.set(key, words);
  }
  const list = (key: string) => lists.get(key) ?? [];
  const monitor = properties.has("monitor") ? list("monitor") : null;
  if (monitor?.length === 0) return 'the property "monitor" is empty';
  const compose = properties.get("compose");
  const runs = properties.has("store")
    ? readStored(name, properties, list)
    : compose === undefined
    ? readSingle(name, properties.get("image") ?? "", list)
    : readCompose(name, compose, properties);
  return typeof runs === "string" ? runs : { kind: "container", name, runs, monitor };
}

function readStored(
  name: string,
  properties: ReadonlyMap<string, string>,
  list: (key: string) => readonly string[],
): StoredProject | string {
  const store = properties.get("store") ?? "";
  if (properties.has("compose")) return '"compose" and "store" exclude each other';
  if (!store.startsWith("/")) return `the path of the store, "${store}", must begin with /`;
  const engine = ENGINES.find((each) => each === properties.get("engine"));
  if (engine === undefined) return 'the property "engine" must be docker or podman';
  const images = list("images");
  const fault = images.map((image) => imageFault(name, image)).find((each) => each !== null);
  if (fault !== undefined) return fault;
  const project = readCompose(name, `${store}/current/compose.json`, properties);
  if (typeof project === "string") return project;
  return { ...project, store, engine, images, hostFiles: list("host_files") };
}

function readCompose(
  name: string,
  compose: string,
  properties: ReadonlyMap<string, string>,
): ComposeProject | string {
  const other = ["image", "volumes", "publish", "env", "options", "command"]
    .find((key) => properties.has(key));
  if (other !== undefined) return `"${other}" belongs in the compose file`;
  if (!compose.startsWith("/")) {
    return `the path of the compose file, "${compose}", must begin with /`;
  }
  return PROJECT.test(name)
    ? { compose }
    : `"${name}" is not a valid compose project name: use a-z, 0-9, _ and -`;
}

function readSingle(
  name: string,
  image: string,
  list: (key: string) => readonly string[],
): SingleContainer | string {
  if (!NAME.test(name)) return `"${name}" is not a valid container name`;
  const fault = imageFault(name, image) ?? optionFault(list("options"));
  if (fault !== null) return fault;
  const volumes = list("volumes");
  const relative = volumes.find((each) => !/^\/[^:]*:\/[^:]*(:[\w,]+)?$/.test(each));
  if (relative !== undefined) {
    return `volume "${relative}" is not of the form /PATH/ON/THE/HOST:/PATH/IN/THE/CONTAINER; ` +
      `a named volume would exist on only one node`;
  }
  const ports: string[] = [];
  for (const each of list("publish")) {
    const published = readPublished(each);
    if (published === null) {
      return `"${each}" in publish is not of the form [ADDRESS:]HOST_PORT:CONTAINER_PORT`;
    }
    ports.push(...published);
  }
  const env = list("env");
  // Do not quote an invalid word in the error: it may be part of a password with a space in it.
  const bad = env.findIndex((each) => !/^[A-Za-z_][\w.-]*=/.test(each));
  if (bad >= 0) {
    return `word ${bad + 1} of env is not of the form NAME=VALUE; quote values with spaces`;
  }
  const options = [
    ...volumes.flatMap((each) => ["--volume", each]),
    ...list("publish").flatMap((each) => ["--publish", each]),
    ...env.flatMap((each) => ["--env", each]),
    ...list("options"),
  ];
  const paths = volumes.map((each) => each.slice(0, each.indexOf(":")));
  return { image, options, paths, ports, command: list("command") };
}

function imageFault(name: string, image: string): string | null {
  if (image === "") return 'the property "image" or "compose" is required';
  const [repository = "", digest, more] = image.split("@");
  if (!REPOSITORY.test(repository) || more !== undefined) {
    return `"${image}" is not a valid image name`;
  }
  if (digest === undefined) {
    return `image "${image}" has no digest, so nodes could run different versions; to look ` +
      `it up, run pentad ha set container:${name} --image ${image}`;
  }
  return DIGEST.test(digest) ? null : `"${digest}" is not a valid image digest`;
}

function optionFault(options: readonly string[]): string | null {
  for (const [at, option] of options.entries()) {
    const [name = "", value = options[at + 1] ?? ""] = option.split(/=(.*)/s);
    if (name === "--restart" && value !== "no") {
      return `with the restart policy "${value}" ${RESTARTS}; remove --restart, because pentad ` +
        "itself restarts the container";
    }
    if (OWN_OPTIONS.has(name)) return `remove ${name} from options: pentad controls that option`;
  }
  return null;
}

/** Returns the host ports in a `--publish` argument; null if it cannot be parsed. */
function readPublished(text: string): readonly string[] | null {
  const [, first = "", last = first, protocol = "tcp"] = PUBLISHED.exec(text) ?? [];
  const [from, to] = [Number(first), Number(last)];
  if (from < 1 || to < from || to > 65_535 || to - from >= RANGE_MAX) return null;
  return Array.from({ length: to - from + 1 }, (_, at) => `${from + at}/${protocol}`);
}

/**
 * Returns the image name as `REPOSITORY@DIGEST`, without the tag, which is the form that container
 * engines accept.
 */
export function pinnedName(image: string): string {
  return `${repositoryOf(image)}@${image.split("@")[1] ?? ""}`;
}

/** Returns an image name without its tag and digest. */
export function repositoryOf(image: string): string {
  return (image.split("@")[0] ?? "").replace(/:[^:/]*$/, "");
}
