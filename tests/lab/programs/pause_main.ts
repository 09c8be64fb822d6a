/**
 * Pauses a service on real DRBD, inside one lab host: the two copies of its disk are connected over
 * loopback. It plays the HA core's part, with the real drivers and the real keeper.
 * With HAS_POOL set, the disk has snapshots, and one of them is open whenever the service runs.
 *
 * @module
 */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import { after } from "../../../mod/base/time.ts";
import { printNote } from "../../../mod/ha/agents/agent_driver.ts";
import { Drbd } from "../../../mod/ha/agents/disk/drbd.ts";
import { OcfDriver } from "../../../mod/ha/agents/ocf/ocf_driver.ts";
import { PauseDriver } from "../../../mod/ha/pause/pause_driver.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { formatDisk } from "../../../mod/host/linux/data/service_disk.ts";
import { Keeper } from "../../../mod/host/linux/keeper/client.ts";
import { keeperMain } from "../../../mod/host/linux/keeper/keeper_main.ts";
import { activateDisk } from "../../../mod/host/linux/pool/activation.ts";
import { releaseMappings } from "../../../mod/host/linux/pool/device_mapper.ts";
import { readPool, takeSnapshot } from "../../../mod/host/linux/pool/snapshots.ts";
import { openSnapshot } from "../../../mod/host/linux/pool/views.ts";
import { LinuxProcessPort } from "../../../mod/host/linux/process/port.ts";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { until } from "../../../scripts/lab/shell.ts";

if (Deno.args[0] === "keeper") Deno.exit(await keeperMain(Deno.args));

const SECONDS = 90;
const LEASE_MS = 600_000;
const MOUNT = `${MOUNTS_FOLDER}/data`;
const VOLUME_BYTES = Deno.env.has("HAS_POOL") ? 8 * 1024 ** 2 : undefined;
const DISK = resourceId("disk:r0");
const FILES = resourceId("ocf:files");
const BIND = resourceId("ocf:bind");
const WRITER = resourceId("exec:writer");
const DISKS = [{ name: "r0", minor: 0 }];
/** Appends a byte to its second file for each byte that it has made durable in its first. */
const WRITE =
  'use Fcntl; sysopen D, $ARGV[0], O_WRONLY | O_CREAT | O_SYNC; open A, ">", $ARGV[1]; ' +
  'while (syswrite D, "x") { syswrite A, "x"; select undef, undef, undef, 0.05 }';

if (Deno.args[0] === "read-snapshot") {
  const { id } = await takeSnapshot(MOUNT, { origin: "backup", name: null });
  await using opened = await openSnapshot(MOUNT, id);
  using _file = Deno.openSync(`${opened.path}/lost+found/own`);
  console.log("opened");
  // Each line asks for another snapshot, and the answer confirms it.
  for await (const _line of Deno.stdin.readable) {
    await takeSnapshot(MOUNT, { origin: "request", name: null });
    Deno.writeTextFileSync("/run/snapshots", "x", { append: true });
  }
  Deno.exit(0);
}

let reader: Deno.ChildProcess | null = null;
const keeper = new Keeper({ selfCommand: Deno.args, runDirectory: "/run/pause" });
// Without agents, only system calls can unmount.
const processes = new LinuxProcessPort(keeper, { ocf: "/nowhere" });
const driver = new PauseDriver({ processes, drivers: new Map(), feed() {}, callOff() {} });

async function shell(script: string): Promise<string> {
  const { code, out, err } = await outputOf(["sh", "-ec", script]);
  assert.equal(code, 0, `${script}: ${err}`);
  return out;
}

async function succeed(call: (done: (failure: unknown) => void) => void): Promise<void> {
  assert.equal(await new Promise(call), null);
}

function awaitDrbd(state: RegExp): Promise<void> {
  return until(
    `DRBD shows ${state}`,
    SECONDS,
    () => state.test(Deno.readTextFileSync("/proc/drbd")),
  );
}

function countConfirmed(name = "own"): number {
  return Deno.statSync(`/run/${name}`).size;
}

function attach(minor: number): string {
  const device = `/dev/loop${minor}`;
  return `drbdmeta ${minor} v08 ${device} internal apply-al
    drbdsetup attach ${minor} ${device} ${device} internal --fencing=resource-and-stonith`;
}

function connect(minor: number): string {
  return `drbdsetup connect r${minor} ipv4:127.0.0.1:${7788 + minor} ipv4:127.0.0.1:${
    7789 - minor
  } \
    --protocol=C --ping-int=1 --ping-timeout=20 --connect-int=1`;
}

