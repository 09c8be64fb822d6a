/** What the inspector sees of a unit, with the real kernel and the systemd of Debian 12 and 13. */
import assert from "node:assert/strict";
import { identifyRequirement } from "../../../mod/base/requirements/compare.ts";
import type { Outline, Survey } from "../../../mod/base/requirements/inspector_calls.ts";
import { NOTHING_OBSERVED } from "../../../mod/base/requirements/record.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { provideDebianRoot } from "../../twin/bed/debian_root.ts";
import { provideFormerRoot } from "../../twin/servers/source/former_root.ts";
import { InspectedHost, INSPECTOR_PID, outlineUnit } from "./inspected_host.ts";

/** The unit runs what it is told, each time in a process that exits at once. */
const PREPARE = `mkfifo /run/order /run/done; cd /srv; mkdir own other temporary many disk
for file in own/read own/shared other/read; do echo 1 > $file; done
echo 'while read -r order < /run/order; do (cd /srv; eval "$order"); echo > /run/done; done' > /run/obey
printf '%s\\n' [Service] Type=exec PrivateMounts=yes 'ExecStart=/bin/sh /run/obey' > /etc/systemd/system/shop.service
mount --make-rshared /; mount -t tmpfs none disk`;
const OUTLINE = outlineUnit("shop");
/** /given is on this machine's own file system, where other tests would fill the queue of events. */
const MANAGED = ["/srv/disk", "/given"];

function listPaths({ requirements }: Survey): string[] {
  return requirements.map((need) => `${need.kind} ${identifyRequirement(need)}`)
    .filter((line) => / (\/(srv|home|var\/(log|tmp|lib\/state))|observation)|^doubt/.test(line))
    .sort();
}

function bindShop(host: InspectedHost) {
  const survey = () => host.call("survey", OUTLINE, NOTHING_OBSERVED);
  return {
    survey,
    order: (script: string) => host.sh('echo "$1" > /run/order; cat /run/done', script),
    async awaitLine(line: string) {
      let lines: string[] = [];
      await until(line, 60, async () => (lines = listPaths(await survey())).includes(line))
        .catch((error) => assert.fail(`${error}: ${lines.join(", ")}`));
      return lines;
    },
  };
}

const missing = await systemdHostMissing() ?? programsMissing("debootstrap");
for (const [version, provideRoot] of [[12, provideFormerRoot], [13, provideDebianRoot]] as const) {
  const name = `on Debian ${version}, what a unit uses is seen, or named as a gap`;
  Deno.test({ name, ignore: isSkipped(name, missing) }, async (test) => {
    await using host = await InspectedHost.make(await provideRoot());
    for (
      const step of [
        expectDoubtUnlessObserved,
        expectOwnAccesses,
        expectOnlyCrediblePaths,
        expectHiddenAccesses,
        expectNamesToProveNothing,
        expectDataAtRest,
        expectHomesForHelpers,
        expectLargeConfiguration,
        expectFailuresToShow,
      ]
    ) {
      await test.step(step.name, () => step(host));
      await host.call("observe", []);
    }
  });
}

/** Each unit, and the directories that its packages have for its data and configuration. */
const SERVERS = {
  "nginx": ["/etc/nginx", "/var/lib/nginx", "/var/www"],
  "postgresql@17-main": ["/etc/postgresql", "/var/lib/postgresql"],
  "mariadb": ["/etc/mysql", "/var/lib/mysql"],
  "redis-server": ["/etc/redis", "/var/lib/redis"],
};
const QUIET = "the logs and PID files of Debian's servers are no finding";
Deno.test({ name: QUIET, ignore: isSkipped(QUIET, missing) }, async () => {
  await using host = await InspectedHost.make(await provideDebianRoot());
  await host.sh("mount --make-rshared /");
  for (const [name, moving] of Object.entries(SERVERS)) {
    const directories = moving.map((path) => ({ path, role: "data" } as const));
    const outline = { ...outlineUnit(name), directories };
    await host.sh(
      `cd /run/systemd/system; mkdir -p $1.service.d
      printf '%s\\n' [Service] PrivateMounts=yes > $1.service.d/own.conf; systemctl daemon-reload`,
      name,
    );
    await host.call("observe", [outline], MANAGED);
    await host.sh("systemctl restart $1", name);

    const survey = await host.call("survey", outline, NOTHING_OBSERVED);
    const open = survey.requirements.filter((need) =>
      /unreplicated|doubt/.test(need.kind) || /\.(log|pid)$/.test(identifyRequirement(need))
    );
    assert.deepEqual([open, survey.candidates], [[], []], name);
    await host.sh("systemctl stop $1", name);
  }
});

