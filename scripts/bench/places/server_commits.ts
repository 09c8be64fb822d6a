/**
 * What protection costs a database in all: two equal lab machines run PostgreSQL, and one of them
 * becomes a whole server, with real DRBD in the default place.
 *
 * @module
 */
import { installSource, Source, SOURCE_NAMES } from "../../../tests/lab/booted/servers/source.ts";
import { BootedSite, provideSite } from "../../../tests/lab/booted/site.ts";
import { programsMissing } from "../../../tests/support/skip.ts";
import { provideImage } from "../../lab/debian/image.ts";
import { labMissing } from "../../lab/missing.ts";
import { must } from "../../lab/shell.ts";
import { row } from "../machine_limits.ts";
import { PROGRAMS } from "../outage/clusters/postgresql.ts";
import { compareRates } from "./turns.ts";

const CLIENTS = [1, 8];
/** The compiler of queries would double the machine's size. */
const INSTALL = `pg_createcluster 17 main -o 'listen_addresses=*' -o jit=off -o ssl=off -- --no-sync
echo 'host all all samenet trust' >> /etc/postgresql/17/main/pg_hba.conf
rm -rf /usr/lib/*/libLLVM* /usr/lib/*/libz3* /usr/lib/postgresql/17/lib/bitcode
systemctl enable postgresql`;

export async function benchServerCommits(): Promise<void> {
  const missing = labMissing() ?? programsMissing("pgbench");
  if (missing !== null) return row("commits in a whole server", `not measured: ${missing}`);

  const image = await provideImage("postgresql", ["postgresql", "rsync"]);
  const site = await provideSite({}, (given) => BootedSite.makeBare(given, SOURCE_NAMES.length));
  try {
    const server = new Source(site.lab, "office");
    const plain = new Source(site.lab, "depot");
    for (const source of [server, plain]) {
      await installSource(source, image, INSTALL);
      await source.reset();
      await source.expectServing("source");
      await source.run("runuser -u postgres -- psql -c 'CREATE TABLE written (n int)'");
    }

    await site.protect([]);
    await server.admit(site.host("nodeA"));
    await site.host("nodeA").must("pentad protect server:office --source root@office --yes");
    await server.expectServing("server");
    await site.heal();

    for (const clients of CLIENTS) {
      const ratio = await compareRates(
        () => measureCommits(server, clients),
        () => measureCommits(plain, clients),
      );
      row(`commits in a whole server, ${clients} at a time`, `${ratio} of a plain server`);
    }
  } finally {
    site.hangUp();
    await site.lab.close();
  }
}

async function measureCommits({ lab, address }: Source, clients: number): Promise<number> {
  const script = `${lab.folder}/insert.sql`;
  await Deno.writeTextFile(script, "INSERT INTO written VALUES (1)");
  const options = ["-n", "-T2", `-c${clients}`, "-f", script, "-h", address, "-U", "postgres"];
  const said = await must(...lab.network.prefix, `${PROGRAMS}/pgbench`, ...options, "postgres");
  return Number(/^tps = (\S+)/m.exec(said)?.[1]);
}
