/**
 * Pairs with a protected service try the features that need systemd or a replicated disk in each
 * state; tests/daemon/states tries the others. After `--`, the command line may name states.
 */
import assert from "node:assert/strict";
import type { PairState } from "../../../mod/explain/states/feature_table.ts";
import { selectStates, StateVisit } from "../../daemon/states/cells.ts";
import { isSkipped } from "../../support/skip.ts";
import { LOOP_DEVICES } from "../bed/backup_server.ts";
import { Bed, findMissing } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { checkGrantAcrossRestarts } from "./grant.ts";
import { ProtectedPair } from "./protected_pair.ts";
import {
  CHANGING_TRIALS,
  RESTORE_TRIALS,
  ROUTES,
  UPDATE_TRIAL,
  WATCHING_TRIALS,
} from "./trials.ts";

const NAME =
  "in each state, each feature of a protected service does what the table and status say";

async function visitState(pair: ProtectedPair, state: PairState): Promise<readonly string[]> {
  await pair.enter(state);
  const { said } = await pair.command("pentad status");
  console.log(`${state}:\n${said.match(/^[!-] .*/gm)?.join("\n") ?? "no advice"}`);

  const visit = new StateVisit(pair, state, said);
  await Promise.all([visit.tryTogether(WATCHING_TRIALS), visit.tryInTurn(CHANGING_TRIALS)]);
  await visit.tryInTurn(RESTORE_TRIALS);
  const undeclared = await pair.findUndeclaredFiles();
  if (state === "no-witness") await checkGrantAcrossRestarts(pair.bed);
  await visit.tryInTurn(UPDATE_TRIAL);
  return [...visit.faults, ...undeclared];
}

async function walkRoute(deb: string, states: readonly PairState[]): Promise<readonly string[]> {
  const bed = await Bed.make({ disks: 3, hasMapper: true, prepareBoot: () => LOOP_DEVICES });
  try {
    await bed.open(deb, []);
    const pair = new ProtectedPair(bed);
    await pair.open();

    const faults = [];
    for (const state of states) faults.push(...await visitState(pair, state));
    return faults;
  } catch (error) {
    console.log(error, await bed.collectEvidence(40));
    throw error;
  } finally {
    await bed.close();
  }
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  try {
    const deb = await buildPackage(folder);
    const routes = ROUTES.map(selectStates).filter((states) => states.length > 0);
    const walks = routes.map((states) => walkRoute(deb, states));
    await Promise.allSettled(walks);
    assert.deepEqual((await Promise.all(walks)).flat(), []);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
