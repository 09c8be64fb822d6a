/** A client of PostgreSQL on this machine, and what its commits cost the lab's hosts. @module */
import { type BootedSite, NODE_NAMES } from "../../../tests/lab/booted/site.ts";
import { must } from "../../lab/shell.ts";
import { row } from "../machine_limits.ts";
import { PROGRAMS } from "../outage/clusters/postgresql.ts";
import type { Database } from "./databases.ts";

/** A time limit would include the logins, and eight of those can take longer than a whole turn. */
const COMMITS_PER_TURN = 400;
const COUNTED_COMMITS = 500;
/** These are the positions of the written sectors and of the flushes in a disk's `stat` file. */
const [SECTORS_AT, FLUSHES_AT] = [6, 15];

/** Returns the command of one of PostgreSQL's clients, which logs in to a database. */
export function buildClient(
  { lab }: BootedSite,
  { address, port }: Database,
  [program, ...options]: readonly string[],
): string[] {
  const login = ["-h", address, "-p", String(port), "-U", "postgres", "postgres"];
  return [...lab.network.prefix, `${PROGRAMS}/${program}`, ...options, ...login];
}

/** Returns the command that inserts one row in each transaction. */
export function buildWriter(
  site: BootedSite,
  database: Database,
  options: readonly string[],
): string[] {
  const script = `${site.lab.folder}/insert.sql`;
  Deno.writeTextFileSync(script, "INSERT INTO written VALUES (1)");
  return buildClient(site, database, ["pgbench", "-n", "-f", script, ...options]);
}

/** Takes one turn, and returns the commits per second. */
export async function commit(
  site: BootedSite,
  database: Database,
  { clients = 1, commits = COMMITS_PER_TURN } = {},
): Promise<number> {
  const writer = buildWriter(site, database, [`-t${commits / clients}`, `-c${clients}`]);
  return Number(/^tps = (\S+)/m.exec(await must(...writer))?.[1]);
}

/** Includes what the hosts write meanwhile for other reasons. */
export async function countRequests(
  site: BootedSite,
  title: string,
  database: Database,
): Promise<void> {
  const readCounters = () =>
    Promise.all(NODE_NAMES.map((node) => site.run(node, "cat /sys/block/ubd[ab]/stat")));
  const before = await readCounters();
  await commit(site, database, { commits: COUNTED_COMMITS });
  const after = await readCounters();

  const counts = NODE_NAMES.map((node, at) => {
    const perCommit = (field: number) =>
      (sumField(after[at], field) - sumField(before[at], field)) / COUNTED_COMMITS;
    const kib = perCommit(SECTORS_AT) / 2;
    return `${node} ${kib.toFixed(1)} KiB and ${perCommit(FLUSHES_AT).toFixed(2)} flushes`;
  });
  row(`each commit of ${title}`, counts.join(", "));
}

function sumField(lines: string | undefined, field: number): number {
  return (lines ?? "").split("\n")
    .reduce((sum, line) => sum + Number(line.trim().split(/\s+/)[field]), 0);
}
