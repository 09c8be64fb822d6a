/** Debian's database servers on hosts whose heartbeats are public, and which share a private network. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { systemdHostMissing } from "../../support/systemd_host.ts";
import { PUBLIC_NET, tapScript } from "./wiretap.ts";
import { Application, whileWriting } from "../databases/application.ts";
import { LIMIT_S, type Pair, withDebianPair } from "../databases/debian_pair.ts";
import { DEBIAN_SERVERS } from "../databases/debian_servers.ts";
import { mariadbMissing } from "../databases/mariadb_world.ts";
import { A, B, protect } from "../databases/protect_steps.ts";

const NAME = "databases take the private link, change it under load, and say whether they use TLS";
const MISSING = programsMissing("pg_ctlcluster", "mariadb-backup", "redis-server", "tcpdump") ??
  mariadbMissing() ?? await namespacesMissing() ?? await systemdHostMissing();

const PSQL = "runuser -u postgres -- psql -XAtc";
const REDIS =
  `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /etc/redis/redis.conf | tr -d '"') redis-cli`;
const WRITE = `cd /; ${PSQL} "comment on database postgres is 'MARKER-postgresql-'"
mariadb -e "create or replace database marked comment 'MARKER-mariadb-'"
printf '%s\\n' 'set key MARKER-redis-' 'wait 1 60000' | ${REDIS}`;
const SOURCES = `cd /; sleep 1; ${PSQL} 'select sender_host from pg_stat_wal_receiver'
mariadb -Ee 'show slave status' | grep Master_Host; ${REDIS} info replication | grep master_host`;
const ENABLE_TLS = `cd /etc/mysql
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -keyout key.pem -out cert.pem
chmod 644 key.pem
printf '%s\\n' '[mariadbd]' ssl_cert=$PWD/cert.pem ssl_key=$PWD/key.pem > conf.d/tls.cnf
pentad ha restart ocf:mariadb
cd /etc/postgresql/*/main; install -o postgres -m 600 /etc/mysql/*.pem .
printf '%s\\n' ssl=on "ssl_cert_file='$PWD/cert.pem'" "ssl_key_file='$PWD/key.pem'" > conf.d/tls.conf
pentad ha restart ocf:postgresql`;

/** Waits until the followers use `net`, and the writers have `notes` notes. Returns those in clear. */
async function untilLink(pair: Pair, net: string, notes: number): Promise<string> {
  await until(`the followers use ${net}`, LIMIT_S, async () => {
    return (await pair.run(B, SOURCES)).out.split(`${net}.`).length === 4;
  });
  let inClear = "";
  await pair.until(A, `there are ${notes} notes`, ({ databases = [] }) => {
    const having = (start: string) =>
      databases.filter(({ findings }) => findings?.some(({ key }) => key.startsWith(start)));
    inClear = having("link:unencrypted").map(({ name }) => name).sort().join(" ");
    return having("link:").length === notes && databases.every((each) => each.current.length === 2);
  });
  return inClear;
}

async function story(pair: Pair): Promise<void> {
  const privateNet = pair.spareAddress(0).replace(/\.\d+$/, "");
  const findMarkers = () => pair.on(A, tapScript("eth0", `${PUBLIC_NET}.2`, WRITE));
  const all = DEBIAN_SERVERS.map((server) => new Application(pair, server));
  for (const application of all) {
    await application.install();
    await protect(application);
  }
  await untilLink(pair, privateNet, 0);

  await whileWriting(all, async () => {
    await pair.on(A, `pentad storage link ${PUBLIC_NET}.0/24`);
    await untilLink(pair, PUBLIC_NET, 3);
  });
  assert.equal(await findMarkers(), await untilLink(pair, PUBLIC_NET, 3));
  await pair.on(A, ENABLE_TLS);
  await until("only Redis is said to be in clear", LIMIT_S, async () => {
    return await untilLink(pair, PUBLIC_NET, 3) === "redis";
  });
  assert.equal(await findMarkers(), "redis");
  console.log(await pair.on(B, "pentad check | grep -A 2 storage.public-link"));

  await whileWriting(all, async () => {
    for (const { name } of DEBIAN_SERVERS) {
      await pair.on(B, `pentad protect ${name} --link ${privateNet}.0/24 --yes`);
    }
    await untilLink(pair, privateNet, 0);
  });
  await pair.on(A, "pentad node drain nodeA");
  for (const application of all) {
    application.copies = 0;
    await application.check();
  }
}

Deno.test(NAME, { ignore: isSkipped(NAME, MISSING) }, () => withDebianPair(story, PUBLIC_NET));