/** While the host's mounts are private, as in a container, no unit gets mounts of its own. */
async function expectDoubtUnlessObserved(host: InspectedHost): Promise<void> {
  await host.call("observe", [outlineUnit("plain")], MANAGED);
  await host.sh(`systemd-run -q -u plain -p Type=exec sleep infinity`);
  const survey = await host.call("survey", outlineUnit("plain"), NOTHING_OBSERVED);
  assert.deepEqual([survey.isolable, listPaths(survey)], [[], ["doubt observation"]]);
}

async function expectOwnAccesses(host: InspectedHost): Promise<void> {
  const { order, survey, awaitLine } = bindShop(host);
  await host.sh(PREPARE);
  await host.call("observe", [OUTLINE], MANAGED);

  // While it hangs, nothing waits for it. Afterwards, all these processes are gone.
  await host.sh(`kill -STOP ${INSPECTOR_PID}; systemctl start shop`);
  const foreign = "cd /srv; cat own/shared other/read; echo 1 > other/written";
  await host.sh('sh -c "$1"; unshare --mount sh -c "$1"', foreign);
  await order("echo 1 > temporary/a; rm temporary/a; echo 1 > disk/a; cat own/read");
  await host.sh(`umount /srv/disk; kill -CONT ${INSPECTOR_PID}`);
  await awaitLine("content /srv/own/read");
  assert.deepEqual(listPaths(await survey()), ["content /srv/own/read", "file /srv/temporary"]);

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
  await awaitLine("doubt events");

  // Another inspector knows it all from the record.
  const { observed } = await survey();
  await host.call("observe", []);
  const again = await host.call("survey", OUTLINE, observed);
  assert.deepEqual(listPaths(again), [
    "file /srv/temporary",
    "unreplicated /srv/many",
    "unreplicated /srv/own",
  ]);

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
}

async function expectHiddenAccesses(host: InspectedHost): Promise<void> {
  const { order, survey, awaitLine } = bindShop(host);
  await host.call("observe", [OUTLINE], MANAGED);
  await host.sh(
    `systemctl restart shop; cd /srv; mkdir late listed hinted working; mount -t tmpfs none late
    mkdir -p late/orders late/saved /var/log/shop /var/log/till /var/tmp/shop /home/ann
    touch working/a listed/a hinted/a; echo '<a><b path="/srv/hinted"/></a>' > /etc/store.xml`,
  );
  await survey();

  await order(`ls listed; cat /etc/store.xml; touch late/orders/a /var/tmp/shop/a /home/ann/a`);
  await order("touch /var/log/shop/a.log /var/log/shop-2020-02-02.log /var/log/till/receipts");
  await order("name=$(echo 6Q== | base64 -d); mkdir $name; touch $name/a");
  await order("cd working; sleep infinity &");
  await awaitLine("content /srv/working");
  await order("touch /var/lib/state.new");
  await awaitLine("unreplicated /var/lib/state.new");
  await order("mv /var/lib/state.new /var/lib/state");

  // The unit's mounts are gone before its last write is read.
  await host.sh(`kill -STOP ${INSPECTOR_PID}`);
  await order("touch late/saved/a");
  await host.sh(`systemctl stop shop; kill -CONT ${INSPECTOR_PID}`);
  assert.deepEqual(
    await awaitLine("unreplicated /srv/late/saved"),
    [
      "unreplicated /home/ann",
      "doubt /srv/hinted",
      "unreplicated /srv/late/orders",
      "unreplicated /srv/late/saved",
      "content /srv/listed",
      "content /srv/working",
      "doubt /srv/\ufffd",
      "unreplicated /var/lib/state",
      "unreplicated /var/log/till",
      "unreplicated /var/tmp/shop",
    ].sort(),
  );
  const logs = (await survey()).observed.written.filter((path) => path.startsWith("/var/log"));
  assert.deepEqual(logs, ["/var/log/shop", "/var/log/shop-*", "/var/log/till"]);
}