/** Sets up the copies. Only the second ever gets permission to go on alone. */
async function setUp(): Promise<void> {
  const helper = '#!/bin/sh\n[ "$1" = fence-peer ] || exit 0\n[ "$2" = r1 ] && exit 4\nexit 1\n';
  Deno.writeTextFileSync("/disk/helper", helper, { mode: 0o755 });
  await shell(`grep -q cgroup2 /proc/mounts || mount -t cgroup2 none /sys/fs/cgroup
    modprobe loop; modprobe drbd usermode_helper=/disk/helper; touch /run/own /run/foreign /run/snapshots`);
  const bytes = (VOLUME_BYTES === undefined ? 0 : sizeDeviceFor(VOLUME_BYTES)) + 8 * 1024 ** 2;
  for (const minor of [0, 1]) {
    await shell(`truncate -s ${bytes} /disk/${minor}; losetup /dev/loop${minor} /disk/${minor}
      drbdmeta --force ${minor} v08 /dev/loop${minor} internal create-md
      drbdsetup new-resource r${minor}; drbdsetup new-minor r${minor} ${minor} 0
      ${attach(minor)}; ${connect(minor)}`);
  }
  await awaitDrbd(/Connected.*Connected/s);
  await shell("drbdsetup new-current-uuid 0 --clear-bitmap; drbdsetup primary 0");
  await formatDisk({ device: "/dev/drbd0", inodes: 256, volumeBytes: VOLUME_BYTES });
}

async function mountByHand(minor: number): Promise<void> {
  await shell(`drbdsetup primary ${minor}`);
  await shell(`mount -t ext4 ${await activateDisk(`/dev/drbd${minor}`)} /mnt`);
}

/** Has a process outside the service keep a snapshot open, as a backup does. */
async function openReader(): Promise<void> {
  const [program = "", ...args] = [...Deno.args, "read-snapshot"];
  reader = new Deno.Command(program, { args, stdin: "piped", stdout: "piped" }).spawn();
  assert.ok(!(await reader.stdout.getReader().read()).done);
}

async function startService(): Promise<void> {
  const common = { node: "h1", timeoutMs: null, calledOff: () => false };
  processes.guardUntil(after(boottime(), LEASE_MS));
  const note = printNote({ ...common, id: DISK, action: { kind: "disk", disk: "r0" } });
  const undo = [new Drbd(processes).demotion("r0")];
  await succeed((done) => processes.hold({ id: DISK, note, undo }, done));
  await shell("drbdsetup primary 0; : > /run/own");
  processes.made(DISK);

  const agent = { kind: "ocf", provider: "heartbeat", type: "Filesystem", checkLevel: 0 } as const;
  const mounts = new Map<typeof FILES, Record<string, string>>([
    [FILES, { device: "/dev/drbd0", directory: MOUNT, fstype: "ext4" }],
    [BIND, {
      device: `${MOUNT}/lost+found`,
      directory: "/srv/data",
      fstype: "none",
      options: "bind",
    }],
  ]);
  for (const [id, parameters] of mounts) {
    const spec = { ...common, id, action: { ...agent, parameters } };
    await succeed((done) => new OcfDriver(processes).start(spec, done));
  }

  const command = ["perl", "-e", WRITE, "/srv/data/own", "/run/own"];
  await succeed((done) =>
    processes.start({ id: WRITER, command, environment: {}, directory: null }, done)
  );
  await until("the service writes", SECONDS, () => countConfirmed() > 0);
  if (VOLUME_BYTES !== undefined) await openReader();
}

function setLink(state: "cut" | "whole"): Promise<string> {
  const verb = state === "cut" ? "-A" : "-D";
  return shell(
    `for end in dport sport; do iptables-legacy ${verb} INPUT -p tcp --$end 7788:7789 -j DROP; done`,
  );
}

/** Pauses the service while it waits for its disk, and returns how many writes it has confirmed. */
async function cutAndPause(): Promise<number> {
  await setLink("cut");
  await awaitDrbd(/0: cs:WFConnection.* s-.*1: cs:WFConnection/s);
  assert.match(Deno.readTextFileSync(`/proc/${processes.mainPid(WRITER)}/status`), /State:\sD/);
  processes.guardUntil(boottime());
  await succeed(processes.pause.begin);
  assert.equal(processes.pause.read()?.phase, "paused");
  return countConfirmed();
}

