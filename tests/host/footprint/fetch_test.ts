/** What either end of `service fetch` refuses. One host plays both. */
import assert from "node:assert/strict";
import { InspectedHost } from "../../daemon/protect/inspected_host.ts";
import { isSkipped } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";

const NAME = "a fetch keeps owner and mode, and takes no path that a user controls";
const FILE = "/etc/shop/key";
const RESET = `rm -rf /etc/shop; install -d -m 750 /etc/shop; groupadd -f shop
echo secret | install -g shop -m 4755 /dev/stdin ${FILE}`;
const SHOW = `stat -c '%G %a' /etc/shop ${FILE}; cat ${FILE}`;

const UNREADABLE = [
  "chown nobody /etc/shop",
  `ln -sf /etc/shadow ${FILE}`,
  `truncate -s 1M ${FILE}`,
  `rm ${FILE}; mkfifo ${FILE}`,
  `rm ${FILE}`,
];
const UNWRITABLE = [
  ["chown nobody /etc/shop", /a user could/],
  ["rm -r /etc/shop; ln -s /root /etc/shop", /leads elsewhere/],
  ["chmod 755 /etc/shop", /Every user could read/],
  ["groupdel shop", /has no shop/],
] as const;

Deno.test({ name: NAME, ignore: isSkipped(NAME, await systemdHostMissing()) }, async () => {
  await using host = await InspectedHost.make();
  await host.sh(RESET);
  const archive = await host.call("packItems", [FILE]);
  assert.ok(!atob(archive).includes(btoa("secret")));

  await assert.rejects(host.call("packItems", ["password:root"]), /its own password/);
  await assert.rejects(host.call("packItems", ["password:nobody"]), /has no password/);
  for (const script of UNREADABLE) {
    await host.sh(`${RESET}; ${script}`);
    await assert.rejects(host.call("packItems", [FILE]), /only root can change/, script);
  }
  for (const [script, why] of UNWRITABLE) {
    await host.sh(`${RESET}; ${script}`);
    await assert.rejects(host.call("installItems", archive), why, script);
  }

  for (const script of ["groupadd -g 4321 shop; rm -r /etc/shop", `echo own > ${FILE}`, ":"]) {
    await host.sh(script);
    await host.call("installItems", archive);
    assert.equal(await host.sh(SHOW), "root 750\nshop 755\nsecret");
  }
  assert.equal(await host.sh(`cat /var/backups/pentad${FILE}.~1~`), "own");
});
