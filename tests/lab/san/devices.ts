/**
 * Other ways to reach a disk, and a disk that does not answer. Importing this file registers its
 * tests.
 *
 * @module
 */
import assert from "node:assert/strict";
import { predates } from "../../../mod/base/build/build.ts";
import { DiskDriver } from "../../../mod/storage/block_driver.ts";
import type { StorageEvent } from "../../../mod/storage/events.ts";
import { linuxClock } from "../../../mod/host/linux/system/clock.ts";
import type { Millis } from "../../../mod/base/time.ts";
import { A, B, C, lab } from "./bench.ts";
import { until } from "../../../scripts/lab/shell.ts";

const PR_MAIN = new URL("../programs/pr_main.ts", import.meta.url).pathname;

lab(
  "lio",
  "block layer calls behave like SG_IO, and report conflicts as conflicts",
  async (bench) => {
    const { san, a, b, placeA } = bench;
    const program = (await san.lab.program(PR_MAIN)).join(" ");
    const pr = async (...calls: readonly string[]) => {
      const quoted = calls.map((call) => `'${call}'`).join(" ");
      return (await san.lab.host(1).must(`${program} ${placeA} ${quoted}`)).split("\n");
    };
    assert.equal(await b.register(B), "ok");
    // These calls use one nexus, so each sees the effect of those before it. This kernel returns a
    // conflict as 118h.
    assert.deepEqual(
      await pr(`register ${A}`, `register ${C} ${B}`, `reserve ${B} 5`, `reserve ${A} 5`),
      ["ok", "conflict", "conflict", "ok"],
    );
    const held = await b.inspect();
    assert.deepEqual([held.state.holder, held.state.type], [A, 5]);
    assert.equal(held.capabilities?.persistActive, true, "the block layer always asks for APTPL");
    // preempt takes the caller's key, then the victim's: the reverse order is a conflict and ejects
    // no host.
    assert.deepEqual(await pr(`preempt ${B} ${A}`, `preempt ${A} ${B} abort`), ["conflict", "ok"]);
    assert.deepEqual((await b.inspect()).state.keys, [A]);
    assert.equal(await b.tryWrite(), "conflict");

    const canRead = !predates(await san.lab.host(1).must("uname -r"), "6.19.0");
    for (const call of [`reserve ${A} 5`, `release ${A} 5`, `clear ${A}`]) {
      const [result, read = ""] = await pr(call, "read");
      assert.equal(result, "ok", call);
      if (canRead) assert.deepEqual(JSON.parse(read), (await b.inspect()).state, call);
      else assert.equal(read, "unsupported");
    }
    assert.deepEqual(await a.keys(), []);
  },
);

lab(
  "lio",
  "a SCSI generic device behaves like its block device",
  async ({ san, a, b, placeA }) => {
    const name = placeA.replace("/dev/", "");
    const generic = await san.lab.host(1).must(`ls /sys/block/${name}/device/scsi_generic`);
    const hand = await san.hand(1, `/dev/${generic}`);
    assert.equal(await hand.register(A), "ok");
    assert.equal(await b.register(B), "ok");
    assert.deepEqual(await a.keys(), [A, B]);
    assert.equal(await hand.write(0, 5), "ok");
    assert.deepEqual(await b.read(0), new Uint8Array(4096).fill(5));
    await san.drop(1, `/dev/${generic}`);
  },
);

lab(
  "lio",
  "pentad's own commands on a real LUN: check, register, consent, preempt",
  async (bench) => {
    const { san, b, placeA } = bench;
    const second = await san.second(1, "lio");
    const pentad = (await san.lab.pentad()).join(" ");
    const run = (words: string) => san.lab.host(1).run(`${pentad} storage ${words}`);
    const checked = await run(`check ${placeA} --second ${second} --json`);
    assert.equal(checked.code, 0, checked.out + checked.err);
    const { verdict, steps } = JSON.parse(checked.out);
    assert.equal(verdict, "fences");
    assert.deepEqual([...new Set(steps.map(({ seen }: { seen: string }) => seen))], ["yes"]);
    assert.equal((await run(`reservations register ${placeA} --key ${A}`)).code, 0);
    assert.equal(await b.register(B), "ok");
    const ask = `reservations preempt ${placeA} --key ${A} --victim ${B}`;
    const refused = await run(ask);
    assert.equal(refused.code, 7);
    assert.match(refused.err, /--accept-risk=fence: 0xb2 loses 1 of 2 registrations/);
    assert.deepEqual((await b.inspect()).state.keys, [A, B]);
    const done = await run(`${ask} --accept-risk fence --json`);
    assert.equal(done.code, 0, done.err);
    assert.deepEqual(JSON.parse(done.out).keys, [A]);
  },
);

lab(
  "tgt",
  "pentad's check reports what a target lacks, and that fencing still works",
  async (bench) => {
    const { san, placeA } = bench;
    const second = await san.second(1, "tgt");
    const pentad = (await san.lab.pentad()).join(" ");
    const { code, out, err } = await san.lab.host(1).run(
      `${pentad} storage check ${placeA} --second ${second} --json`,
    );
    const { verdict, steps } = JSON.parse(out);
    const lacks = steps.filter(({ seen }: { seen: string }) => seen !== "yes");
    assert.deepEqual([code, verdict], [0, "fences"], out + err);
    assert.deepEqual(lacks.map(({ what }: { what: string }) => what), [
      "registrations survive a power loss of the target (APTPL)",
      "it reports the initiator port of a registration",
      "PREEMPT AND ABORT also aborts the victim's commands",
    ]);
  },
);

lab("lio", "a hung target is reported as hung, and blocks nothing else", async (bench) => {
  const { san, a, b, placeA } = bench;
  assert.equal(await a.register(A), "ok");
  const array = san.lab.host(3);
  const file = "/disk/stand-in";
  await san.lab.host(1).must(`truncate -s 65536 ${file}`);
  const stand = await san.hand(1, file);
  const heard: StorageEvent[] = [];
  const driver = new DiskDriver({
    port: san.port(1),
    clock: linuxClock(),
    callMs: () => 1000 as Millis,
    feed: (event) => void heard.push(event),
  });
  const told = (tag: number) => {
    const event = heard.find((each) => each.kind === "disk" && each.tag === tag);
    if (event?.kind !== "disk") return null;
    return event.result.result === "failed" ? event.result.failure.failure : event.result.result;
  };
  driver.perform({
    kind: "disk",
    disk: 0,
    tag: 1,
    call: { call: "open", path: placeA, acceptsRollback: false },
  });
  await until("the disk opens", 30, () => told(1) !== null);
  await array.freeze();
  try {
    driver.perform({ kind: "disk", disk: 0, tag: 2, call: { call: "reservations" } });
    driver.perform({
      kind: "disk",
      disk: 0,
      tag: 3,
      call: { call: "read", offset: 0, length: 4096 },
    });
    // While the array hangs, another disk of the same host keeps working.
    assert.equal(await stand.register(B), "ok");
    assert.deepEqual(await stand.keys(), [B]);
    await until("the deadline outside the calls", 30, () => told(3) !== null);
    assert.deepEqual([told(2), told(3)], ["hung", "hung"]);
    assert.equal(await stand.write(0, 1), "ok");
  } finally {
    await array.thaw();
  }
  driver.close();
  // The driver ignores the late answers, and the disk is unchanged.
  await until("the array answers again", 60, async () => {
    const state = await new Promise<unknown>((done) => b.disk.readReservations(done));
    return typeof state === "object" && state !== null && "keys" in state;
  });
  assert.deepEqual((await b.inspect()).state.keys, [A]);
  await san.drop(1, file);
});
