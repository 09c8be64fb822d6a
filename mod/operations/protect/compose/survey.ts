/** Asks a host all that the plan of a compose project depends on, and changes nothing. @module */
import { fieldsOf, textOf } from "../../../ha/agents/container/mounts.ts";
import type { Asking } from "../../calls.ts";
import { cannotProtect } from "../recipe.ts";
import { look } from "../task.ts";
import {
  type ContainerFact,
  type Facts,
  type ImageFact,
  readContainerFacts,
  readImageFact,
  readVolumeFact,
  type VolumeFact,
} from "./facts.ts";
import { composeWords, IN_PROJECT, type Location, lookAtPaths, projectWords } from "./location.ts";
import { declarationOf, isBound, volumeName } from "./mounts.ts";
import { devicesOf, type PinnedImage } from "./plan.ts";
import {
  hasProfile,
  type Program,
  type Project,
  readComposeProject,
  withPrefixedVolumes,
  withServices,
} from "./project.ts";

/** Up to 1.0.3, which Debian 12 has, it puts the project's name even before an external volume. */
const PREFIXES_ALL = /podman-composer? version +(0\.|1\.0\.[0-3]\b)/;

/** On the standard error, podman names podman-compose(1) whichever program it runs. */
const CONFIG = `${IN_PROJECT}
[ -z "$1" ] || export COMPOSE_PROFILES="$1"
cd "$2"; shift 2
version=$(compose version 2>/dev/null) || { echo "no compose program is installed" >&2; exit 1; }
text=$(project "$@") || { printf '%s\\n' "$text" >&2; exit 1; }
printf '%s\\000' "$version" "$HOME" "$text"`;

const CONTAINERS = `${IN_PROJECT}
all=$(members)
[ -z "$all" ] || "$engine" container inspect $all`;

const IMAGES = `${IN_PROJECT}
for image; do "$engine" image inspect "$image" 2>/dev/null || :; printf '\\000'; done`;

const VOLUMES = `${IN_PROJECT}
own=$(members)
made=$("$engine" volume ls --quiet --filter "label=com.docker.compose.project=$name")
for each in $(printf '%s\\n' $made "$@" | sort -u); do
  "$engine" volume inspect "$each" 2>/dev/null || :
  printf '\\000'
  "$engine" ps --all --filter "volume=$each" --format '{{.ID}} {{.Names}}' | while read -r id names; do
    case $own in *"$id"*) ;; *) printf '%s' "$names"; break ;; esac
  done
  printf '\\000'
done`;

export function* lookAtContainers(location: Location): Asking<readonly ContainerFact[]> {
  return readContainerFacts(yield* look(CONTAINERS, ...projectWords(location)));
}

/** Returns the project with the services that `compose up` starts, and those in `chosen`. */
export function* lookAtProject(location: Location, chosen: readonly string[]): Asking<Project> {
  const plain = yield* config(location, "");
  // Only Docker Compose 2 leaves out the services whose profiles are not enabled.
  const enabled = plain.services.filter((each) => plain.program === "compose" || !hasProfile(each))
    .map(({ name }) => name);
  const isComplete = chosen.every((each) => plain.services.some(({ name }) => name === each));
  return withServices(isComplete ? plain : yield* config(location, "*"), [...enabled, ...chosen]);
}

function* config(location: Location, profiles: string): Asking<Project> {
  const words = [...projectWords(location), profiles, ...composeWords(location)];
  const [version = "", home = "", output = ""] = (yield* look(CONFIG, ...words)).split("\0");
  const { name, folder } = location;
  const project = readComposeProject(output, { name, folder, home, program: programOf(version) });
  if (project !== null) return PREFIXES_ALL.test(version) ? withPrefixedVolumes(project) : project;
  throw cannotProtect(`compose config prints no services for ${location.files.join(" and ")}`);
}

export function programOf(version: string): Program {
  if (version.includes("podman-compose")) return "podman-compose";
  return /docker-compose version 1\./.test(version) ? "docker-compose-1" : "compose";
}

/** What is known before the host is asked for the facts. */
export interface Known {
  readonly containers: readonly ContainerFact[];
  /** More paths to look at. */
  readonly paths: readonly string[];
  /** Images that stay if the engine has none by their name. */
  readonly pinned?: readonly PinnedImage[];
}

export function* lookAtFacts(location: Location, project: Project, known: Known): Asking<Facts> {
  const { containers } = known;
  const mounts = project.services.flatMap(({ volumes, others }) => [...volumes, ...others]);
  const sources = containers.flatMap((each) => each.mounts.map(({ source }) => source));
  const keys = mounts.filter(({ type, source }) => type === "volume" && source !== "")
    .map(({ source }) => source);
  const volumes = yield* lookAtVolumes(location, [
    ...keys.map((key) => volumeName(key, project)),
    ...sources.filter((source) => !source.startsWith("/")),
  ]);
  const options = [
    ...volumes.map(({ options }) => options),
    ...keys.map((key) => fieldsOf(declarationOf(key, project).driver_opts)),
  ];
  const paths = yield* lookAtPaths([
    project.folder,
    ...known.paths,
    ...[...mounts.map(({ source }) => source), ...sources].filter((each) => each.startsWith("/")),
    ...options.filter(isBound).map(({ device }) => textOf(device)),
    ...project.services.flatMap(devicesOf),
  ]);
  return { containers, volumes, paths, images: yield* lookAtImages(location, project, known) };
}

export function* lookAtVolumes(
  location: Location,
  names: readonly string[],
): Asking<readonly VolumeFact[]> {
  const words = (yield* look(VOLUMES, ...projectWords(location), ...names)).split("\0");
  return words.flatMap((word, at) =>
    at % 2 === 0 ? readVolumeFact(word, words[at + 1] ?? "") ?? [] : []
  );
}

/** A service keeps the image that it runs. Without a container, it gets what its name stands for. */
export function* lookAtImages(
  location: Location,
  { services }: Project,
  { containers, pinned = [] }: Omit<Known, "paths">,
): Asking<ReadonlyMap<string, ImageFact>> {
  const wanted = services.map(({ name, image }) =>
    containers.find(({ service }) => service === name)?.imageId ?? image
  );
  const found = yield* inspectImages(location, wanted);
  const images = new Map<string, ImageFact>();
  for (const [at, service] of services.entries()) {
    const pins = pinned.filter(({ name }) => name === service.image);
    const image = found[at] ??
      (yield* inspectImages(location, pins.flatMap(({ tag, id }) => [tag, id]))).find((each) =>
        each !== null
      );
    if (image === undefined) continue;
    // An image that was loaded from an archive has lost its digest, and may have another ID.
    const before = pinned.filter(({ id, tag }) => id === image.id || image.tags.includes(tag))
      .flatMap(({ digest }) => digest ?? []);
    images.set(service.name, { ...image, digests: [...before, ...image.digests] });
  }
  return images;
}

/** Returns null for each image that the engine does not have. */
export function* inspectImages(
  location: Location,
  names: readonly string[],
): Asking<readonly (ImageFact | null)[]> {
  if (names.length === 0) return [];
  const outputs = (yield* look(IMAGES, ...projectWords(location), ...names)).split("\0");
  return names.map((_, at) => readImageFact(outputs[at] ?? ""));
}
