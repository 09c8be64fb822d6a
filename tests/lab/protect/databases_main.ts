/**
 * Debian's PostgreSQL, MariaDB and Redis are protected with the manual's commands, lose their host
 * while clients write, get a new copy, and become plain servers again. Too slow for CI, which takes
 * the same steps in namespaces.
 *
 * `deno run -A tests/lab/protect/databases_main.ts`; PENTAD_TEST_SERVERS selects servers.
 *
 * @module
 */
import { ran } from "../../../scripts/lab/shell.ts";
import { Application } from "../../daemon/databases/application.ts";
import { LIMIT_S, type Pair, UNITS } from "../../daemon/databases/debian_pair.ts";
import { DEBIAN_SERVERS } from "../../daemon/databases/debian_servers.ts";
import {
  B,
  editSettings,
  loseLog,
  loseWriter,
  protect,
  rebootPlain,
  unprotect,
} from "../../daemon/databases/protect_steps.ts";
import { pause } from "../../support/local_cluster.ts";
import { Site } from "./site.ts";

/** Room for three servers next to the daemon. */
const MEMORY = "1536M";
/** An agent's check takes a lab host seconds, and much longer next to two other servers. */
const PATIENCE = { monitor_interval: 120, monitor_timeout: 120, start_timeout: LIMIT_S };

/**
 * What the packages' scripts do at the installation. A lab host does not run systemd-tmpfiles at its
 * boot, each module of PAM costs it more than the query that `runuser` is started for, and its
 * processes lack the 8 TiB of addresses that MariaDB reserves. A client on the host would take half
 * of its only processor, so commands get a low priority.
 */
const INSTALL = `
printf '%s\\n' 'auth sufficient pam_rootok.so' 'session required pam_permit.so' >/etc/pam.d/runuser
: >/etc/pam.d/other
printf '%s\\n' '[mariadbd]' loose_innodb_buffer_pool_size_max=128M >/etc/mysql/conf.d/lab.cnf
renice -n 19 -p $(pgrep -x sshd) >/dev/null
folders='systemd-tmpfiles --create --prefix /run/postgresql --prefix /run/mysqld'
sed -i "1a $folders" /disk/boot.sh; $folders
systemctl enable --now ${UNITS.join(" ")}; sync`;

function pairOf(site: Site): Pair {
  const node = (at: number) => site.nodes[at === 0 ? 0 : 1];
  return {
    names: site.nodes.map(({ name }) => name),
    spareAddress: (number) => `10.77.1.${110 + number}`,
    on: async (at, script) => (await site.run(node(at), script)).out.trim(),
    async run(at, script) {
      const result = await site.try(node(at), script);
      return { ...result, out: result.out.trim() };
    },
    onClient: (script) => ran([...site.lab.network.prefix, "sh", "-ec", script]),
    async until(at, what, isSo) {
      await node(at).until(what, isSo, LIMIT_S, () => pause(1000));
    },
    powerCut: (at) => node(at).host.cut(),
    boot: () => site.whole(),
  };
}

async function play(site: Site): Promise<void> {
  const pair = pairOf(site);
  const all = DEBIAN_SERVERS.map((server) => new Application(pair, server));
  const tell = (what: string) => {
    const counts = all.map(({ server, confirmed }) => `${confirmed.length} in ${server.name}`);
    site.tell(`${what}; confirmed records: ${counts.join(", ")}`);
  };
  await Promise.all([0, 1].map((at) => pair.on(at, INSTALL)));
  for (const application of all) {
    await application.install();
    await protect(application);
    const resource = `/v1/ha/resources/ocf:${application.server.name}`;
    await site.nodes[0].ask("PATCH", resource, PATIENCE, LIMIT_S);
  }
  await editSettings(pair, all);
  tell("h2 has the data and the edited settings");
  await loseWriter(pair, all);
  tell("h1 has lost power, h2 has taken over, and h1 follows");
  await loseLog(pair, all);
  tell("h1 has a new copy");
  for (const application of all) await unprotect(application, B);
  await rebootPlain(pair, all);
  tell("the plain servers have started at boot");
}

await Site.use(play, { memory: MEMORY });