/** A queue keeps its only data in a write-ahead log. A real log and a real PID file are the controls. */
async function expectNamesToProveNothing(host: InspectedHost): Promise<void> {
  const { order, survey, awaitLine } = bindShop(host);
  await host.call("observe", [OUTLINE], MANAGED);
  await host.sh(`systemctl restart shop; cd /srv; mkdir -p queue/log replay/log clinic daemon
    echo order > replay/log/000001.log`);
  await survey();

  await order("echo $$ > daemon/shop.pid; echo started >> /var/log/shop/a.log");
  await order("cat replay/log/000001.log; echo 'Ann 1970' > clinic/patients.pid");
  await order("echo order >> queue/log/000001.log");
  const others = ["content /srv/replay/log/000001.log", "unreplicated /srv/clinic"];
  assert.deepEqual(await awaitLine("unreplicated /srv/queue/log"), [
    ...others,
    "unreplicated /srv/queue/log",
  ]);
  const withDisk = { ...OUTLINE, root: "/var/lib/pentad-services/shop" };
  const { candidates, requirements } = await host.call("survey", withDisk, NOTHING_OBSERVED);
  assert.deepEqual(candidates.map(({ path }) => path), ["/srv/clinic", "/srv/queue"]);
  assert.match(
    JSON.stringify(requirements),
    /data as well as logs","remedy":"run pentad protect shop"/,
  );

  // A waiver for the logs leaves the rest of their home in sight.
  await order("mkdir queue/state; echo 1 > queue/state/a");
  await awaitLine("unreplicated /srv/queue");

  // Version 0.4.0 has recorded only the pattern.
  await host.call("observe", []);
  const earlier = { ...NOTHING_OBSERVED, written: ["/srv/queue/log/*.log"] };
  const judge = async (change: Partial<Outline>) => {
    const found = await host.call("survey", { ...OUTLINE, ...change }, earlier);
    return [listPaths(found), found.candidates.map(({ path }) => path)];
  };
  assert.deepEqual(await judge({}), [["unreplicated /srv/queue/log"], ["/srv/queue"]]);
  assert.deepEqual(await judge({ directories: [{ path: "/srv/queue", role: "data" }] }), [[], []]);
  assert.deepEqual((await judge({ waived: ["/srv/queue/log"] }))[1], []);
}

/** No client has touched any of these files. */
async function expectDataAtRest(host: InspectedHost): Promise<void> {
  const listen = "use IO::Socket; $s = IO::Socket::INET->new(Listen => 1, LocalPort => 21); sleep";
  await host.sh(
    `useradd -r -u 700 depot; useradd -m bob; useradd -m eve; touch /home/bob/letter /home/eve/.bash_history
    cd /srv; install -d -o depot owned owned.before-pentad; mkdir depot synced target
    touch owned/a owned.before-pentad/a synced/a target/a; ln -s /srv/target depot/link
    echo '{"folder": "/srv/synced"}' > depot/folders.json; echo "$1" > /run/listen
    systemd-run -q -u depot -p User=depot -p AmbientCapabilities=CAP_NET_BIND_SERVICE perl /run/listen`,
    listen,
  );
  await until("it listens", 60, async () => await host.sh("ss -Hltn sport = 21") !== "");
  const survey = (moving: readonly string[], waived: readonly string[] = []) => {
    const directories = moving.map((path) => ({ path, role: "data" } as const));
    return host.call("survey", { ...outlineUnit("depot"), directories, waived }, NOTHING_OBSERVED);
  };

  const first = await survey(["/srv/depot"]);
  const places = ["/home/bob", "/srv/owned", "/srv/synced", "/srv/target"];
  assert.deepEqual([listPaths(first), first.candidates], [
    places.map((path) => `doubt ${path}`),
    [],
  ]);
  assert.deepEqual(listPaths(await survey(["/srv/depot", ...places])), []);

  await host.sh(`cp /etc/passwd /run/passwd; cd /home; seq 2000 6999 | xargs mkdir; touch 6999/a
    seq 2000 6999 | sed 's,.*,p&:x:&:100::/home/&:/bin/sh,' >> /etc/passwd`);
  assert.deepEqual(listPaths(await survey([], places)), ["doubt /home/6999"]);
  await host.sh("seq -f /home/%g/a 2000 2009 | xargs touch; sed -i /^p[3-6]...:/d /etc/passwd");
  assert.deepEqual(listPaths(await survey([], places)), ["doubt /home"]);
  await host.sh("cp /run/passwd /etc/passwd");
}

