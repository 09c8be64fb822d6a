/**
 * Checks a new container on the node that is asked to add it, and resolves the digest of its image,
 * so that mistakes are caught before anything is written.
 *
 * @module
 */
import type { NewContainer, Prepared } from "../operations/files/new_container.ts";
import { type ResourceId, resourceId } from "../base/id.ts";
import { provisionalImage } from "../base/text/image_name.ts";
import type { Millis } from "../base/time.ts";
import type { OperationResult, ProcessPort } from "../host/ports.ts";
import {
  type ContainerAction,
  isStored,
  pinnedName,
  readContainer,
  RESTARTS,
} from "../ha/agents/container/container.ts";
import {
  Engine,
  engineFailure,
  filterOf,
  readContainers,
  restartFault,
} from "../ha/agents/container/engine.ts";
import { CONFIG_MS, digestsIn, isLocal } from "../ha/agents/container/images.ts";
import {
  localVolumesIn,
  type Mounts,
  readOptions,
  readProject,
  uncovered,
} from "../ha/agents/container/mounts.ts";

const OR_PROTECT = "or use pentad protect, which takes the file as it is";
const LOOK_MS: Millis = 20_000;
/** Time limit for fetching an image; shorter than the API's timeout for an unanswered request. */
const FETCH_MS: Millis = 1_500_000;

/** Checks a new container on this node. Its image is fetched, which can take minutes. */
export async function prepareContainer(
  processes: ProcessPort,
  { name, properties, isChange }: NewContainer,
): Promise<Prepared> {
  const { image } = properties;
  const given = new Map(Object.entries(properties));
  if (image !== undefined) given.set("image", provisionalImage(image));
  const action = readContainer(name, given);
  if (typeof action === "string") return { fault: action };
  // Its store is on a disk that another node may have mounted.
  if (isStored(action.runs)) return { image: null };
  const look = new Look(processes, name);
  if (!isChange) {
    const why = await placeFault(look, action);
    if (why !== null) return { why };
  }
  const { runs } = action;
  if ("compose" in runs) return { image: null };
  const prepared = await pinned(look, image ?? "");
  if (isChange || !("image" in prepared)) return prepared;
  const why = await volumeFault(look, readOptions(runs.options, await idOf(look, prepared.image)));
  return why === null ? prepared : { why };
}

/** Returns the ID of a pinned image that this node has. */
async function idOf(look: Look, image: string | null): Promise<string> {
  const [, digest = ""] = image?.split("@") ?? [];
  const { output } = await look.run(["image", pinnedName(image ?? ""), digest]);
  return output.trim().split("\n").at(-1) ?? "";
}

/** Runs the container engine for a container that is not defined yet. */
class Look {
  readonly #engine: Engine;
  readonly #id: ResourceId;

  constructor(processes: ProcessPort, name: string) {
    this.#engine = new Engine(processes);
    // Run the container engine's commands under an id that differs from the resource's. Otherwise
    // they would be killed as leftover processes when one of the resource's health checks finishes.
    this.#id = resourceId(`new:${name}`);
  }

