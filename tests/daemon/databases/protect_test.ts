/** The manual's commands for protecting a database, on hosts with systemd and Debian's packages. */
import assert from "node:assert/strict";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { pause } from "../../support/local_cluster.ts";
import { shellBlocks } from "../../support/manual.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { promised } from "../../support/promised.ts";
import { setUp } from "../../support/set_up.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { DebianPair, LIMIT_S, NAMES } from "./debian_pair.ts";
import { DEBIAN_SERVERS, type DebianServer } from "./debian_servers.ts";
import { mariadbMissing } from "./mariadb_world.ts";

const NAME = "Debian's database servers are protected with one command, and released with another";
const MISSING = programsMissing("pg_ctlcluster", "mariadb-backup", "redis-server") ??
  mariadbMissing() ?? await namespacesMissing() ?? await systemdHostMissing();
const [A, B] = [0, 1];
const WRITE_PAUSE_MS = 400;
const [PROTECT = "", UNPROTECT = ""] = shellBlocks("databases.md", "Protect a database");

/** One server's application, which writes numbers and remembers the confirmed ones. */
class Shop {
  readonly confirmed = [0];
  /** The host whose own server it uses; null if it runs elsewhere, and uses the address. */
  local: number | null = A;
  /** How many followers must have a number before it counts. */
  copies = 0;
  #password = "";
  #next = 1;

  constructor(readonly pair: DebianPair, readonly server: DebianServer) {}

  get address(): string {
    return this.pair.network.address(200 + DEBIAN_SERVERS.indexOf(this.server));
  }

  /** Returns the manual's line for this server, with an address of this network. */
  command(block: string): string {
    const line = block.split("\n").find((each) => each.split(" ")[2] === this.server.name);
    return `${line?.replace(/192\.0\.2\.\d+/, this.address)} --yes`;
  }

  async learnPassword(): Promise<void> {
    this.#password = await this.pair.on(this.local ?? A, this.server.password);
  }

  async write(): Promise<boolean> {
    const number = this.#next++;
    const isConfirmed = (await this.ask(`number=${number}\n${this.server.write}`)).code === 0;
    if (isConfirmed) this.confirmed.push(number);
    return isConfirmed;
  }

  /** Waits until a write succeeds, and checks that none of the earlier ones is missing. */
  async check(): Promise<void> {
    const { name, read } = this.server;
    await until(`${name} accepts a write`, LIMIT_S, async () => {
      return await this.write() || await pause(WRITE_PAUSE_MS).then(() => false);
    });
    const { code, out, err } = await this.ask(read);
    assert.equal(code, 0, err);
    const kept = new Set(out.split("\n").map(Number));
    const lost = this.confirmed.filter((number) => !kept.has(number));
    promised(lost.length === 0, `${name} has the confirmed records ${lost}`);
  }

  ask(script: string, password = this.#password) {
    const host = this.local === null ? this.address : "127.0.0.1";
    const whole = `host=${host} password=${password} copies=${this.copies}\n${script}`;
    const limited = `exec timeout 20 sh -ec '${whole.replaceAll("'", "'\\''")}'`;
    return this.local === null ? this.pair.onClient(limited) : this.pair.run(this.local, limited);
  }
}

async function whileWriting(shops: readonly Shop[], work: () => Promise<unknown>): Promise<void> {
  let isOver = false;
  const writing = shops.map(async (shop) => {
    for (; !isOver; await pause(WRITE_PAUSE_MS)) await shop.write();
  });
  await work().finally(() => {
    isOver = true;
    return Promise.all(writing);
  });
}

function isProtectedOn(at: number) {
  return ({ databases = [], resources }: StatusDocument) =>
    databases.every(({ writer, current }) => writer === NAMES[at] && current.length === 2) &&
    resources.every(({ state, node, protection }) =>
      state === "started" && node === NAMES[at] && protection?.code === "ha.protected"
    );
}

/** What a failed command must leave as it was. Redis keeps the log that it has begun. */
function stateOf(pair: DebianPair, at: number, { unit, config, data }: DebianServer) {
  return pair.on(
    at,
    `systemctl show -p UnitFileState,ActiveState ${unit}; ls -d ${data}*
    find ${config} -printf '%p %m %u\\n' | sort
    find ${config} -type f | sort | xargs grep -Ev '^(#|$|append(only|fsync) )' | sha256sum`,
  );
}

