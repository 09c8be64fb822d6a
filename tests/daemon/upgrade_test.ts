/** A cluster of each release is upgraded node by node under write load, and one node is rolled back. */
import assert from "node:assert/strict";
import {
  buildName,
  FIRST_RELEASE,
  predates,
  type Release,
  RELEASES,
  SECOND_RELEASE,
  THIRD_RELEASE,
} from "../../mod/base/build/build.ts";
import { timingOf } from "../../mod/base/timing.ts";
import { executable } from "../support/pentad_command.ts";
import { sshHostsMissing } from "../support/ssh_hosts.ts";
import { pause } from "../support/local_cluster.ts";
import { isSkipped } from "../support/skip.ts";
import { build, buildNameOf, builtRelease, releaseMissing } from "./built.ts";
import { Load } from "./load.ts";
import { PATIENCE_MS, PENTAD, ServedMachines } from "./served_world.ts";

const NAMES = ["nodeA", "nodeB", "nodeC"];
/** How many writes must be acknowledged in each phase, regardless of restarts. */
const WRITES = 20;
const PATIENT = `${PENTAD} --wait 60`;
/** A busy host takes longer than a lease to start a daemon. */
const START_SECONDS = timingOf("standard").leaseMs / 1000 + 1;

const missing = await sshHostsMissing();

let folder: string | null = null;
let built: Promise<string> | null = null;
Deno.test.afterAll(() => {
  if (folder !== null) Deno.removeSync(folder, { recursive: true });
});

for (const release of RELEASES) {
  const what = `a rolling upgrade from ${buildName(release)}`;
  Deno.test(
    `${what} loses no acknowledged write, and leaves running resources untouched`,
    { ignore: isSkipped(what, missing ?? releaseMissing(release)) },
    async () => {
      folder ??= Deno.makeTempDirSync({ prefix: "pentad-upgrade-" });
      const next = executable() ?? await (built ??= build(`${folder}/pentad`));
      const machines = await ServedMachines.make(NAMES, await builtRelease(release));
      try {
        await form(machines);
        await upgradeAll(machines, release, next);
        if (release === SECOND_RELEASE) await refusesControl(machines, next);
        if (!predates(release.version, THIRD_RELEASE.version)) await takesControl(machines);
        await goesBackIfPossible(machines, release);
      } finally {
        await machines.close();
      }
    },
  );
}

async function form(machines: ServedMachines): Promise<void> {
  // The profile that administrators use.
  await machines.must(0, PENTAD, "init", "prod", "--profile", "standard");
  for (const at of [1, 2]) {
    const ticket = await machines.must(0, PENTAD, "join", "ticket", "new");
    await machines.must(at, PENTAD, "join", "--ticket", ticket);
    // The releases refuse a join while the previous node is being made a voter.
    await machines.until(
      at,
      "it votes",
      ({ nodes }) => nodes.some(({ self, role }) => self && role === "voter"),
    );
  }
  for (const at of NAMES.keys()) await whole(machines, at);
  assert.equal((await machines.api(0, "PUT", "/v1/config/load?type=directory"))?.status, 201);
  for (const name of NAMES) {
    const command = ["--command", "sleep 100000", "--wait", "60"];
    await machines.must(0, PENTAD, "ha", "add", `exec:of-${name}`, ...command);
  }
}

/** Waits until all nodes are online and vote, and all resources run. */
async function whole(machines: ServedMachines, at: number) {
  return await machines.until(
    at,
    "all is well",
    ({ quorate, config, nodes, resources }) =>
      quorate && config.writable && nodes.length === NAMES.length &&
      nodes.every(({ state, role }) => state === "online" && role === "voter") &&
      resources.every(({ state }) => state === "started"),
  );
}

/** The node of each resource, and where its processes really run. */
async function whatRuns(machines: ServedMachines): Promise<string[]> {
  const { resources } = await whole(machines, 0);
  const pids = NAMES.flatMap((name, at) =>
    machines.hosts.pids(at).filter((pid) => commandOf(pid) === "sleep 100000")
      .map((pid) => `${pid} on ${name}`)
  );
  return [...resources.map(({ id, node }) => `${id} on ${node}`), ...pids].sort();
}

function commandOf(pid: number): string {
  try {
    return Deno.readTextFileSync(`/proc/${pid}/cmdline`).split("\0").join(" ").trim();
  } catch {
    return "";
  }
}

async function versionAt(machines: ServedMachines, at: number): Promise<string> {
  const { version } = JSON.parse(await machines.must(at, PENTAD, "version", "--json"));
  return version;
}

/** The nodes write too, so their replicas are comparable only while all are at the same index. */
async function checksumsAtOneIndex(machines: ServedMachines): Promise<string[]> {
  for (const end = performance.now() + PATIENCE_MS;; await pause(50)) {
    const all = await Promise.all(NAMES.keys().map((at) => whole(machines, at)));
    const indexes = new Set(all.map(({ config }) => config.index));
    if (indexes.size === 1) return all.map(({ config }) => config.crc32);
    assert.ok(performance.now() < end, `the nodes stay at the indexes ${[...indexes]}`);
  }
}

