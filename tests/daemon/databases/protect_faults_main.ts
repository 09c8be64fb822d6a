/**
 * `pentad protect` for each of Debian's database servers is refused, cancelled at each step, loses
 * power, and runs out of room, while a client writes. Too slow for CI.
 *
 * `deno run -A tests/daemon/databases/protect_faults_main.ts`; PENTAD_TEST_SERVERS selects servers.
 */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { Application, whileWriting } from "./application.ts";
import { LIMIT_S, withDebianPair } from "./debian_pair.ts";
import { DEBIAN_SERVERS } from "./debian_servers.ts";
import {
  A,
  B,
  PROTECT,
  protect,
  refusal,
  stateOfHosts,
  UNPROTECT,
  unprotect,
  untilProtectedOn,
  useAddress,
} from "./protect_steps.ts";

/** The beginnings of the names of the steps that are undone, and of those that are not. */
const EARLY_STEPS = ["setting the empty server", "preparing the server", "taking the server over"];
const [STARTING, COPYING] = ["starting the database", "copying the data"];
const OPERATIONS = "/etc/pve/ha/operations";

/** Returns a script that waits until the running operation has reached a step. */
function untilStep(step: string): string {
  return `until grep -qs '"progress": "${step}' $(grep -ls '"status": "running"' ${OPERATIONS}/*) /dev/null
    do sleep 0.02; done`;
}

/** Waits for the end of the last operation, and returns its status. */
async function outcome({ pair }: Application): Promise<string> {
  let status = "";
  await until("the operation ends", LIMIT_S, async () => {
    const { out } = await pair.run(B, "sleep 0.5; pentad operation list --all --json");
    status = out.startsWith("{") ? JSON.parse(out).operations.at(-1).status : "running";
    return status !== "running" && status !== "undoing";
  });
  return status;
}

/** Runs a command on the first host, and presses Ctrl-C at a step. */
async function interrupt(application: Application, block: string, step: string): Promise<string> {
  const script = `(${untilStep(step)}; kill -INT $$) >/dev/null 2>&1 &
    exec ${application.command(block)}`;
  let status = "";
  await whileWriting([application], async () => {
    const { err } = await application.pair.run(A, script);
    status = await outcome(application);
    console.log(`Ctrl-C at "${step}": ${err.trim().split("\n").at(-1)}; ${status}`);
  });
  return status;
}

async function cancelEarly(application: Application): Promise<void> {
  const before = await stateOfHosts(application);
  for (const step of EARLY_STEPS) {
    assert.equal(await interrupt(application, PROTECT, step), "undone");
    assert.deepEqual(await stateOfHosts(application), before);
    await application.check();
  }
}

/** Once the database is starting, the operation runs to its end. */
async function cancelLate(application: Application): Promise<void> {
  for (const step of [STARTING, COPYING]) {
    assert.equal(await interrupt(application, PROTECT, step), "done");
    await useAddress(application, A);
    await untilProtectedOn(application.pair, A);
    if (step === STARTING) await unprotect(application, A);
  }
  assert.equal(await interrupt(application, UNPROTECT, "stopping the database"), "undone");
  await application.check();
  await untilProtectedOn(application.pair, A);
  await unprotect(application, A);
}

async function stoppedStandbyHasData(application: Application): Promise<void> {
  const { pair, server: { unit, fill, empty, data } } = application;
  await pair.on(B, `${fill}\nsystemctl stop ${unit}`);
  const digest = `find ${data} -type f | sort | xargs cat | sha256sum`;
  const before = await pair.on(B, digest);
  assert.match(await refusal(application), /nodeB: its \S+ has data of its own/);
  assert.equal(await pair.on(B, digest), before);
  await pair.on(B, `systemctl start ${unit}\n${empty}`);
}

/** The standby's server is masked and has no data, so a small file system can take its place. */
async function lackRoom(application: Application): Promise<void> {
  const { pair, server: { data } } = application;
  const resize = (size: string) => `mount -o remount,size=${size} ${data}`;
  const owner = `uid=$(stat -c %u ${data}),gid=$(stat -c %g ${data}),mode=700`;
  await pair.on(B, `mount -t tmpfs -o size=64k,${owner} tmpfs ${data}`);
  assert.match(await refusal(application), /nodeB: \S+ has no room for \d+ MiB/);
  await application.check();

  // The room is gone only after the inspection.
  await pair.on(B, resize("2g"));
  const [message] = await Promise.all([
    refusal(application, "--wait 40"),
    pair.on(
      B,
      `${untilStep(EARLY_STEPS[1] ?? "")}; ${resize("4k")}; head -c 4k /dev/zero >${data}/full`,
    ),
  ]);
  console.log(message.slice(message.indexOf("error")));
  assert.match(message, /No space left|is full/);
  await application.learnPassword(A);
  application.local = null;
  await application.check();
  await pair.on(B, `rm -f ${data}/full; ${resize("2g")}`);
  await untilProtectedOn(pair, A);
  await unprotect(application, A);
  await pair.on(B, `umount ${data}`);
}

/** The host is between its own server and pentad's. */
async function cutPower(application: Application): Promise<void> {
  const { pair } = application;
  const command = pair.run(A, application.command(PROTECT));
  await pair.on(A, untilStep(EARLY_STEPS[2] ?? ""));
  await pair.powerCut(A);
  await command;
  await pair.boot(A);
  assert.equal(await outcome(application), "done");
  await useAddress(application, A);
  await untilProtectedOn(pair, A);
  await unprotect(application, A);
}

async function prove(application: Application): Promise<void> {
  await protect(application, A, "--prove");
  await unprotect(application, A);
}

const FAULTS = [stoppedStandbyHasData, cancelEarly, cancelLate, lackRoom, cutPower, prove];

await withDebianPair(async (pair) => {
  for (const server of DEBIAN_SERVERS) {
    const application = new Application(pair, server);
    await application.install();
    for (const fault of FAULTS) {
      await fault(application);
      const count = application.confirmed.length;
      console.log(`${server.name}, ${fault.name}: all ${count} confirmed records are there`);
    }
  }
});
