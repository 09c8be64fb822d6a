/** The real keeper pauses real processes with the kernel's freezer. */
import assert from "node:assert/strict";
import { type ResourceId, resourceId } from "../../../mod/base/id.ts";
import { after } from "../../../mod/base/time.ts";
import { changeOf } from "../../../mod/ha/agents/disk/drbd.ts";
import { SYSTEMCTL } from "../../../mod/ha/agents/systemd/unit.ts";
import { FORMER_PROTOCOL, parseAsk, printAsk } from "../../../mod/host/linux/keeper/protocol.ts";
import { BlockedKill } from "../../../mod/host/linux/pause/blocked_kill.ts";
import { isBehindHost } from "../../../mod/host/linux/pause/containers.ts";
import { isStillFrozen, thawGroup } from "../../../mod/host/linux/pause/freezer.ts";
import { whyUnitCannotPause, whyUnitOutlivesKill } from "../../../mod/host/linux/pause/units.ts";
import { ControlGroups, readControl } from "../../../mod/host/linux/process/cgroup.ts";
import { findKilledUnit, rankStep } from "../../../mod/host/linux/process/cleanup_steps.ts";
import type { ProcessName } from "../../../mod/host/linux/process/proc.ts";
import { ProcessHunt } from "../../../mod/host/linux/process/process_tracker.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import type { FreezeTarget, Undo } from "../../../mod/host/ports.ts";
import { must, until } from "../../../scripts/lab/shell.ts";
import { hasBecomeSleep, isAlive, kill } from "../../support/processes.ts";
import { isSkipped, ROOT_MISSING } from "../../support/skip.ts";
import { LinuxProcessWorld, nameOf } from "../process_world.ts";

const KEPT = resourceId("exec:kept");
const LONG_MS = 600_000;
const TARGETS = new Map([[KEPT, { by: "processes" } as const]]);
/** No host has a device with this minor number. */
const NO_MINOR = 2 ** 20;
const hasGroups = Deno.readTextFileSync("/proc/mounts").includes(" cgroup2 rw");
const ignore = isSkipped("the freezer", ROOT_MISSING ?? (hasGroups ? null : "no cgroup2"));

class PausingWorld extends LinuxProcessWorld {
  get group(): string {
    return ControlGroups.of(this.token, "resource")?.make(KEPT) ?? "";
  }

  renew(): void {
    this.port().guardUntil(after(this.now(), LONG_MS));
  }

  async start(id = KEPT): Promise<ProcessName> {
    this.renew();
    const spec = { id, command: this.lasting, environment: {}, directory: null };
    assert.equal(await new Promise((done) => this.port().start(spec, done)), null);
    const main = nameOf(this.port().mainPid(id) ?? 0);
    await until("it runs", 60, () => hasBecomeSleep(main.pid));
    return main;
  }

  async plan(
    { version = 1, patienceMs = LONG_MS, members = [KEPT], areApart = false } = {},
    target: FreezeTarget = { by: "processes" },
  ): Promise<void> {
    const groups = areApart ? members.map((id) => [id]) : [members];
    const services = groups.map((members) => ({ members, disks: [] }));
    const plan = { services, version, isSoleOwner: false, patienceMs };
    this.port().pause.plan(
      plan,
      Object.fromEntries(members.map((id) => [id, target])),
    );
    await this.keeper().ask({ verb: "attend" }, LONG_MS);
  }

  async lapse(): Promise<void> {
    this.port().guardUntil(this.now());
    assert.equal(await new Promise((done) => this.port().pause.begin(done)), null);
  }

  resume(): Promise<string | null> {
    return this.keeper().ask({ verb: "resume" }, LONG_MS);
  }
}

function test(name: string, body: (world: PausingWorld, main: ProcessName) => Promise<void>): void {
  Deno.test(name, { ignore, sanitizeOps: false, sanitizeResources: false }, async () => {
    const world = new PausingWorld();
    try {
      await body(world, await world.start());
    } finally {
      await world.close();
    }
  });
}

test(
  "the keeper freezes the planned, kills the rest, and thaws only under a lease",
  async (world, main) => {
    const other = await world.start(resourceId("exec:other"));
    await world.plan();
    await world.lapse();
    assert.deepEqual([isAlive(main), isAlive(other)], [true, false]);
    assert.notEqual(await world.resume(), null);
    assert.match(readControl(world.group, "events"), /frozen 1/);

    await world.crash();
    await new Promise((done) => world.port().list(done));
    await world.lapse();
    world.renew();
    await world.plan({ version: 2 });
    assert.equal(world.port().pause.read()?.plan.version, 1, "a new plan would hide a takeover");
    await until("it resumes", 60, async () => await world.resume() === null);
    assert.deepEqual([isAlive(main), isStillFrozen(world.group)], [true, false]);
  },
);

