/** What `protect` finds out about units and does to them, with real systemd and Debian's nginx. */
import assert from "node:assert/strict";
import { splitWords } from "../../../mod/base/text/words.ts";
import { Draft } from "../../../mod/operations/draft.ts";
import type { Cluster } from "../../../mod/operations/operation.ts";
import { leaveBoot } from "../../../mod/operations/protect/boot.ts";
import { mountsOf, rootOf } from "../../../mod/operations/protect/group/members.ts";
import { addChecksums, findNeeds } from "../../../mod/operations/protect/needs.ts";
import { type Plan, readChecksums } from "../../../mod/operations/protect/plan.ts";
import { survey } from "../../../mod/operations/protect/survey.ts";
import { UNIT_RECIPE } from "../../../mod/operations/protect/units/unit.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { InspectedHost } from "./inspected_host.ts";

const NAME = "a unit is inspected, leaves the boot sequence, and gets a directory with a space";
const AGENT = "/usr/lib/ocf/resource.d/heartbeat/Filesystem";
const missing = await systemdHostMissing() ?? programsMissing("nginx", AGENT);

const DATA = "/srv/it's my site";
const PREPARE = `mkdir -p "$1" /etc/systemd/system/nginx.service.d
printf '[Service]\\nNice=1\\n' > /etc/systemd/system/nginx.service.d/nice.conf
mkdir -p /srv/uploads "$1/v2"; ln -s /srv/uploads "$1/"; ln -s v2 "$1/current"; ln -s loop "$1/loop"
useradd --uid 4321 shop
systemctl --quiet enable --now nginx`;
const STANDBY: Cluster = Object({
  status: { node: { name: "nodeB" }, nodes: [] },
  files: new Draft({ entry: () => null, read: () => null, list: () => [] }),
});

async function inspected(machine: InspectedHost): Promise<Plan> {
  const request = { service: "nginx", data: [DATA], config: [] };
  const service = await machine.take(UNIT_RECIPE.inspect(request, STANDBY));
  assert.deepEqual(service.directories.map(({ path }) => path), ["/etc/nginx", DATA, "/var/www"]);
  assert.ok(["nginx", "nginx-common"].every((name) => service.packages.includes(name)));
  const nodes = { source: "nodeA", standby: "nodeB" };
  return { ...nodes, recipe: "unit", request, service, address: null, hosts: {}, disk: null };
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async () => {
  await using machine = await InspectedHost.make();
  const { host } = machine;
  await host.must("sh", "-euc", PREPARE, "sh", DATA);
  const found = await inspected(machine);
  assert.match(
    UNIT_RECIPE.describe?.(found).join() ?? "",
    /^a link leads to \/srv\/uploads,[^,]*$/,
  );
  const needs = await machine.take(
    findNeeds(found, ["user 4321", "user 33", "group 98765"], STANDBY.files),
  );
  const dropIn = "/etc/systemd/system/nginx.service.d/nice.conf";
  const sums = readChecksums(await machine.take(addChecksums(found, needs, STANDBY.files)));
  assert.equal(
    `${sums[dropIn]}  ${dropIn}`,
    await host.must("sha256sum", dropIn),
    "as 0.2.0 compares it",
  );
  // From here on, the host plays a standby that differs.
  await host.must(
    "sh",
    "-euc",
    "usermod --uid 4322 shop; echo >> /etc/systemd/system/nginx.service.d/nice.conf",
  );
  const { facts, lacks } = await machine.take(survey(found, "nodeB", needs));
  assert.deepEqual(lacks.map(({ what }) => what), [
    "the user shop has the ID 4322 instead of 4321",
    "/etc/systemd/system/nginx.service.d/nice.conf differs from the one on nodeA",
  ]);
  const plan = { ...found, hosts: { nodeB: facts } };

  const task = leaveBoot(plan, "nodeB");
  const state = () => host.must("systemctl", "show", "-p", "ActiveState,UnitFileState", "nginx");
  await machine.take(task.run(STANDBY));
  assert.equal(await state(), "ActiveState=inactive\nUnitFileState=disabled");
  await machine.take(task.undo?.(STANDBY, { mayHaveServed: false }) ?? assert.fail());
  assert.equal(await state(), "ActiveState=active\nUnitFileState=enabled");

  const words = splitWords(String(mountsOf(plan).at(1)?.properties.params)) ?? [];
  const agent = [
    "env",
    "OCF_ROOT=/usr/lib/ocf",
    ...words.map((word) => `OCF_RESKEY_${word}`),
    AGENT,
  ];
  await host.must("mkdir", "-p", `${rootOf(plan)}${DATA}/on the disk`);
  const codes = [];
  for (const action of ["monitor", "start", "monitor"]) {
    codes.push((await host.run(...agent, action)).code);
  }
  assert.equal(await host.must("ls", DATA), "on the disk");
  for (const action of ["stop", "monitor"]) codes.push((await host.run(...agent, action)).code);
  assert.deepEqual(codes, [7, 0, 0, 0, 7]);
});

