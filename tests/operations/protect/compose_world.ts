/** A host with a compose project, as far as the recipe can tell. `tests/host/compose` has real ones. */
import { RESULT_PREFIX } from "../../../mod/base/shell/data_verbs.ts";
import type { Asking } from "../../../mod/operations/calls.ts";
import type { Cluster } from "../../../mod/operations/operation.ts";
import type { Details } from "../../../mod/operations/protect/compose/details.ts";
import { COMPOSE_RECIPE } from "../../../mod/operations/protect/compose/recipe.ts";
import type { HostCommand } from "../../../mod/operations/protect/host_calls.ts";
import type { Plan } from "../../../mod/operations/protect/plan.ts";

export const FILE = "/srv/shop/compose.yaml";
export const DIGEST = `sha256:${"d".repeat(64)}`;

export interface ComposeWorld {
  /** What `compose version` prints. */
  version: string;
  /** The service `db`, and the rest of what `compose config` prints. */
  db: Record<string, unknown>;
  more: Record<string, unknown>;
  /** Replaces fields of what `container inspect` prints about `db`. */
  container: Record<string, unknown>;
  imageId: string;
  declared: readonly string[];
  volumes: Record<string, { Driver?: string; Options?: object; stranger?: string }>;
  /** The real path, the type and the file system of whatever is not a local directory. */
  paths: Record<string, readonly [string, string, string?]>;
}

export function composeWorld(changes: Partial<ComposeWorld> = {}): ComposeWorld {
  return {
    version: "Docker Compose version v2.29.0",
    db: {},
    more: {},
    container: {},
    imageId: "1".repeat(64),
    declared: [],
    volumes: {},
    paths: {},
    ...changes,
  };
}

const LABELS = {
  "com.docker.compose.project": "shop",
  "com.docker.compose.project.working_dir": "/srv/shop",
  "com.docker.compose.project.config_files": FILE,
  "com.docker.compose.service": "db",
};

export function outputOf(world: ComposeWorld, command: HostCommand): string {
  if ("verb" in command) return `${RESULT_PREFIX}[]`;
  const { script, args } = command;
  const words = (all: readonly unknown[]) => all.map((each) => `${each}\0`).join("");
  if (script.includes('{{json .Config.Labels}}" $all')) return `docker ${JSON.stringify(LABELS)}\n`;
  if (script.includes("realpath -m")) return words(args.flatMap((path) => pathOf(world, path)));
  if (script.includes("COMPOSE_PROFILES")) {
    const services = {
      db: { image: "postgres:17", ...world.db },
      ...world.more.services as object,
    };
    return words([world.version, "/root", JSON.stringify({ ...world.more, services })]);
  }
  if (script.endsWith("container inspect $all")) {
    const usual = { Name: "/shop-db-1", Image: world.imageId, State: { Running: true } };
    return JSON.stringify([{ ...usual, Config: { Labels: LABELS }, ...world.container }]);
  }
  if (script.includes("for image;")) {
    const Volumes = Object.fromEntries(world.declared.map((path) => [path, {}]));
    const image = { Id: world.imageId, RepoDigests: [`postgres@${DIGEST}`], Config: { Volumes } };
    return words(args.slice(2).map((name) => name === "absent" ? "[]" : JSON.stringify([image])));
  }
  if (!script.includes("volume ls")) return "";
  return words(
    Object.entries(world.volumes).flatMap(([Name, { stranger = "", ...more }]) => [
      JSON.stringify([{ Name, Driver: "local", ...more }]),
      stranger,
    ]),
  );
}

function pathOf({ paths }: ComposeWorld, path: string): readonly string[] {
  const usual = path === FILE ? "file" : path.includes(".override.") ? "missing" : "directory";
  const [real = path, type = usual, fileSystem = "ext2/ext3"] = paths[path] ?? [];
  return [real, type, fileSystem];
}

export function answered<Result>(world: ComposeWorld, asking: Asking<Result>): Result {
  for (let next = asking.next();;) {
    if (next.done) return next.value;
    next = asking.next({
      code: 0,
      out: outputOf(world, next.value?.args[0] as HostCommand),
      err: "",
    });
  }
}

/** The plan of `pentad protect` for the project. Throws if it is refused. */
export function planIn(world: ComposeWorld, data: readonly string[] = []): Plan<Details> {
  const request = { service: FILE, data, config: [] };
  const service = answered(world, COMPOSE_RECIPE.inspect(request, { now: 0 } as Cluster));
  const plan = { recipe: "compose", request, service, address: null, hosts: {}, disk: null };
  return { ...plan, source: "nodeA", standby: "nodeB" } as Plan<Details>;
}
