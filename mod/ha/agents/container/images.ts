/**
 * Fetches container images before they are needed, because a takeover must not wait for a
 * registry, and checks that a container's directories exist.
 *
 * @module
 */
import { type ResourceId, resourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult } from "../../../host/ports.ts";
import { type Done, DOUBTFUL, type StartSpec, UNABLE } from "../agent_driver.ts";
import type { Failure } from "../ocf/ocf.ts";
import {
  type ContainerAction,
  isStored,
  pinnedName,
  repositoryOf,
  type StoredProject,
} from "./container.ts";
import type { Engine, EngineCall } from "./engine.ts";
import { engineFailure } from "./engine.ts";
import { readProject } from "./mounts.ts";
import { storeCall } from "./store.ts";

const LOOK_MS: Millis = 20_000;
/** Time limit for reading a compose file, which may take several runs of the compose program. */
export const CONFIG_MS: Millis = 60_000;
/**
 * Time limit for fetching an image. Large images take a long time over slow links; if the limit is
 * reached, the engine keeps what it has already downloaded.
 */
const FETCH_MS: Millis = 3_600_000;
/** A failed image download is retried only after this many checks of the resource. */
const LOOKS_BETWEEN = 6;
/**
 * Matches the names of images that podman has built or imported itself, which are not in any
 * registry.
 */
const LOCAL = /^localhost\//;

/**
 * The download of one resource's images; `key` is the image name or the compose file's checksum.
 */
interface Fetch {
  readonly key: string;
  state: "fetching" | "here" | { readonly why: string; looks: number };
}

