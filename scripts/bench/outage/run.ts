/** Measures cells side by side, each on clusters of its own. @module */
import type { Cluster } from "./clusters/cluster.ts";
import { type Commands, SETUPS } from "./contenders.ts";
import type { Rig } from "./rig.ts";
import { type Cell, nameOf } from "./rows.ts";
import { Series, type Trial } from "./series.ts";
import type { Site } from "./site.ts";
import { BareSite } from "./sites/bare.ts";
import { LabSite } from "./sites/lab.ts";
import { SystemdSite } from "./sites/systemd.ts";
import { type Result, type Round, seconds } from "./table.ts";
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
  if (scene.hosts !== undefined) return contender === "storage" ? 7 : 6;
  const isSlowPeer = contender === "patroni" || contender === "pacemaker";
  return (scene.fault === "power cut" ? 0 : 2) + (isSlowPeer ? 0 : 3);
}

/** The trials of each cluster. Hosts with systemd take long to set up, so all scenes share them. */
function planClusters(cells: readonly Cell[], rounds: number): readonly (readonly Trial[])[] {
  const trials = cells.toSorted((a, b) => rank(a) - rank(b)).flatMap((cell) => {
    const { scene, contender } = cell;
    const roundsMax = SETUPS[contender].roundsMax?.[scene.hosts ? "power cut" : scene.fault];
    const clusters = Math.ceil(rounds / (roundsMax ?? rounds));
    const name = scene.hosts === undefined ? nameOf(cell) : `${scene.hosts} ${contender}`;
    return Array.from({ length: rounds }, (_, at) => ({
      cluster: `${name} ${at % clusters}`,
      cell,
      at,
      // One fault strikes in each part of the cycle, which keeps the median of few rounds steady.
      phase: (at + Math.random()) / rounds,
    }));
  });
  // The scenes take turns, because pentad avoids a host that has failed three times in a row.
  return [...Map.groupBy(trials, ({ cluster }) => cluster).values()].map((own) =>
    own.sort((a, b) => a.at - b.at)
  );
}

function countPlaces({ scene }: Cell): number {
  if (scene.hosts !== undefined) return SITES_PER_PROCESSOR;
  return scene.service === "postgresql" ? DATABASE_SITES : 1;
}

/** Progress goes to standard error, so that standard output has only the tables. */
export class Run {
  readonly #options: RunOptions;
  readonly #turns = new Turns(navigator.hardwareConcurrency);
  readonly #sites = new Turns(navigator.hardwareConcurrency * SITES_PER_PROCESSOR);
  readonly #began = Date.now();
  readonly #rounds = new Map<Cell, Round[]>();
  #serial = 0;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  async measure(cells: readonly Cell[]): Promise<readonly Result[]> {
    const count = this.#options.rounds;
    for (const cell of cells) this.#rounds.set(cell, []);
    await Promise.all(
      planClusters(cells, count).map((trials) => {
        const first = trials[0]?.cell;
        return first &&
          this.#sites.shared(() => this.#measureSite(first, trials), countPlaces(first));
      }),
    );
    return [...this.#rounds].map(([cell, rounds]) => ({
      cell,
      rounds,
      hasFailed: rounds.length < count,
    }));
  }

  /** Adds a round for each trial, unless the cluster fails. `first` says what it consists of. */
  async #measureSite(first: Cell, trials: readonly Trial[]): Promise<void> {
    const { rig, commands, showsLogs } = this.#options;
    const site = await this.#turns.shared(() => this.#makeSite(first));
    const cluster = SETUPS[first.contender].create(site, first.scene, commands);
    const series = new Series({ site, cluster, turns: this.#turns });
    try {
      for await (const { cell, round } of series.rounds(trials)) {
        this.#say(cell, `round ${this.#rounds.get(cell)?.push(round)}: ${describe(round)}`);
      }
      if (showsLogs) console.error(await logsOf(site, cluster, Infinity));
    } catch (error) {
      const logs = await logsOf(site, cluster, showsLogs ? Infinity : LOG_LINES);
      this.#say(first, `FAILED: ${error}\n${logs}`);
    }
    await site.close().catch((error) =>
      this.#say(first, `its hosts are not removed yet: ${error}`)
    );
    rig.outside.delete(site);
  }

  async #makeSite({ scene: { hosts }, topology }: Cell): Promise<Site> {
    const { rig } = this.#options;
    if (hosts === undefined) return new BareSite(rig.part(`site${++this.#serial}`), topology);
    const site = await (hosts === "lab" ? LabSite : SystemdSite).make();
    rig.outside.add(site);
    return site;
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
