/** What an update does on one host, with the real dpkg, apt and systemd. */
import assert from "node:assert/strict";
import {
  type DataRequest,
  type DataVerb,
  parseDataResult,
  type WorkerCall,
} from "../../../mod/base/shell/data_verbs.ts";
import { PRINT_LACKS } from "../../../mod/daemon/copies/host/next_boot.ts";
import { ask } from "../../../mod/operations/calls.ts";
import { listInterrupted, parseChanges } from "../../../mod/operations/update/packages.ts";
import {
  formatInstall,
  INSPECT_HOST,
  runInUnit,
  SIMULATE_UPGRADE,
} from "../../../mod/operations/update/scripts.ts";
import { isSkipped } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { InspectedHost } from "./inspected_host.ts";

const NAME = "a service's packages meet its real files";
const ROOT = "/var/lib/pentad-services/shop";
const SERVICE = { root: ROOT, directories: ["/etc/shop", "/opt/shop"] };
const RESTORE_POINT = {
  ...SERVICE,
  units: ["shop.service"],
  copy: "/var/backups/pentad/shop/before-update",
};

/** Each version changes the program and three conffiles, adds one, and converts the data. */
const BUILD = `mkdir /repo; for version in 1 2 3; do
  mkdir /root/$version; cd /root/$version; mkdir -p DEBIAN etc/shop opt/shop lib/systemd/system
  printf '%s\\n' 'Package: shop' "Version: $version" 'Architecture: all' 'Maintainer: root' \\
    'Description: shop' > DEBIAN/control
  for name in changed edited restored; do echo $version > etc/shop/$name; done
  for name in same deleted $(seq $version); do echo 0 > etc/shop/$name; done
  find etc -type f -printf '/%p\\n' > DEBIAN/conffiles; echo $version > opt/shop/program
  printf '%s\\n' '#!/bin/sh' "echo from-\\$2 >> /opt/shop/data" > DEBIAN/postinst; chmod 755 DEBIAN/postinst
  printf '%s\\n' [Service] 'ExecStart=/bin/sleep infinity' > lib/systemd/system/shop.service
  SOURCE_DATE_EPOCH=160000\${version}000 dpkg-deb -Znone --build . /repo/$version.deb
done`;
/** The package `cut` kills dpkg at its first installation, as a power cut would. */
const BUILD_CUT =
  `mkdir -p /root/cut/DEBIAN; cd /root/cut; sed s/shop/cut/ ../1/DEBIAN/control > DEBIAN/control
printf '%s\\n' '#!/bin/sh' '! mkdir /run/cut || kill -9 $PPID' > DEBIAN/preinst; chmod 755 DEBIAN/preinst
dpkg-deb -Znone --build . /repo/cut.deb`;
const MOUNT = `for path in /etc/shop /opt/shop; do mount --bind ${ROOT}$path $path; done`;

/** One edit has a time in whole seconds, as after a restore from a tar file. */
const PROTECT = `dpkg -i /repo/1.deb; systemctl daemon-reload; systemctl start shop
mkdir -p ${ROOT}; mount -t tmpfs -o size=4M,mode=755 none ${ROOT}; cp -a --parents /etc/shop /opt/shop ${ROOT}
${MOUNT}; cd /etc/shop; echo mine | tee edited > restored; touch -d @1600001500 restored; rm deleted`;

/** Makes these files all that apt is offered. */
function scriptOffer(...files: readonly string[]): string {
  return `cd /repo; for file in ${files.join(" ")}; do
    dpkg-deb -f $file; [ $file != 3.deb ] || echo 'Phased-Update-Percentage: 50'
    stat --printf 'Filename: %n\\nSize: %s\\n' $file; printf 'SHA256: %.64s\\n\\n' "$(sha256sum $file)"
  done > Packages; apt-get -qq update`;
}

