/** The remedies of errors about backups, with the service's name in them. Pure. @module */
import { type ProblemCode, PROBLEMS } from "../problem/problem.ts";

/** Returns the remedy of a code, with the service's name in the commands that it suggests. */
export function findRemedy(code: ProblemCode, service: string): string {
  return PROBLEMS[code].remedy.replaceAll("backup set NAME", () => `backup set ${service}`);
}

/** Like {@link findRemedy}, for a backup or a trial, which takes no password of its own. */
export function findTaskRemedy(code: ProblemCode, service: string): string {
  if (code !== "backup.wrong-password") return findRemedy(code, service);
  return `run pentad backup set ${service} --password-file FILE`;
}
