/** The table of the stages in a service's life. @module */
import { JOB } from "./job.ts";
import { CUTS } from "./past/cuts.ts";
import { ADD_SNAPSHOTS, PAST_STAGES, PAST_TROUBLES } from "./past/steps.ts";
import type { Procedure } from "./procedure.ts";
import { CHANGE, PROTECT, PROTECT_AGAIN, UNPROTECT } from "./protect.ts";
import { REPLACE } from "./replace.ts";
import { BACK_UP, RESTORE, ROLL_BACK } from "./restore.ts";
import { UPDATE } from "./update.ts";
import { UPGRADE } from "./upgrade.ts";

export const LIFECYCLE: Readonly<Record<string, Procedure>> = {
  "protect": PROTECT,
  "protect-again": PROTECT_AGAIN,
  "change": CHANGE,
  "job": JOB,
  "update": UPDATE,
  "back-up": BACK_UP,
  "roll-back": ROLL_BACK,
  "restore": RESTORE,
  "replace": REPLACE,
  "upgrade": UPGRADE,
  "unprotect": UNPROTECT,
  "add-snapshots": ADD_SNAPSHOTS,
  ...PAST_STAGES,
  ...PAST_TROUBLES,
  ...CUTS,
};
