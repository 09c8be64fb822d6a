/**
 * What happens to small sites. Each scene begins with all services protected on one host, and may leave
 * machines off or unplugged. Its seconds are the durations of faults, and never limits for pentad.
 *
 * @module
 */
import assert from "node:assert/strict";
import { MACHINE_NAMES, type MachineName } from "../../../scripts/lab/debian/machines.ts";
import { NODE_NAMES } from "./site.ts";
import type { Stage } from "./stage.ts";

export interface BootedScene {
  /** How often a service may change hosts. */
  readonly moves: number;
  play(stage: Stage): Promise<void>;
}

/** After this long, a lease and the watchdog have both expired. */
const EXPIRY_SECONDS = 25;
/** After this long, even a takeover with padding has begun, and a missing witness has been noticed. */
const PADDED_SECONDS = 70;
const STRESS_SECONDS = 45;
const FILLER = "/var/log/filler";
/**
 * Keeps memory free for received packets. A user-mode kernel takes 64 KiB for each, and its network
 * card can stop for good once it has found none.
 */
const RESERVE_MEMORY = "echo 32768 > /proc/sys/vm/min_free_kbytes";

export const SCENES = {
  "standby-cut": { moves: 0, play: cutStandby },
  "power-cut": { moves: 1, play: cutActive },
  "standby-then-witness": { moves: 0, play: loseStandbyThenWitness },
  "witness-then-standby": { moves: 0, play: loseWitnessThenStandby },
  "old-copy-first": { moves: 0, play: returnOldCopyFirst },
  "switch-20": { moves: 0, play: (stage) => removeSwitch(stage, 20) },
  "switch-90": { moves: 0, play: (stage) => removeSwitch(stage, 90) },
  "pause-then-takeover": { moves: 1, play: takeOverFromPausedHost },
  "root-full": { moves: 1, play: fillRoot },
  "daemon-hangs": { moves: 0, play: stopDaemon },
  "site-shutdown": { moves: 2, play: shutSiteDown },
  "site-power-cut": { moves: 1, play: cutSite },
  "memory-pressure": { moves: 0, play: exhaustMemory },
  "backup": { moves: 0, play: saturateDisk },
  "wrong-clock": { moves: 1, play: bootWithWrongClock },
  "resync-cut": { moves: 1, play: cutDuringResynchronization },
  "file-system-error": { moves: 1, play: damageFileSystem },
} as const satisfies Record<string, BootedScene>;

export type SceneName = keyof typeof SCENES;

function cutStandby(stage: Stage): Promise<void> {
  return stage.expectContinuity(() => stage.measure(() => stage.site.cutPower(stage.standby)));
}

function cutActive(stage: Stage): Promise<void> {
  return stage.measure(() => stage.site.cutPower(stage.active));
}

async function loseStandbyThenWitness(stage: Stage): Promise<void> {
  const { site, active, standby } = stage;
  await stage.expectContinuity(async () => {
    await site.cutPower(standby);
    await stage.last(EXPIRY_SECONDS);
    await stage.untilServed();

    await stage.measure(async () => {
      await site.cutPower("witness");
      await stage.last(EXPIRY_SECONDS);
    });
  });

  await stage.expectStatus(active, "serves alone");
  await stage.crashServices();
}

async function loseWitnessThenStandby(stage: Stage): Promise<void> {
  const { site, active, standby } = stage;
  await stage.expectContinuity(async () => {
    await site.unplug("witness");
    await stage.last(PADDED_SECONDS);

    await stage.measure(async () => {
      await site.cutPower(standby);
      await stage.last(EXPIRY_SECONDS);
    });
  });

  await stage.expectStatus(active, "serves alone");
  await stage.crashServices();

  await site.plug("witness");
  await site.until("the survivor regains its quorum", async () => {
    return (await site.nodes[active].status())?.config.writable === true;
  });
}

/** The standby and the witness are a majority, but neither knows of the last writes. */
async function returnOldCopyFirst(stage: Stage): Promise<void> {
  const { site, active, standby } = stage;
  await site.unplug("witness");
  await stage.last(PADDED_SECONDS);
  await stage.measure(() => site.unplug(standby));

  await site.cutPower(active);
  await site.plug(standby, "witness");
  await stage.last(1);
  await stage.expectSilence(PADDED_SECONDS);
  await stage.expectStatus(standby, "waits for its peer");
}

