/** `pentad heartbeat profile`: changes the timing profile while all services keep running. @module */
import { Argument, Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import { formatMillis } from "../../../base/time.ts";
import { PROFILE_NAMES, type ProfileName, timingOf } from "../../../base/timing.ts";
import { profileOf } from "../../../explain/mod.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { untilMode } from "../../client/outcome.ts";
import { settledStatus } from "../../client/settled_status.ts";
import { provenOf, QUIET_RECORD_MS, WEEK_MS, worstText } from "./proven.ts";

const RISK = "false-alarms";

export function profileCommand(cli: Cli): CommandUnknownOpts {
  return new Command("profile")
    .description("change how soon a silent node counts as dead; HA is briefly disarmed")
    .addArgument(new Argument("<name>", "the new timing profile").choices(PROFILE_NAMES))
    .addOption(
      new Option(
        "--accept-risk <risk>",
        "proceed even if past heartbeat delays do not show that this profile is safe from " +
          "false alarms",
      )
        .choices([RISK]),
    )
    .option("--dry-run", "only show what would change; exit code 10 if there would be changes")
    .action(async (profile, { acceptRisk, dryRun }) => {
      const before = await settledStatus(cli);
      const means = meaningOf(profile);
      if (profileOf(before) === profile) return tell(cli, profile, `nothing changes: ${means}`);
      if (acceptRisk !== RISK) await mustBeProven(cli, profile, profileOf(before));
      if (dryRun === true) cli.exit = EXIT.changes;
      else await change(cli, profile, before);
      tell(cli, profile, means);
    });
}

function meaningOf(profile: ProfileName): string {
  const { deadMs, fenceWaitMs } = timingOf(profile);
  return `with the ${profile} profile, a silent node counts as DOWN after ${
    formatMillis(deadMs)
  }, ` +
    `and is proven dead by timeout after ${formatMillis(deadMs + fenceWaitMs)}`;
}

function tell({ print }: Cli, wanted: ProfileName, means: string): void {
  if (print.format === "json") print.json({ schema: "pentad.plan/1", wanted, means });
  else print.line(means);
}

/**
 * Refuses a faster profile if heartbeat delays in the last week would have brought it close to a
 * false alarm. Also refuses `quiet` until heartbeats have been recorded for long enough.
 */
async function mustBeProven(cli: Cli, profile: ProfileName, now: ProfileName): Promise<void> {
  if (timingOf(profile).deadMs > timingOf(now).deadMs) return;
  const { profiles, worst, recorded_ms: recordedMs } = await provenOf(cli, WEEK_MS);
  if (profile === "quiet" && recordedMs < QUIET_RECORD_MS) {
    const why = `the quiet profile needs a day of recorded heartbeats, but this node has only ${
      formatMillis(recordedMs)
    }`;
    throw new ProblemError("heartbeat.profile-unproven", why);
  }
  if (worst === null || profiles.find((each) => each.profile === profile)?.close_calls === 0) {
    return;
  }
  const why = `heartbeat delays in the past week were too long for the ${profile} profile: ` +
    worstText(worst);
  throw new ProblemError("heartbeat.profile-unproven", why);
}

async function change(cli: Cli, profile: ProfileName, { ha }: StatusDocument): Promise<void> {
  const ask = (method: string, path: string, json = {}) =>
    cli.client.change(method, path, { json, limitMs: cli.waitMs });
  // Disarm HA while the profile changes. Re-arm it afterwards only if this command disarmed it.
  const isOurs = ha.mode !== "disarmed";
  if (isOurs) await ask("POST", "/v1/ha/disarm");
  try {
    await untilMode(cli, "disarmed");
    await ask("PUT", "/v1/heartbeat/profile", { profile });
  } finally {
    if (isOurs) {
      await ask("POST", "/v1/ha/arm").catch((error) => {
        cli.print.note("HA is still disarmed; to arm it, run pentad ha arm");
        throw error;
      });
    }
  }
  if (isOurs) await untilMode(cli, "armed");
}
