/**
 * README's way in for plain hosts protects a fourth machine as a whole server. A power cut and README's
 * `unprotect` follow, all under writes. `reader.ts` lists what differs from a reader's machines.
 */
import assert from "node:assert/strict";
import { promised } from "../../support/promised.ts";
import type { LabNode } from "../lab_node.ts";
import {
  bootAfterReset,
  cutPower,
  findInlineCommand,
  formCluster,
  log,
  testAsReader,
  typeLine,
  waitUntilEmpty,
  waitUntilProtected,
} from "./reader.ts";
import { Ledger } from "./servers/ledger.ts";
import { installOffice, Source } from "./servers/source.ts";

testAsReader({
  name: "README's commands protect a whole server, which survives a drill and a power cut",
}, async (lab, [a, b]) => {
  const office = new Source(lab, "office");
  const [{ protect, drill }] = await Promise.all([
    formCluster(lab),
    installOffice(office).then(() => office.reset()),
  ]);
  await office.admit(a.host);
  await using ledger = await Ledger.start(lab, office.address);
  const expectServing = async (side: "source" | "server") => {
    await office.expectServing(side);
    log(`the ${side} serves: ${await ledger.check()}`);
  };
  await expectServing("source");

  assert.match(await typeLine(lab, protect), /office survives the loss of any one host/);
  await expectServing("server");

  // deploy has let each host log in to the other.
  assert.match(await typeLine(lab, "nodeB# pentad shell office -- pidof redis-server"), /^\d+$/m);

  await bootAfterReset(a, typeLine(lab, drill));
  await expectServing("server");
  await assertRunsOnlyOn(b, a);

  await waitUntilProtected(a);
  await Promise.all([cutPower(b, a), office.reset()]);
  await Promise.all([expectServing("server"), b.boot()]);
  await waitUntilProtected(b);
  await assertRunsOnlyOn(a, b);

  await typeLine(lab, `nodeA# ${findInlineCommand("pentad unprotect ")}`);
  await waitUntilEmpty(b);
  await expectServing("source");
  await office.reset();
  await expectServing("source");
  assert.equal(await office.run("find /etc -name '*pentad*'"), "");
  assert.deepEqual(await observe(a), { runs: false, hasDisk: false, hasLink: false });
});

async function assertRunsOnlyOn(active: LabNode, standby: LabNode): Promise<void> {
  assert.deepEqual(await observe(active), { runs: true, hasDisk: true, hasLink: true });
  const left = await observe(standby);
  promised(!Object.values(left).includes(true), `the standby is idle: ${JSON.stringify(left)}`);
}

/** Asks the host's kernel, not pentad. */
async function observe({ host }: LabNode) {
  const seen = await host.must("ps -e -o comm=; cat /proc/mounts; ip -o link");
  return {
    runs: /^redis-server$/m.test(seen),
    hasDisk: /^\/dev\/\S*drbd\d+\S* /m.test(seen),
    hasLink: /^\d+: pentad/m.test(seen),
  };
}