/** Checks that the first node shows these versions: in JSON always, in tables if they differ. */
async function mustShow(machines: ServedMachines, versions: readonly string[]): Promise<void> {
  await machines.until(
    0,
    `the nodes run ${versions}`,
    ({ nodes }) => nodes.every(({ version }, at) => version === versions[at]),
  );
  const differ = new Set(versions).size > 1;
  for (const words of [["status"], ["node", "list"], ["config", "member", "list"]]) {
    const { out } = await machines.run(0, PENTAD, ...words);
    const rows = NAMES.map((name) => out.split("\n").find((line) => line.startsWith(name)) ?? "");
    assert.ok(rows.every((row, at) => row.includes(versions[at] ?? "") === differ), out);
  }
}

/** By now, the second node runs the release again. */
async function refusesControl(machines: ServedMachines, next: string): Promise<void> {
  const words = ["exec:of-nodeB", "--node", "nodeB"];
  for (const verb of ["restart", "reload", "logs"]) {
    assert.match((await machines.run(0, PENTAD, "ha", verb, ...words)).err, /ha\.node-too-old/);
    assert.match((await machines.run(1, next, "ha", verb, ...words)).err, /operation\.old-daemon/);
  }
}

/** What came with version 0.2.0 is not refused beside a node that runs it. */
async function takesControl(machines: ServedMachines): Promise<void> {
  await machines.must(0, PENTAD, "ha", "logs", "exec:of-nodeB", "--node", "nodeB");
  await machines.must(0, PENTAD, "ha", "set", "exec:of-nodeB", "--on-stop", "true");
}

/** The first release does not run cleanup commands, so there is no way back to it with one. */
async function goesBackIfPossible(machines: ServedMachines, release: Release): Promise<void> {
  const file = await builtRelease(release);
  const commands = ["--command", "sleep 5", "--cleanup", "true", "--state", "stopped"];
  await machines.must(0, PENTAD, "ha", "add", "exec:tidy", ...commands);
  if (release !== FIRST_RELEASE) {
    const { code, out } = await machines.run(0, PENTAD, "check", "upgrade", file);
    return assert.ok([0, 3].includes(code), out);
  }
  const before = await machines.must(0, "readlink", PENTAD);
  const refused = async (...words: readonly string[]) => {
    const { code, out, err } = await machines.run(0, PENTAD, ...words);
    assert.equal(code, 7, out + err);
    assert.match(out + err, /lacks cleanup commands \(exec:tidy\)/);
    assert.equal(await machines.must(0, "readlink", PENTAD), before);
  };
  await refused("check", "upgrade", file);
  await refused("upgrade", file);
  await refused("upgrade", file, "--all");
  await refused("rollback");
  // Without a daemon, the command reads the node's files.
  await machines.must(0, "systemctl", "disable", "--now", "pentad.service");
  await refused("rollback");
}

async function upgradeAll(machines: ServedMachines, release: Release, next: string): Promise<void> {
  const [oldName, newName] = [buildName(release), await buildNameOf(next)];
  const shown = NAMES.map(() => oldName);
  let before = await whatRuns(machines);
  // A starting process is briefly a shell, and then briefly has no command line.
  while (before.length < 2 * NAMES.length) before = await whatRuns(machines);
  const runningAt = performance.now();
  const load = new Load(machines, { nodes: NAMES.length, clients: 3 });
  try {
    await load.more(WRITES);
    const change = async (at: number, name: string, script: string) => {
      const [old, from] = [await machines.daemon(at), await versionAt(machines, at)];
      await machines.must(at, "sh", "-ec", script);
      assert.notEqual(await machines.daemon(at), old);
      assert.equal(await versionAt(machines, at), name.split("+")[0]);
      const previous = await machines.must(at, "readlink", "/opt/pentad/previous");
      assert.equal(previous, `/opt/pentad/${from}/pentad`);
      for (const each of NAMES.keys()) await whole(machines, each);
      shown[at] = name;
      await mustShow(machines, shown);
      await load.more(WRITES);
      assert.deepEqual(await whatRuns(machines), before);
      assert.equal((await whole(machines, at)).ha.mode, "armed");
    };
    // The manual has two ways from a release: its own command, and that of the new file.
    const byHand = ["ha disarm", `upgrade ${next}`, "ha arm"].map((words) => `${PATIENT} ${words}`);
    await change(0, newName, byHand.join("\n"));
    await machines.delayNextStart(1, START_SECONDS);
    await change(1, newName, `${next} --wait 60 upgrade ${next}`);
    await change(2, newName, `${next} --wait 60 upgrade ${next}`);
    // Every daemon is younger than the resources by now. The host tells ages in whole seconds.
    const leastS = (performance.now() - runningAt) / 1000 - 2;
    const { resources } = await machines.until(
      2,
      "the uptimes are known",
      (status) => status.resources.every(({ running_s }) => typeof running_s === "number"),
    );
    assert.deepEqual(resources.filter(({ running_s }) => Number(running_s) < leastS), []);
    await change(1, oldName, `${PATIENT} rollback`);
  } finally {
    await load.stop();
  }
  for (const at of NAMES.keys()) {
    assert.equal((await machines.api(at, "GET", "/v1/config?read=quorum"))?.status, 200);
  }
  assert.equal(new Set(await checksumsAtOneIndex(machines)).size, 1);
  await load.expectAllStored();
  assert.ok(load.done.size >= WRITES * (NAMES.length + 2));
}