const LINKED = `mkdir -p /opt/shop /srv/shop; cd /opt/shop; : > env
printf '#!/bin/sh\\n[ ! -e /run/broken ] || { echo the licence has expired; exit 1; }\\n' > check
chmod +x check
printf '%s\\n' [Service] EnvironmentFile=/opt/shop/env WorkingDirectory=/srv/shop ExecStartPre=/opt/shop/check \\
  'ExecStart=/bin/sleep 9999' [Install] WantedBy=multi-user.target Alias=store.service > shop.service
systemctl --quiet enable /opt/shop/shop.service; systemctl start shop nginx
systemd-run -q -u sandboxed --service-type=exec -p ProtectSystem=strict -p ReadWritePaths=/srv/shop sleep 9999`;

/** The service, what spoils it, the refusal, and what mends it. */
const OBSTACLES = [
  [
    "nginx",
    "echo 'typo;' > /etc/nginx/conf.d/a.conf",
    /would not start again: .*"typo"/,
    "rm /etc/nginx/conf.d/a.conf",
  ],
  ["shop", "mv env env.old", /\/opt\/shop\/env is missing/, "mv env.old env"],
  [
    "shop",
    "sed -i s,/bin/sleep,/bin/slep, shop.service",
    /slep is not executable/,
    "sed -i s,slep,sleep, shop.service",
  ],
  ["sandboxed", ":", /it is transient/, ":"],
  [
    "shop",
    "systemd-run -q --unit=other --service-type=exec -p BindPaths=/srv/shop:/mnt sleep 9999",
    /other.service\) has a bind mount of \/srv\/shop/,
    "systemctl stop other",
  ],
  [
    "shop",
    "mount --bind /srv/shop /mnt",
    /this host, at \/mnt, has [^;]*; remove that mount$/,
    "umount /mnt",
  ],
] as const;

const SECOND = "a unit is stopped only if it would start again, and a linked one keeps its link";

Deno.test({ name: SECOND, ignore: isSkipped(SECOND, missing) }, async () => {
  await using machine = await InspectedHost.make();
  const { host } = machine;
  const sh = (script: string) => host.must("sh", "-euc", script);
  const inspect = async (
    name: string,
    data = name === "shop" ? ["/srv/shop"] : [],
  ): Promise<Plan> => {
    const request = { service: name, data, config: [] };
    const service = await machine.take(UNIT_RECIPE.inspect(request, STANDBY));
    const units = service.units.map((name) => ({ name, isEnabled: true, isActive: true }));
    const hosts = { a: { units, directories: [], volume: null } };
    return {
      recipe: "unit",
      request,
      service,
      address: "192.0.2.1/24",
      source: "a",
      standby: "b",
      hosts,
      disk: null,
    };
  };
  await sh(LINKED);
  for (const [service, spoil, why, mend] of OBSTACLES) {
    await sh(`cd /opt/shop; ${spoil}`);
    await assert.rejects(inspect(service), why);
    await sh(`cd /opt/shop; ${mend}`);
  }
  await assert.rejects(inspect("shop", ["/opt/shop"]), /shop.service would move/);

  const plan = await inspect("shop");
  assert.deepEqual(plan.service.notes, []);
  const task = leaveBoot(plan, "a");
  const undo = () => machine.take(task.undo?.(STANDBY, { mayHaveServed: false }) ?? assert.fail());
  const state = () =>
    sh("systemctl show --value -p WantedBy,ActiveState,UnitFileState shop | xargs");
  const before = await state();
  for (const _ of ["once", "again"]) await machine.take(task.run(STANDBY));
  assert.equal(await state(), "inactive linked");
  await sh("touch /run/broken");
  await assert.rejects(undo(), /the licence has expired/);
  await sh("rm /run/broken");
  await undo();
  assert.equal(await state(), before);

  const nginx = await inspect("nginx");
  const wayBack = async () =>
    (await machine.take(UNIT_RECIPE.inspectWayBack?.(nginx) ?? assert.fail())).lacks.map((
      { what },
    ) => what).join();
  await sh(
    "echo 'server { listen 192.0.2.1:81; }' > /etc/nginx/conf.d/a.conf; systemctl restart nginx",
  );
  assert.match(await wayBack(), /it listens on TCP port 81 of 192.0.2.1, which goes away/);
  await sh("rm /etc/nginx/conf.d/a.conf; systemctl restart nginx");
  assert.equal(await wayBack(), "");
});
