/** What protection costs PostgreSQL's commits, beside Patroni's synchronous mode. @module */
import { must } from "../../lab/shell.ts";
import { percentile } from "../machine_limits.ts";
import { eventually } from "./clusters/cluster.ts";
import { PROGRAMS } from "./clusters/postgresql.ts";
import { type Commands, SETUPS } from "./contenders.ts";
import type { Rig } from "./rig.ts";
import type { Cell } from "./rows.ts";
import { SystemdSite } from "./sites/systemd.ts";

const CLIENTS = [1, 16];
/** Many short turns, so that both clusters meet the same moods of the machine. */
const TURNS = 21;
const TURN_SECONDS = 1;
const RATIO_MIN = 0.95;

/** `cells` are one of pentad and one of Patroni. Returns a Markdown table. */
export async function measureCommits(
  cells: readonly Cell[],
  { rig, commands }: { readonly rig: Rig; readonly commands: Commands },
): Promise<string> {
  await using sites = new AsyncDisposableStack();
  const script = `${rig.folder}/insert.sql`;
  await Deno.writeTextFile(script, "INSERT INTO written VALUES (1)");
  const pgbench = [`${PROGRAMS}/pgbench`, "-n", "-f", script, `-T${TURN_SECONDS}`];
  const runs: (readonly string[])[] = [];
  for (const { scene, contender } of cells) {
    const site = sites.adopt(await SystemdSite.make(), (each) => each.close());
    rig.outside.add(site);
    await site.open();
    const cluster = SETUPS[contender].create(site, scene, commands);
    await cluster.form();
    const { address } = await eventually("the cluster is ready", () => cluster.serving());
    runs.push([
      ...site.client,
      ...pgbench,
      `postgresql://client@${address}/postgres?sslmode=disable`,
    ]);
  }
  const lines = [
    "| commits per second | pentad | Patroni | ratio | wanted, at least |",
    "|---|---|---|---|---|",
  ];
  for (const clients of CLIENTS) lines.push(await compare(runs, clients));
  return lines.join("\n");
}

/** The ratio is the median of those of the turns. */
async function compare(runs: readonly (readonly string[])[], clients: number): Promise<string> {
  const [own = [], peer = []] = runs;
  const count = async (run: readonly string[]) =>
    Number(/^tps = (\S+)/m.exec(await must(...run, `-c${clients}`))?.[1]);
  const turns: { own: number; peer: number }[] = [];
  while (turns.length < TURNS) turns.push({ own: await count(own), peer: await count(peer) });
  const median = (read: (turn: typeof turns[number]) => number) => percentile(turns.map(read), 0.5);
  const ratio = median((turn) => turn.own / turn.peer);
  const cells = [
    `${clients} client${clients === 1 ? "" : "s"}`,
    median((turn) => turn.own).toFixed(0),
    median((turn) => turn.peer).toFixed(0),
    ratio.toFixed(2),
    `${RATIO_MIN}: ${ratio >= RATIO_MIN ? "met" : "**missed**"}`,
  ];
  return `| ${cells.join(" | ")} |`;
}
