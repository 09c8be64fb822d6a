/**
 * Runs `pentad check` on another host over SSH, and compares that host's clock with this host's.
 *
 * @module
 */
import { EXIT } from "../../base/problem/exit.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { CLOCK_DIFFERENCE_MS_MAX } from "../../join/mod.ts";
import { LOGIN_STEPS } from "../join/steps.ts";
import { type JoinOrder, JoinWork } from "../join/work.ts";
import { type Finding, ill, type Level, well } from "./finding.ts";

/** The result of `pentad check` on the other host. */
export interface FarCheck {
  readonly host: string;
  readonly time_ms: number;
  readonly findings: readonly Finding[];
}

/** Difference between the clocks of the two hosts, in milliseconds, above which the user is warned. */
const CLOCK_MS_MAX = 2000;
const FINDINGS_MAX = 500;
const TEXT_MAX = 2000;
const LEVELS: readonly Level[] = ["ok", "warn", "fail"];

/**
 * Runs `pentad check` on the other host. Throws a ProblemError if the login fails or the result is
 * unreadable.
 */
export async function checkFar(cli: Cli, order: JoinOrder): Promise<FarCheck> {
  const work = new JoinWork(cli, order);
  try {
    for (const step of LOGIN_STEPS) await step.run(work);
    const before = Date.now();
    const said = await work.far(["check"], undefined, [EXIT.ok, EXIT.degraded, EXIT.failed]);
    const read = readFar(said);
    if (read === null) {
      throw new ProblemError(
        "join.far-side",
        "the results of the other host's check cannot be read",
      );
    }
    return { ...read, findings: [...read.findings, ofClock(read.time_ms, before, Date.now())] };
  } finally {
    work.close();
  }
}

/**
 * Compares the clocks of the two hosts. The other host read its clock at some moment between
 * `before`, when this host sent the request, and `after`, when the answer arrived.
 */
function ofClock(there: number, before: number, after: number): Finding {
  const off = there < before ? before - there : Math.max(0, there - after);
  const what = `its clock is at least ${off} ms ${
    there < before ? "behind" : "ahead of"
  } this host's clock`;
  if (off <= CLOCK_MS_MAX) return well("clocks", "its clock agrees with this host's");
  return ill(
    off > CLOCK_DIFFERENCE_MS_MAX ? "fail" : "warn",
    "clocks",
    what,
    "run NTP on both hosts, so that event and history timestamps agree",
  );
}

/** Validates the result that the other host sent; null if it is invalid. */
export function readFar(value: unknown): FarCheck | null {
  const { schema, host, time_ms, findings } = objectOf(value);
  if (schema !== "pentad.check/1" || typeof host !== "string" || host.length > TEXT_MAX) {
    return null;
  }
  if (typeof time_ms !== "number" || !Number.isSafeInteger(time_ms)) return null;
  if (!Array.isArray(findings) || findings.length > FINDINGS_MAX) return null;
  const read = findings.map(readFinding);
  if (read.includes(null)) return null;
  return { host, time_ms, findings: read.filter((each) => each !== null) };
}

function readFinding(value: unknown): Finding | null {
  const { check, level, what, fix } = objectOf(value);
  const texts = [check, what, fix].every((each) =>
    typeof each === "string" && each.length <= TEXT_MAX
  );
  if (!texts || !LEVELS.includes(level as Level)) return null;
  return { check, level, what, fix } as Finding;
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? value as Record<string, unknown> : {};
}
