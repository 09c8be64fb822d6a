/** A node that was removed behind its witness's back can lead a second cluster. Pure. @module */
import { ELECTABLE_FILE } from "../../base/cluster/force.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Warning } from "../warning.ts";

/** Warns for as long as the removed node could start the services a second time. */
export function warnOfElectable({ ha: { still_electable: name } }: StatusDocument): Warning[] {
  if (name === undefined) return [];
  return [{
    grade: "warn",
    code: "config.forced",
    what: `the witness missed the removal of ${name}: if that host boots and reaches only the ` +
      "witness, it may start every service a second time",
    fix: "erase that host, or boot it without a network and run pentad leave --removed there; " +
      `then run pentad config rm ${ELECTABLE_FILE}`,
  }];
}