/** Root starts a program for each client, and none has come yet. */
async function expectHomesForHelpers(host: InspectedHost): Promise<void> {
  await host.sh("systemd-run -q -u super -p Type=exec sleep infinity");
  const survey = async () =>
    listPaths(await host.call("survey", outlineUnit("super"), NOTHING_OBSERVED));
  assert.ok(!(await survey()).includes("doubt /home/bob"));

  await host.sh("echo 7979 stream tcp nowait root /usr/sbin/nologin > /etc/super.conf");
  assert.ok((await survey()).includes("doubt /home/bob"));
}

async function expectLargeConfiguration(host: InspectedHost): Promise<void> {
  await host.sh(`mkdir /etc/sites /srv/last; cd /etc/sites
    for site in $(seq 2100); do echo "location /$site" > $site; done
    { seq -f 'redirect /old/%g' 500; echo root /srv/last; } > last; head -c 9M /dev/zero | tr -c x '#' > huge`);
  const directories = [{ path: "/etc/sites", role: "configuration" }] as const;
  const survey = await host.call("survey", { ...OUTLINE, directories }, NOTHING_OBSERVED);
  assert.deepEqual(listPaths(survey), ["doubt unread:/etc/sites/huge", "unreplicated /srv/last"]);
}

/** A program that fails prints nothing, which must not pass for a host without packages or ports. */
async function expectFailuresToShow(host: InspectedHost): Promise<void> {
  const survey = () => host.call("survey", OUTLINE, NOTHING_OBSERVED);
  await host.sh("cd /var/lib/dpkg; mv status status.whole; echo damaged > status");
  await assert.rejects(survey, /dpkg-query --show has exited with 2/);
  await host.sh("cd /var/lib/dpkg; mv status.whole status");
  await survey();

  await host.sh("mount --bind /usr/bin/false $(command -v ss)");
  await assert.rejects(host.call("check", [{ kind: "port", name: "tcp/*:21" }], "h1"), /ss has/);
  await host.sh("umount $(command -v ss)");
  assert.equal((await host.call("check", [{ kind: "port", name: "tcp/*:21" }], "h1")).length, 1);

  const wants = "/etc/systemd/system/multi-user.target.wants";
  await host.sh(`printf '%s\\n' [Service] ExecStart=true [Install] WantedBy=multi-user.target \\
    > /etc/systemd/system/held.service; systemctl enable -q held; mount -o bind,ro ${wants} ${wants}`);
  const lists = { directories: [], mountPoints: [], dropIns: {}, packages: [] };
  const settings = { ...lists, name: "held", units: ["held.service"], address: null };
  const prepare = async () =>
    (await host.call("prepareStandby", settings, "h1", "/run/ledger")).map(({ key }) => key);
  assert.deepEqual(await prepare(), ["enabled:held.service"]);
  await host.sh(`umount ${wants}`);
  assert.deepEqual(await prepare(), []);

  // A second architecture makes a package's bare name ambiguous.
  await host.sh(`cd /var/lib/dpkg; for arch in amd64 i386; do
    printf '%s\\n' 'Package: held' 'Status: install ok installed' "Architecture: $arch" \\
      'Multi-Arch: same' 'Version: 1' 'Maintainer: a' 'Description: a' '' >> status
    printf '%s\\n' /etc/systemd/system/held.service /var/lib/held > info/held:$arch.list
  done; install -d -o nobody /var/lib/held`);
  const { candidates } = await host.call("survey", outlineUnit("held"), NOTHING_OBSERVED);
  assert.deepEqual(candidates, [{ path: "/var/lib/held", role: "data" }]);
}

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
