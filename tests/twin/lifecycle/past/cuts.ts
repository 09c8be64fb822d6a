/** The active host loses its power in the middle of a change, at a step that the plan has drawn. @module */
import { until } from "../../../../scripts/lab/shell.ts";
import { COMMAND_LIMIT_S } from "../../bed/bed.ts";
import { endure, prepareCut } from "../../faults.ts";
import { judgeInterruption } from "../../oracle.ts";
import type { Procedure, Scene } from "../procedure.ts";
import { planBackup } from "./backups.ts";
import { apply, type Change, PAGES } from "./past.ts";
import { planRestore, planSnapshot, planUndo } from "./snapshots.ts";

type Plan = (scene: Scene) => Promise<Change>;

const SUDDEN = { isTakeover: true, isSudden: true, endsCaveats: true } as const;

/** The command runs on the standby, so that its message outlives the cut. */
async function cutInto(scene: Scene, plan: Plan): Promise<void> {
  const { bed, observer, chosen: twin, active, standby, number } = scene;
  const change = await plan(scene);
  const endMoment = twin.ledger.beginMoment();
  const cut = await prepareCut(scene, active);

  const halted = bed.mapper.haltAfter(active, number);
  const ended = bed.run(standby, change.command, 2 * COMMAND_LIMIT_S);
  const step = await Promise.race([halted, ended.then(() => null)]);
  await cut();
  observer.say(`  the cut comes ${step ?? "after the command"}`);

  const ending = await ended;
  await until("no operation runs", COMMAND_LIMIT_S, async () => {
    const status = await bed.readStatus(standby);
    return status !== null && (status.operations ?? []).length === 0;
  });
  await endure(scene, `while ${active} has no power`);

  const isDone = await change.isDone();
  observer.say(`  the command exits with ${ending.code}; the state is ${isDone ? "new" : "old"}`);
  await observer.report(judgeInterruption(twin.service, ending, isDone));
  if (isDone) await change.mirror(endMoment(), ending.out);
  await twin.expectServing("after the cut");
  await twin.expectSame();
  await bed.boot(active);
}

/** `highestNumber` is about the number of steps that the change takes. */
function defineCut(highestNumber: number, plan: Plan): Procedure {
  return { ...SUDDEN, highestNumber, run: (scene) => cutInto(scene, plan) };
}

export const CUTS: Readonly<Record<string, Procedure>> = {
  "cut-in-snapshot": {
    ...SUDDEN,
    highestNumber: 10,
    // Only a return shows whether the last snapshot, old or new, is whole.
    async run(scene) {
      await cutInto(scene, ({ chosen }) => planSnapshot(chosen));
      await scene.chosen.expectQuiet();
      await apply(scene.chosen, await planRestore(scene.chosen));
    },
  },
  "cut-in-return": defineCut(65, ({ chosen }) => planRestore(chosen)),
  "cut-in-undo": defineCut(65, ({ chosen }) => planUndo(chosen)),
  "cut-in-restore-path": defineCut(55, ({ chosen }) => planRestore(chosen, PAGES)),
  "cut-in-backup": { ...defineCut(35, planBackup), needsBackupServer: true },
};
