/** The part of both packages' scripts that restarts the daemon after an upgrade. @module */
import { formatProblem } from "../../../mod/base/problem/problem.ts";

const NOT_RESTARTED = formatProblem({
  code: "install.not-restarted",
  why: "HA could not be disarmed, so the daemon keeps running the old version",
}).split("\n");

/**
 * Returns shell code that runs the command `restart`, unless HA must be disarmed for that and cannot
 * be. It never fails. HA is armed again in either case, because a failed attempt may take effect.
 */
export function safeRestart(restart: string, indent: string): string {
  return [
    "if /usr/bin/pentad install --before-restart; then",
    `  ${restart} || true`,
    "else",
    ...NOT_RESTARTED.map((line) => `  echo "${line}" >&2`),
    "fi",
    "/usr/bin/pentad install --after-restart || true",
  ].map((line) => `${indent}${line}`).join("\n");
}
