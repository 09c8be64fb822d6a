/** How each feature that needs neither systemd nor a replicated disk is tried. @module */
import assert from "node:assert/strict";
import {
  BOOT_TESTS_FILE,
  NO_BOOT_TESTS,
  parseBootTests,
} from "../../../mod/base/cluster/boot_tests.ts";
import type { FeatureName } from "../../../mod/explain/states/feature_table.ts";
import { parseSchedule, SCHEDULE_FILE } from "../../../mod/operations/drills/schedule_file.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { certificateOf } from "../../support/console.ts";
import { SetUpTimeout } from "../../support/set_up.ts";
import type { Trial } from "./cells.ts";
import { CONSOLE_PORT, findShop, LIMIT_MS, type LocalPair, SHOP } from "./local_pair.ts";

type Trials = Partial<Record<FeatureName, Trial<LocalPair>>>;

/** The daemon looks once a minute whether a drill or a boot test is due. */
const LOOK_S = 65;
/** A guest without an agent is watched for a minute. */
const BOOT_S = 90;
/** A node keeps the snapshot that the other one has, its newest one, and one that is not yet removed. */
const SNAPSHOTS_MAX = 3;

async function readConfig({ a }: LocalPair, path: string): Promise<Uint8Array | null> {
  const response = await a.api("GET", `/v1/config/${path}`);
  return response.ok ? await response.bytes() : null;
}

/** Makes a schedule overdue. Without a majority that fails, and the pair's own schedule comes due. */
async function makeDue(pair: LocalPair, path: string, text: string): Promise<number> {
  const { code } = await pair.writeConfig(path, text);
  return code === 0 ? 20 : (pair.schedulesAt.getTime() - Date.now()) / 1000 + LOOK_S;
}

async function find(folder: string, name: string): Promise<string[]> {
  // A snapshot may be removed during the search.
  const found = await must("sh", "-c", 'find "$1" -name "$2" || :', "sh", folder, name);
  return found.split("\n").filter((line) => line !== "");
}

/** These trials disturb nothing, and take seconds. */
export const QUICK_TRIALS = {
  "health-checks"(pair, cell) {
    Deno.writeTextFileSync(`${pair.folder}/unwell`, "");
    return cell.watch(async () => {
      const { checks = [] } = (await pair.readStatus()).ha;
      return checks.some(({ node, state }) => node === "nodeA" && state === "failing");
    }, 20).finally(() => Deno.removeSync(`${pair.folder}/unwell`));
  },

  // Without a majority no target can be added, but that state is itself reported.
  async "notifications"(pair, cell) {
    const script = `command=${pair.folder}/notify`;
    await pair.command("notify", "set", "daily", "script", script, "daily=00:00");
    return await cell.watch(() => Deno.statSync(`${pair.folder}/notified`).size > 0, 90);
  },

  async "metrics"(pair, cell) {
    const line = `pentad_quorate ${Number((await pair.readStatus()).quorate)}`;
    return await cell.watch(async () => (await pair.command("metrics")).said.includes(line), 5);
  },

  async "console"(pair, cell) {
    using client = Deno.createHttpClient({ caCerts: [await certificateOf(pair.a)] });
    return await cell.watch(async () => {
      const url = `https://${pair.addressOfA}:${CONSOLE_PORT}/`;
      const page = await fetch(url, { client }).then((response) => response.text(), String);
      cell.detail = page.includes("<html") ? "" : page;
      return page.includes("<html");
    }, 20);
  },

  "logs"(pair, cell) {
    const word = crypto.randomUUID();
    // A service that is stopping prints nothing new, but what it has printed must still be shown.
    const expected = pair.state === "moving" ? "open for business" : word;
    Deno.writeTextFileSync(`${pair.folder}/speak`, `${word}\n`);
    return cell.watch(async () => {
      return (await pair.command("ha", "logs", SHOP)).said.includes(expected);
    }, 10);
  },

  "history"(pair, cell) {
    return cell.watch(async () => {
      const events = await pair.command("events");
      const history = await pair.command("config", "history", "ha/resources.cfg");
      return events.said.includes(SHOP) && history.code === 0 && history.said.includes(SHOP);
    }, 5);
  },

  "config-changes"(pair, cell) {
    return cell.command(
      (waitS) => pair.command("ha", "check", "set", "well", "--comment", "seen", "--wait", waitS),
      async () => (await pair.command("ha", "check", "list", "--json")).said.includes("seen"),
    );
  },
} satisfies Trials;

