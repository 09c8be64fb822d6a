/**
 * Two equal whole servers on one pair of lab hosts. The last release has protected one of them, and
 * the other has snapshots.
 *
 * @module
 */
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import { Source, SOURCE_NAMES } from "../../../tests/lab/booted/servers/source.ts";
import { BootedSite, NODE_NAMES, type NodeName } from "../../../tests/lab/booted/site.ts";
import { buildReleasedPackage } from "../../../tests/twin/packages.ts";
import { must } from "../../lab/shell.ts";
import { bootSource, type Database, protectSource, provideDatabaseImage } from "./databases.ts";

/** The server with snapshots has room for so many times its source's data. */
const ROOM = 12;
/** It has room for that server's pool. */
const HOST_SIZE = "12G";

export interface Server {
  readonly source: Source;
  readonly database: Database;
}

export interface Servers {
  readonly withSnapshots: Server;
  /** The upgrade leaves its disk plain. */
  readonly released: Server;
}

/** Boots hosts that have the last release. `work` is a folder for their image. */
export async function makeReleasedSite(work: string): Promise<BootedSite> {
  const usual = await provideDatabaseImage();
  const image = { ...usual, disk: `${work}/image` };
  await must("cp", "--sparse=always", usual.disk, image.disk);
  // Otherwise each host would write the new tables of inodes in the background.
  await must("env", "RESIZE2FS_FORCE_ITABLE_INIT=1", "resize2fs", "-f", image.disk, HOST_SIZE);

  const deb = await buildReleasedPackage(work, FIFTH_RELEASE);
  return await BootedSite.makeBare({ deb, image }, SOURCE_NAMES.length);
}

/** Protects one machine, upgrades the hosts to the package `deb`, and protects the other. */
export async function protectServers(
  site: BootedSite,
  deb: string,
  announce: (done: string) => void,
): Promise<Servers> {
  const [office, depot] = [new Source(site.lab, "office"), new Source(site.lab, "depot")];
  await Promise.all([site.protect([]), bootSource(depot)]);
  announce("the pair is formed");
  const released = { source: depot, database: await protectSource(site, depot) };
  announce(`${FIFTH_RELEASE.version} has protected a server`);

  const upgradeBoth = async () => {
    for (const node of NODE_NAMES.toReversed()) await upgrade(site, node, deb);
  };
  await Promise.all([upgradeBoth(), bootSource(office)]);
  announce("the pair is upgraded");
  const mib = Math.ceil(ROOM * await measureData(office) / 1024 ** 2);
  const database = await protectSource(site, office, `--size ${mib}M`);
  announce("this version has protected another");
  return { released, withSnapshots: { source: office, database } };
}

/** Returns the bytes in use on the root file system of a source, or of its server. */
export async function measureData(source: Source): Promise<number> {
  return Number(await source.run("df -B1 --output=used / | tail -n 1"));
}

async function upgrade(site: BootedSite, node: NodeName, deb: string): Promise<void> {
  const readVersion = async () =>
    (await site.nodes[node].status())?.nodes.find(({ name }) => name === node)?.version;
  const old = await readVersion();

  await must("sh", "-c", '"$@" < "$0"', deb, ...site.host(node).remote, "cat > /run/pentad.deb");
  await site.run(node, "dpkg --force-unsafe-io -i /run/pentad.deb; rm /run/pentad.deb");
  await site.until(`${node} is upgraded`, async () => (await readVersion() ?? old) !== old);
  await site.heal();
}
