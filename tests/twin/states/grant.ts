/** Checks what a restart by systemd does to the grant that lets nodeA write to `shop` alone. @module */
import assert from "node:assert/strict";
import type { Bed } from "../bed/bed.ts";

const RECORD = "/etc/pve/ha/disks/shop";
const DROP_IN = "/run/systemd/system/pentad.service.d/older.conf";

/** This program claims a version from before the grants, but runs the installed daemon. */
const INSTALL_OLDER = `cat > /usr/local/bin/older-pentad <<EOF
#!/bin/sh
[ "\\$1" = version ] && exec echo '{"version": "0.3.0"}'
exec $(command -v pentad) "\\$@"
EOF
chmod +x /usr/local/bin/older-pentad
mkdir -p $(dirname ${DROP_IN})
printf '%s\\n' [Service] ExecStart= 'ExecStart=/usr/local/bin/older-pentad daemon' > ${DROP_IN}
systemctl daemon-reload`;

/** Returns the ID of the grant. Each new grant has another. */
async function awaitGrant(bed: Bed): Promise<string> {
  await bed.expectTrue("nodeB", `grep -q '"sole"' ${RECORD}`);
  const record = JSON.parse(await bed.rack.must("nodeB", `cat ${RECORD}`));
  return record.sole.id;
}

async function restartDaemon(bed: Bed): Promise<void> {
  await bed.shell("nodeA", "systemctl restart pentad");
  await bed.expectTrue("nodeA", "pentad status --json | grep -Eq '\"quorate\": ?true'");
}

/** The grant must outlast a restart, unless the next daemon is too old to know it. */
export async function checkGrantAcrossRestarts(bed: Bed): Promise<void> {
  const first = await awaitGrant(bed);
  await restartDaemon(bed);
  assert.equal(await awaitGrant(bed), first);

  await bed.shell("nodeA", INSTALL_OLDER);
  await restartDaemon(bed);
  assert.notEqual(await awaitGrant(bed), first);
  await bed.shell("nodeA", `rm ${DROP_IN}; systemctl daemon-reload`);
}
