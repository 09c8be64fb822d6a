/**
 * `deno run -A tests/lab/protect/faults_main.ts [FAULT…]`: `pentad protect` on real hosts is refused,
 * fails, is cancelled in each task, and loses power. The service runs on h2, the second node by name.
 * PENTAD_LAB_TASKS, a regular expression, selects the tasks to interrupt.
 *
 * @module
 */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { NOTICE } from "../../../mod/host/linux/data/seal.ts";
import { operationPath } from "../../../mod/operations/journal.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { pause } from "../../support/local_cluster.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { Client } from "./case.ts";
import { NGINX, SITE } from "./nginx.ts";
import { Site } from "./site.ts";

const WORDS = `protect nginx --data /var/www --data '/srv/my files' ${NGINX.options} --yes`;
const PROTECT = `${WORDS} --address ${NGINX.address}/24`;
const DROP_IN = "/etc/systemd/system/nginx.service.d/lab.conf";
const VOLUME = "/var/lib/pentad-disks/nginx.img";
const AS_BEFORE = `systemctl is-enabled nginx; systemctl is-active nginx
test ! -e /var/www.before-pentad; test -d /var/www/html; test ! -e /etc/drbd.d/nginx.res`;
const MINE = "grep -q mine '/srv/my files/a'";
const CHOSEN = new RegExp(Deno.env.get("PENTAD_LAB_TASKS") ?? "");
const LOOK_MS = 200;

/** Those that take long enough to be met. */
const PROTECT_TASKS = [
  "creating the disk",
  "starting the disk",
  "creating the file system",
  "mounting the disk",
  "copying the files",
  "stopping the service on h1",
  "setting the originals aside on h1",
  "copying what has changed",
  "stopping the service on h2",
  "setting the originals aside on h2",
  "copying the last changes",
  "starting the resources",
];
const STANDBY_TASKS = [
  "creating the disk",
  "copying the files",
  "stopping the service on h1",
  "setting the originals aside on h1",
  "copying the last changes",
];
const UNPROTECT_TASKS = [
  "stopping the resources",
  "copying the last changes",
  "putting the files in place",
  "starting the service on h2",
];

let site: Site;
let standby: LabNode;
let source: LabNode;
/** The node that is asked about operations, and keeps its power. */
let observer: LabNode;
let client: Client;
let home: string;

async function onBoth(script: string): Promise<void> {
  await Promise.all(site.nodes.map((node) => site.run(node, script)));
}

async function lastOperation(): Promise<{ id: string; status: string } | undefined> {
  return (await observer.ask("GET", "/v1/operations")).operations.at(-1);
}

/** Starts a command on the source. Returns the ID of its operation. */
async function begin(words: string): Promise<string> {
  const former = (await lastOperation())?.id;
  await source.host.must(
    `env --default-signal=INT /lab/pentad.sh ${words} < /dev/null > /tmp/said 2>&1 &
    echo $! > /tmp/pid`,
  );
  let id = former;
  await until("the operation begins", BEGIN_SECONDS, async () => {
    await pause(LOOK_MS);
    id = (await lastOperation())?.id;
    return id !== former;
  });
  return id as string;
}

/** The status and the task of an operation. A busy node may fail to answer. */
async function positionOf(id: string): Promise<{ status: string; task: string }> {
  let stored = { status: "", state: { position: { task: "" } } };
  await until(`${observer.name} answers`, BEGIN_SECONDS, async () => {
    const found = await observer.ask("GET", `/v1/config/${operationPath(id)}`).catch(() => null);
    stored = found ?? stored;
    return found !== null;
  });
  return { status: stored.status, task: stored.state?.position?.task ?? "" };
}

/** Waits until the operation is in one of the tasks, and returns that; null once it has ended. */
async function reach(id: string, tasks: readonly string[]): Promise<string | null> {
  for (const end = performance.now() + 2000 * BEGIN_SECONDS; performance.now() < end;) {
    const { status, task } = await positionOf(id);
    if (status !== "running" && status !== "undoing") return null;
    if (tasks.includes(task)) return task;
    await pause(tasks.length > 0 ? LOOK_MS : 5 * LOOK_MS);
  }
  throw new Error(`The operation ${id} does not end`);
}

