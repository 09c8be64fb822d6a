/**
 * A pair of a release is upgraded under writes, while its daemons stall. A stall may cost a node its
 * lease while its peer is restarting, but nothing else may end a service.
 */
import assert from "node:assert/strict";
import { buildName, FIFTH_RELEASE, FOURTH_RELEASE } from "../../../mod/base/build/build.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { readableText } from "../../../mod/host/linux/fs/readable.ts";
import { BOOT_ID } from "../../../mod/host/witness/machine_mark.ts";
import { pause } from "../../support/local_cluster.ts";
import { executable } from "../../support/pentad_command.ts";
import { testSeed } from "../../support/seed.ts";
import { isSkipped } from "../../support/skip.ts";
import { sshHostsMissing } from "../../support/ssh_hosts.ts";
import { build, buildNameOf, builtRelease, releaseMissing } from "../built.ts";
import { Load } from "../load.ts";
import { PATIENCE_MS, PENTAD, ServedMachines } from "../served_world.ts";
import { LeaseWatch } from "./lease_watch.ts";
import { Stalls } from "./stalls.ts";

const NAMES = ["nodeA", "nodeB"];
const WITNESS = NAMES.length;
const WRITES = 20;
const SERVICE = "sleep 100000";

const missing = await sshHostsMissing();
let folder: string | null = null;
let built: Promise<string> | null = null;
Deno.test.afterAll(() => {
  if (folder !== null) Deno.removeSync(folder, { recursive: true });
});

for (const release of [FOURTH_RELEASE, FIFTH_RELEASE]) {
  const what = `an upgrade from ${buildName(release)} with stalled daemons`;
  Deno.test(
    `${what} kills no service within its lease, nor does a keeper's crash`,
    { ignore: isSkipped(what, missing ?? releaseMissing(release)) },
    async () => {
      folder ??= Deno.makeTempDirSync({ prefix: "pentad-upgrade-" });
      const next = executable() ?? await (built ??= build(`${folder}/pentad`));
      const prng = new Prng(testSeed());
      console.log(`seed ${testSeed()}`);

      const machines = await ServedMachines.make([...NAMES, "third"], await builtRelease(release));
      try {
        await formPair(machines);
        await upgradeUnderStalls(machines, next, prng);
      } finally {
        await machines.close();
      }
    },
  );
}

/** Forms a pair with a witness server, and one service on each node. */
async function formPair(machines: ServedMachines): Promise<void> {
  await machines.must(0, PENTAD, "init", "prod", "--profile", "standard");
  const ticket = await machines.must(0, PENTAD, "join", "ticket", "new");
  await machines.must(1, PENTAD, "join", "--ticket", ticket);
  for (const at of NAMES.keys()) await awaitWhole(machines, at);

  // The machines share one kernel, and a witness with a member's boot ID is refused.
  const serve = `echo ${crypto.randomUUID()} > /run/boot; mount --bind /run/boot ${BOOT_ID}
    mkdir /run/witness; setsid -f ${PENTAD} witness serve --state /run/witness > /run/witness.log 2>&1
    until grep -q . /run/witness.log; do sleep 0.05; done
    ${PENTAD} witness ticket --state /run/witness --address ${machines.hosts.address(WITNESS)}`;
  const witnessTicket = await machines.must(WITNESS, "sh", "-ec", serve);
  await machines.must(
    0,
    PENTAD,
    "storage",
    "witness",
    "set",
    witnessTicket.split(/\s/).at(-1) ?? "",
  );

  for (const name of NAMES) await addPinnedService(machines, name);
  assert.equal((await machines.api(0, "PUT", "/v1/config/load?type=directory"))?.status, 201);
}

/** Without a rule, the hosts' load or a lost lease could put both services on one node. */
async function addPinnedService(machines: ServedMachines, node: string): Promise<void> {
  const id = `exec:of-${node}`;
  const rule = ["node-affinity", `on-${node}`, "--resources", id, "--nodes", node, "--strict", "1"];
  await machines.must(0, PENTAD, "ha", "add", id, "--command", SERVICE, "--state", "stopped");
  await machines.must(0, PENTAD, "ha", "rules", "add", ...rule);
  await machines.must(0, PENTAD, "ha", "start", id, "--wait", "60");
}

async function upgradeUnderStalls(machines: ServedMachines, next: string, prng: Prng) {
  const version = await buildNameOf(next);
  const watches = NAMES.map((_, at) => new LeaseWatch(machines, at, SERVICE));
  const load = new Load(machines, { nodes: NAMES.length, clients: 2 });
  const stalls = NAMES.map((_, at) => new Stalls(machines, at, prng.split()));
  const awaitService = async () => {
    for (const at of NAMES.keys()) await awaitWhole(machines, at);
    await load.more(WRITES);
    await awaitTrue("each node runs one service", () => {
      return watches.every((watch) => watch.listProcesses().length === 1);
    });
  };

  try {
    await awaitService();
    for (const at of NAMES.keys()) {
      await machines.must(at, next, "--wait", "60", "upgrade", next);
      await machines.until(at, "it is new", ({ nodes }) => nodes[at]?.version === version);
      await awaitService();
    }
    for (const [at, each] of stalls.entries()) {
      const before = each.atKeeperStarts;
      const [keeper] = readRunFile(machines, at, "pentad/keeper.pid").split(" ");
      assert.ok(Number(keeper) > 1, "there is no keeper");
      Deno.kill(Number(keeper), "SIGKILL");
      await awaitTrue("a new keeper has started", () => each.atKeeperStarts > before);
      await awaitService();
    }
  } finally {
    await Promise.all([...stalls, ...watches, load].map((each) => each.stop()));
    for (const [at, { log }] of stalls.entries()) console.log(`${NAMES[at]}: ${log.join(", ")}`);
  }

  for (const [at, { deaths }] of watches.entries()) {
    console.log(`${NAMES[at]}: its service has died ${deaths.length} times`);
    if (deaths.length > 0) console.log(deaths, readRunFile(machines, at, "pentad/keeper.log"));
    assert.deepEqual(deaths.filter(({ leaseLeftMs }) => leaseLeftMs > 0), []);
    await awaitWhole(machines, at);
    assert.equal((await machines.api(at, "GET", "/v1/config?read=quorum"))?.status, 200);
  }
  await load.expectAllStored();
  console.log(`${load.done.size} acknowledged writes are on both nodes`);
}

async function awaitWhole(machines: ServedMachines, at: number): Promise<void> {
  await machines.until(
    at,
    "both nodes vote, and all resources run",
    ({ config, nodes, resources }) =>
      config.writable && nodes.length === NAMES.length &&
      nodes.every(({ state, role }) => state === "online" && role === "voter") &&
      resources.every(({ state }) => state === "started"),
  );
}

function readRunFile({ hosts }: ServedMachines, at: number, name: string): string {
  return readableText(`${hosts.root(at)}/run/${name}`) ?? "";
}

async function awaitTrue(what: string, isTrue: () => boolean): Promise<void> {
  for (const end = performance.now() + PATIENCE_MS; !isTrue(); await pause(50)) {
    assert.ok(performance.now() < end, `not in time: ${what}`);
  }
}
