/** Advises the next faster timing profile, if the record and the watchdogs allow it. @module */
import { buildName, FIRST_RELEASE } from "../../base/build/build.ts";
import { waitMsOf } from "../../base/padding.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatMillis } from "../../base/time.ts";
import { PROFILE_NAMES, type ProfileName, timingOf } from "../../base/timing.ts";
import { profileOf, type ProvenTiming, QUIET_RECORD_MS, WEEK_MS } from "../../explain/mod.ts";
import { type WatchdogFacts, watchdogPaths } from "../../host/linux/watchdog/watchdog_choice.ts";
import type { NodeStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { type Finding, well } from "./finding.ts";

/** Returns at most one finding, which is no warning. `watchdogs` are those of this host. */
export async function profileAdvice(
  { client }: Pick<Cli, "client">,
  status: StatusDocument,
  watchdogs: readonly WatchdogFacts[],
): Promise<Finding[]> {
  const faster = possibleProfile(status, watchdogs);
  if (faster === null) return [];
  try {
    const from = new Date(Date.now() - WEEK_MS).toISOString();
    const proven = await client.get<ProvenTiming>(`/v1/heartbeat/proven?from=${from}`);
    return adviceOf(status, faster, proven);
  } catch (error) {
    // An older or a busy daemon gives no record, and the host is none the worse for it.
    if (error instanceof ProblemError) return [];
    throw error;
  }
}

/** The next faster profile; null if the cluster cannot change to it, or would gain nothing. */
export function possibleProfile(
  status: StatusDocument,
  watchdogs: readonly WatchdogFacts[],
): ProfileName | null {
  const now = profileOf(status);
  const faster = PROFILE_NAMES[PROFILE_NAMES.indexOf(now) + 1];
  if (faster === undefined || status.nodes.length < 2 || !status.nodes.every(canChange)) {
    return null;
  }
  // Hardware that proves a death alone would not count with a shorter timeout.
  if ((status.watchdog_proof?.basis ?? "softdog") !== "softdog") return null;
  // A hardware watchdog must not give way to softdog, or to none.
  const choice = (profile: ProfileName) =>
    watchdogPaths(watchdogs, timingOf(profile).watchdogMs)[0];
  return choice(faster) === choice(now) ? faster : null;
}

function canChange({ state, proofs = [], version }: NodeStatus): boolean {
  return state === "online" && version !== buildName(FIRST_RELEASE) &&
    proofs.some(({ proof }) => proof === "wait");
}

/** Less than a day of heartbeats misses the nightly backups, so it supports no profile. */
export function adviceOf(
  status: StatusDocument,
  faster: ProfileName,
  { profiles, recorded_ms: recordedMs }: ProvenTiming,
): Finding[] {
  const verdict = profiles.find(({ profile }) => profile === faster);
  if (verdict === undefined || verdict.close_calls > 0 || recordedMs < QUIET_RECORD_MS) return [];
  const nowMs = waitMsOf(timingOf(profileOf(status)), status.padding === false);
  const what =
    `${formatMillis(recordedMs)} of heartbeats allow the ${faster} profile, which takes ` +
    `over ${formatMillis(nowMs - verdict.takeover_ms)} sooner after a power cut; if every node ` +
    `says so, run pentad heartbeat profile ${faster}`;
  return [well("profile", what)];
}
