/** Real dpkg changes, adds and removes the cron files of a package whose jobs follow nginx. @module */
import assert from "node:assert/strict";
import { addGuard } from "../../../mod/base/jobs/crontab.ts";
import { type Bed, finishAll, NODES } from "../bed/bed.ts";

function formatTable(version: number): string {
  return `* * * * * www-data /usr/bin/stock ${version}\n`;
}

/** dpkg has no input, so a question about a conffile fails. */
function scriptInstall(version: number, other: string): string {
  return String.raw`cd "$(mktemp -d)"; mkdir -p p/DEBIAN p/etc/cron.d p/usr/bin
    printf '%s\n' 'Package: stock' 'Version: ${version}' 'Architecture: all' > p/DEBIAN/control
    printf '/etc/cron.d/%s\n' stock ${other} > p/DEBIAN/conffiles
    [ ${version} = 1 ] || echo 'remove-on-upgrade /etc/cron.d/stock-old' >> p/DEBIAN/conffiles
    printf '${formatTable(version)}' > p/etc/cron.d/stock
    echo '@yearly www-data /usr/bin/stock' > p/etc/cron.d/${other}
    printf '%s\n' '#!/bin/sh' 'test -d /var/www' \
      'echo "$1 $(grep -c pentad-job /proc/self/cgroup)" >> /var/tmp/stock' |
      install /dev/stdin p/usr/bin/stock
    dpkg-deb -b p stock.deb; dpkg -i stock.deb < /dev/null`;
}

/** Leaves the job `stock` in its second version, which runs every minute. */
export async function updatePackagedJobs(bed: Bed): Promise<void> {
  const { rack } = bed;
  const onBoth = (script: string) => finishAll(NODES.map((node) => rack.must(node, script)));
  const isGuarded = "test $(stat -c %u /etc/cron.d/stock) = 65535";
  await onBoth(scriptInstall(1, "stock-old"));
  // Version 0.3.0 leaves the file like this.
  await rack.must("nodeB", `printf '${addGuard(formatTable(1))}' > /etc/cron.d/stock`);
  await rack.must(
    "nodeA",
    "pentad protect nginx --job /etc/cron.d/stock --job /etc/cron.d/stock-old --yes; pentad job run stock-old",
  );
  for (const node of NODES) await bed.expectTrue(node, isGuarded);

  await onBoth(
    `${scriptInstall(2, "stock-new")}; ${isGuarded}; cmp p/etc/cron.d/stock /etc/cron.d/stock`,
  );
  await rack.must("nodeB", `printf '${formatTable(3)}' > /etc/cron.d/stock.dpkg-dist`);
  await bed.expectWarning("nodeA", /stock-old of nginx cannot run/);
  assert.equal((await rack.must("nodeA", "pentad job list")).match(/^stock-old/gm)?.length, 1);
  assert.match(await rack.must("nodeA", "pentad job remove stock-old 2>&1"), /is gone from nodeA/);

  await bed.expectWarning("nodeA", /stock-new uses .var.www/);
  await bed.expectWarning("nodeA", /on nodeB, the job stock lacks its package's update/);
  await onBoth("rm -f /etc/cron.d/stock-new /etc/cron.d/stock.dpkg-dist; sync -f /");
}

/** Fails unless pentad, and never cron, has run the second version on this host. */
export const CHECK_PACKAGED_RUNS = "grep -x '2 1' /var/tmp/stock; ! grep -x '2 0' /var/tmp/stock";
