/** What the inspector sees of a unit, with the real kernel and real systemd. */
import assert from "node:assert/strict";
import { identifyRequirement } from "../../../mod/base/requirements/compare.ts";
import type { Survey } from "../../../mod/base/requirements/inspector_calls.ts";
import { NOTHING_OBSERVED } from "../../../mod/base/requirements/record.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { isSkipped } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { InspectedHost, INSPECTOR_PID, outlineUnit } from "./inspected_host.ts";

const NAME = "the accesses of a unit are observed, and nobody else's";
/** The unit runs what it is told, each time in a process that exits at once. */
const PREPARE = `mkfifo /run/order /run/done; cd /srv; mkdir own other temporary many disk
for file in own/read own/shared other/read; do echo 1 > $file; done
echo 'while read -r order < /run/order; do (cd /srv; eval "$order"); echo > /run/done; done' > /run/obey
printf '%s\\n' [Service] Type=exec PrivateMounts=yes 'ExecStart=/bin/sh /run/obey' > /etc/systemd/system/shop.service
mount --make-rshared /; mount -t tmpfs none disk`;
const OUTLINE = outlineUnit("shop");

function listPaths({ requirements }: Survey): string[] {
  return requirements.map((need) => `${need.kind} ${identifyRequirement(need)}`)
    .filter((line) => /\/srv|observation/.test(line));
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, await systemdHostMissing()) }, async () => {
  await using host = await InspectedHost.make();
  const order = (script: string) => host.sh('echo "$1" > /run/order; cat /run/done', script);
  const survey = () => host.call("survey", OUTLINE, NOTHING_OBSERVED);
  const awaitLine = (line: string) =>
    until(line, 120, async () => listPaths(await survey()).includes(line));
  await host.sh(PREPARE);
  await host.call("observe", [OUTLINE]);

  // While it hangs, nothing waits for it. Afterwards, all these processes are gone.
  await host.sh(`kill -STOP ${INSPECTOR_PID}; systemctl start shop`);
  const foreign = "cd /srv; cat own/shared other/read; echo 1 > other/written";
  await host.sh('sh -c "$1"; unshare --mount sh -c "$1"', foreign);
  await order("echo 1 > temporary/a; rm temporary/a; echo 1 > disk/a; cat own/read");
  await host.sh(`umount /srv/disk; kill -CONT ${INSPECTOR_PID}`);
  await awaitLine("content /srv/own/read");
  assert.deepEqual(listPaths(await survey()), ["content /srv/own/read"]);

  await order("cat own/shared");
  await awaitLine("content /srv/own/shared");
  const { requirements } = await survey();
  assert.ok(
    !JSON.stringify(requirements).includes(await host.sh("sha256sum /srv/own/read | cut -c -16")),
  );
  await host.sh("echo 22 > /srv/own/shared");
  const shortfalls = await host.call("check", requirements, "h1");
  assert.deepEqual(shortfalls.map(({ key }) => key), ["/srv/own/shared"]);

  await order("mkdir own/tmp; echo 1 > own/tmp/a; mv own/tmp/a own/a");
  await awaitLine("unreplicated /srv/own");
  assert.deepEqual((await survey()).candidates, [{ path: "/srv/own", role: "data" }]);

  // More events than the kernel queues.
  await host.sh(`kill -STOP ${INSPECTOR_PID}`);
  await order("cd many; seq 17000 | xargs touch");
  await host.sh(`kill -CONT ${INSPECTOR_PID}`);
  await awaitLine("note observation");

  // Another inspector knows it all from the record.
  const { observed } = await survey();
  await host.call("observe", []);
  const again = await host.call("survey", OUTLINE, observed);
  assert.deepEqual(listPaths(again), ["unreplicated /srv/many", "unreplicated /srv/own"]);

  // Its configuration reaches a directory that moves through a link that does not.
  await host.sh(
    "mkdir /etc/shop; ln -s own /srv/link; echo 'store /srv/link/new.db' > /etc/shop/a",
  );
  const directories = [{ path: "/etc/shop", role: "configuration" }, {
    path: "/srv/own",
    role: "data",
  }] as const;
  const moving = await host.call("survey", { ...OUTLINE, directories }, NOTHING_OBSERVED);
  assert.deepEqual(listPaths(moving), ["link /srv/link"]);

  await host.sh(
    "mkdir -p /srv/apps/shop/public /srv/apps/wiki; echo 'root /srv/apps/shop/public' > /etc/shop/a",
  );
  await host.sh("mkdir /news; echo 'location /news' >> /etc/shop/a");
  const { candidates } = await host.call("survey", { ...OUTLINE, directories }, NOTHING_OBSERVED);
  assert.deepEqual(candidates.map(({ path }) => path), ["/srv/apps/shop"]);

  await expectOnlyCrediblePaths(host);
});

/** The service's user owns its configuration, so it can name any directory there, or link to it. */
async function expectOnlyCrediblePaths(host: InspectedHost): Promise<void> {
  await host.sh(`cd /srv; mkdir -m 700 linked named included granted rooted; mkdir -m 755 public
    install -d -o nobody /etc/forum mine; chgrp daemon granted; chmod g+rx granted
    echo 'store /srv/included' > /etc/stranger.conf; chmod 600 /etc/stranger.conf
    ln -s /srv/linked /srv/public /srv/mine /etc/stranger.conf /etc/forum/
    printf 'store /srv/%s\\n' named granted > /etc/forum/forum.conf
    mkdir -m 755 /etc/fixed; ln -s /srv/rooted /etc/fixed/
    systemd-run -q -u forum -p Type=exec -p User=nobody -p SupplementaryGroups=daemon sleep infinity`);
  const directories = ["/etc/forum", "/etc/fixed"].map((
    path,
  ) => ({ path, role: "configuration" } as const));

  const survey = await host.call(
    "survey",
    { ...outlineUnit("forum"), directories },
    NOTHING_OBSERVED,
  );
  assert.deepEqual(survey.candidates.map(({ path }) => path), [
    "/srv/granted",
    "/srv/mine",
    "/srv/rooted",
  ]);
  const reported = JSON.stringify(survey.requirements);
  assert.match(
    reported,
    /forum\/public, a link that a user could have placed.*--data \/srv\/public/,
  );
  assert.doesNotMatch(reported, /srv\/(linked|named|included)|stranger/);
}
