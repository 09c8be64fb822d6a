/**
 * What a commit of PostgreSQL costs in a whole server, layer by layer, with real DRBD in the default
 * place. The requests that reach the hosts' disks do not depend on how busy this machine is.
 *
 * @module
 */
import { type BootedSite, provideSite } from "../../../tests/lab/booted/site.ts";
import { programsMissing } from "../../../tests/support/skip.ts";
import { labMissing } from "../../lab/missing.ts";
import { row } from "../machine_limits.ts";
import { type Databases, makeSite, startDatabases } from "./databases.ts";
import { commit, countRequests } from "./pgbench.ts";
import { findQuartiles, measureInTurns } from "./turns.ts";

const CLIENTS = [1, 8];
const ROUNDS = 11;

type Side = keyof Databases;
const TITLES: Readonly<Record<Side, string>> = {
  plain: "a plain server",
  drbd: "plain DRBD on a logical volume",
  file: "its disk without the container",
  server: "a whole server",
};
const SIDES: readonly Side[] = ["plain", "file", "server", "drbd"];
/** Each line divides the rate of the first side by that of the second. */
const COMPARISONS: readonly (readonly [Side, Side])[] = [
  ["drbd", "plain"],
  ["file", "drbd"],
  ["server", "file"],
  ["server", "plain"],
  ["server", "drbd"],
];

export async function benchServerCommits(): Promise<void> {
  const missing = labMissing() ?? programsMissing("pgbench");
  if (missing !== null) return row("commits in a whole server", `not measured: ${missing}`);

  const site = await provideSite({}, makeSite);
  try {
    const databases = await startDatabases(site);
    for (const side of SIDES) await countRequests(site, TITLES[side], databases[side]);
    for (const clients of CLIENTS) await compareCommits(site, databases, clients);
  } finally {
    site.hangUp();
    await site.lab.close();
  }
}

async function compareCommits(
  site: BootedSite,
  databases: Databases,
  clients: number,
): Promise<void> {
  const turns = SIDES.map((side) => () => commit(site, databases[side], { clients }));
  const rates = await measureInTurns(turns, ROUNDS);
  const ratesOf = (side: Side) => rates[SIDES.indexOf(side)] ?? [];

  for (const [own, reference] of COMPARISONS) {
    const [low, median, high] = findQuartiles(ratesOf(own), ratesOf(reference));
    row(
      `${TITLES[own]}, ${clients} at a time`,
      `quartiles ${low} to ${high}, median ${median} × ${TITLES[reference]}`,
    );
  }
}
