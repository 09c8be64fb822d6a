/**
 * The complete pentad on hosts with their own kernels, watchdogs and SCSI disks. Each test takes
 * more away from the cluster than the one before, after repairing what that one broke.
 *
 * PENTAD_LAB_CUT_SECONDS: how long the network stays cut; PENTAD_LAB_HANG_SECONDS: how long the
 * target hangs; PENTAD_LAB_ROUNDS: how often both network and disk are cut.
 */
import assert from "node:assert/strict";
import { Prng } from "../../mod/base/prng.ts";
import type { Millis } from "../../mod/base/time.ts";
import { labMissing } from "../../scripts/lab/missing.ts";
import { until } from "../../scripts/lab/shell.ts";
import { testSeed } from "../support/seed.ts";
import { type LabNode, LUN } from "./lab_node.ts";
import { Pair, TIMING, WRITERS } from "./pair.ts";
import { newest, said } from "./records.ts";

const prng = new Prng(testSeed());

const CUT_SECONDS = numberOf("PENTAD_LAB_CUT_SECONDS", 30);
const ROUNDS = numberOf("PENTAD_LAB_ROUNDS", 1);
/** The target hangs for longer than its initiators wait: see login.sh. */
const HANG_SECONDS = numberOf("PENTAD_LAB_HANG_SECONDS", 20);
/** The maximum delay of a lab host when this machine is under load. */
const LATE_MS = 40_000;
/** Area of the disk for a writer that is not a resource. */
const STRAY = 2;
/** By then, its watchdog has reset an isolated node. */
const RESET_MS = TIMING.leaseMs + TIMING.watchdogMs + LATE_MS;

const missing = labMissing();
if (missing !== null) console.log(`skipped  lab tests: ${missing}`);

let made: Promise<Pair> | null = null;
// If the lab could not be built, each test has already reported that.
Deno.test.afterAll(async () => await (await made?.catch(() => null))?.close());

function lab(what: string, body: (pair: Pair) => Promise<void>): void {
  Deno.test({
    name: `a pair on lab hosts: ${what}`,
    ignore: missing !== null,
    ...{ sanitizeOps: false, sanitizeResources: false },
    fn: async () => {
      const pair = await (made ??= Pair.make());
      try {
        await pair.settled();
        await body(pair);
        console.log(await pair.assertAlone());
      } catch (error) {
        console.log(error);
        for (const node of pair.nodes) console.log(await node.events());
        throw error;
      }
    },
  });
}

lab("a hung target blocks nothing else", async (pair) => {
  const before = tenures(pair);
  await pair.lab.host(3).freeze();
  try {
    const end = Date.now() + HANG_SECONDS * 1000;
    for (let round = 0; Date.now() < end; round++) {
      for (const node of pair.nodes) {
        // The target stays frozen, so a commit that waited for the disk would get no answer.
        await node.ask("PUT", `/v1/config/hang-${round}-${node.name}`, "x");
        const { guard, quorate, nodes } = await node.mustStatus();
        assert.deepEqual([guard.state, quorate], ["held", true]);
        assert.deepEqual(nodes.map(({ state }) => state), ["online", "online"]);
      }
    }
    for (const node of pair.nodes) {
      await node.until(
        "the disk is told as lost",
        ({ streams }) => streams.find(({ name }) => name === "storage")?.state !== "ok",
      );
    }
  } finally {
    await pair.lab.host(3).thaw();
  }
  await pair.settled();
  assert.deepEqual(tenures(pair), before, "What runs went on");
});

lab(
  "registrations that a target forgets are restored, and no node is fenced",
  async (pair) => {
    const before = tenures(pair);
    const array = pair.lab.host(3);
    await array.cut();
    await array.boot();
    await pair.startTarget();
    await pair.settled();
    for (const node of pair.nodes) {
      await until(`${node.name} sees both registrations`, LATE_MS / 1000, async () => {
        const { view: { disks: [disk] } } = await node.ask("GET", "/v1/storage");
        return disk.state === "ready" && disk.reservation.keys.length === 2;
      });
    }
    assert.deepEqual(tenures(pair), before, "What runs went on");
  },
);