Deno.test(
  "a pause removes the address",
  { ignore, sanitizeOps: false, sanitizeResources: false },
  async () => {
    const world = new PausingWorld();
    world.selfCommand = ["unshare", "--net", ...world.selfCommand];
    const id = resourceId("ip:web");
    const undo = [{ undo: "address", interface: "lo", address: "192.0.2.1" } as const];
    const ip = (...words: string[]) =>
      must(
        "nsenter",
        `--net=/proc/${world.keeper().process?.pid}/ns/net`,
        "ip",
        "address",
        ...words,
      );
    try {
      world.renew();
      assert.equal(
        await new Promise((done) => world.port().hold({ id, note: "", undo }, done)),
        null,
      );
      await ip("add", "192.0.2.1/32", "dev", "lo");
      world.port().made(id);

      await world.plan({ members: [id] }, { by: "nothing" });
      await world.lapse();
      assert.equal(world.port().pause.read()?.phase, "paused");
      assert.doesNotMatch(await ip("show"), /192\.0\.2\.1/);
    } finally {
      await world.close();
    }
  },
);

test("the keeper tells the next daemon when the lease ends", async (world) => {
  const end = after(world.now(), LONG_MS);
  world.port().guardUntil(end);
  await world.keeper().ask({ verb: "attend" }, LONG_MS);

  await world.crash();
  await new Promise((done) => world.port().list(done));
  assert.equal(world.port().readInheritedLease(), end);
});

test("the keeper ends one paused service, and the other resumes", async (world, main) => {
  const id = resourceId("exec:other");
  const other = await world.start(id);
  await world.plan({ members: [KEPT, id], areApart: true });
  await world.lapse();
  assert.equal(isAlive(other), true);

  world.port().pause.drop(id);
  await world.lapse();
  assert.deepEqual([isAlive(other), isStillFrozen(world.group)], [false, true]);
  assert.deepEqual([...world.port().pause.members], [KEPT]);

  world.renew();
  await until("it resumes", 60, async () => await world.resume() === null);
  assert.equal(isAlive(main), true);
  await world.start(id);
});

const ENDINGS: Record<string, (world: PausingWorld) => unknown> = {
  "another program thaws it": (world) => thawGroup(world.group),
  "its record is lost": (world) => Deno.removeSync(runPaths(world.folder).pause),
  "its keeper dies": (world) => kill(nameOf(world.keeper().process?.pid ?? 0)),
  "an older daemon connects": (world) =>
    world.keeper().tell({ verb: "hello", protocol: FORMER_PROTOCOL }),
};

for (const [what, happen] of Object.entries(ENDINGS)) {
  test(`a paused service is killed if ${what}`, async (world, main) => {
    await world.plan();
    await world.lapse();
    happen(world);
    await until("it is gone", 30, () => !isAlive(main) && world.port().pause.read() === null);

    // The keeper thaws the group just after the kill, and answers no request in between.
    await world.keeper().ask({ verb: "attend" }, LONG_MS);
    assert.equal(isStillFrozen(world.group), false);
  });
}

test("a paused service is killed if no daemon attends to it", async (world, main) => {
  await world.plan({ patienceMs: 100 });
  world.port().guardUntil(world.now());
  await until("it is gone", 30, () => !isAlive(main));
});

test("a service is killed if one of its members cannot be frozen", async (world, main) => {
  await world.plan({ members: [KEPT, resourceId("exec:absent")] });
  await world.lapse();
  assert.deepEqual([isAlive(main), world.port().pause.read()], [false, null]);
});

Deno.test("a unit pauses only if freezing it stops its work", () => {
  const stop = (command: string) => `ExecStop={ path=/bin/x ; argv[]=${command} ; pid=0 }`;
  const canPause = (text: string, hasProcesses = true) =>
    whyUnitCannotPause(text, hasProcesses) === null;
  assert.ok(
    canPause(`WatchdogUSec=0\nRuntimeMaxUSec=infinity\n${stop("start-stop-daemon --stop")}`),
  );
  assert.ok(canPause("ConsistsOf=openvpn@a.service", false));
  assert.ok(!canPause("WatchdogUSec=30s"));
  assert.ok(!canPause(stop("/usr/bin/docker stop web")));
  assert.ok(!canPause(`ConsistsOf=a.service\n${stop("wg-quick down wg0")}`, false));
});