function removeSwitch(stage: Stage, seconds: number): Promise<void> {
  return measureUnharmed(stage, async () => {
    await stage.site.unplug(...MACHINE_NAMES);
    await stage.last(seconds);
    await stage.site.plug(...MACHINE_NAMES);
  });
}

/** Everybody loses everybody, and the other two find each other first. The clients reach all three. */
async function takeOverFromPausedHost(stage: Stage): Promise<void> {
  const { site, active } = stage;
  const paused = await stage.listProcesses();
  await stage.measure(async () => {
    await site.unplug("witness");
    await site.isolate(active);
    await stage.last(EXPIRY_SECONDS);
    await stage.expectSilence(5);
    await stage.expectStatus(active, "paused");
    await site.plug("witness");
  });

  await site.lab.network.unblock();
  await site.until("the paused processes end", async () => {
    const left = await stage.listProcesses();
    return [...paused].every(([name, pid]) => left.get(name) !== pid);
  });
}

/** The standby's return makes pentad write its state, before that standby is ready. */
async function fillRoot(stage: Stage): Promise<void> {
  const { site, active, standby } = stage;
  await site.unplug(standby);
  await stage.last(EXPIRY_SECONDS);
  await stage.untilServed();

  await stage.measure(async () => {
    try {
      await site.run(active, `fallocate -l 9G ${FILLER}.1 || cat /dev/zero > ${FILLER}.2 || true`);
      await site.plug(standby);
      await stage.last(STRESS_SECONDS);
      // PostgreSQL keeps its data on the root file system, so it would stop on one server too.
      await stage.untilServed(stage.services.filter((name) => name !== "postgresql"));
    } finally {
      await site.host(active).run(`rm -f ${FILLER}.*`);
    }
  });
}

function stopDaemon(stage: Stage): Promise<void> {
  return measureUnharmed(stage, async () => {
    await stage.site.run(stage.active, "systemctl kill --kill-whom=main --signal=STOP pentad");
    await stage.last(EXPIRY_SECONDS);
  });
}

/** A UPS tells all machines at once. */
function shutSiteDown(stage: Stage): Promise<void> {
  return stage.measure(async () => {
    await Promise.all(MACHINE_NAMES.map((name) => stage.site.shutDown(name)));
    await bootInTurn(stage);
  });
}

function cutSite(stage: Stage): Promise<void> {
  return stage.measure(async () => {
    await stage.site.cutPower(...MACHINE_NAMES);
    await bootInTurn(stage);
  });
}

/** In each round, another machine is the first. A node that is first must say for whom it waits. */
async function bootInTurn(stage: Stage): Promise<void> {
  const { site, active, standby, round } = stage;
  const machines: readonly MachineName[] = [standby, "witness", active];
  const order = [...machines.slice(round % 3), ...machines.slice(0, round % 3)];
  for (const name of order) {
    await site.boot(name);
    if (name !== order[0] || name === "witness") continue;

    await site.until(`${name} has started`, async () => {
      return (await site.nodes[name].status())?.starting_ms === null;
    });
    await stage.expectStatus(name, "waits for its peer");
  }
}

/** Programs grow until the kernel kills one. There are many, because a lab host cannot map a large one. */
function exhaustMemory(stage: Stage): Promise<void> {
  const hogs = `${"head -c 192M /dev/zero | tail | sleep infinity & ".repeat(8)} wait`;
  return measureUnharmed(stage, async () => {
    const before = await countOomKills(stage);
    await runNeighbour(stage, hogs, async () => {
      await stage.site.until("the kernel kills a program", async () => {
        await stage.last(STRESS_SECONDS);
        return await countOomKills(stage) > before;
      });
    });

    const status = "cat /proc/$(systemctl show --value -p MainPID pentad)/status";
    assert.match(await stage.site.run(stage.active, status), /^VmLck:\s+[1-9]/m);
  });
}

async function countOomKills({ site, active }: Stage): Promise<number> {
  return Number(await site.run(active, "sed -n 's/^oom_kill //p' /proc/vmstat"));
}