lab(
  "while the network is cut and the pulse lives nothing moves, and the config is read-only",
  async (pair) => {
    const before = tenures(pair);
    await pair.cutNetwork();
    for (const node of pair.nodes) {
      const seen = await node.until(
        "it is cut off",
        ({ quorate, config }) => !quorate && !config.writable,
      );
      assert.equal(seen.guard.state, "held");
    }
    const end = Date.now() + CUT_SECONDS * 1000;
    while (Date.now() < end) {
      for (const node of pair.nodes) {
        const refused = await node.api("PUT", "/v1/config/cut", "x");
        assert.deepEqual([refused.status, (await refused.json()).code], [503, "config.no-quorum"]);
        const { guard, quorate } = await node.mustStatus();
        assert.deepEqual([guard.state, quorate], ["held", false]);
      }
      for (const area of WRITERS.keys()) {
        await pair.writes(area, LATE_MS / 1000);
      }
    }
    await pair.heal();
    await pair.whole();
    await pair.nodes[0].ask("PUT", `/v1/config/healed-${end}`, "x");
    assert.deepEqual(tenures(pair), before, "What runs went on");
    console.log(`nothing moved in ${CUT_SECONDS} s`);
  },
);

for (let round = 1; round <= ROUNDS; round++) {
  const which = ROUNDS > 1 ? ` (${round} of ${ROUNDS})` : "";
  lab(`both are cut: one node continues, the other kills its resources${which}`, async (pair) => {
    const { owner, other } = await pair.gathered();
    // Which node loses its disk, and how long after the network: immediately, during the tie-break,
    // or long after it.
    const loser = prng.chance(0.5) ? owner : other;
    const winner = loser === owner ? other : owner;
    const pauseMs = Math.floor(prng.fraction() * 2 * TIMING.leaseMs);
    const what = loser === owner ? "where both ran" : "where nothing ran";
    console.log(`${loser.name}, ${what}, loses its disk ${pauseMs} ms after the network`);
    const before = tenures(pair);
    await pair.cutNetwork();
    await new Promise((wake) => setTimeout(wake, pauseMs));
    const from = Date.now();
    await pair.lab.network.unplug(loser.name);
    await winner.until("it is judged alone", ({ quorate, config, nodes }) => {
      const other = nodes.find(({ name }) => name === loser.name);
      return other?.state !== "online" && quorate && config.writable;
    });
    console.log(`${winner.name} goes on alone ${Date.now() - from} ms after this`);
    // Its watchdog is disarmed only once nothing runs there any more.
    await loser.until(
      "it has ended all",
      ({ guard, armed }) => guard.state === "lapsed" && !armed,
      (TIMING.leaseMs + LATE_MS) / 1000,
    );
    console.log(`${loser.name} has ended all ${Date.now() - from} ms after this`);
    assert.equal((await winner.status())?.guard.state, "held");
    assert.equal(await pair.writes(0, 60), winner.name);
    const after = tenures(pair);
    if (winner === owner) assert.deepEqual(after, before, "What the winner ran went on");
    else {
      assert.equal(after[0], (before[0] ?? 0) + 1);
      console.log(
        `${winner.name} writes in its place ${Math.round(began(pair, 0) - from)} ms after this`,
      );
    }
    assert.ok(pair.nodes.every(({ host }) => host.pid() !== null), "No host was reset");
    await pair.heal();
  });
}

lab("after a power cut, storage proof comes quickly but proof of death must wait", async (pair) => {
  const { owner, other } = await pair.gathered();
  const before = tenures(pair);
  const from = Date.now();
  await owner.host.cut();
  await taken(pair, 0, other, TIMING.leaseMs + LATE_MS);
  const soon = began(pair, 0) - from;
  assert.equal(tenures(pair)[1], before[1], "Only storage proof was there");
  await taken(pair, 1, other, TIMING.deadMs + TIMING.fenceWaitMs + 2 * LATE_MS);
  const late = began(pair, 1) - from;
  console.log(
    `by storage proof after ${Math.round(soon)} ms, by waiting after ${Math.round(late)} ms`,
  );
  assert.ok(soon < late);
  // Its last heartbeat was sent up to one interval before the power cut.
  assert.ok(late >= TIMING.deadMs + TIMING.fenceWaitMs - TIMING.beatMs);
});

