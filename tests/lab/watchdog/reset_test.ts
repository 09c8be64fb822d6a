/**
 * A host whose daemon and keeper hang is reset before its service starts elsewhere, or else nothing
 * is taken over. Each scene boots Debian's stock kernel on an emulated board with Intel's watchdog.
 *
 * PENTAD_EXECUTABLE: a self-extracting executable to test instead of this tree.
 */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { buildFile, UNPACKING } from "../../../scripts/build/build_file.ts";
import { must, until } from "../../../scripts/lab/shell.ts";
import { builtRelease, releaseMissing } from "../../daemon/built.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { executable } from "../../support/pentad_command.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { SLOW_SECONDS } from "./emulated_host.ts";
import { EmulatedPair } from "./emulated_pair.ts";
import { type BootImage, buildImage } from "./image.ts";

const TIMING = timingOf("standard");
const PROGRAMS = ["qemu-system-x86_64", "busybox", "cpio", "modprobe", "mkfs.ext4", "apt-get"];
const missing = await namespacesMissing() ?? programsMissing(...PROGRAMS) ??
  releaseMissing(FIFTH_RELEASE);
const ignore = isSkipped("the emulated watchdog", missing);

const FIND_SERVICE = "ps | grep '[s]leep 86400'";
const NO_REBOOT = "echo options softdog soft_noboot=1 > /etc/modprobe.d/softdog.conf";
const LOADED_WITHOUT_REBOOT = "/sbin/modprobe softdog soft_noboot=1";
const NO_MORE_MODULES = "echo 1 > /proc/sys/kernel/modules_disabled";

interface Scene {
  readonly chipResets: boolean;
  /** Shell that runs on the guest before pentad starts. */
  readonly before?: string;
  readonly settings?: Readonly<Record<string, unknown>>;
  /** The build that the guest starts with; the peer always has the one under test. */
  readonly build?: "tested" | "released";
  /** True if the guest measures its watchdog before it joins. A member would simulate for minutes. */
  readonly isDrilled?: boolean;
}

interface Built {
  readonly image: BootImage;
  readonly command: readonly [string, ...string[]];
}

let built: Promise<Built> | null = null;

async function build(): Promise<Built> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-image-" });
  addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));
  const tested = executable() ?? await buildFile(`${folder}/pentad`, { flags: UNPACKING });
  const image = await buildImage(folder, { tested, released: await builtRelease(FIFTH_RELEASE) });
  const command = ["env", `PENTAD_CACHE=${folder}/cache`, tested] as const;
  // The executable unpacks itself now, because the peer's start has a time limit.
  await must(...command, "--version");
  return { image, command };
}

async function startGuest(pair: EmulatedPair, given: Scene): Promise<void> {
  await pair.configure(given.settings);
  await pair.host.must(given.before ?? "true");
  await pair.startDaemon(given.build ?? "tested");
}

function scene(name: string, given: Scene, play: (pair: EmulatedPair) => Promise<void>): void {
  Deno.test({ name, ignore, sanitizeOps: false, sanitizeResources: false }, async () => {
    const pair = await EmulatedPair.make({ ...await (built ??= build()), ...given });
    try {
      await pair.boot();
      await startGuest(pair, given);
      if (given.isDrilled) {
        await pair.host.type("pentad drill watchdog --yes");
        await pair.host.booted(2);
        pair.host.resets.length = 0;
        await startGuest(pair, given);
      }
      await pair.form();
      await play(pair);
    } catch (error) {
      await pair.host.type("tail -n 40 /tmp/daemon.log");
      console.log(`${await pair.peer.cli("events").then(({ stdout }) => stdout)}`);
      console.log(pair.host.console);
      throw error;
    } finally {
      await pair.close();
    }
  });
}

/**
 * Stops the guest's keeper and daemon. Ten seconds later the daemon is killed, as `WatchdogSec` in
 * its unit does, which restarts the countdown of every watchdog. Returns when the hang began.
 */
async function hang({ host }: EmulatedPair): Promise<number> {
  await host.must(FIND_SERVICE);
  await host.must("kill -STOP $(grep -o '^[0-9]*' /run/pentad/keeper.pid) $daemon");
  const at = Date.now();
  await host.must("(sleep 10; kill -KILL $daemon) & true");
  return at;
}

async function assertResetBeforeTakeover(pair: EmulatedPair): Promise<void> {
  await pair.until("the peer would not wait for the padding", ({ nodes }) => {
    return nodes.every(({ armed, padding }) => armed === true && padding === false);
  });
  assert.deepEqual([pair.host.resets, pair.startsOnPeer()], [[], []], "before the hang");

  const hungAt = await hang(pair);
  await until("the service starts on the peer", SLOW_SECONDS, () => pair.startsOnPeer().length > 0);
  const [[resetAt = Infinity], [startedAt = 0]] = [pair.host.resets, pair.startsOnPeer()];
  const after = (at: number) => `${((at - hungAt) / 1000).toFixed(1)} s`;
  console.log(`after the hang: reset ${after(resetAt)}, start on the peer ${after(startedAt)}`);
  assert.ok(resetAt < startedAt, "the service ran on both hosts");
}