export class Images {
  readonly #engine: Engine;
  readonly #fetches = new Map<ResourceId, Fetch>();
  /** The host paths of each compose project, with the checksum of the file that they come from. */
  readonly #paths = new Map<
    ResourceId,
    { readonly key: string; readonly paths: readonly string[] }
  >();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /**
   * Looks up an image's ID in the container engine; null if the image is not on this node, and a
   * failure if the engine has not answered.
   */
  find(id: ResourceId, image: string, done: (found: string | Failure | null) => void): void {
    // An image that was never in a registry has no registry digest, so its ID is used as the
    // digest.
    const words = ["image", pinnedName(image), digestOf(image)];
    this.#engine.run({ id, words, timeoutMs: LOOK_MS, role: "look" }, (result) => {
      if (result.status === null) return done(engineFailure("the search for its image", result));
      done(result.status === 0 ? result.output.trim().split("\n").at(-1) ?? null : null);
    });
  }

  /**
   * Reports which image or path the resource would need to start on this node, or null if nothing
   * is missing. Also starts downloading any missing image. A check without an answer is only a
   * doubt, because a busy node must still be able to take over.
   */
  lacking(spec: StartSpec<ContainerAction>, done: (why: string | null) => void): void {
    const { id, action: { name, runs } } = spec;
    if (isStored(runs)) return this.#lackingForStore(spec, runs, done);
    if (!("compose" in runs)) {
      return this.find(id, runs.image, (found) => {
        if (found === null) return done(this.#fetchImage(id, runs.image));
        if (typeof found !== "string") return done(`${DOUBTFUL}${found.why}`);
        this.#fetches.delete(id);
        this.#missingPath(id, runs.paths, done);
      });
    }
    const words = ["sum", runs.compose];
    this.#engine.run({ id, words, timeoutMs: LOOK_MS, role: "look" }, ({ status, output }) => {
      if (status !== 0) return this.#missingPath(id, [runs.compose], done);
      const why = this.#fetch(id, { key: output, words: ["fetch", name, runs.compose] });
      if (why !== null) return done(why);
      const known = this.#paths.get(id);
      if (known?.key === output) return this.#missingPath(id, known.paths, done);
      this.#readPaths(spec, runs.compose, (paths) => {
        if (paths !== null) this.#paths.set(id, { key: output, paths });
        this.#missingPath(id, paths ?? [], done);
      });
    });
  }

  /** The store has every image, so a download only saves time, and its failure is no obstacle. */
  #lackingForStore(
    { id, action: { name } }: StartSpec<ContainerAction>,
    runs: StoredProject,
    done: (why: string | null) => void,
  ): void {
    const call = { ...storeCall("check", { name, runs }), id, timeoutMs: LOOK_MS };
    this.#engine.run({ ...call, role: "look" }, (result) => {
      if (result.status !== 0) {
        const verdict = result.status === null ? DOUBTFUL : UNABLE;
        return done(`${verdict}${engineFailure("compose", result).why}`);
      }
      const pull = storeCall("pull", { name, runs }, runs.images.map(pinnedName));
      if (runs.images.length > 0) this.#fetch(id, { ...pull, key: runs.images.join(" ") });
      this.#missingPath(id, runs.hostFiles, done);
    });
  }

  /** Fails if a compose project mounts a missing directory, which the engine would create empty. */
  checkProject(spec: StartSpec<ContainerAction>, file: string, done: Done): void {
    this.#readPaths(spec, file, (paths, result) => {
      // If the file is invalid, the compose program says so at the start, and in better words.
      if (result.status === null) return done(engineFailure("compose config", result));
      const words = ["free", (paths ?? []).join("\n"), ""];
      this.#engine.run({ id: spec.id, words, timeoutMs: LOOK_MS, role: "look" }, (found) => {
        done(found.status === 0 ? null : engineFailure("paths", found));
      });
    });
  }

  /** Reads which host paths a compose project mounts; null if its file cannot be read. */
  #readPaths(
    { id, action, timeoutMs }: StartSpec<ContainerAction>,
    file: string,
    done: (paths: readonly string[] | null, result: OperationResult) => void,
  ): void {
    const words = ["config", action.name, file];
    this.#engine.run({ id, words, timeoutMs: timeoutMs ?? CONFIG_MS, role: "look" }, (result) => {
      const services = result.status === 0 ? readProject(result.output, file) : null;
      done(services?.flatMap(({ paths }) => paths) ?? null, result);
    });
  }

  #fetchImage(id: ResourceId, image: string): string | null {
    if (isLocal(image)) {
      return `${UNABLE}its image is not in any registry; copy it here with podman save and ` +
        `podman load`;
    }
    return this.#fetch(id, { key: image, words: ["pull", pinnedName(image)] });
  }

  #missingPath(
    id: ResourceId,
    paths: readonly string[],
    done: (why: string | null) => void,
  ): void {
    const words = ["free", paths.join("\n"), ""];
    this.#engine.run({ id, words, timeoutMs: LOOK_MS, role: "look" }, (result) => {
      done(result.status === 0 ? null : `${DOUBTFUL}${engineFailure("paths", result).why}`);
    });
  }

  #fetch(
    id: ResourceId,
    { key, ...what }: { readonly key: string } & Pick<EngineCall, "words" | "script">,
  ): string | null {
    const known = this.#fetches.get(id);
    if (known?.key === key) {
      const { state } = known;
      if (state === "here") return null;
      if (state === "fetching") return `${UNABLE}its image is being fetched`;
      if (++state.looks < LOOKS_BETWEEN) return `${UNABLE}${state.why}`;
    }
    const next: Fetch = { key, state: "fetching" };
    this.#fetches.set(id, next);
    // Run the image download under a made-up resource ID. Under the container's own ID, the
    // container's next check would cancel the download.
    const own = resourceId(`image:${id.slice(id.indexOf(":") + 1)}`);
    const call = { ...what, id: own, timeoutMs: FETCH_MS, role: "look", output: "all" } as const;
    this.#engine.run(call, (result) => {
      next.state = result.status === 0
        ? "here"
        : { why: engineFailure("its image cannot be fetched", result).why, looks: 0 };
    });
    return `${UNABLE}its image is being fetched`;
  }
}

/**
 * Returns the digests that an image may have in its registry, from the engine's `RepoDigests`.
 * podman also lists digests from other registries there, which are left out.
 */
export function digestsIn(known: readonly string[], image: string): readonly string[] {
  const wanted = `/${repositoryOf(image)}`;
  return known.flatMap((each) => {
    const [name = "", digest = ""] = each.split("@");
    return `/${name}`.endsWith(wanted) || wanted.endsWith(`/${name}`) ? [digest] : [];
  });
}

/** True for a `localhost/` image, which is in no registry and so cannot be pulled. */
export function isLocal(image: string): boolean {
  return LOCAL.test(image);
}

function digestOf(image: string): string {
  return image.slice(image.indexOf("@") + 1);
}
