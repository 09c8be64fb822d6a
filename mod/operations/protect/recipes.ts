/** The table of recipes. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { RESTORED_SERVER_RECIPE } from "../recovery/recipe.ts";
import { COMPOSE_RECIPE } from "./compose/recipe.ts";
import { NFS_RECIPE } from "./nfs/nfs.ts";
import type { Plan, ProtectRequest } from "./plan.ts";
import { cannotProtect, type Recipe } from "./recipe.ts";
import { DATABASE_RECIPES } from "./databases/recipe.ts";
import { CREATED_SERVER_RECIPE } from "./server/create/recipe.ts";
import { SERVER_RECIPE } from "./server/recipe.ts";
import { UNIT_RECIPE } from "./units/unit.ts";

/** The first one that recognizes a service is used. Whatever none of them knows is a unit. */
const RECIPES: readonly Recipe<unknown>[] = [
  SERVER_RECIPE,
  CREATED_SERVER_RECIPE,
  RESTORED_SERVER_RECIPE,
  COMPOSE_RECIPE,
  NFS_RECIPE,
  ...DATABASE_RECIPES,
  UNIT_RECIPE,
];

export function recipeFor(
  service: string,
  { with: more = [], disk, create }: Pick<ProtectRequest, "with" | "disk" | "create"> = {},
): Recipe<unknown> {
  if (create) return CREATED_SERVER_RECIPE;
  const found = RECIPES.find((each) => each.recognizes(service)) ?? UNIT_RECIPE;
  if (more.length > 0 && [service, ...more].some(NFS_RECIPE.recognizes)) {
    throw cannotProtect(
      "an NFS server is protected alone; add other units to its group afterwards",
    );
  }
  return more.length > 0 || (disk && DATABASE_RECIPES.includes(found)) ? UNIT_RECIPE : found;
}

export function recipeOf({ recipe }: Plan): Recipe<unknown> {
  const found = RECIPES.find(({ name }) => name === recipe);
  if (found !== undefined) return found;
  throw new ProblemError("operation.old-daemon", `it does not know the recipe "${recipe}"`);
}
