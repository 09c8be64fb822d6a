/** What is recorded about a protected compose project, and how that is found out. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import type { Asking } from "../../calls.ts";
import { findRealPaths } from "../directories.ts";
import { cannotProtect } from "../recipe.ts";
import { type Checksums, planType } from "../plan.ts";
import type { Facts } from "./facts.ts";
import type { Location } from "./location.ts";
import { type Layout, planProject, type ProjectPlan, type Wishes } from "./plan.ts";
import { hasProfile, type Program, type Project } from "./project.ts";
import { type Known, lookAtContainers, lookAtFacts, lookAtProject } from "./survey.ts";

export interface Details {
  readonly location: Location;
  readonly program: Program;
  readonly layout: Layout;
  readonly services: readonly string[];
  /** The services that run although they have a profile. */
  readonly chosen: readonly string[];
  /** The name of the directory, beside the engine's volumes, in which the originals are kept. */
  readonly originals: string;
  readonly files: Checksums;
  /** The file system of each path that is on a file server. */
  readonly remote: Readonly<Record<string, string>>;
}

export const COMPOSE_PLAN = planType<Details>("compose");

export interface Survey {
  readonly project: Project;
  readonly facts: Facts;
  readonly plan: ProjectPlan;
}

const REFUSALS_MAX = 8;

/** Plans the project as it runs now. Throws if it cannot move. */
export function* surveyProject(location: Location, wishes: Wishes): Asking<Survey> {
  const containers = yield* lookAtContainers(location);
  const running = containers.filter(({ isRunning }) => isRunning).map(({ service }) => service);
  const project = yield* lookAtProject(location, running);
  return yield* planOn(location, project, { containers, wishes });
}

export function* planOn(
  location: Location,
  project: Project,
  { wishes, ...known }: Omit<Known, "paths"> & { readonly wishes: Wishes },
): Asking<Survey> {
  const facts = yield* lookAtFacts(location, project, { ...known, paths: wishes.data });
  const plan = planProject(project, facts, wishes);
  if (plan.refusals.length > 0) throw cannotProtect(firstOf(plan.refusals, REFUSALS_MAX, "; "));
  // A container may be able to replace the source of a mount by a link.
  const linked = [...facts.paths].filter(([path, { real }]) =>
    path !== real && plan.layout.directories.includes(real) && !wishes.data.includes(real)
  );
  yield* findRealPaths(linked.map(([path]) => path));
  return { project, facts, plan };
}

export function detailsOf(
  { project: { program, services }, plan: { layout } }: Survey,
): Pick<Details, "program" | "layout" | "services" | "chosen"> {
  return {
    program,
    layout,
    services: services.map(({ name }) => name),
    chosen: services.filter(hasProfile).map(({ name }) => name),
  };
}

/** Says which of a protected project's directories is not among those that move; null if all are. */
export function findOutside({ project, plan }: Survey, moving: readonly string[]): string | null {
  const outside = plan.layout.directories.find((path) =>
    !moving.some((each) => isWithin(path, each))
  );
  if (outside === undefined) return null;
  return `${outside} is not on the project's disk, so its data would stay behind; use a volume or a ` +
    `directory in ${project.folder}`;
}
