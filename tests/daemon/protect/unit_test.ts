/** What `protect` finds out about units and does to them, with real systemd and Debian's nginx. */
import assert from "node:assert/strict";
import { splitWords } from "../../../mod/base/text/words.ts";
import type { Cluster, Stepping } from "../../../mod/operations/operation.ts";
import { leaveBoot } from "../../../mod/operations/protect/boot.ts";
import { mountsOf, rootOf } from "../../../mod/operations/protect/group/members.ts";
import type { Script } from "../../../mod/operations/protect/host_calls.ts";
import type { Plan } from "../../../mod/operations/protect/plan.ts";
import { needsOf, survey } from "../../../mod/operations/protect/survey.ts";
import { UNIT_RECIPE } from "../../../mod/operations/protect/units/unit.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { SystemdHost, systemdHostMissing } from "../../support/systemd_host.ts";

const NAME = "a unit is inspected, leaves the boot sequence, and gets a directory with a space";
const AGENT = "/usr/lib/ocf/resource.d/heartbeat/Filesystem";
const missing = await systemdHostMissing() ?? programsMissing("nginx", AGENT);

const DATA = "/srv/it's my site";
const PREPARE = `mkdir -p "$1" /etc/systemd/system/nginx.service.d
printf '[Service]\\nNice=1\\n' > /etc/systemd/system/nginx.service.d/nice.conf
mkdir -p /srv/uploads "$1/v2"; ln -s /srv/uploads "$1/"; ln -s v2 "$1/current"; ln -s loop "$1/loop"
useradd --uid 4321 shop
systemctl --quiet enable --now nginx`;
const STANDBY = { status: { node: { name: "nodeB" } } } as Cluster;

/** Takes a step whose calls are all scripts. */
async function take<Result extends object>(
  host: SystemdHost,
  step: Stepping<Result>,
): Promise<Result> {
  if (!(Symbol.iterator in step)) return step;
  let next = step.next();
  while (!next.done) {
    const { script, args } = next.value?.args[0] as Script;
    next = step.next(await host.run("sh", "-euc", script, "sh", ...args));
  }
  return next.value;
}

async function inspected(host: SystemdHost): Promise<Plan> {
  const request = { service: "nginx", data: [DATA], config: [] };
  const service = await take(host, UNIT_RECIPE.inspect(request, STANDBY));
  assert.deepEqual(service.directories.map(({ path }) => path), ["/etc/nginx", DATA]);
  assert.ok(["nginx", "nginx-common"].every((name) => service.packages.includes(name)));
  const nodes = { source: "nodeA", standby: "nodeB" };
  return { ...nodes, recipe: "unit", request, service, address: null, hosts: {}, disk: null };
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async () => {
  const given = await Deno.makeTempDir();
  const host = await SystemdHost.make({ given });
  try {
    await host.must("sh", "-euc", PREPARE, "sh", DATA);
    const found = await inspected(host);
    assert.match(
      UNIT_RECIPE.describe?.(found).join() ?? "",
      /^a link leads to \/srv\/uploads,[^,]*$/,
    );
    const needs = await take(host, needsOf(found, ["user 4321", "user 33", "group 98765"]));
    // From here on, the host plays a standby that differs.
    await host.must(
      "sh",
      "-euc",
      "usermod --uid 4322 shop; echo >> /etc/systemd/system/nginx.service.d/nice.conf",
    );
    const { facts, lacks } = await take(host, survey(found, "nodeB", needs));
    assert.deepEqual(lacks.map(({ remedy }) => remedy), ["run usermod --uid 4321 shop"]);
    const plan = { ...found, hosts: { nodeB: facts } };
    const files = await take(host, UNIT_RECIPE.inspectHost?.(plan, STANDBY) ?? assert.fail());
    assert.match(
      files.map(({ what }) => what).join(),
      /^\S+nice.conf differs from the one on nodeA$/,
    );

    const task = leaveBoot(plan, "nodeB");
    const state = () => host.must("systemctl", "show", "-p", "ActiveState,UnitFileState", "nginx");
    await take(host, task.run(STANDBY));
    assert.equal(await state(), "ActiveState=inactive\nUnitFileState=disabled");
    await take(host, task.undo?.(STANDBY, { mayHaveServed: false }) ?? assert.fail());
    assert.equal(await state(), "ActiveState=active\nUnitFileState=enabled");

    const words = splitWords(String(mountsOf(plan).at(-1)?.properties.params)) ?? [];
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
  } finally {
    await host.close();
    await Deno.remove(given);
  }
});
