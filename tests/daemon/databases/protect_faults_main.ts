/**
 * `pentad protect` for each of Debian's database servers is refused, cancelled at each step, loses
 * power, and runs out of room, while a client writes. Too slow for CI.
 *
 * `deno run -A tests/daemon/databases/protect_faults_main.ts [FAULT...]`; PENTAD_TEST_SERVERS selects
 * servers.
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

/** The steps after the first one on the standby. Each is a pattern for the beginning of a name. */
const AFTER_CLEARING = "preparing|taking|adding|starting";
/** The scripts of the steps that are undone flush at least so often. */
const FLUSHES_MIN = 10;

/** The scripts flush after each change. This `sync` counts down, and then holds its script up. */
const SYNC = `cat >/usr/local/sbin/sync <<'END'
#!/bin/sh
/bin/sync "$@" || exit
[ -e /given/flushes ] || exit 0
left=$(($(cat /given/flushes) - 1)); echo $left >/given/flushes
[ $left != 0 ] || sleep 10
END
chmod +x /usr/local/sbin/sync`;

/** Returns a script that is true while the running operation is at one of these steps. */
function isAt(steps: string): string {
  const running = `$(grep -ls '"status": "running"' /etc/pve/ha/operations/*)`;
  return `grep -Eqs '"task": "(${steps})' ${running} /dev/null`;
}

function waitFor(condition: string): string {
  return `until ${condition}; do sleep 0.05; done`;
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

/** Runs a command on the first host, presses Ctrl-C once `when` is true, and returns the outcome. */
async function interrupt(application: Application, block: string, when: string): Promise<string> {
  const script = `(${waitFor(when)}; kill -INT $$) >/dev/null 2>&1 &
    exec ${application.command(block)}`;
  let status = "";
  await whileWriting([application], async () => {
    const { err } = await application.pair.run(A, script);
    assert.match(err, /interrupted/);
    status = await outcome(application);
    console.log(`${err.trim().split("\n").at(-1)}: ${status}`);
  });
  return status;
}

/** Presses Ctrl-C after each change to a host, until the database is starting and it is too late. */
async function cancelEachStep(application: Application): Promise<void> {
  const { pair } = application;
  const before = await stateOfHosts(application);
  const when = `grep -qx 0 /given/flushes || ${isAt("starting")}`;
  let flushes = 1;
  for (;; flushes++) {
    await pair.on(A, `echo ${flushes} >/given/flushes`);
    if (await interrupt(application, PROTECT, when) === "done") break;
    assert.deepEqual(await stateOfHosts(application), before);
    await application.check();
  }
  assert.ok(flushes > FLUSHES_MIN);
  await pair.on(A, "rm /given/flushes");
  await useAddress(application, A);
  await untilProtectedOn(pair, A);
  await unprotect(application, A);
}

async function cancelCopyAndUnprotect(application: Application): Promise<void> {
  assert.equal(await interrupt(application, PROTECT, isAt("copying")), "done");
  await useAddress(application, A);
  assert.equal(await interrupt(application, UNPROTECT, isAt("stopping")), "undone");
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
  const { pair, server: { name, data } } = application;
  const owner = `uid=$(stat -c %u ${data}),gid=$(stat -c %g ${data}),mode=700`;
  await pair.on(B, `mount -t tmpfs -o size=64k,${owner} tmpfs ${data}`);
  assert.match(await refusal(application), /nodeB: \S+ has no room for \d+ MiB/);
  await application.check();
  // The few records of Redis fit wherever its server starts.
  if (name !== "redis") await loseRoom(application);
  await pair.on(B, `umount ${data}`);
}

/** The room is gone after the inspection. The database serves, and gets its copy once it is back. */
async function loseRoom(application: Application): Promise<void> {
  const { pair, server: { data } } = application;
  const resize = (size: string) => `mount -o remount,size=${size} ${data}`;
  await pair.on(B, resize("2g"));
  const [message] = await Promise.all([
    refusal(application, "--wait 30"),
    pair.on(B, `${waitFor(isAt(AFTER_CLEARING))}; ${resize("4m")}`),
  ]);
  console.log(message);
  assert.match(message, /nodeB has no copy yet: .*No space left/);
  await useAddress(application, A);
  await pair.on(B, resize("2g"));
  await untilProtectedOn(pair, A);
  await unprotect(application, A);
}

/** The host is between its own server and pentad's. */
async function cutPower(application: Application): Promise<void> {
  const { pair } = application;
  const command = pair.run(A, application.command(PROTECT));
  await pair.on(A, waitFor(isAt("taking|adding|starting")));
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

const FAULTS = [
  stoppedStandbyHasData,
  cancelEachStep,
  cancelCopyAndUnprotect,
  lackRoom,
  cutPower,
  prove,
];

await withDebianPair(async (pair) => {
  for (const at of [A, B]) await pair.on(at, SYNC);
  for (const server of DEBIAN_SERVERS) {
    const application = new Application(pair, server);
    await application.install();
    for (const fault of FAULTS) {
      if (Deno.args.length > 0 && !Deno.args.includes(fault.name)) continue;
      await fault(application);
      const count = application.confirmed.length;
      console.log(`${server.name}, ${fault.name}: all ${count} confirmed records are there`);
    }
  }
});
