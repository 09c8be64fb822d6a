/** An administrator takes services in hand: for a new major version, for a repair, and while their host is lost. */
import assert from "node:assert/strict";
import { must, until } from "../../../scripts/lab/shell.ts";
import { onEachHost, sees } from "../actions/action.ts";
import { type Bed, COMMAND_LIMIT_S, findPeer, finishAll, type Node, NODES } from "../bed/bed.ts";
import { provideFormerPostgreSql } from "../bed/former_postgresql.ts";
import { gather } from "../faults.ts";
import type { Scene } from "../lifecycle/procedure.ts";
import { FACTS, type Service } from "../services/all.ts";
import { PG_DATA } from "../services/postgresql.ts";
import type { Twin } from "../twin.ts";
import { readRecipe, testStory } from "./story.ts";

const SERVICES = ["postgresql", "redis", "nginx"] as const;
const MAJOR = "A new major version of PostgreSQL";
const CONTROL = `${PG_DATA}/global/pg_control`;
const SIGNAL = `${PG_DATA}/recovery.signal`;
const PROTECTED = /survives the loss of any one host/;

/** Returns the node on which the service has been handed over. */
async function unmanage(bed: Bed, words: string): Promise<Node> {
  const said = await bed.inTurn(() => bed.shell("nodeB", `pentad service unmanage ${words}`));
  return NODES.find((node) => said.includes(`is yours on ${node}`)) ?? assert.fail(said);
}

async function manage(bed: Bed, node: Node, name: string): Promise<void> {
  assert.match(await bed.inTurn(() => bed.shell(node, `pentad service manage ${name}`)), PROTECTED);
}

function readRefusal(bed: Bed, node: Node, command: string): Promise<string> {
  return bed.shell(node, `if pentad ${command}; then exit 1; fi`);
}

async function expectDown(
  bed: Bed,
  node: Node,
  services: readonly Service[] = SERVICES,
): Promise<void> {
  const programs = services.map((service) => FACTS[service].program).join(" ");
  await bed.shell(node, `if pidof ${programs}; then exit 1; fi`);
}

function awaitFailure(bed: Bed, { service }: Twin): Promise<void> {
  return until(`${service} has failed everywhere`, COMMAND_LIMIT_S, async () => {
    const { resources = [] } = await bed.readStatus("nodeA") ?? {};
    return resources.some(({ id, state }) =>
      id === FACTS[service].resources[1] && state === "error"
    );
  });
}

async function beginWithFormerVersion({ bed, chosen }: Scene): Promise<void> {
  await must("cp", "-r", await provideFormerPostgreSql(), `${bed.rack.given}/former`);
  await chosen.stopWriting();
  await chosen.doToBoth("the former version", async (side) => {
    await side.onEachHost(`pg_dropcluster --stop 17 main; dpkg --purge postgresql postgresql-17
      dpkg -i /given/former/*.deb; systemctl stop postgresql postgresql@15-main`);
    await side.shell(FACTS.postgresql.seed.replace("/17/", "/15/"));
  });
  for (const ledger of [chosen.ledger, chosen.plainLedger]) ledger.forgetFrom(0);
  chosen.startWriting();
}

async function upgradeMajorVersion({ chosen }: Scene): Promise<void> {
  await chosen.doToBoth("the installation", onEachHost(readRecipe(MAJOR, 0)));
  await chosen.doToBoth("the upgrade", async (side) => {
    await side.follow(readRecipe(MAJOR, 1));
    await side.onEachHost(
      `test -e /var/lib/postgresql/15/main/PG_VERSION\n${readRecipe(MAJOR, 2)}`,
    );
  });
  assert.match((await chosen.plain.ask("show server_version")).text, /^17\./);
  await chosen.addProbes("major version", [sees("show server_version")]);
}

async function repairNginx({ bed, chosen, active }: Scene): Promise<void> {
  await bed.shell(active, "mv /etc/nginx/nginx.conf /mnt/backup/; kill -KILL $(pidof nginx)");
  await awaitFailure(bed, chosen);

  const node = await unmanage(bed, "nginx");
  await bed.shell(node, "mv /mnt/backup/nginx.conf /etc/nginx/; systemctl start nginx");
  await manage(bed, node, "nginx");
}

async function repairPostgreSql({ bed, chosen, active, standby }: Scene): Promise<void> {
  await chosen.stopWriting();
  const rewind = await chosen.ledger.bracket(async () => {
    for (const node of [standby, active]) {
      await bed.shell(node, `mv ${CONTROL} /root/; kill -KILL $(pidof postgres) || :`);
    }
    await awaitFailure(bed, chosen);
  });

  const start = `mv /root/pg_control ${CONTROL}; systemctl start postgresql`;
  const first = await unmanage(bed, "postgresql --no-copy");
  await bed.shell(first, start);
  chosen.startWriting();
  await chosen.expectServing("after the repair");

  // Its administrator prefers the other copy after all.
  const second = await unmanage(bed, `postgresql --on ${findPeer(first)} --accept-loss`);
  rewind();
  await expectDown(bed, first, ["postgresql"]);
  await bed.shell(second, start);
  await manage(bed, second, "postgresql");
}

