/**
 * Sets up four equal PostgreSQL servers on one pair of lab hosts. All of them run on nodeA, and each
 * has one layer more than the one before it.
 *
 * @module
 */
import { installSource, Source } from "../../../tests/lab/booted/servers/source.ts";
import { BootedSite, type BootedSiteOptions, NODE_NAMES } from "../../../tests/lab/booted/site.ts";
import { RECOMMENDED } from "../../build/packages/deb.ts";
import { type DebianImage, provideImage } from "../../lab/debian/image.ts";
import { findAddress } from "../../lab/debian/machines.ts";

export interface Database {
  readonly address: string;
  readonly port: number;
}

export interface Databases {
  /** On the host's root file system, without replication. */
  readonly plain: Database;
  /** On ext4, on DRBD with its default options, on a logical volume. */
  readonly drbd: Database;
  /** On the whole server's disk, which is a file, but outside its container. */
  readonly file: Database;
  readonly server: Database;
}

const POSTGRES = "/usr/lib/postgresql/17/bin/postgres";
const DATA = "/var/lib/postgresql/17/main";
const SETTINGS = "/etc/postgresql/17/main";
const CREATE_DATABASE =
  `pg_createcluster 17 main -o 'listen_addresses=*' -o jit=off -o ssl=off -- --no-sync
echo 'host all all samenet trust' >> ${SETTINGS}/pg_hba.conf
echo 'CREATE TABLE written (n int)' |
  runuser -u postgres -- ${POSTGRES} --single -F -D ${SETTINGS} postgres`;
/** Copying takes most of the set-up, so the machine loses the compiler of queries and Perl's library. */
const INSTALL_SOURCE = `${CREATE_DATABASE}
dpkg --force-unsafe-io --purge drbd-utils systemd-container lvm2 restic thin-provisioning-tools
rm -rf /usr/lib/*/libLLVM* /usr/lib/*/libz3* /usr/lib/postgresql/17/lib/bitcode
rm -rf /usr/lib/*/perl /usr/share/perl /usr/share/i18n /srv/packages
rm -rf /usr/share/postgresql/17/extension /usr/share/postgresql/17/man
systemctl enable postgresql`;
const INSTALL_NODE = "systemctl disable postgresql";

const RESOURCE = `resource plain {
  device /dev/drbd50; disk /dev/plain/data; meta-disk internal;
  ${NODE_NAMES.map((node) => `on ${node} { address ${findAddress(node)}:7750; }`).join(" ")}
}`;
const DRBDADM = "drbdadm -c /root/plain.conf";
/** The volume takes its whole group, or `protect` would put the server's disk there. */
const CREATE_COPY = `vgcreate plain /dev/ubdb; lvcreate -y -l 100%FREE -n data plain
echo 'global { usage-count no; } ${RESOURCE}' > /root/plain.conf
${DRBDADM} create-md --force plain; ${DRBDADM} up plain`;
/** ext4 would otherwise write its tables in the background, during the first turns. */
const MOUNT_COPY = `${DRBDADM} wait-connect plain
${DRBDADM} new-current-uuid --clear-bitmap plain; ${DRBDADM} primary plain
mkfs.ext4 -q -b 4096 -E nodiscard,lazy_itable_init=0 /dev/drbd50; mount -m /dev/drbd50 /srv/drbd`;

export function provideDatabaseImage(): Promise<DebianImage> {
  return provideImage("commits", [...RECOMMENDED, "postgresql", "lvm2"]);
}

/** Boots the hosts, each with an empty second disk. */
export async function makeSite(options: BootedSiteOptions): Promise<BootedSite> {
  const scripts = { nodeA: `${CREATE_DATABASE}\n${INSTALL_NODE}`, nodeB: INSTALL_NODE };
  const image = await provideDatabaseImage();
  return await BootedSite.makeBare({ ...options, image, scripts, secondDisk: "512M" }, 1);
}

/** Installs and starts a machine with PostgreSQL. */
export async function bootSource(source: Source): Promise<void> {
  await installSource(source, await provideDatabaseImage(), INSTALL_SOURCE);
  await source.reset();
  await source.expectServing("source");
}

/** Protects a machine, switches it off, and returns the database of the whole server. */
export async function protectSource(
  site: BootedSite,
  source: Source,
  options = "",
): Promise<Database> {
  const { name, address } = source;
  const nodeA = site.host("nodeA");
  await source.admit(nodeA);
  await nodeA.must(`pentad protect server:${name} --source root@${name} ${options} --yes`);
  await source.expectServing("server");
  await source.host.cut();
  await site.heal();
  return { address, port: 5432 };
}

/** Protects a machine as a whole server, and starts the other databases beside it. */
export async function startDatabases(site: BootedSite): Promise<Databases> {
  const source = new Source(site.lab, "office");
  const [references] = await Promise.all([startReferences(site), bootSource(source)]);
  const server = await protectSource(site, source);

  // Only root may enter the disk's own mount point.
  const folder = "/var/lib/pentad-services/office/bench";
  await site.run("nodeA", `mkdir ${folder} /srv/file; mount --bind ${folder} /srv/file`);
  const file = await startOnHost(site, "/srv/file", 6003);
  return { ...references, file, server };
}

/** Forms the cluster, and starts the two databases in which pentad takes no part. */
async function startReferences(site: BootedSite): Promise<Pick<Databases, "plain" | "drbd">> {
  await site.protect([]);
  await Promise.all(NODE_NAMES.map((node) => site.run(node, CREATE_COPY)));
  await site.run("nodeA", MOUNT_COPY);
  return {
    plain: await startOnHost(site, "/srv", 6001),
    drbd: await startOnHost(site, "/srv/drbd", 6002),
  };
}

/** The copy has no holes, like the files that PostgreSQL writes itself. */
async function startOnHost(site: BootedSite, folder: string, port: number): Promise<Database> {
  await site.run(
    "nodeA",
    `cp -a --sparse=never --reflink=never ${DATA} ${folder}; sync -f ${folder}
    systemd-run --uid=postgres --service-type=notify ${POSTGRES} -D ${SETTINGS} -p ${port} \\
      -c data_directory=${folder}/main -c external_pid_file=${folder}/main/pid`,
  );
  return { address: findAddress("nodeA"), port };
}
