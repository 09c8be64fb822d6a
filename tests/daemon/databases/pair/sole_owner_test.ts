/**
 * PostgreSQL, MariaDB and Redis in a pair of daemons without a witness. The writer's host is as good as
 * one server while the other is away, and the other's data never passes for current.
 */
import assert from "node:assert/strict";
import { until } from "../../../../scripts/lab/shell.ts";
import { isSkipped } from "../../../support/skip.ts";
import { SshHosts } from "../../../support/ssh_hosts.ts";
import { databases, hostsMissing, LIMIT_MS, nameOf, PROFILE, Shop } from "../shop.ts";

let lastNumber = 0;

/** Waits until each database has confirmed a write, and checks that it has all earlier ones. */
async function writeToAll(shop: Shop): Promise<void> {
  for (const database of databases) {
    const write = `${database.writeAlone ?? database.write} || :`;
    await until(
      `${database.name} confirms a write`,
      LIMIT_MS / 1000,
      async () => await shop.on(2, write, shop.addressOf(database), String(++lastNumber)) === "yes",
    );
    Deno.writeTextFileSync(shop.logOf(database), `${lastNumber}\n`, { append: true });
  }
  await shop.check();
}

/** Waits until nodeA's status shows this owner and so many current copies of each database. */
async function untilOwner(shop: Shop, owner: number, copies: number): Promise<void> {
  await shop.third.until(
    `${nameOf(owner)} is the sole owner, and ${copies} copies are current`,
    ({ databases: shown = [] }) =>
      shown.filter((each) => each.sole_owner === nameOf(owner) && each.current.length === copies)
        .length === databases.length,
    LIMIT_MS,
  );
}

async function untilReplicated(shop: Shop, owner: number): Promise<void> {
  await shop.untilWriter(owner);
  await writeToAll(shop);
  await untilOwner(shop, owner, 2);
}

async function killServers(shop: Shop): Promise<void> {
  await shop.third.until("the majority is gone", ({ quorate }) => !quorate, LIMIT_MS);
  for (const { name, pidFile } of databases) {
    await shop.on(0, 'pid=$(head -n 1 "$1"); kill -KILL "$pid"', `/run/${name}/${pidFile}`);
  }
}

const SCENES: Readonly<Record<string, (shop: Shop) => Promise<void>>> = {
  async "the writer becomes the sole owner"(shop) {
    await shop.cluster.form(PROFILE);
    for (const database of databases) await shop.add(database);
    await untilReplicated(shop, 0);
  },
  async "writes go on after the standby's death"(shop) {
    await shop.power[1].cut();
    await untilOwner(shop, 0, 1);
    await writeToAll(shop);
  },
  async "failed servers are restarted without a majority"(shop) {
    await killServers(shop);
    await writeToAll(shop);
  },
  async "the standby catches up"(shop) {
    await shop.power[1].on();
    await untilReplicated(shop, 0);
  },
  async "it also does after the owner has lost an epoch with its boot note"(shop) {
    await shop.power[1].cut();
    await killServers(shop);
    await writeToAll(shop);
    await shop.power[0].cut();
    await Promise.all(shop.power.map((each) => each.on()));
    await untilReplicated(shop, 0);
  },
  async "a switchover passes the ownership on"(shop) {
    await shop.switchOver(1);
    await untilReplicated(shop, 1);
  },
  async "the owner returns from a power cut that its followers have outlived"(shop) {
    await shop.power[1].cut();
    await untilOwner(shop, 1, 1);
    await shop.power[1].on();
    await untilReplicated(shop, 1);
  },
  async "the standby of a lost owner takes over only with an accepted loss"(shop) {
    await shop.power[1].cut();
    await untilOwner(shop, 1, 1);
    await shop.third.run("config", "force-single", "--accept-risk=data-loss");
    await shop.third.run("node", "confirm-dead", "nodeB", "--yes");
    for (const { name } of databases) {
      const use = ["database", "use", name, "--on", "nodeA"];
      assert.match((await shop.third.cli(...use)).stderr, /storage\.would-lose/);
    }
    await shop.third.until(
      "all claims are refused",
      ({ resources }) =>
        resources.filter(({ id }) => id.startsWith("ocf:")).every(({ state }) => state === "error"),
      LIMIT_MS,
    );
    for (const { name } of databases) {
      await shop.third.run("database", "use", name, "--on", "nodeA", "--accept-loss");
    }
    await writeToAll(shop);
  },
};

Deno.test("the databases of a pair without a witness outlive the standby", {
  ignore: isSkipped("databases in a pair", hostsMissing),
}, async (test) => {
  const shop = new Shop(await SshHosts.make(3), { isPair: true });
  try {
    for (const [name, play] of Object.entries(SCENES)) {
      if (!await test.step(name, () => play(shop))) return console.log(await shop.describe());
    }
  } finally {
    await shop.close();
  }
});
