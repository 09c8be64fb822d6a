/** Compares the outcomes of a build with those of a release. @module */
import type { Outcome } from "./replay.ts";

/** Sizes are measured once in a while, and are absent until then. */
const MEASURED = /\.size\.\w+$/;
/** `ha add` has these only if the manager has seen the new resource before the command answers. */
const JUDGED = /^\.(protection\.|readiness\[)/;

/** Returns what a script that was written for the release would miss. Additions do not count. */
export function compareOutcome(released: Outcome, now: Outcome): string[] {
  const changed = Object.entries(released.results)
    .filter(([name, value]) => now.results[name] !== value)
    .map(([name, value]) => `${name} ${value} → ${now.results[name] ?? "none"}`);
  const fields = splitFields(now);
  const missing = splitFields(released).filter((old) =>
    !dependsOnMoment(released.step, old) && !fields.some((each) => fits(old, each))
  );
  if (missing.length === 0) return changed;
  const what = fields.length === 0 ? "all fields" : missing.map(({ path }) => path).join(" ");
  return [...changed, `lacks ${what}`];
}

interface Field {
  readonly path: string;
  readonly type: string;
}

function dependsOnMoment(step: string, { path }: Field): boolean {
  return MEASURED.test(path) || (step.startsWith("pentad ha add ") && JUDGED.test(path));
}

function splitFields({ fields }: Outcome): Field[] {
  return [...fields.matchAll(/(\S+):(\w+)(?= |$)/g)].map(([, path = "", type = ""]) => ({
    path,
    type,
  }));
}

/** Whether a field is null or a list is empty may depend on the moment, so null fits anything. */
function fits(a: Field, b: Field): boolean {
  const covers = ({ path, type }: Field, other: Field) =>
    type === "null" && [".", "["].some((next) => `${other.path}.`.startsWith(path + next));
  return (a.path === b.path && a.type === b.type) || covers(a, b) || covers(b, a);
}
