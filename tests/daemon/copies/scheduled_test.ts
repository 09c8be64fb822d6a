/** Scheduled copies with real btrfs and ssh: sent, taken over, and returned. */
import assert from "node:assert/strict";
import { checkNeed } from "../../../mod/daemon/members/successor_check.ts";
import { SCHEDULED_KIND } from "../../../mod/operations/scheduled/kind.ts";
import { CopyHosts, copyHostsMissing } from "./copy_hosts.ts";

const missing = await copyHostsMissing();
if (missing !== null) console.log(`skipped  scheduled copies: ${missing}`);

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

onHosts("without a majority, snapshots wait, and do not pile up", async (hosts) => {
  await begin(hosts);
  const listSnapshots = () => hosts.must("a", "ls -d /mnt/.pentad/*/*/data");
  const before = await listSnapshots();

  hosts.hasMajority = false;
  hosts.pass(16);
  let rounds = 0;
  await hosts.until("a has looked five times", () => ++rounds > 5, ["a"]);
  assert.equal(await listSnapshots(), before);

  hosts.hasMajority = true;
  await hosts.copied();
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

const KEPT = "/mnt/.pentad/shop-*/not-taken-over-*";

/** Checks that a's data is neither used nor sent, and that b's copy has the orders. */
async function isStopped(hosts: CopyHosts, why: RegExp, orders: string): Promise<void> {
  const held = hosts.copy.snapshots.b?.id;
  hosts.pass(16);
  assert.match(await hosts.starts("a") ?? "it starts", why);
  assert.equal(hosts.copy.snapshots.b?.id, held);
  assert.equal(await hosts.must("b", `cat /mnt/.pentad/shop-*/${held}/data/orders`), orders);
}

/** Lets an administrator choose a node, and waits until the other one has its data. */
async function choose(hosts: CopyHosts, name: "a" | "b"): Promise<void> {
  hosts.write({ ...hosts.copy, chosen: name });
  assert.equal(await hosts.starts(name), null);
  hosts.pass(16);
  await hosts.copied();
}

onHosts("a source that was emptied, replaced or rolled back overwrites no copy", async (hosts) => {
  await begin(hosts);
  assert.equal(await hosts.starts("a"), null);
  await hosts.must(
    "a",
    "btrfs subvolume snapshot -r /mnt/shop /mnt/old; echo 2 >> /mnt/shop/orders",
  );
  hosts.pass(16);
  await hosts.copied();

  await hosts.must("a", "rm /mnt/shop/orders; mkdir /mnt/shop/folder");
  await isStopped(hosts, /"\/mnt\/shop" on a was emptied/, "1\n2");
  await choose(hosts, "b");
  assert.equal(await hosts.must("b", "cat /mnt/shop/orders"), "1\n2");
  assert.equal(await hosts.starts("a"), null);
  hosts.pass(16);
  await hosts.copied();

  // The administrator wants the older state, and the newer one is kept.
  await hosts.must(
    "a",
    "btrfs subvolume delete /mnt/shop; btrfs subvolume snapshot /mnt/old /mnt/shop",
  );
  await isStopped(hosts, /on a was replaced/, "1\n2");
  await choose(hosts, "a");
  assert.equal(await hosts.must("b", `cat ${KEPT}/data/orders`), "1\n2");

  await hosts.must("a", `btrfs subvolume delete /mnt/.pentad/*/${hosts.copy.snapshots.a?.id}/data`);
  await isStopped(hosts, /on a may have been rolled back/, "1");
});

onHosts(
  "a receiver that has lost its snapshots gets them again, once that is confirmed",
  async (hosts) => {
    await begin(hosts);
    await hosts.must("b", "btrfs subvolume delete /mnt/.pentad/*/*/data; rm -r /mnt/.pentad");
    hosts.pass(1);
    await hosts.until("b says why", () => hosts.copy.faults.b !== undefined);
    await hosts.must("b", hosts.copy.faults.b?.split(", run ")[1] ?? "false");
    hosts.pass(16);
    await hosts.copied();
    assert.equal(await hosts.must("b", "cat /mnt/.pentad/*/1-2/data/orders"), "1");
  },
);

onHosts("a record that is older than the data lets nothing start", async (hosts) => {
  await begin(hosts);
  assert.equal(await hosts.starts("a"), null);
  const backup = hosts.copy;
  hosts.alive.delete("a");
  assert.equal(await hosts.starts("b"), null);
  await hosts.until("b has a snapshot", () => hosts.copy.snapshots.b?.id !== "1-1", ["b"]);
  await hosts.must("b", "echo 2 >> /mnt/shop/orders");

  // The record goes back unnoticed. The daemon on b has not looked yet, so a finds out over SSH.
  hosts.write(backup);
  hosts.alive.add("a");
  hosts.runsOn = "a";
  hosts.ask("a");
  await hosts.until("a answers", () => hosts.answers.has("a"), ["a"]);
  assert.match(hosts.answers.get("a") ?? "it starts", /b has the snapshot 2-2, which is ahead/);

  hosts.write(SCHEDULED_KIND.afterRestore(backup));
  for (const name of ["a", "b"] as const) {
    assert.match(await hosts.starts(name) ?? "it starts", /restored from a backup/);
  }
  await choose(hosts, "b");
  assert.equal(await hosts.must("b", "cat /mnt/shop/orders"), "1\n2");
});

onHosts(
  "a source that dies during a move rejoins, also if sshd has another port",
  async (hosts) => {
    const port = "echo Port 2222 >> /etc/ssh/sshd_config; kill -HUP $(cat ~/../sshd.pid)";
    await hosts.must("a", `${port}; until ssh-keyscan -p 2222 127.0.0.1; do sleep 0.1; done`);
    await begin(hosts);
    assert.deepEqual(hosts.copy.sshPorts, { a: 2222 });
    assert.equal(await hosts.starts("a"), null);
    await hosts.must("a", "echo 2 >> /mnt/shop/orders");
    hosts.runsOn = "b";
    await hosts.until("a has closed its data", () => hosts.copy.isFinal, ["a"]);
    hosts.alive.delete("a");
    assert.equal(await hosts.starts("b"), null);
    hosts.alive.add("a");
    hosts.pass(16);
    await hosts.copied();
    assert.equal(await hosts.must("a", `cat ${KEPT}/data/orders`), "1\n2\n1\n2");
    assert.deepEqual(hosts.copy.faults, {});
  },
);

/** Leaves a host with an empty file system, as a new one has. */
async function renew(hosts: CopyHosts, name: "a" | "b"): Promise<void> {
  hosts.forget(name);
  await hosts.must(
    name,
    `btrfs subvolume list /mnt | awk '{ print "/mnt/" $NF }' | xargs btrfs subvolume delete
    rm -r /mnt/.pentad`,
  );
}

onHosts("after the loss of both hosts, data that is put back reaches a new host", async (hosts) => {
  await begin(hosts);
  await hosts.endKeepers();
  const check = () =>
    checkNeed({ kind: "scheduled", name: "shop", path: "/mnt/shop" }, [], hosts.shellOn("a"));
  await assert.rejects(check(), /exists, and may hold data/);
  await renew(hosts, "a");
  await renew(hosts, "b");
  await check();

  await hosts.must("b", "btrfs subvolume create /mnt/shop; echo restored > /mnt/shop/orders");
  hosts.runsOn = "b";
  hosts.write({ ...SCHEDULED_KIND.afterRestore(hosts.copy), chosen: "b" });
  await hosts.until("b has the data", () => hosts.copy.doubt === undefined, ["b"]);
  const succession = { node: "a", now: 1, survivors: ["b"], places: new Map(), bytesOf: () => 0 };
  hosts.write(SCHEDULED_KIND.withSuccessor(hosts.copy, "shop", succession));
  assert.equal(await hosts.starts("b"), null);
  hosts.pass(16);
  await hosts.copied();
  assert.equal(await hosts.starts("a"), null);
  assert.equal(await hosts.must("a", "cat /mnt/shop/orders"), "restored");
  assert.deepEqual(hosts.copy.faults, {});
});