  run(words: readonly string[], timeoutMs = LOOK_MS, output?: "all"): Promise<OperationResult> {
    const call = {
      id: this.#id,
      words,
      timeoutMs,
      role: "look",
      ...(output && { output }),
    } as const;
    return new Promise((resolve) => this.#engine.run(call, resolve));
  }
}

/**
 * Returns why the container cannot run on this node, or null if it can. Does not check its image.
 */
async function placeFault(look: Look, action: ContainerAction): Promise<string | null> {
  const { runs } = action;
  const containers = readContainers(await look.run(["list", filterOf(action)]));
  if ("why" in containers) return containers.why;
  const policy = restartFault(containers);
  if (policy !== null) return "compose" in runs ? `${policy}; ${OR_PROTECT}` : policy;
  if ("compose" in runs) {
    return await composeFault(look, runs.compose) ??
      await projectFault(look, action.name, runs.compose);
  }
  const runsAlready = containers.some(({ running }) => running);
  const ports = runsAlready ? "" : runs.ports.join(" ");
  const result = await look.run(["free", runs.paths.join("\n"), ports]);
  return result.status === 0 ? null : engineFailure("the container cannot run here", result).why;
}

async function composeFault(look: Look, file: string): Promise<string | null> {
  const result = await look.run(["text", file]);
  if (result.status !== 0) return engineFailure(`"${file}" cannot be read`, result).why;
  const [, policy] =
    /^\s*restart:\s*["']?(always|unless-stopped|on-failure)/m.exec(result.output) ??
      [];
  return policy === undefined
    ? null
    : `"${file}" sets the restart policy "${policy}", so ${RESTARTS}; remove it, because pentad ` +
      `itself restarts the containers, ${OR_PROTECT}`;
}

/** Returns why the data of a compose project would not follow it to another node. */
async function projectFault(look: Look, name: string, file: string): Promise<string | null> {
  const result = await look.run(["config", name, file], CONFIG_MS);
  const services = result.status === 0 ? readProject(result.output, file) : null;
  if (services === null) {
    return engineFailure(`the volumes in "${file}" cannot be read`, result).why;
  }
  const found = await look.run(["free", services.flatMap(({ paths }) => paths).join("\n"), ""]);
  if (found.status !== 0) {
    return `${engineFailure("paths", found).why}, and the engine would create it empty on each ` +
      "node; create it on a replicated or shared disk";
  }
  for (const mounts of services) {
    // deno-lint-ignore no-await-in-loop -- a node runs one engine command for a resource at a time
    const why = await volumeFault(look, mounts);
    if (why !== null) return `service "${mounts.service}": ${why}`;
  }
  return null;
}

/** Returns why a container would keep data in a volume that exists on only one node. */
async function volumeFault(look: Look, mounts: Mounts): Promise<string | null> {
  for (const { name, target, external } of mounts.volumes) {
    // deno-lint-ignore no-await-in-loop -- the first volume is almost always refused
    if (external !== undefined && await isStoredElsewhere(look, external)) continue;
    const volume = name === null ? `the volume at ${target}` : `volume "${name}"`;
    return `${volume} would exist on only one node; ${remedyFor(mounts, target)}`;
  }
  const [target] = uncovered(await declaredBy(look, mounts.image), mounts);
  if (target === undefined) return null;
  return `its image declares a volume at ${target}, which would exist on only one node; ` +
    remedyFor(mounts, target);
}

function remedyFor({ service }: Mounts, target: string): string {
  const [kept, disposable] = service === null
    ? [`--volume /PATH/ON/THE/HOST:${target}`, `--options "--tmpfs ${target}"`]
    : [`volumes: ["/PATH/ON/THE/HOST:${target}"]`, `tmpfs: ["${target}"]`];
  return `mount a directory of a replicated or shared disk there (${kept}), or a tmpfs if the ` +
    `data is disposable (${disposable})`;
}

async function isStoredElsewhere(look: Look, volume: string): Promise<boolean> {
  const { status, output } = await look.run(["volumes", volume]);
  return status === 0 && localVolumesIn(output)?.length === 0;
}

/**
 * Returns an image's `Config.Volumes`, and fetches the image for that if necessary. Empty for an
 * image that the compose program has yet to build; `pentad status` reports its volumes once it runs.
 */
async function declaredBy(look: Look, image: string | null): Promise<string> {
  if (image === null) return "";
  const { status, output } = await look.run(["declared", image]);
  if (status === 0 || isLocal(image)) return output;
  await look.run(["pull", image], FETCH_MS);
  return (await look.run(["declared", image])).output;
}

/** Fetches an image with this digest, unless this node already has it. */
async function checkedImage(look: Look, image: string, digest: string): Promise<Prepared> {
  const name = pinnedName(image);
  if ((await look.run(["image", name, digest])).status === 0) return { image };
  if (isLocal(image)) return { why: `the image "${image}" is unavailable: it is not on this node` };
  const pull = await look.run(["pull", name], FETCH_MS, "all");
  if (pull.status === 0) return { image };
  return { why: `the image "${image}" is unavailable: ${engineFailure("pull", pull).why}` };
}

/**
 * Pins an image name to its digest. As with `docker service create`, the registry is queried first.
 */
async function pinned(look: Look, image: string): Promise<Prepared> {
  const [name = "", given] = image.split("@");
  if (given !== undefined) return await checkedImage(look, image, given);
  const pull = isLocal(name) ? null : await look.run(["pull", name], FETCH_MS, "all");
  const { status, output } = await look.run(["names", name]);
  if (status !== 0) {
    const why = pull === null ? "it is not on this node" : engineFailure("pull", pull).why;
    return { why: `the image "${name}" is unavailable: ${why}` };
  }
  const [digests = "[]", id = ""] = output.trim().split(" ");
  const known = (JSON.parse(digests) as readonly string[] | null) ?? [];
  for (const digest of pull?.status === 0 ? digestsIn(known, name) : []) {
    const exact = `${name}@${digest}`;
    // deno-lint-ignore no-await-in-loop -- the first digest is almost always the right one
    const isKnown = (await look.run(["pull", pinnedName(exact)], FETCH_MS)).status === 0;
    if (isKnown) return { image: exact };
  }
  // An image that is not in any registry can be identified on another node only by its id.
  return { image: `${name}@sha256:${id.replace(/^sha256:/, "")}` };
}
