/** Scheduled copies with real btrfs and ssh: sent, taken over, and returned. */
import assert from "node:assert/strict";
import { CopyHosts, copyHostsMissing } from "./copy_hosts.ts";

const missing = await copyHostsMissing();
if (missing !== null) console.log(`scheduled copies are not tested: ${missing}`);

function onHosts(name: string, body: (hosts: CopyHosts) => Promise<void>): void {
  Deno.test({
    name,
    ignore: missing !== null,
    async fn() {
      const hosts = await CopyHosts.make();
      try {
        await body(hosts);
      } finally {
        await hosts.close();
      }
    },
  });
}

/** Creates the data on a, and waits until both hosts have the first snapshot. */
async function begin(hosts: CopyHosts): Promise<void> {
  await hosts.must("a", "btrfs subvolume create /mnt/shop; echo 1 > /mnt/shop/orders");
  await hosts.copied();
}

onHosts("a node takes over from its copy; the other one returns with newer data", async (hosts) => {
  await begin(hosts);
  assert.equal(await hosts.starts("a"), null);
  await hosts.must("a", "echo 2 >> /mnt/shop/orders; head -c 3M /dev/urandom > /mnt/shop/photo");
  hosts.pass(16);
  await hosts.copied();
  await hosts.must("a", "echo 3 >> /mnt/shop/orders");

  hosts.alive.delete("a");
  hosts.forget("a");
  hosts.pass(5);
  assert.equal(await hosts.starts("b"), null);
  assert.equal(await hosts.must("b", "cat /mnt/shop/orders"), "1\n2");
  await hosts.must("b", "echo 4 >> /mnt/shop/orders");

  hosts.alive.add("a");
  hosts.pass(16);
  await hosts.copied();
  assert.equal((await hosts.run("a", "ls /mnt/shop")).code, 2, "a has no data at the path");
  const kept = "/mnt/.pentad/shop-*/not-taken-over-*/data";
  assert.equal(await hosts.must("a", `cat ${kept}/orders`), "1\n2\n3");
  assert.match(await hosts.must("a", `btrfs property get -ts ${kept} ro`), /ro=true/);
  assert.ok(
    hosts.said.some((text) => text.startsWith("data that was written on a but never reached b")),
  );

  // In an orderly move, nothing is lost.
  await hosts.must("b", "echo 5 >> /mnt/shop/orders");
  assert.equal(await hosts.starts("a"), null);
  assert.equal(await hosts.must("a", "cat /mnt/shop/orders"), "1\n2\n4\n5");
  assert.equal(hosts.copy.isWhole, true);
});

onHosts("an old copy is refused with its age, until a person accepts the loss", async (hosts) => {
  await begin(hosts);
  hosts.alive.delete("a");
  hosts.forget("a");
  hosts.pass(40);
  hosts.runsOn = "b";
  hosts.ask("b");
  await hosts.until("b answers", () => hosts.answers.has("b"), ["b"]);
  assert.match(hosts.answers.get("b") ?? "", /the copy on b is 40 m \d+ s old/);
  const id = hosts.copy.snapshots.b?.id ?? "";
  hosts.copy = { ...hosts.copy, accepted: { node: "b", id } };
  assert.equal(await hosts.starts("b"), null);
  assert.equal(await hosts.must("b", "cat /mnt/shop/orders"), "1");
});

onHosts("after a transfer that was cut off, the next one sends the same", async (hosts) => {
  await begin(hosts);
  await hosts.must("a", "head -c 80M /dev/urandom > /mnt/shop/photo");
  hosts.pass(16);
  const isCut = hosts.endSender("a");
  await hosts.until("b says why", () => hosts.copy.faults.b !== undefined);
  await isCut;
  assert.equal(hosts.copy.snapshots.b?.id, "1-1");
  assert.equal(await hosts.must("b", "ls /mnt/.pentad/shop-* | grep -v part"), "1-1");
  hosts.pass(1);
  await hosts.until("b has it", () => hosts.copy.snapshots.b?.id === hosts.copy.snapshots.a?.id);
  const sum = "sha256sum /mnt/.pentad/shop-*/1-2/data/photo | cut -c 1-64";
  assert.equal(await hosts.must("b", sum), await hosts.must("a", sum));
});

onHosts("a full disk loses nothing, and is named", async (hosts) => {
  await begin(hosts);
  const first = hosts.copy.snapshots.b?.id;
  await hosts.must("b", "head -c 160M /dev/zero > /mnt/fill; sync");
  await hosts.must("a", "head -c 80M /dev/urandom > /mnt/shop/photo");
  hosts.pass(16);
  await hosts.until("b is full", () => /No space left/.test(hosts.copy.faults.b ?? ""));
  assert.equal(hosts.copy.snapshots.b?.id, first);
  await hosts.must("b", "rm /mnt/fill; sync");
  hosts.pass(16);
  await hosts.copied();
  assert.deepEqual(hosts.copy.faults, {});
  assert.equal(await hosts.must("b", "ls /mnt/.pentad/shop-* | grep -c part || true"), "0");
});

onHosts("a host that cannot take part says why", async (hosts) => {
  await hosts.must("a", "mkdir /mnt/shop; touch /mnt/shop/file");
  await hosts.must("b", "btrfs subvolume create /mnt/shop");
  await hosts.until("both say why", () => Object.keys(hosts.copy.faults).length === 2);
  assert.match(hosts.copy.faults.a ?? "", /is not a btrfs subvolume/);
  assert.match(hosts.copy.faults.b ?? "", /"\/mnt\/shop" already exists/);

  await hosts.must("b", "btrfs subvolume delete /mnt/shop; rm ~/.ssh/known_hosts");
  await hosts.must("a", "rm -r /mnt/shop; btrfs subvolume create /mnt/shop");
  hosts.pass(1);
  await hosts.until("b says why", () => /cannot log in/.test(hosts.copy.faults.b ?? ""));
});

onHosts("data that a snapshot would leave out is named", async (hosts) => {
  await hosts.must("a", "btrfs subvolume create /mnt/shop; btrfs subvolume create /mnt/shop/inner");
  await hosts.until("a says why", () => hosts.copy.faults.a !== undefined);
  assert.equal(hosts.copy.faults.a, '"/mnt/shop" contains a nested subvolume: shop/inner');
  assert.equal(hosts.copy.snapshots.a, null);
});