Deno.test("a disk is abandoned only under units that a kill silences", () => {
  const isSilenced = (text: string) => whyUnitOutlivesKill(`Id=a.service\n${text}`) === null;
  assert.ok(isSilenced("ActiveState=deactivating\nWatchdogUSec=30s"));
  assert.ok(isSilenced("ActiveState=inactive\nRemainAfterExit=yes"));
  assert.ok(!isSilenced("ActiveState=failed\nRemainAfterExit=yes"));
  assert.ok(!isSilenced("ActiveState=active\nExecStop={ argv[]=targetctl clear }"));
});

test("a disk is abandoned only after a kill, and never for a finished one", async (world, main) => {
  const hunt = new ProcessHunt("resource", world.token);
  const blockedKill = new BlockedKill(hunt, () => until("it is gone", 10, () => !isAlive(main)));
  blockedKill.begin();
  await Promise.all([blockedKill.unblock([0], TARGETS), blockedKill.finish()]);
  assert.ok(isAlive(main));

  blockedKill.begin();
  assert.equal(await blockedKill.unblock([0], TARGETS), null);
  assert.ok(!isAlive(main));
});

test("the keeper abandons no disk once its kill is confirmed", async (world, main) => {
  await world.plan();
  await world.lapse();
  world.renew();
  await until("it resumes", 60, async () => await world.resume() === null);

  const why = await new Promise((done) =>
    world.port().pause.unblockKill([NO_MINOR], TARGETS, done)
  );
  assert.deepEqual([why, isAlive(main)], ["Nothing is being killed", true]);
});

Deno.test("the keeper reads all targets of a blocked kill, or none", () => {
  const targets = new Map<ResourceId, FreezeTarget>(TARGETS)
    .set(resourceId("systemd:a"), { by: "unit", unit: "a@b:c\\x2d.service" })
    .set(resourceId("exec:b"), { by: "containers", filter: "label=a=b &c" });
  const ask = { verb: "unblock", minors: [0, 200], targets } as const;
  assert.deepEqual(parseAsk(`1 ${printAsk(ask)}`)?.ask, ask);
  for (const words of ["0", "x exec:a=nothing", "0 a=nothing", "0 exec:a=unit:"]) {
    assert.equal(parseAsk(`1 unblock ${words}`), null, words);
  }
});

Deno.test("a container pauses only on a private bridge", () => {
  const route = (link: string, subnet: string) =>
    `${link}\t${subnet}\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\n`;
  const host = route("docker0", "000011AC") + route("br0", "0000A8C0");
  const routes = route("eth0", "000011AC");
  assert.ok(isBehindHost({ routes, ipv6: "01 01 80 10 80 lo\nfe80 02 40 20 80 eth0\n" }, host));
  assert.ok(!isBehindHost({ routes: routes + route("eth1", "0000A8C0"), ipv6: "" }, host));
  assert.ok(!isBehindHost({ routes, ipv6: "2001 03 40 00 80 eth1\n" }, host));
});

Deno.test("an emergency stop kills, then unmounts from the inside, then demotes", () => {
  const run = (command: readonly string[], environment = {}): Undo => ({
    undo: "command",
    command,
    environment,
    timeoutMs: 1,
  });
  const unmount = (device: string, directory: string) =>
    run(["/ocf/heartbeat/Filesystem", "stop"], {
      OCF_RESKEY_device: device,
      OCF_RESKEY_directory: directory,
    });
  const steps = [
    run(SYSTEMCTL.end("nginx.service", true)),
    unmount(`${MOUNTS_FOLDER}/web/b`, "/srv/www/logs"),
    unmount(`${MOUNTS_FOLDER}/web/a`, "/srv/www"),
    unmount("/dev/drbd200", `${MOUNTS_FOLDER}/web`),
    run(changeOf("secondary", "web")),
  ];
  assert.deepEqual(steps.toReversed().sort((a, b) => rankStep(a) - rankStep(b)), steps);
  assert.deepEqual(steps.flatMap((step) => findKilledUnit(step) ?? []), ["nginx.service"]);
});