async function outcome(id: string): Promise<string> {
  await reach(id, []);
  return (await observer.ask("GET", `/v1/operations/${id}`)).status;
}

async function mustFail(words: string, why: RegExp): Promise<void> {
  const { code, err } = await site.try(source, `pentad ${words}`);
  console.log(err);
  assert.match(err, why);
  assert.equal(code, EXIT.failed);
}

async function mustBeAsBefore(): Promise<void> {
  await onBoth(`${AS_BEFORE}; test ! -e ${VOLUME}`);
  await site.run(source, MINE);
  await client.goOn(home);
}

/** Checks the plain service, and deletes what `unprotect` leaves for the user to delete. */
async function tidyUp(): Promise<void> {
  await client.goOn(home);
  await site.run(source, `${MINE}; systemctl is-enabled nginx`);
  await onBoth(`while [ -e /etc/drbd.d/nginx.res ]; do sleep 1; done; rm ${VOLUME}`);
  await site.run(source, "rm -r /var/www.* /etc/nginx.* '/srv/my files'.*");
  await site.run(standby, `while [ -e /var/www/${NOTICE} ]; do sleep 1; done`);
  await site.run(standby, "mv -T /var/www.before-pentad /var/www; systemctl -q enable --now nginx");
}

async function refusals(): Promise<void> {
  const taken = site.lab.network.address("h3", 1);
  await mustFail(`${PROTECT} --data /`, /"\/" cannot move/);
  await site.run(source, "mkdir /var/www/nested; mount -t tmpfs tmpfs /var/www/nested");
  await mustFail(
    `${WORDS} --address ${taken}/24 --size 100G`,
    /mounted at \/var\/www\/nested[^]*h2: .*make room[^]*uses 10[^]*h1: .*make room/,
  );
  await site.run(source, "umount /var/www/nested; rmdir /var/www/nested");
  await mustBeAsBefore();
}

/** The data outgrows the disk after the inspection. */
async function fullDisk(): Promise<void> {
  const id = await begin(PROTECT);
  await site.run(source, "yes | head -c 20M > /var/www/large");
  assert.equal(await outcome(id), "undone");
  const said = "until grep -q ha.task-failed /tmp/said; do sleep 0.5; done; cat /tmp/said";
  console.log((await site.run(source, `rm /var/www/large; ${said}`)).out);
  await mustBeAsBefore();
}

async function failedStart(): Promise<void> {
  const refuse = "[Service]\\nExecStartPre=/bin/sh -c '! mountpoint -q /var/www'\\n";
  await onBoth(
    `mkdir -p $(dirname ${DROP_IN}); printf "${refuse}" > ${DROP_IN}; systemctl daemon-reload`,
  );
  await mustFail(PROTECT, /does not start/);
  await onBoth(`while [ -e /etc/drbd.d/nginx.res ]; do sleep 1; done
    rm ${DROP_IN} ${VOLUME}; systemctl daemon-reload`);
  await mustBeAsBefore();
}

async function interruptions(): Promise<void> {
  for (const task of PROTECT_TASKS.filter((each) => CHOSEN.test(each))) {
    const id = await begin(PROTECT);
    const met = await reach(id, PROTECT_TASKS.slice(PROTECT_TASKS.indexOf(task)));
    await source.host.must("kill -INT $(cat /tmp/pid)");
    const status = await outcome(id);
    site.tell(`Ctrl-C in "${met}": ${status}`);
    if (status === "undone") await mustBeAsBefore();
    else {
      await client.goOn(NGINX.address);
      await site.run(source, "pentad unprotect nginx --yes");
      await tidyUp();
    }
  }
}

/** One operation loses a host in each of the tasks, and must still succeed. */
async function cutInEach(words: string, all: readonly string[], victim = source): Promise<void> {
  observer = victim === source ? standby : source;
  // nginx confirms an upload without flushing it.
  await source.host.must("sync");
  const id = await begin(words);
  let tasks = all.filter((each) => CHOSEN.test(each));
  while (tasks.length > 0) {
    const task = await reach(id, tasks);
    if (task === null) break;
    // Until the stop is recorded, a cut leads to a takeover, which takes the command back.
    if (task === "stopping the resources") await untilStopping();
    await victim.host.cut();
    site.tell(`power cut of ${victim.name} in "${(await positionOf(id)).task}"`);
    tasks = tasks.slice(tasks.indexOf(task) + 1);
    await victim.boot();
  }
  assert.equal(await outcome(id), "done");
  await site.whole();
}

