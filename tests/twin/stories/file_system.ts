/** ext4 meets an error, and the administrator types what `status` prints. @module */
import assert from "node:assert/strict";
import type { Procedure } from "../lifecycle/procedure.ts";

const DEVICE = "/dev/drbd200";
const FILES = "ocf:nginx-files";
const IS_CLEAN = `dumpe2fs -h ${DEVICE} | grep 'state: *clean$'`;

export const FILE_SYSTEM_ERRORS: Procedure = {
  isPerService: true,
  async run({ bed, chosen, active, standby }) {
    const obey = async (subject: RegExp) => {
      const [, command] = (await bed.expectWarning(standby, subject)).split(", run ");
      // e2fsck exits with 1 after a repair, which does not end a terminal's shell.
      await bed.shell(active, `(set +e; ${command})`);
      await chosen.expectServing("after the repair");
      await bed.shell(active, IS_CLEAN);
    };

    // An error aborts the journal, and with it the writes that nobody has flushed.
    await chosen.stopWriting();
    await bed.shell(active, `sync -f /var/www; pentad ha set ${FILES} --monitor-interval 2`);
    const link = await bed.shell(active, `readlink /sys/dev/block/$(mountpoint -x ${DEVICE})`);
    const [loop] = /loop\d+$/m.exec(link) ?? assert.fail(link);
    await Deno.writeTextFile(`/sys/fs/ext4/${loop}/trigger_fs_error`, "test");
    chosen.startWriting();
    await obey(/its file system has errors/);

    // A directory without a name is more than e2fsck repairs unasked.
    await bed.shell(
      active,
      `pentad ha stop ${FILES} --wait 120
      printf '%s\\n' 'mkdir orders' 'unlink orders' 'ssv state 3' | debugfs -wf - ${DEVICE}
      pentad ha start ${FILES}`,
    );
    await obey(/^ocf:nginx-files: e2fsck needs your consent/);
  },
};