async function handOverLoneUnit({ bed, chosen, active }: Scene): Promise<void> {
  await chosen.pair.onEachHost(
    "printf '[Service]\\nExecStart=sleep 9999\\n' > /etc/systemd/system/idle.service",
  );
  await bed.shell(active, `systemctl start idle; pentad protect idle ${bed.zoneWaiver} --yes`);
  await bed.shell(await unmanage(bed, "idle"), "systemctl restart idle");
  await manage(bed, active, "idle");
  await bed.shell(active, "systemctl is-active idle");
}

/** The addresses and the mounts of unmanaged services come back, but not the services. */
async function rebootUnmanaged(bed: Bed): Promise<void> {
  assert.ok(await bed.shutDown("nodeA"), "the shutdown ends");
  await bed.boot("nodeA");
  for (const service of SERVICES) await awaitAddress(bed, service);
  for (const node of NODES) await expectDown(bed, node);
  assert.match(await readRefusal(bed, "nodeA", "service manage nginx"), /systemctl start nginx/);
}

function awaitAddress(bed: Bed, service: Service): Promise<void> {
  return bed.expectTrue("nodeA", `ip -o address | grep -F ' ${bed.address(service)}/'`);
}

/** Even the proof of the host's death must start nothing. */
async function loseUnmanaged(bed: Bed): Promise<void> {
  await bed.cutPower("nodeA");
  await until("nodeA is proven dead", COMMAND_LIMIT_S, async () => {
    return (await bed.readStatus("nodeB"))?.ha.dead.includes("nodeA") ?? false;
  });
  const { resources = [] } = await bed.readStatus("nodeB") ?? {};
  assert.deepEqual(
    resources.filter(({ node, state }) => node === "nodeB" && state !== "stopped"),
    [],
  );
  await expectDown(bed, "nodeB");
}

/** nginx and Redis go on with the other host. PostgreSQL waits for its own, in the middle of a recovery. */
async function interruptWork(scene: Scene): Promise<void> {
  const { bed, twins, chosen: redis } = scene;
  // The manual's example goes on with nodeB.
  await gather({ ...scene, active: "nodeA" });
  const rewind = await redis.ledger.bracket(() => unmanage(bed, "redis"));
  for (const words of ["postgresql", "nginx --no-copy"]) await unmanage(bed, words);
  await finishAll(twins.map((twin) => twin.expectServing("while it is unmanaged")));

  await bed.shell("nodeA", `touch ${SIGNAL}`);
  assert.match(
    await readRefusal(bed, "nodeA", "service manage postgresql"),
    /recovery has not finished/,
  );
  assert.match(await readRefusal(bed, "nodeA", "status"), /NOT protected: it is unmanaged/);
  for (
    const command of [
      "node drain nodeA",
      "ha start systemd:nginx",
      "job run backup-nginx",
      "update --yes",
    ]
  ) {
    assert.match(await readRefusal(bed, "nodeA", command), /pentad service manage/);
  }
  await rebootUnmanaged(bed);
  await loseUnmanaged(bed);

  assert.match(await readRefusal(bed, "nodeB", "service manage redis"), /--on nodeB --accept-loss/);
  await bed.shell("nodeB", readRecipe("Hands on", 0));
  await unmanage(bed, "nginx --on nodeB --accept-loss");
  await expectDown(bed, "nodeB");
  rewind();
  await bed.shell("nodeB", "systemctl start redis-server nginx");
  assert.match(
    await readRefusal(bed, "nodeB", "service manage redis"),
    /nodeA is away[^]*NOT protected/,
  );

  await bed.boot("nodeA");
  await awaitAddress(bed, "postgresql");
  for (const node of NODES) await expectDown(bed, node, ["postgresql"]);
  await bed.shell("nodeA", `rm ${SIGNAL}; pg_ctlcluster 17 main start`);
  await manage(bed, "nodeA", "postgresql");
  await manage(bed, "nodeB", "nginx");
  await bed.expectTrue("nodeA", "ls /var/lib/redis.before-pentad.*/appendonlydir");
}

testStory("services are upgraded and repaired by hand, and lose their host meanwhile", {
  services: SERVICES,
  procedures: {
    "former-version": { isPerService: true, run: beginWithFormerVersion },
    "major-version": { run: upgradeMajorVersion },
    "repair-nginx": { isPerService: true, run: repairNginx },
    "repair-postgresql": { isPerService: true, run: repairPostgreSql },
    "interrupted-work": { run: interruptWork },
    "lone-unit": { isSeamless: true, run: handOverLoneUnit },
  },
  steps: [
    "former-version@postgresql",
    "protect",
    "major-version@postgresql",
    "job@nginx",
    "interrupted-work@redis",
    "move",
    "repair-nginx@nginx",
    "repair-postgresql@postgresql",
    "lone-unit",
  ],
});