scene("Intel's watchdog works", { chipResets: true }, async (pair) => {
  const { watchdog, watchdog_proof: proof } = await pair.guestStatus();
  await assertResetBeforeTakeover(pair);
  assert.deepEqual([watchdog, proof?.basis], ["iTCO_wdt", "softdog"]);
});

scene("Intel's watchdog resets nothing", { chipResets: false }, assertResetBeforeTakeover);

scene(
  "modprobe.d has soft_noboot=1",
  { chipResets: false, before: NO_REBOOT },
  assertResetBeforeTakeover,
);

scene(
  "softdog was loaded with soft_noboot=1 before pentad started",
  { chipResets: false, before: LOADED_WITHOUT_REBOOT },
  assertResetBeforeTakeover,
);

scene(
  "a softdog with soft_noboot=1 cannot be replaced, so nothing is taken over",
  { chipResets: false, before: `${LOADED_WITHOUT_REBOOT} && ${NO_MORE_MODULES}` },
  async (pair) => {
    const { armed, watchdog_why: why } = await pair.guestStatus();
    const hungAt = await hang(pair);
    // Nothing announces that a takeover does not come, so the scene outlasts the longest wait.
    const endAt = hungAt + TIMING.deadMs + TIMING.fenceWaitMs + TIMING.leaseMs;
    await pair.until("the longest wait is over", ({ quorate }) => quorate && Date.now() > endAt);
    assert.deepEqual([pair.host.resets, pair.startsOnPeer(), armed], [[], [], false]);
    assert.match(why ?? "", /soft_noboot=1/);

    // The control: only the proof was missing.
    await pair.peer.run("node", "confirm-dead", "guest", "--yes");
    await pair.runsOn("peer");
  },
);

scene(
  'with "softdog": false, the hardware counts at twice its timeout',
  { chipResets: true, settings: { softdog: false } },
  async (pair) => {
    assert.match((await pair.host.run("pentad status")).out, /no drill has measured/);
    await assertResetBeforeTakeover(pair);
  },
);

scene(
  "without softdog, the hardware counts once a drill has measured it",
  { chipResets: true, before: NO_MORE_MODULES, isDrilled: true },
  async (pair) => {
    const { watchdog_proof: proof } = await pair.guestStatus();
    console.log(proof?.text);
    assert.equal(proof?.basis, "measured");
    await assertResetBeforeTakeover(pair);
  },
);

/** Replaces the guest's daemon. It learns of a restart from systemd's jobs, which are imitated. */
async function restartAs(pair: EmulatedPair, build: string): Promise<void> {
  const { host } = pair;
  const systemctl = "/usr/local/bin/systemctl";
  const script = '#!/bin/sh\\n[ "$1" = list-jobs ] && echo 1 pentad.service restart running\\n';
  await host.must(`printf '${script}' > ${systemctl} && chmod +x ${systemctl}`);
  await host.must("mkdir -p /run/systemd/system && kill $daemon && wait $daemon");
  await host.must(`rm -r /run/systemd ${systemctl}`);
  await pair.startDaemon(build);
  await until("the new daemon has armed its watchdog", SLOW_SECONDS, async () => {
    return (await pair.guestStatus().catch(() => null))?.armed === true;
  });
  await pair.until("the restart is over", ({ nodes }) => nodes.every(({ armed }) => armed));
}

/** Returns the watchdogs that count down. One that still has the timeout of a restart is abandoned. */
async function runningWatchdogs({ host }: EmulatedPair): Promise<string[]> {
  const each = "echo $(cat $it/state $it/timeout $it/identity)";
  const listed = await host.must(`for it in /sys/class/watchdog/*; do ${each}; done`);
  return [...listed.matchAll(/^active (\d+) (.*)$/gm)].map(([, seconds, identity]) =>
    1000 * Number(seconds) > TIMING.watchdogMs ? `${identity}, abandoned` : `${identity}`
  );
}

scene(
  "an upgrade from 0.4.0, a rollback and a clean stop leave no watchdog behind",
  { chipResets: true, build: "released" },
  async (pair) => {
    const service = await pair.host.must(FIND_SERVICE);
    assert.deepEqual(await runningWatchdogs(pair), ["iTCO_wdt"]);
    for (
      const [build, expected] of [
        ["tested", ["iTCO_wdt", "Software Watchdog"]],
        ["released", ["Software Watchdog"]],
        ["tested", ["iTCO_wdt", "Software Watchdog"]],
      ] as const
    ) {
      await restartAs(pair, build);
      assert.deepEqual(await runningWatchdogs(pair), expected, build);
    }
    assert.equal(await pair.host.must(FIND_SERVICE), service);

    await pair.host.must("kill $daemon && wait $daemon");
    assert.deepEqual([await runningWatchdogs(pair), pair.host.resets], [[], []]);
  },
);
