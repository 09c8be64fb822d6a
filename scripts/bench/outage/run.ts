/** Measures cells side by side, each on clusters of its own. @module */
import type { Cluster } from "./clusters/cluster.ts";
import { type Commands, SETUPS } from "./contenders.ts";
import type { Rig } from "./rig.ts";
import { type Cell, nameOf } from "./rows.ts";
import { Series } from "./series.ts";
import { Site } from "./site.ts";
import { cellText, type Result, type Round, seconds } from "./table.ts";
import { Turns } from "./turns.ts";

/** Each cluster that waits, with its client, takes about 4 % of a processor. */
const SITES_PER_PROCESSOR = 9;
/**
 * A cluster of databases counts as this many. Its former writer recovers and is rewound after each
 * fault, which would slow the takeovers of the others.
 */
const DATABASE_SITES = 4;
const LOG_LINES = 25;

export interface RunOptions {
  readonly rig: Rig;
  readonly commands: Commands;
  readonly rounds: number;
  /** Prints the whole logs of every cluster; otherwise only their ends, after a failure. */
  readonly showsLogs: boolean;
}

/** The cells that take longest come first, so that the run does not end with one of them. */
function rank({ scene, contender }: Cell): number {
  const isSlowPeer = contender === "patroni" || contender === "pacemaker";
  return (scene.fault === "power cut" ? 0 : 2) + (isSlowPeer ? 0 : 3);
}

/** Progress goes to standard error, so that standard output has only the tables. */
export class Run {
  readonly #options: RunOptions;
  readonly #turns = new Turns(navigator.hardwareConcurrency);
  readonly #sites = new Turns(navigator.hardwareConcurrency * SITES_PER_PROCESSOR);
  readonly #began = Date.now();
  #serial = 0;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  async measure(cells: readonly Cell[]): Promise<readonly Result[]> {
    let done = 0;
    const measuring = cells.toSorted((a, b) => rank(a) - rank(b)).map(async (cell) => {
      const result = await this.#measureCell(cell);
      this.#say(cell, `= ${cellText(result)}; ${++done} of ${cells.length} cells are done`);
      return result;
    });
    return await Promise.all(measuring);
  }

  async #measureCell(cell: Cell): Promise<Result> {
    const count = this.#options.rounds;
    // One fault strikes in each part of the cycle, which keeps the median of few rounds steady.
    const phases = Array.from({ length: count }, (_, at) => (at + Math.random()) / count);
    const clusters = Math.ceil(
      count / (SETUPS[cell.contender].roundsMax?.[cell.scene.fault] ?? count),
    );
    const shares = Map.groupBy(phases, (_, at) => at % clusters).values();
    const rounds: Round[] = [];
    const places = cell.scene.service === "postgresql" ? DATABASE_SITES : 1;
    await Promise.all(
      shares.map((share) =>
        this.#sites.shared(() => this.#measureSite(cell, share, rounds), places)
      ),
    );
    return { cell, rounds, hasFailed: rounds.length < count };
  }

  /** Adds a round for each phase, unless the cluster fails. */
  async #measureSite(cell: Cell, phases: readonly number[], rounds: Round[]): Promise<void> {
    const { rig, commands, showsLogs } = this.#options;
    const { scene, topology, contender } = cell;
    const site = new Site(rig.part(`site${++this.#serial}`), topology);
    const cluster = SETUPS[contender].create(site, scene.service, commands);
    const series = new Series(scene, { site, cluster, turns: this.#turns });
    try {
      for await (const round of series.rounds(phases)) {
        this.#say(cell, `round ${rounds.push(round)}: ${describe(round)}`);
      }
      if (showsLogs) console.error(await logsOf(site, cluster, Infinity));
    } catch (error) {
      const logs = await logsOf(site, cluster, showsLogs ? Infinity : LOG_LINES);
      this.#say(cell, `FAILED: ${error}\n${logs}`);
    }
    await site.close().catch((error) => this.#say(cell, `its hosts are not removed yet: ${error}`));
  }

  #say(cell: Cell, text: string): void {
    const elapsed = new Date(Date.now() - this.#began).toISOString().slice(11, 19);
    console.error(`${elapsed} ${nameOf(cell).padEnd(38)} ${text}`);
  }
}

function describe({ outageMs, lostWrites, doubleAnswers }: Round): string {
  return `${seconds(outageMs)} s, ${lostWrites} lost, ${doubleAnswers} double, ` +
    `load ${Deno.loadavg()[0]?.toFixed(1)}`;
}

async function logsOf(site: Site, cluster: Cluster, lines: number): Promise<string> {
  const logs = site.hosts.map(async (host) => {
    // A host that is off cannot be asked.
    const events = await cluster.events?.(host).catch(() => "") ?? "";
    return `--- ${host.name}\n${(host.log() + events).split("\n").slice(-lines).join("\n")}`;
  });
  return (await Promise.all(logs)).join("\n");
}