async function callWorker<Verb extends DataVerb>(
  host: InspectedHost,
  verb: Verb,
  request: DataRequest<Verb>,
) {
  const { code, out, err } = await host.take(ask("lookAtHost", { verb, request } as WorkerCall));
  assert.equal(code, 0, err);
  return parseDataResult<Verb>(out);
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, await systemdHostMissing()) }, async (test) => {
  await using host = await InspectedHost.make();
  const listSkipped = async () =>
    (await callWorker(host, "list-skipped-updates", SERVICE)).map(({ paths }) => paths.toSorted());
  const readFiles = async () =>
    (await host.sh(
      "cd /etc/shop; echo ? $(cat changed edited restored /opt/shop/*); [ ! -e deleted ]",
    )).trim();
  await host.sh(`${BUILD}\n${PROTECT}`);

  await test.step("the administrator's edits are no skipped update", async () => {
    const query = { ...RESTORE_POINT, packages: [], engine: null, isHere: true };
    assert.deepEqual(await callWorker(host, "list-service-packages", { queries: [query] }), [{
      own: ["shop"],
      server: [],
      skipped: [],
    }]);
  });

  await test.step("an update on the standby is named, and repaired once", async () => {
    await host.sh(`umount /etc/shop /opt/shop; dpkg -i /repo/2.deb; ${MOUNT}`);
    assert.deepEqual(await listSkipped(), [[
      "/etc/shop/2",
      "/etc/shop/changed",
      "/opt/shop/program",
    ]]);
    for (const _ of ["at first", "again"]) {
      await callWorker(host, "repair-skipped-updates", SERVICE);
    }
    assert.equal(await readFiles(), "1 2 2 mine mine from- from-1 2");
    assert.deepEqual(await listSkipped(), []);
  });

  await test.step("the way back restores the packaged files, but no data", async () => {
    await callWorker(host, "keep-restore-point", RESTORE_POINT);
    await host.sh("! grep stopped /proc/$(systemctl show --value -p MainPID shop)/status");
    await host.sh("dpkg --force-confold -i /repo/3.deb; echo order >> /opt/shop/data");
    const updated = await readFiles();
    assert.deepEqual(await listSkipped(), []);

    await callWorker(host, "revert-packaged-files", RESTORE_POINT);
    assert.equal(await readFiles(), "1 2 2 mine mine from- from-1 from-2 order 2");
    assert.doesNotMatch(await host.sh(`cat ${RESTORE_POINT.copy}/files/opt/shop/data`), /from-2/);
    await callWorker(host, "repair-skipped-updates", SERVICE);
    assert.equal(await readFiles(), updated);
  });

  await test.step("a covered conffile follows the updates beside the service, unless it is edited", async () => {
    const onStandby = (script: string) =>
      host.sh(`umount /etc/shop /opt/shop; ${script}; ${MOUNT}`);
    assert.equal((await onStandby("cat /etc/shop/changed")).trim(), "3");

    await onStandby("echo mine > /etc/shop/changed");
    await listSkipped();
    assert.equal((await onStandby("cat /etc/shop/changed")).trim(), "mine");
  });

  await test.step("a pin downgrades, and hosts agree on a phased update", async () => {
    await host.sh(`rm -f /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/*
      echo 'deb [trusted=yes] file:/repo ./' > /etc/apt/sources.list
      ${scriptOffer("2.deb", "3.deb")}`);
    const { script, args } = runInUnit("1", {
      command: formatInstall(["shop=2"]),
      mounts: SERVICE.directories,
      followers: [],
    });
    await host.sh(script, ...args);
    assert.equal((await host.sh("cat /opt/shop/program")).trim(), "2");

    const plans = new Set<string>();
    for (const digit of "123456") {
      plans.add(
        await host.sh(
          `echo ${
            digit.repeat(32)
          } > /run/id; mount --bind /run/id /etc/machine-id; ${SIMULATE_UPGRADE}`,
          "cluster",
        ),
      );
    }
    assert.equal(plans.size, 1);
  });

  await test.step("a skipped update is also found after those that were not skipped", async () => {
    await host.sh(`umount /etc/shop /opt/shop; echo 1 > /etc/shop/changed
      dpkg --force-confold -i /repo/3.deb; ${MOUNT}; touch /etc/shop/2`);
    assert.deepEqual(await listSkipped(), [["/etc/shop/changed", "/opt/shop/program"]]);
  });

  await test.step("dpkg learns the conffiles that a takeover has carried off unconfigured", async () => {
    await host.sh("dpkg --unpack /repo/2.deb; umount /etc/shop /opt/shop");
    await host.sh(formatInstall(["shop=2"], ["shop=2"]));
    await host.sh(`dpkg -s shop | grep "/changed $(echo 2 | md5sum | cut -c -32)"`);
  });

  await test.step("it also learns them if only its journal says that they were unpacked", async () => {
    await host.sh(`${BUILD_CUT}; ${scriptOffer("2.deb", "cut.deb")}
      dpkg --force-confnew -i /repo/1.deb; ${MOUNT}
      ! dpkg --unpack /repo/2.deb /repo/cut.deb; umount /etc/shop /opt/shop`);
    const changes = parseChanges((await host.sh(SIMULATE_UPGRADE)).split("\n"));
    assert.deepEqual(changes, [["shop", "1", "2"]]);
    assert.match(await host.sh(INSPECT_HOST, ""), /^package shop unpacked 2$/m);

    const interrupted = listInterrupted({ changes, versions: { shop: "2" } }, ["shop"]);
    await host.sh(formatInstall(["shop=2"], interrupted));
    await host.sh(`dpkg -s shop | grep "/changed $(echo 2 | md5sum | cut -c -32)"`);
  });

  await test.step("a conffile that dpkg has mistaken for an edited one is named, and repaired", async () => {
    // The installation is completed by hand on the standby, while its peer gives the disk version 2.
    await host.sh(`dpkg --force-confnew -i /repo/1.deb; ${MOUNT}; dpkg --unpack /repo/2.deb
      umount /etc/shop /opt/shop; dpkg --configure --pending; ${MOUNT}
      mv /etc/shop/changed.dpkg-new /etc/shop/changed; dpkg --force-confold -i /repo/3.deb`);
    const readRuns = () => host.sh("cat /opt/shop/data");
    const runs = await readRuns();
    assert.deepEqual(await listSkipped(), [["/etc/shop/changed"]]);

    await callWorker(host, "repair-skipped-updates", SERVICE);
    assert.equal(
      await host.sh("cd /etc/shop; echo $(cat changed edited restored)"),
      "3 mine mine",
    );
    assert.equal(await readRuns(), runs);
    assert.deepEqual(await listSkipped(), []);
  });

  await test.step("the kernel that will boot is judged, and needs no live patch", async () => {
    const inspect = async (script: string) =>
      (await host.sh(`${script}\n${INSPECT_HOST.replace("/proc/modules", "/run/modules")}`, ""))
        .match(/(?<=^reboot the kernel )\S+|(?<=no module )(patch|vendor)$/gm)?.join();
    await host.sh(`mkdir -p /boot /etc/kernel; mount -t tmpfs none /boot; mkdir /boot/grub
      touch /boot/vmlinuz-98.1 /boot/vmlinuz-99.1
      printf '%s 1 0 - Live 0x0 (%s)\\n' patch OEK vendor OE > /run/modules`);
    assert.equal(await inspect(":"), "99.1,vendor");
    assert.equal(
      await inspect(`echo '  set default="1>gnulinux-98.1-advanced"' > /boot/grub/grub.cfg`),
      "98.1,vendor",
    );
    assert.equal(await inspect("uname -r > /etc/kernel/proxmox-boot-pin"), undefined);
  });

  await test.step("DRBD is judged in the next kernel, also in the running one, if /boot has it", async () => {
    const running = await host.sh("uname -r").then((text) => text.trim());
    const cases = [
      ["rm -r /boot/* /etc/kernel/proxmox-boot-pin", "false", undefined],
      [`touch /boot/vmlinuz-1.0 /boot/vmlinuz-${running}`, "echo 9.2.5", running],
      [":", "echo 8.4.11", undefined],
      [":", "true", undefined],
      ["touch /boot/vmlinuz-99.1", "false", "99.1"],
    ];
    for (const [change, modinfo, expected] of cases) {
      const out = await host.sh(`${change}\nmodinfo() { ${modinfo}; }\n${INSPECT_HOST}`, "drbd");
      assert.equal(/(\S+) has no module drbd 8.4/.exec(out)?.[1], expected, change);
    }
  });

  await test.step("dm-thin is judged in the next kernel of a host with a pool", async () => {
    await host.sh(`mount -m -t tmpfs none /lib/modules; mkdir /lib/modules/99.1
      touch /lib/modules/99.1/modules.dep.bin`);
    const cases = [["true", "false", "pool 99.1"], ["false", "false", ""], ["true", "true", ""]];
    for (const [needsPool = "", hasModule, expected] of cases) {
      const modinfo = `modinfo() { [ "$3" != dm-thin-pool ] || ${hasModule}; }`;
      assert.equal((await host.sh(`${modinfo}\n${PRINT_LACKS}`, needsPool)).trim(), expected);
    }
  });
});
