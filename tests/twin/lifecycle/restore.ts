/** A full backup comes back, between `unmanage` and `manage`. Later rows must be gone for good. @module */
import { shell } from "../actions/action.ts";
import { FACTS } from "../services/all.ts";
import type { Procedure } from "./procedure.ts";

export const BACK_UP: Procedure = {
  isPerService: true,
  isSeamless: true,
  endsCaveats: true,
  async run({ chosen: twin }) {
    const folder = `/mnt/backup/full-${twin.service}`;
    await twin.backUp(
      shell(`rm -rf ${folder}; mkdir ${folder}; cd ${folder}\n${FACTS[twin.service].backUp}`),
    );
  },
};

/** Restores what `back-up` has saved, perhaps on the other host. */
export const ROLL_BACK: Procedure = {
  isPerService: true,
  endsCaveats: true,
  async run({ bed, chosen: twin, active }) {
    const { service, pair } = twin;
    const { units: [, unit], restore } = FACTS[service];
    const handOver = async (verb: "unmanage" | "manage") => {
      if (!pair.isProtected || twin.isBroken) return;
      const said = await bed.inTurn(() => twin.command(`pentad service ${verb} ${service}`));
      twin.isBroken = said === null;
      pair.home = active;
      pair.isUnmanaged = verb === "unmanage";
    };

    await handOver("unmanage");
    if (twin.isBroken) return;
    await twin.restore(shell(`systemctl reset-failed ${unit}; systemctl stop ${unit}
      cd /mnt/backup/full-${service}\n${restore}\nsystemctl start ${unit}`));
    await twin.expectServing("after the restore");
    await handOver("manage");
  },
};

export const RESTORE: Procedure = {
  ...ROLL_BACK,
  async run(scene) {
    await BACK_UP.run(scene);
    await ROLL_BACK.run(scene);
  },
};