function saturateDisk(stage: Stage): Promise<void> {
  const backup = `dd if=/dev/ubda of=${FILLER}.1 bs=1M count=1024 conv=fsync`;
  return measureUnharmed(
    stage,
    () => runNeighbour(stage, backup, () => stage.last(STRESS_SECONDS)),
  );
}

/** Repeats a command in a unit on the active host, until `meanwhile` has ended. */
async function runNeighbour(
  stage: Stage,
  command: string,
  meanwhile: () => Promise<void>,
): Promise<void> {
  const { site, active } = stage;
  const unit = "systemd-run --collect --unit neighbour -p OOMPolicy=continue";
  await site.run(active, RESERVE_MEMORY);
  await site.run(active, `${unit} sh -c 'while :; do ${command}; done'`);
  try {
    await meanwhile();
  } finally {
    await site.host(active).run(`systemctl stop neighbour; rm -f ${FILLER}.*`);
  }
}

/** The standby boots years behind or ahead, takes over, and has its clock corrected while it serves. */
async function bootWithWrongClock(stage: Stage): Promise<void> {
  const { site, active, standby, round } = stage;
  const year = new Date().getUTCFullYear() + (round % 2 === 0 ? -7 : 7);
  const generator = "/etc/systemd/system-generators/wrong-clock";
  const script =
    `printf '#!/bin/sh\\ndate -s ${year}-06-01\\n' | install -D /dev/stdin ${generator}`;
  await site.run(standby, script);
  await site.shutDown(standby);
  await site.boot(standby);
  assert.equal(await site.run(standby, `rm ${generator}; date +%Y`), String(year));

  try {
    await site.heal();
    await stage.measure(() => site.cutPower(active));
  } finally {
    await site.host(standby).run(`date -s @${Math.round(Date.now() / 1000)}`);
  }
  await stage.last(EXPIRY_SECONDS);
}

/** The only complete copy loses power while the other one is half overwritten. */
async function cutDuringResynchronization(stage: Stage): Promise<void> {
  const { site, active, standby } = stage;
  await site.unplug(standby);
  await stage.untilServed();
  const sum = await site.run(active, "head -c 64M /dev/urandom | tee /var/www/large | cksum; sync");

  await site.plug(standby);
  await site.run(standby, "until drbdsetup cstate 200 | grep -q SyncTarget; do sleep 0.1; done");
  await stage.measure(async () => {
    await site.cutPower(active);
    assert.match(await site.run(standby, "drbdsetup dstate 200"), /^Inconsistent/);
    await stage.last(EXPIRY_SECONDS);
    await site.boot(active);
  });

  assert.equal(await runBesideNginx(stage, "cksum < /var/www/large; rm /var/www/large"), sum);
}

/** ext4 records an error, which `status` must report, and the next start must repair. */
async function damageFileSystem(stage: Stage): Promise<void> {
  const { site, active } = stage;
  const device = "$(findmnt -nvo SOURCE /var/www)";
  const readState = () => runBesideNginx(stage, `dumpe2fs -h ${device} | grep state:`);
  await stage.measure(async () => {
    await site.run(
      active,
      `cd /sys/fs/ext4/$(lsblk -ndo KNAME ${device}); echo test > trigger_fs_error`,
    );
    await site.until("status reports the error", async () => {
      await stage.last(5);
      return (await site.host(active).run("pentad status")).out.includes("file system has errors");
    });
    assert.match(await readState(), /with errors$/);
    await site.run(active, "pentad ha stop group:nginx --wait 120; pentad ha start group:nginx");
  });

  assert.match(await readState(), /clean$/);
}

/** Runs a script on the host that has nginx now, which may be either one after a start. */
async function runBesideNginx({ site, active }: Stage, script: string): Promise<string> {
  const { resources } = await site.nodes[active].mustStatus();
  const node = resources.find(({ id }) => id === "disk:nginx")?.node;
  return await site.run(NODE_NAMES.find((name) => name === node) ?? active, script);
}

function measureUnharmed(stage: Stage, fault: () => Promise<void>): Promise<void> {
  return stage.expectContinuity(() => stage.measure(fault));
}