/** Leaves DRBD's worker little processor time for 3 s, so that a detach outlasts its command. */
async function starveWorker(): Promise<void> {
  await shell("chrt --idle --pid 0 $(pgrep drbd_w_r0)");
  new Deno.Command("perl", { args: ["-e", "alarm 3; 1 while 1"] }).spawn();
}

async function playEmergencyStop(): Promise<void> {
  await startService();
  await succeed((done) => processes.killAll(done));
  assert.match(await shell("drbdsetup role 0"), /^Secondary/);
}

/** Kills the service while it waits for its disk. Nobody takes over, so its copy stays in use. */
async function playBlockedKill(): Promise<void> {
  await startService();
  await setLink("cut");
  await awaitDrbd(/0: cs:WFConnection.* s-.*1: cs:WFConnection/s);
  const confirmed = countConfirmed();

  assert.notEqual(await new Promise((done) => processes.killAll(done)), null, "the kill waits");
  driver.perform({ kind: "kill-unblock", disks: DISKS, running: [DISK, FILES, BIND, WRITER] });
  await until(
    "the service has ended",
    SECONDS,
    async () => await new Promise((done) => processes.killAll(done)) === null,
  );
  assert.equal(countConfirmed(), confirmed);

  await shell(`${attach(0)} --c-plan-ahead=0 --resync-rate=50M`);
  await setLink("whole");
  await awaitDrbd(/0: cs:Connected ro:Secondary\/Secondary ds:UpToDate\/UpToDate/);
  await mountByHand(0);
  assert.ok(Deno.statSync("/mnt/lost+found/own").size >= confirmed);
  await shell("rm /mnt/lost+found/own; umount /mnt");
}

async function playReturn(): Promise<void> {
  await startService();
  const services = [{ members: [DISK, FILES, BIND, WRITER], disks: DISKS }];
  const plan = { services, version: 1, isSoleOwner: false, patienceMs: LEASE_MS };
  driver.perform({ kind: "pause-plan", plan });
  const confirmed = await cutAndPause();

  await setLink("whole");
  await shell(`sync -f ${MOUNT}`);
  assert.equal(countConfirmed(), confirmed, "the blocked write has ended, but nobody hears of it");
  processes.guardUntil(after(boottime(), LEASE_MS));
  await succeed((done) => processes.pause.resume(done));
  await until("the service goes on", SECONDS, () => countConfirmed() > confirmed + 1);
}

async function playTakeover(): Promise<void> {
  await awaitDrbd(/Connected.*Connected/s);
  const stranger = new Deno.Command("perl", {
    args: ["-e", WRITE, `${MOUNT}/foreign`, "/run/foreign"],
  }).spawn();
  await until("a stranger writes", SECONDS, () => countConfirmed("foreign") > 0);
  const confirmed = [await cutAndPause(), countConfirmed("foreign")];
  await reader?.stdin.getWriter().write(new Uint8Array([10]));
  await mountByHand(1);
  await shell("echo heir > /mnt/heir; sync -f /mnt");
  if (reader !== null) assert.equal((await readPool("/mnt"))?.snapshots.length, 3);
  assert.ok(Deno.statSync("/mnt/lost+found/own").size >= countConfirmed());
  await setLink("whole");
  await awaitDrbd(/StandAlone/);

  await starveWorker();
  await until("the service has ended", SECONDS, async () => {
    const killed = new Promise((done) => processes.killAll(done));
    await until("it is ending", SECONDS, () => processes.pause.read()?.phase !== "paused");
    driver.perform({ kind: "pause-check", disks: DISKS, abandoned: ["r0"] });
    return await killed === null;
  });
  assert.equal((await stranger.status).signal, "SIGKILL");
  assert.deepEqual([countConfirmed(), countConfirmed("foreign")], confirmed);
  if (reader !== null) assert.equal((await reader.status).signal, "SIGKILL");
  assert.equal(countConfirmed("snapshots"), 0);

  await shell(
    `${attach(0)} --c-plan-ahead=0 --resync-rate=50M; ${connect(0)} || :; ${connect(1)} || :`,
  );
  await awaitDrbd(/0: cs:Connected ro:Secondary\/Primary ds:UpToDate\/UpToDate/);
  await shell("umount /mnt");
  if (reader !== null) await releaseMappings("/dev/drbd1");
  await shell('cmp -n "$(blockdev --getsize64 /dev/drbd1)" /disk/0 /disk/1');
  assert.doesNotMatch(await shell("dmesg"), /Split-Brain/);
}

for (const scene of [setUp, playEmergencyStop, playBlockedKill, playReturn, playTakeover]) {
  await scene();
  console.log(`${scene.name} has passed`);
}
Deno.exit(0);
