/**
 * `deno run -A tests/lab/protect/faults_main.ts`: `pentad protect` on real hosts is refused,
 * cancelled, fails, and loses power in the pause. The service runs on h2, the second node by name.
 *
 * @module
 */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { Client } from "./case.ts";
import { NGINX, SITE } from "./nginx.ts";
import { Site } from "./site.ts";

const WORDS = `protect nginx --data /var/www --data '/srv/my files' ${NGINX.options}`;
const PROTECT = `pentad ${WORDS} --address ${NGINX.address}/24`;
const DROP_IN = "/etc/systemd/system/nginx.service.d/lab.conf";
const AS_BEFORE = `systemctl is-enabled nginx; systemctl is-active nginx
test ! -e /var/www.before-pentad; test -d /var/www/html; test ! -e /etc/drbd.d/nginx.res`;
const UNTIL_PAUSE = "until [ -e /var/www.before-pentad ]; do sleep 0.2; done";

const site = await Site.make();
const [standby, source] = site.nodes;
const client = new Client(site, NGINX);
const home = site.lab.network.address(source.name, 1);

async function onBoth(script: string): Promise<void> {
  await Promise.all(site.nodes.map((node) => site.run(node, script)));
}

function untilEnded(): Promise<void> {
  return until("the operation ends", 2 * BEGIN_SECONDS, async () => {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const { operations } = await standby.ask("GET", "/v1/operations");
    return !["running", "undoing"].includes(operations.at(-1).status);
  });
}

async function refusal(): Promise<void> {
  const taken = site.lab.network.address("h3", 1);
  const { code, err } = await site.try(source, `pentad ${WORDS} --address ${taken}/24 --dry-run`);
  console.log(err);
  assert.ok(code === EXIT.failed && err.includes(`uses ${taken}`));
}

async function interruption(): Promise<void> {
  const command = `/lab/pentad.sh ${WORDS} --address ${NGINX.address}/24 --yes`;
  console.log((await site.try(source, `(${UNTIL_PAUSE}; kill -INT $$) & exec ${command}`)).err);
  await untilEnded();
  await onBoth(`${AS_BEFORE}; test ! -e /var/lib/pentad-disks/nginx.img`);
  await client.goOn(home);
}

async function failedStart(): Promise<void> {
  const refuse = "[Service]\\nExecStartPre=/bin/sh -c '! mountpoint -q /var/www'\\n";
  await onBoth(
    `mkdir -p $(dirname ${DROP_IN}); printf "${refuse}" > ${DROP_IN}; systemctl daemon-reload`,
  );
  const { code, err } = await site.try(source, `${PROTECT} --yes`);
  console.log(err);
  assert.ok(code === EXIT.failed && err.includes("does not start"));
  await until("the disk is down", BEGIN_SECONDS, async () => {
    const results = await Promise.all(site.nodes.map((node) => site.try(node, AS_BEFORE)));
    return results.every((each) => each.code === 0);
  });
  await onBoth(`rm ${DROP_IN} /var/lib/pentad-disks/nginx.img; systemctl daemon-reload; sync`);
  await client.goOn(home);
}

async function powerCut(): Promise<void> {
  await source.host.must("sync");
  const command = site.try(source, `${PROTECT} --yes`);
  await source.host.must(UNTIL_PAUSE);
  await source.host.cut();
  await command;
  await site.whole();
  await untilEnded();
  await client.goOn(NGINX.address);
  console.log((await site.run(source, `${PROTECT} --yes --prove`)).err);
  await client.goOn(NGINX.address);
}

try {
  await site.run(source, `${SITE}; mkdir '/srv/my files'; echo mine > '/srv/my files/a'`);
  await onBoth("systemctl --quiet enable --now nginx");
  await client.goOn(home);
  for (const fault of [refusal, interruption, failedStart, powerCut]) {
    if (Deno.args.length > 0 && !Deno.args.includes(fault.name)) continue;
    await fault();
    console.log(`${fault.name}: all ${client.count} confirmed writes are there`);
  }
} catch (error) {
  for (const node of site.nodes) console.log(await node.events());
  throw error;
} finally {
  await site.close();
}