lab("a host frozen past all timeouts writes nothing more, and is reset", async (pair) => {
  const { owner } = await pair.gathered();
  const from = await frozen(pair, TIMING.watchdogMs);
  await owner.host.gone(RESET_MS / 1000);
  console.log(`${owner.name} reset ${Date.now() - from} ms after the thaw`);
  const late = [0, 1].flatMap((area) => said(pair.lab, area)).filter(({ host, begin, word }) =>
    host === owner.name && begin >= from && word === "ok"
  );
  assert.deepEqual(late, []);
});

lab(
  "if the watchdog was frozen too, the disk refuses late writes and everything is killed",
  async (pair) => {
    const { owner } = await pair.gathered();
    const toothless = `${pair.lab.share}/${owner.name}.softdog`;
    await Deno.writeTextFile(toothless, "soft_noboot=1");
    try {
      await owner.host.cut();
      await pair.settled();
      // The resources may have moved to the other node meanwhile, whose watchdog still works.
      for (const id of WRITERS) {
        await owner.ask("POST", `/v1/ha/resources/${id}/migrate`, { node: owner.name });
      }
      await until("the writers are together", 90, async () => {
        return await pair.writes(0) === owner.name && await pair.writes(1) === owner.name;
      });
      // This writer is not a resource, so pentad does not kill it: it retries until the target
      // answers.
      await owner.host.must(`setsid /lab/writer.pl ${LUN} ${STRAY} < /dev/null > /dev/null 2>&1 &`);
      await pair.writes(STRAY);
      const from = await frozen(pair, 0);
      const first = () => {
        return said(pair.lab, STRAY).find(({ begin, word }) => begin >= from && word !== "failed");
      };
      await until("the stray writer has its answer", 60, () => first() !== undefined);
      assert.equal(first()?.word, "conflict");
      // The node may be back soon, and restart the resources that only it may run.
      await until("all is killed there", 60, async () => {
        return (await owner.events()).split("\n").some((line) => {
          return line.includes("lease expired") && Date.parse(line.split(" ", 1)[0] ?? "") >= from;
        });
      });
      const late = said(pair.lab, 0).filter(({ host, begin, word }) =>
        host === owner.name && begin >= from && word === "ok"
      );
      assert.deepEqual(late, []);
    } finally {
      await Deno.remove(toothless);
      await owner.host.cut();
    }
  },
);

/**
 * Freezes the owner until the other node has taken over what needs only storage proof, and for
 * `longerMs` more; returns the time of the thaw.
 */
async function frozen(pair: Pair, longerMs: Millis): Promise<number> {
  const { owner, other } = await pair.gathered();
  await owner.host.freeze();
  try {
    await taken(pair, 0, other, TIMING.leaseMs + LATE_MS);
    await new Promise((wake) => setTimeout(wake, longerMs));
    return Date.now();
  } finally {
    await owner.host.thaw();
  }
}

/** The token of each area's newest record: it grows with each new writer. */
function tenures(pair: Pair): number[] {
  return [...WRITERS.keys()].map((area) => newest(pair.lab, area)?.token ?? 0);
}

/** When the newest writer of an area wrote its first record. */
function began(pair: Pair, area: number): number {
  const token = newest(pair.lab, area)?.token;
  return said(pair.lab, area).find((each) => each.word === "ok" && each.token === token)?.begin ??
    0;
}

async function taken(pair: Pair, area: number, by: LabNode, limitMs: Millis): Promise<void> {
  await until(`${by.name} takes area ${area}`, limitMs / 1000, () => {
    return newest(pair.lab, area)?.host === by.name;
  });
}

function numberOf(name: string, otherwise: number): number {
  const value = Number(Deno.env.get(name) ?? otherwise);
  if (Number.isFinite(value) && value > 0) return value;
  throw new Error(`${name} is not a number`);
}
