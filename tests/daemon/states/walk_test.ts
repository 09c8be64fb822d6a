/**
 * One pair of real daemons for each state tries the features that need neither systemd nor a
 * replicated disk; tests/twin/states tries the others. After `--`, the command line may name states.
 */
import assert from "node:assert/strict";
import { PAIR_STATES, type PairState } from "../../../mod/explain/states/feature_table.ts";
import { qemuMissing } from "../../host/guests.ts";
import { isSkipped } from "../../support/skip.ts";
import { copyHostsMissing } from "../copies/copy_hosts.ts";
import { selectStates, StateVisit } from "./cells.ts";
import { LocalPair } from "./local_pair.ts";
import {
  BACKUP_TRIAL,
  COMMAND_TRIALS,
  CRASH_TRIAL,
  QUICK_TRIALS,
  SCHEDULED_TRIALS,
  TAKEOVER_TRIAL,
} from "./local_trials.ts";

const NAME = "in each state, each feature of the daemon does what the table and status say";
const MISSING = await qemuMissing() ?? await copyHostsMissing();

async function visitState(state: PairState): Promise<readonly string[]> {
  await using pair = new LocalPair(state, { hasGuest: true });
  await pair.open();
  await pair.enter();
  const { said } = await pair.command("status");
  console.log(`${state}:\n${said.match(/^[!-] .*/gm)?.join("\n") ?? "no advice"}`);

  const visit = new StateVisit(pair, state, said);
  const backup = visit.tryTogether(BACKUP_TRIAL);
  await visit.tryTogether({ ...QUICK_TRIALS, ...SCHEDULED_TRIALS });
  await visit.tryInTurn(COMMAND_TRIALS);
  await backup;
  await visit.tryInTurn({ ...CRASH_TRIAL, ...TAKEOVER_TRIAL });
  return visit.faults;
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, MISSING) }, async () => {
  const visits = selectStates(Object.keys(PAIR_STATES) as PairState[]).map(visitState);
  await Promise.all(visits.map((visit) => visit.catch(console.log)));
  assert.deepEqual((await Promise.all(visits)).flat(), []);
});
