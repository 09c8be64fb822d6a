/** The table of the steps with snapshots and backups, apart from the power cuts. @module */
import type { Procedure, Scene } from "../procedure.ts";
import {
  damagePack,
  fillRepository,
  giveWrongPassword,
  planBackup,
  planRecovery,
  stopRepository,
} from "./backups.ts";
import { apply, type Change, DISK_SERVICE, PAGES } from "./past.ts";
import { fillPool, planRestore, planSnapshot, planUndo, restoreOverLink } from "./snapshots.ts";

const WHILE_SERVING = { isPerService: true, isSeamless: true } as const;
const WITH_RESTART = { isPerService: true, endsCaveats: true } as const;
const WITH_REPOSITORY = { ...WHILE_SERVING, needsBackupServer: true } as const;

function perform(plan: (scene: Scene) => Promise<Change>): Procedure["run"] {
  return (scene) => scene.bed.inTurn(async () => apply(scene.chosen, await plan(scene)));
}

/** A disk that an older version has made gains snapshots. */
export const ADD_SNAPSHOTS: Procedure = {
  ...WITH_RESTART,
  async run({ bed, chosen: twin }) {
    if (twin.service !== DISK_SERVICE || !twin.pair.isProtected) return;
    await bed.inTurn(() => twin.command(`pentad protect ${twin.service} --snapshots --yes`));
  },
};

/** These may also be taken while a fault lasts. */
export const PAST_STAGES: Readonly<Record<string, Procedure>> = {
  "snapshot": { ...WHILE_SERVING, run: perform(({ chosen }) => planSnapshot(chosen)) },
  "return": { ...WITH_RESTART, run: perform(({ chosen }) => planRestore(chosen)) },
  "undo": { ...WITH_RESTART, run: perform(({ chosen }) => planUndo(chosen)) },
  "restore-path": { ...WHILE_SERVING, run: perform(({ chosen }) => planRestore(chosen, PAGES)) },
  "backup": { ...WITH_REPOSITORY, run: perform(planBackup) },
  "recover": { ...WITH_RESTART, needsBackupServer: true, run: perform(planRecovery) },
};

/** In each of these, a command must fail or the status must warn, and no write may fail. */
export const PAST_TROUBLES: Readonly<Record<string, Procedure>> = {
  "restore-link": { ...WHILE_SERVING, run: restoreOverLink },
  "full-pool": { ...WHILE_SERVING, run: fillPool },
  "full-repository": { ...WITH_REPOSITORY, run: fillRepository },
  "unreachable-repository": { ...WITH_REPOSITORY, run: stopRepository },
  "wrong-password": { ...WITH_REPOSITORY, run: giveWrongPassword },
  "damaged-pack": { ...WITH_REPOSITORY, run: damagePack },
};
