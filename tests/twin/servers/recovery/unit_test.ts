/** A unit's backup on its own pair, and on a new one, where the test runs the steps that the refusal prints. */
import assert from "node:assert/strict";
import { LOOP_DEVICES, nameRepository, openBackupServer } from "../../bed/backup_server.ts";
import type { Bed } from "../../bed/bed.ts";
import { command, testOffice } from "../steps.ts";

const LOGIN = `--repository ${nameRepository("nginx")} --password-file /given/password`;
const RESTORE = `pentad restore nginx ${LOGIN}`;
const PAGE = "/var/www/html/index.html";

function expectPage(bed: Bed, text: string): Promise<void> {
  return bed.expectTrue(
    "client",
    `curl -sfm 5 http://${bed.rack.spareAddress(0)}/ | grep -x ${text}`,
  );
}

testOffice("a unit returns from its backup", {
  async "its trial is the verified restore"(bed) {
    await openBackupServer(bed);
    await bed.shell(
      "nodeA",
      `echo secret > /given/password; echo saved > ${PAGE}; systemctl enable --now nginx
      pentad protect nginx --data /var/www --address ${
        bed.rack.spareAddress(0)
      }/24 --size 256M --yes
      pentad backup set nginx ${LOGIN} --trial-every off --keep-all; pentad backup run nginx`,
    );
    assert.match(await command(bed, "nodeA", "pentad backup trial nginx"), /passed its trial/);
  },

  async "its copy is only files, and the other host gets one file back"(bed) {
    await bed.shell("nodeA", `echo defaced > ${PAGE}; ${RESTORE} --as old`);
    await bed.expectTrue("nodeB", "pentad status | grep 'restored copy old takes .* on nodeA'");
    await bed.shell(
      "nodeA",
      `pentad shell old -- grep -x saved .${PAGE}; pentad restore old --discard`,
    );
    await bed.expectTrue("nodeB", "! pentad status | grep 'restored copy'");
    assert.match(
      await command(bed, "nodeB", `${RESTORE} /var/www/none --yes`, 1),
      /has no \/var\/www\/none/,
    );
    await expectPage(bed, "defaced");

    await command(bed, "nodeB", `${RESTORE} ${PAGE} --yes`);
    await expectPage(bed, "saved");
  },

  async "room that cannot be mounted is reported in mount's own words"(bed) {
    await bed.shell("nodeA", "touch /var/lib/pentad-copies/blocked");
    assert.match(
      await command(bed, "nodeA", `${RESTORE} --as blocked`, 1),
      /cannot mount a file .*mount: .*code +ha\.cannot-restore/s,
    );
  },

  async "a new pair says what to do, and those steps bring it back"(bed) {
    await bed.replaceCluster();
    const said = await command(bed, "nodeA", `${RESTORE} --yes`, 1);
    console.log(said);
    assert.match(said, /on both hosts: apt-get install .*nginx/);
    const steps = said.match(/(?<=on this host: ).*/g) ?? [];
    await bed.shell("nodeA", `${steps.join("\n")} --yes`);

    await command(bed, "nodeA", `${RESTORE} --yes`);
    await expectPage(bed, "saved");
  },
}, {
  install: "",
  hasLedger: false,
  hasMapper: true,
  diskMib: 256,
  prepareBoot: () => LOOP_DEVICES,
});
