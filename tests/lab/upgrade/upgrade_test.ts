/**
 * A released pair with a witness server, a replicated disk and Redis is upgraded machine by
 * machine under writes. Then the writer loses its power. The seed decides which node comes first.
 */
import assert from "node:assert/strict";
import { buildName, SECOND_RELEASE } from "../../../mod/base/build/build.ts";
import { databasePath, parseDatabase } from "../../../mod/base/cluster/replicated_database.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { releaseMissing } from "../../daemon/built.ts";
import { redisMissing } from "../../daemon/databases/redis_world.ts";
import { testSeed } from "../../support/seed.ts";
import { setUp } from "../../support/set_up.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { untilRecord } from "../drbd/commands.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { FILE, Machines } from "../machines.ts";
import { COPY, ReleasedPair } from "./released_pair.ts";

const NAME = "a released pair upgrades under writes, and survives a power cut";
const missing = labMissing() ?? releaseMissing(SECOND_RELEASE) ?? redisMissing() ??
  programsMissing("drbdadm");

const STEPS: readonly (readonly [string, (pair: ReleasedPair) => Promise<void>])[] = [
  ["the release runs a witness, a disk and a database", (pair) => setUp(() => begin(pair))],
  ["the witness and both nodes are upgraded, one at a time", upgradeAll],
  ["the released records gain the identity of their data", untilIdentified],
  ["the writer loses its power, and the other node has all data", cutWriter],
];

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: async () => {
    const pair = new ReleasedPair(await Machines.make(3));
    try {
      for (const [name, step] of STEPS) {
        const started = performance.now();
        await step(pair);
        console.log(`${name} (${((performance.now() - started) / 1000).toFixed(0)} s)`);
      }
    } catch (error) {
      for (const node of pair.machines.nodes) {
        console.log(`${node.host.console()}\n${node.log()}\n${await node.events()}`);
      }
      throw error;
    } finally {
      await pair.orders.stop();
      await pair.machines.close();
    }
  },
});

async function begin(pair: ReleasedPair): Promise<void> {
  await pair.install();
  await pair.form();
  await pair.addDatabase();
  await pair.addDisk();
  await pair.untilProtected(pair.nodes[0]);
  pair.orders.start();
  await pair.writes();
}

async function upgradeAll(pair: ReleasedPair): Promise<void> {
  const [writer, follower] = pair.nodes;
  const seed = testSeed();
  const [first, second] = seed % 2 === 0 ? [writer, follower] : [follower, writer];
  console.log(`seed ${seed}: ${writer.name} writes, and ${first.name} is upgraded first`);
  const processes = await serviceProcesses(writer);

  await pair.pentad(pair.witness, `upgrade ${FILE}`);
  const build = buildName(JSON.parse(await pair.pentad(pair.witness, "version --json")));
  assert.notEqual(build, buildName(SECOND_RELEASE));
  await pair.witness.host.must(`cmp /usr/local/bin/pentad ${FILE}`);
  await pair.untilWitnessVotes();

  await upgradeNode(pair, first);
  await untilVersions(first, { [first.name]: build, [second.name]: buildName(SECOND_RELEASE) });
  await upgradeNode(pair, second);
  await untilVersions(second, { [first.name]: build, [second.name]: build });
  if (await hasLostWitness(writer)) {
    console.log(
      `${writer.name} was away long enough to lose the witness, so its services restarted`,
    );
  } else assert.equal(await serviceProcesses(writer), processes, "no service was restarted");
}

/** Disarms HA meanwhile, as the manual asks for with a release's own command. */
async function upgradeNode(pair: ReleasedPair, node: LabNode): Promise<void> {
  await pair.pentad(node, "ha disarm");
  await pair.pentad(node, `upgrade ${FILE}`);
  await pair.pentad(node, "ha arm");
  const [writer] = pair.nodes;
  // A Redis that was killed cannot prove that it has its follower's last writes, and gives way.
  if (node === writer && await hasLostWitness(writer)) await pair.returnTo(writer);
  await pair.untilProtected(writer);
  await pair.writes();
}

/** The manual names this limit, and a lab host takes about that long to restart its daemon. */
async function hasLostWitness(node: LabNode): Promise<boolean> {
  return (await node.events()).includes("key of this node removed");
}

async function untilVersions(node: LabNode, wanted: Record<string, string>): Promise<void> {
  await node.until(
    `the nodes run ${JSON.stringify(wanted)}`,
    ({ nodes }) => nodes.every(({ name, version }) => version === wanted[name]),
    BEGIN_SECONDS,
  );
}

/** The process IDs of the database server and of the ledger. */
function serviceProcesses({ host }: LabNode): Promise<string> {
  return host.must("pgrep --oldest --exact redis-server && pgrep --oldest --exact ledger.sh");
}

async function untilIdentified({ nodes: [writer] }: ReleasedPair): Promise<void> {
  const what = "the disk's record identifies both copies";
  await untilRecord(writer, { name: "data", what }, ({ nodes, identities, generations }) => {
    return nodes.every((node) => node in identities && node in generations);
  });
  await until("the database's record identifies its data", BEGIN_SECONDS, async () => {
    const answer = await writer.api("GET", `/v1/config/${databasePath("shop")}`);
    return parseDatabase(await answer.bytes())?.lineage !== undefined;
  });
}

async function cutWriter(pair: ReleasedPair): Promise<void> {
  const [writer, survivor] = pair.nodes;
  await pair.untilProtected(writer);
  await pair.writes();
  await writer.host.cut();
  await survivor.until(
    `${survivor.name} runs everything`,
    ({ resources }) =>
      resources.every(({ state, node }) => state === "started" && node === survivor.name),
    BEGIN_SECONDS,
  );
  await pair.orders.untilWritable(BEGIN_SECONDS);
  await pair.orders.assertWhole();
  await pair.ledger.goesOn(BEGIN_SECONDS, { more: 3 });
  const entries = pair.ledger.entries();
  await pair.ledger.assertIn(survivor.host, COPY, entries.at(-1)?.number ?? 0);
  pair.ledger.assertWhole();
  console.log(`${survivor.name} has all ${entries.length} blocks and ${pair.orders.count} orders`);
}