async function refusesAndUndoes(shop: Shop): Promise<void> {
  const { pair, server } = shop;
  const failure = async () => {
    const { code, err } = await pair.run(A, shop.command(PROTECT));
    assert.notEqual(code, 0);
    return err.replace(/\s+/g, " ");
  };
  await pair.on(A, server.expose[0]);
  assert.match(await failure(), /other hosts (in )?without a password/);
  await pair.on(A, server.expose[1]);
  await pair.on(B, server.fill);
  assert.match(await failure(), /nodeB: its \S+ has data of its own/);
  await pair.on(B, server.empty);

  // The daemon finds this only after the last step on the hosts, so all of them are undone.
  const big = `${server.config}/big`;
  await pair.on(A, `head -c 500k /dev/urandom >${big}; chown --reference=${server.config} ${big}`);
  const before = await Promise.all([A, B].map((at) => stateOf(pair, at, server)));
  await whileWriting([shop], async () => assert.match(await failure(), /it is too large/));
  assert.deepEqual(await Promise.all([A, B].map((at) => stateOf(pair, at, server))), before);
  await shop.check();
  await pair.on(A, `rm ${big}`);
}

async function protects(shop: Shop): Promise<void> {
  const { pair, server } = shop;
  await whileWriting([shop], async () => {
    const { code, out, err } = await pair.run(A, shop.command(PROTECT));
    console.log(`${err}${out}`);
    assert.equal(code, 0);
  });
  await shop.learnPassword();
  [shop.local, shop.copies] = [null, 1];
  await shop.check();
  assert.notEqual((await shop.ask(server.intrude, "")).code, 0, "it needs a password");
}

async function keepsSecrets(pair: DebianPair): Promise<void> {
  const secrets = await Promise.all(DEBIAN_SERVERS.map(({ secret }) => pair.on(B, secret)));
  for (const at of [A, B]) {
    const told = await pair.on(
      at,
      `pentad export; pentad events; pentad config history; journalctl -o cat; ps -efww
      grep -rha '' /etc/pve/ha /run/pentad/databases /var/log/postgresql /var/log/mysql /var/log/redis`,
    );
    for (const secret of secrets) assert.ok(secret.length === 32 && !told.includes(secret));
  }
}

async function releases(shop: Shop): Promise<void> {
  const { pair, server: { unit, data } } = shop;
  await whileWriting([shop], () => pair.on(B, shop.command(UNPROTECT)));
  [shop.local, shop.copies] = [B, 0];
  await shop.check();
  assert.notEqual((await pair.run(A, `systemctl start ${unit}`)).code, 0);
  assert.equal(await pair.on(A, `ls ${data} | grep -v '^debian-' || :`), "");
  assert.notEqual(await pair.on(A, `ls ${data}.unprotected.*`), "");
}

async function story(pair: DebianPair): Promise<void> {
  const shops = DEBIAN_SERVERS.map((server) => new Shop(pair, server));
  for (const shop of shops) {
    await pair.on(A, shop.server.fill);
    await shop.learnPassword();
    await refusesAndUndoes(shop);
    await protects(shop);
  }

  for (const { server } of shops) await pair.on(A, server.edit);
  for (const { server: { name, edited: [script, output] } } of shops) {
    await until(`the follower of ${name} has the new settings`, LIMIT_S, async () => {
      return (await pair.run(B, `sleep 1\n${script}`)).out === output;
    });
  }
  await pair.until(B, "all are protected", isProtectedOn(A));

  await whileWriting(shops, async () => {
    for (const shop of shops) await until("it writes", LIMIT_S, () => shop.write());
    await pair.powerCut(A);
  });
  for (const shop of shops) {
    shop.copies = 0;
    await shop.check();
  }
  await pair.boot(A);
  await pair.until(B, "nodeA follows", isProtectedOn(B));
  await keepsSecrets(pair);

  for (const shop of shops) await releases(shop);
  assert.equal(await pair.on(B, "ls /etc/pve/priv | grep database || :"), "");
  await pair.powerCut(B);
  await pair.boot(B);
  for (const shop of shops) await shop.check();
}

Deno.test(NAME, { ignore: isSkipped(NAME, MISSING) }, async () => {
  const pair = await DebianPair.make();
  try {
    await setUp(() => pair.open());
    await story(pair);
  } catch (error) {
    const report =
      "pentad status; pentad database list; journalctl -n 60; tail /run/pentad/databases/*";
    for (const at of [A, B]) {
      console.log((await pair.run(at, `set +e; ${report}`).catch(() => null))?.out);
    }
    throw error;
  } finally {
    await pair.close();
  }
});