async function untilStopping(): Promise<void> {
  await observer.until("nginx stops", ({ resources }) => {
    return !resources.some(({ id, state }) => id === "systemd:nginx" && state === "started");
  }, BEGIN_SECONDS);
}

async function returnToSource(): Promise<void> {
  await site.untilProtected(source);
  const { resources } = await source.mustStatus();
  if (resources.some(({ node }) => node !== source.name)) {
    await site.run(source, `pentad ha relocate group:nginx ${source.name}`);
  }
}

/** Cuts the source's power while a command copies, and waits for the takeover. Returns the operation. */
async function cutInCopy(words: string): Promise<string> {
  await returnToSource();
  await source.host.must("sync");
  const id = await begin(words);
  await reach(id, ["copying the files", "copying what has changed"]);
  await source.host.cut();
  await client.goOn(NGINX.address);
  return id;
}

async function mustHaveMetMove(id: string): Promise<void> {
  assert.equal(await outcome(id), "undone");
  assert.match((await observer.ask("GET", `/v1/operations/${id}`)).problem.why, /has moved to h1/);
}

async function repeatOnSource(words: string): Promise<void> {
  await site.whole();
  await returnToSource();
  await site.run(source, `pentad ${words}`);
}

/** The service is still protected while an addition or `unprotect` copies its files. */
async function takeover(): Promise<void> {
  const addition = "protect nginx --data /srv/more --yes";
  await site.run(source, `mkdir /srv/more; echo more > /srv/more/a; pentad ${PROTECT}`);
  await mustHaveMetMove(await cutInCopy(addition));
  await source.boot();
  await repeatOnSource(addition);

  const id = await cutInCopy("unprotect nginx --yes");
  await source.boot();
  await mustHaveMetMove(id);
  await repeatOnSource("unprotect nginx --yes");
  await site.run(source, "grep -q more /srv/more/a");
  await tidyUp();
}

async function powerCuts(): Promise<void> {
  await cutInEach(PROTECT, PROTECT_TASKS);
  await client.goOn(NGINX.address);
  console.log("it is protected, with all confirmed writes");
  await returnToSource();
  await cutInEach("unprotect nginx --yes", UNPROTECT_TASKS);
  await tidyUp();
}

async function standbyCuts(): Promise<void> {
  await cutInEach(PROTECT, STANDBY_TASKS, standby);
  await client.goOn(NGINX.address);
  // For ten minutes, the verdict rightly distrusts a standby that has failed so often.
  await source.until("both copies are current", ({ disks = [] }) => {
    return disks[0]?.current.length === 2;
  }, BEGIN_SECONDS);
  await site.run(source, "pentad unprotect nginx --yes");
  await tidyUp();
}

/** Each half is a step of the series. */
const HALVES = {
  failures: [refusals, fullDisk, failedStart, interruptions],
  cuts: [takeover, powerCuts, standbyCuts],
};
const words = Deno.args.length > 0 ? Deno.args : Object.keys(HALVES);
const chosen = Object.entries(HALVES).flatMap(([half, faults]) =>
  faults.filter(({ name }) => words.includes(half) || words.includes(name))
);
assert.ok(chosen.length > 0, `name a fault, or one of: ${Object.keys(HALVES).join(", ")}`);

await Site.use(async (formed) => {
  site = formed;
  [standby, source] = site.nodes;
  observer = standby;
  client = new Client(site, NGINX);
  home = site.lab.network.address(source.name, 1);
  await site.run(source, `${SITE}; mkdir '/srv/my files'; echo mine > '/srv/my files/a'`);
  await onBoth("systemctl --quiet enable --now nginx");
  await client.goOn(home);
  for (const fault of chosen) {
    await fault();
    site.tell(`${fault.name}: all ${client.count} confirmed writes are there`);
  }
});