/** These trials wait for something that the daemon does by the clock. */
export const SCHEDULED_TRIALS = {
  async "scheduled-copies"({ folder }, cell) {
    Deno.writeTextFileSync(`${folder}/nodeA/files/news`, "");
    const isCopied = async () => (await find(`${folder}/nodeB`, "news")).length > 0;
    const outcome = await cell.watch(isCopied, 80);

    const { length } = await find(`${folder}/nodeA/.pentad`, "data");
    assert.ok(length <= SNAPSHOTS_MAX, `${length} snapshots have piled up`);
    return outcome;
  },

  async "rehearsals"(pair, cell) {
    const patienceS = await makeDue(pair, SCHEDULE_FILE, "every: week\nday: 1\ntime: 04:00\n");
    return await cell.watch(async () => {
      const last = parseSchedule(await readConfig(pair, SCHEDULE_FILE))?.last;
      cell.detail = last?.said ?? "";
      return last?.result === "worked" || last?.result === "failed";
    }, Math.max(45, patienceS));
  },

  async "boot-tests"(pair, cell) {
    const plan = JSON.stringify({ ...NO_BOOT_TESTS, minute: 0 });
    const patienceS = await makeDue(pair, BOOT_TESTS_FILE, plan);
    const isBooting = async () => (await find(`${pair.b.folder}/run`, "boot-test-100*")).length > 0;
    if (await cell.watch(isBooting, patienceS) === "waits") return "waits";

    return await cell.watch(async () => {
      const test = parseBootTests(await readConfig(pair, BOOT_TESTS_FILE)).results["vm:100"];
      cell.detail = test?.said ?? "";
      return test?.result === "worked";
    }, BOOT_S);
  },
} satisfies Trials;

/** The time of this trial is fixed, so it runs beside the others. */
export const BACKUP_TRIAL = {
  async "config-backup"(pair, cell) {
    const leftS = (pair.backupAt.getTime() - Date.now()) / 1000;
    if (leftS < 0) throw new SetUpTimeout("the backup was due before the state began");
    return await cell.watch(
      async () => (await pair.readStatus()).backup?.state === "ok",
      leftS + 60,
    );
  },
} satisfies Trials;

/** These trials act on the service, and leave the pair in its state. */
export const COMMAND_TRIALS = {
  async "restart"(pair, cell) {
    const before = pair.listStarts().length;
    return await cell.command(
      (waitS) => pair.command("ha", "restart", SHOP, "--wait", waitS),
      () => pair.listStarts().length > before,
    );
  },

  async "moves"(pair, cell) {
    const outcome = await cell.command(
      (waitS) => pair.command("ha", "relocate", SHOP, "nodeB", "--wait", waitS),
      async () => await pair.findHost() === pair.b,
    );
    if (outcome === "works") await pair.a.run("ha", "relocate", SHOP, "nodeA", "--wait", "120");
    return outcome;
  },

  async "drills"(pair, cell) {
    const options = ["--for", "5", "--yes", "--accept-risk", "warnings"];
    const outcome = await cell.command(
      () => pair.command("drill", "cut", "nodeB", ...options),
      async () => (await pair.command("events")).said.includes("drill of nodeB: "),
    );
    if (outcome === "works") await untilSettled(pair);
    return outcome;
  },

  async "profile"(pair, cell) {
    const change = (profile: string, waitS: string) => {
      const risk = profile === "fast" ? ["--accept-risk", "false-alarms"] : [];
      return pair.command("heartbeat", "profile", profile, ...risk, "--wait", waitS);
    };
    const isFast = async () => (await pair.readStatus()).cluster?.profile === "fast";
    const outcome = await cell.command((waitS) => change("fast", waitS), isFast);
    if (outcome === "works") assert.equal((await change("standard", "120")).code, 0);
    return outcome;
  },

  // This comes last, because a stop that has to wait turns a move into another state.
  async "start-stop"(pair, cell) {
    const before = pair.listStarts().length;
    const isStopped = async () => findShop(await pair.readStatus())?.state === "stopped";
    const stop = await cell.command(() => pair.command("ha", "stop", SHOP), isStopped, 10);
    const start = await cell.command(
      () => pair.command("ha", "start", SHOP),
      () => pair.listStarts().length > before,
      10,
    );
    assert.equal(start, stop);
    if (start === "works") await pair.untilShopRuns();
    return start;
  },
} satisfies Trials;

async function untilSettled({ a }: LocalPair): Promise<void> {
  await a.until("the pair is whole again", ({ nodes, ha }) => {
    return nodes.every(({ state }) => state === "online") && ha.sole_owners === undefined;
  }, LIMIT_MS);
}

/** This trial ends a move. */
export const CRASH_TRIAL = {
  "crash-restart"(pair, cell) {
    const before = pair.listStarts();
    Deno.kill(before.at(-1) ?? assert.fail("the service has never started"), "SIGKILL");
    return cell.watch(() => pair.listStarts().length > before.length, 20);
  },
} satisfies Trials;

/** This trial ends the pair. A standby that is off is switched on again, so that it has its chance. */
export const TAKEOVER_TRIAL = {
  async "takeover"(pair, cell) {
    if (pair.state === "moving") await pair.untilShopRuns().then(() => pair.beginMove());
    const host = await pair.findHost();
    const standby = pair.findPeer(host);
    const before = pair.listStarts().length;

    await pair.powerOff(host);
    if (await standby.status() === null) await standby.start();
    return await cell.watch(() => pair.listStarts().length > before, 45);
  },
} satisfies Trials;
