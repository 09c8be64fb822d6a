/** Whether a running project is alone with its data, and would start again. Pure. @module */
import { listOf } from "../../../ha/agents/container/mounts.ts";
import { ask, type Asking } from "../../calls.ts";
import type { Lack } from "../host_calls.ts";
import { judgeUsers, listUsers } from "../other_users.ts";
import type { Plan } from "../plan.ts";
import type { Direction, Preflight } from "../preflight.ts";
import { errorOf, lookForLines } from "../task.ts";
import type { Details } from "./details.ts";
import { type Location, projectWords } from "./location.ts";
import { externals, type Layout } from "./plan.ts";
import { addressOfPort } from "./refusals.ts";
import { CHECK_ROOM, MISSING } from "./scripts.ts";
import { lookAtContainers, lookAtProject, lookAtVolumes } from "./survey.ts";

type Subject = Pick<Plan<Details>, "service" | "address">;

export function* preflightProject(subject: Subject, direction: Direction): Asking<Preflight> {
  const { directories, details: { location, layout } } = subject.service;
  const containers = yield* lookAtContainers(location);
  const mounts = containers.flatMap((each) => each.mounts);
  const scope = {
    containers: containers.map(({ pid }) => pid),
    mounts: mounts.flatMap(({ mountpoint }) => mountpoint ?? []),
  };
  const names = layout.volumes.flatMap(({ name, source }) =>
    direction === "protect" ? source ?? [] : name
  );
  const volumes = (yield* lookAtVolumes(location, names)).filter(({ name }) =>
    names.includes(name)
  );
  const folders = volumes.flatMap(({ mountpoint }) => mountpoint || []);
  // Whatever manages containers mounts the directory of all volumes, without working on their data.
  const users = (yield* listUsers([...directories.map(({ path }) => path), ...folders], scope))
    .filter(({ path, usage }) => usage !== "mounts-parent" || !folders.includes(path));
  const { lacks, notes } = judgeUsers(users, direction);
  // The engine keeps a volume even for a container that has stopped.
  const shared = volumes.filter(({ stranger }) => stranger !== "").map(({ name, stranger }) => ({
    what: `volume "${name}" is also used by container "${stranger}"`,
    remedy: "remove that container",
  }));
  const more = direction === "protect"
    ? yield* checkRoom(location, folders)
    : yield* checkFiles(subject);
  return { lacks: [...shared, ...lacks, ...more], notes };
}

/** The originals need room if the engine's volumes have a file system of their own. */
function* checkRoom(location: Location, folders: readonly string[]): Asking<readonly Lack[]> {
  if (folders.length === 0) return [];
  const result = yield* ask("lookAtHost", {
    script: CHECK_ROOM,
    args: [...projectWords(location), ...folders],
  });
  return result.code === 0
    ? []
    : [{ what: "the original volumes cannot be kept", remedy: errorOf(result) }];
}

/** The user's own files run the project after `unprotect`, and may have been edited. */
function* checkFiles({ service: { details }, address }: Subject): Asking<readonly Lack[]> {
  const project = yield* lookAtProject(details.location, details.chosen);
  const host = address?.split("/")[0];
  const bound = project.services.filter(({ fields }) =>
    listOf(fields.ports).some((port) => addressOfPort(port) === host)
  );
  return [
    ...bound.map(({ name }) => ({
      what: `service "${name}" publishes a port on ${host}, which goes away`,
      remedy: "leave the address out",
    })),
    ...yield* checkExternals(details.location, externals([], project)),
  ];
}

export function* checkExternals(
  location: Location,
  external: Layout["external"],
): Asking<readonly Lack[]> {
  if (external.length === 0) return [];
  const pairs = external.flatMap(({ type, name }) => [type, name]);
  return (yield* lookForLines(MISSING, ...projectWords(location), ...pairs))
    .map((each) => ({ what: `the ${each} does not exist`, remedy: "create it" }));
}
