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

async function visitState(state: PairState, onOpen: () => void): Promise<readonly string[]> {
  await using pair = new LocalPair(state, { hasGuest: true });
  await pair.open().finally(onOpen);
  await pair.enter();
  const { said } = await pair.command("status");
  console.log(`${state}:\n${said.match(/^[!-] .*/gm)?.join("\n") ?? "no advice"}`);

  const visit = new StateVisit(pair, state, said);
  const backup = visit.tryTogether(BACKUP_TRIAL);
  await visit.tryTogether({ ...QUICK_TRIALS, ...SCHEDULED_TRIALS });
  await visit.tryInTurn(COMMAND_TRIALS);
  await backup;
  const undeclared = await pair.findUndeclaredFiles();
  await visit.tryInTurn({ ...CRASH_TRIAL, ...TAKEOVER_TRIAL });
  return [...visit.faults, ...undeclared];
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, MISSING) }, async () => {
  // The pairs are formed in turn, because fourteen daemons that start at once starve each other.
  const visits = [];
  for (const state of selectStates(Object.keys(PAIR_STATES) as PairState[])) {
    const opened = Promise.withResolvers<void>();
    const visit = visitState(state, opened.resolve);
    visits.push(visit);
    await Promise.race([opened.promise, visit.catch(console.log)]);
  }

  await Promise.allSettled(visits);
  assert.deepEqual((await Promise.all(visits)).flat(), []);
});
