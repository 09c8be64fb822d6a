/** The manual's commands for protecting a database, on hosts with systemd and Debian's packages. */
import assert from "node:assert/strict";
import { namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { Application, whileWriting } from "./application.ts";
import { type Pair, withDebianPair } from "./debian_pair.ts";
import { DEBIAN_SERVERS } from "./debian_servers.ts";
import { mariadbMissing } from "./mariadb_world.ts";
import {
  A,
  B,
  editSettings,
  loseWriter,
  protect,
  rebootPlain,
  refusal,
  stateOfHosts,
  unprotect,
} from "./protect_steps.ts";

const NAME = "Debian's database servers are protected with one command, and released with another";
const MISSING = programsMissing("pg_ctlcluster", "mariadb-backup", "redis-server") ??
  mariadbMissing() ?? await namespacesMissing() ?? await systemdHostMissing();

async function refusesAndUndoes(application: Application): Promise<void> {
  const { pair, server } = application;
  await pair.on(A, server.expose[0]);
  assert.match(await refusal(application), /other hosts (in )?without a password/);
  await pair.on(A, server.expose[1]);
  await pair.on(B, server.fill);
  assert.match(await refusal(application), /nodeB: its \S+ has data of its own/);
  await pair.on(B, server.empty);

  // The daemon finds this only after the last step on the hosts, so all of them are undone.
  const big = `${server.config}/big`;
  await pair.on(A, `head -c 500k /dev/urandom >${big}; chown --reference=${server.config} ${big}`);
  const before = await stateOfHosts(application);
  await whileWriting([application], async () => {
    assert.match(await refusal(application), /it is too large/);
  });
  assert.deepEqual(await stateOfHosts(application), before);
  await application.check();
  await pair.on(A, `rm ${big}`);
}

async function keepsSecrets(pair: Pair): Promise<void> {
  const secrets = await Promise.all(DEBIAN_SERVERS.map(({ secret }) => pair.on(B, secret)));
  for (const at of [A, B]) {
    const told = await pair.on(
      at,
      `pentad export; pentad events; pentad config history; journalctl -o cat; ps -efww
      grep -rha '' /etc/pve/ha /run/pentad/databases /var/log/postgresql /var/log/redis
      [ ! -d /var/log/mysql ] || find /var/log/mysql -type f -exec cat {} +`,
    );
    for (const secret of secrets) assert.ok(secret.length === 32 && !told.includes(secret));
  }
}

async function story(pair: Pair): Promise<void> {
  const all = DEBIAN_SERVERS.map((server) => new Application(pair, server));
  for (const application of all) {
    await application.install();
    await refusesAndUndoes(application);
    await protect(application);
  }
  await editSettings(pair, all);
  await loseWriter(pair, all);
  await keepsSecrets(pair);
  for (const application of all) {
    const [before, after] = application.server.release ?? [":", ":"];
    await pair.on(B, before);
    await unprotect(application, B);
    await pair.on(B, after);
  }
  assert.equal(await pair.on(B, "ls /etc/pve/priv | grep database || :"), "");
  await rebootPlain(pair, all);
}

Deno.test(NAME, { ignore: isSkipped(NAME, MISSING) }, () => withDebianPair(story));
