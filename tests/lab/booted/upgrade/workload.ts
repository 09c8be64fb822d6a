/**
 * The clients of the server, the database and the guest, which write from the first stage to the last.
 * Each check covers all that has happened since they began.
 *
 * @module
 */
import assert from "node:assert/strict";
import {
  type Answer,
  longestGap,
  lostWrites,
  usersAnswers,
} from "../../../../scripts/bench/outage/answers.ts";
import { Client } from "../../../../scripts/bench/outage/client/client.ts";
import { seconds } from "../../../../scripts/bench/outage/table.ts";
import { findAddress } from "../../../../scripts/lab/debian/machines.ts";
import { promised } from "../../../support/promised.ts";
import { Observer } from "../../addresses/observer.ts";
import { GuestClient } from "../guest_client.ts";
import { countHostChanges, listSetbacks } from "../judge.ts";
import { Ledger } from "../servers/ledger.ts";
import { Source } from "../servers/source.ts";
import { ADDRESSES, PSQL } from "../services.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";
import { PATIENCE_MS } from "../stage.ts";
import { awaitRun, readRuns } from "./job.ts";

/** The active host also runs the server, the guest and apt, all on one processor. */
const REQUEST_MS = 1000;

/** A host's time as the active one, which lasts until the next term begins. */
interface Term {
  readonly node: NodeName;
  readonly since: number;
}

export class Workload implements AsyncDisposable {
  readonly #site: BootedSite;
  readonly #ledger: Ledger;
  readonly #database: Client;
  readonly #guest: GuestClient;
  readonly #observer: Observer;
  readonly #first: Term;
  #takeover: Term | null = null;
  #checkedAt = Date.now();

  private constructor(site: BootedSite, ledger: Ledger, active: NodeName) {
    this.#site = site;
    this.#ledger = ledger;
    this.#first = { node: active, since: Date.now() };
    this.#observer = new Observer(site.lab, [ADDRESSES.postgresql]);
    this.#guest = new GuestClient(site);
    this.#database = new Client(site.lab.network.prefix, {
      service: "postgresql",
      hosts: NODE_NAMES.map((name) => ({ name, address: findAddress(name) })),
      floating: ADDRESSES.postgresql,
      everyMs: REQUEST_MS,
      patienceMs: PATIENCE_MS,
    });
    this.#guest.start();
    this.#database.start();
  }

  static async start(site: BootedSite, active: NodeName): Promise<Workload> {
    const { address } = new Source(site.lab, "office");
    return new Workload(site, await Ledger.start(site.lab, address), active);
  }

  /** The host that must run everything. */
  get active(): NodeName {
    return (this.#takeover ?? this.#first).node;
  }

  /** Allows one change of hosts from now on. */
  expectTakeover(heir: NodeName): void {
    this.#takeover = { node: heir, since: Date.now() };
  }

  /** Waits for new writes and a new run, and checks that nothing was lost or ran twice. Returns the figures. */
  async check(): Promise<string> {
    const since = Date.now();
    const figures = [
      `server: ${await this.#ledger.check()}`,
      `database: ${await this.#checkDatabase(since)}`,
      `guest: ${await this.#checkGuest(since)}`,
      `job: ${await this.#checkJob(since)}`,
    ];
    this.#checkedAt = Date.now();
    return figures.join("; ");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#guest.stop();
    await this.#database.stop();
    await this.#observer.end();
    await this.#ledger[Symbol.asyncDispose]();
  }

  async #checkDatabase(since: number): Promise<string> {
    const { answers } = this.#database;
    await this.#site.until("the database confirms a write through its address", () => {
      return usersAnswers(answers, true).some(({ sentAt }) => sentAt > since);
    });

    const confirmed = [...answers];
    const stored = await this.#site.run(this.active, `${PSQL} -c 'SELECT n FROM written'`);
    const lost = lostWrites(confirmed, new Set(stored.split("\n").map(Number)));
    promised(lost === 0, `the database has lost ${lost} of ${confirmed.length} confirmed rows`);

    this.#expectOneHost("the database", countHostChanges(usersAnswers(confirmed, false)));
    this.#expectOneHost("its address", this.#observer.turns(ADDRESSES.postgresql, 0).length - 1);
    return `${confirmed.length} rows, ${this.#describeGap(usersAnswers(confirmed, true))}`;
  }

  async #checkGuest(since: number): Promise<string> {
    const { answers } = this.#guest;
    await this.#site.until(`the guest confirms a write on ${this.active}`, () => {
      return answers.some(({ source, sentAt }) => source === this.active && sentAt > since);
    });

    const setbacks = listSetbacks(answers);
    promised(setbacks.length === 0, `a confirmed write is lost: ${setbacks.join("; ")}`);
    this.#expectOneHost("the guest", countHostChanges(answers));
    return `${answers.length} writes, ${this.#describeGap(answers)}`;
  }

  async #checkJob(since: number): Promise<string> {
    const site = this.#site;
    await awaitRun(site, this.active, since);

    const runs = [];
    for (const node of NODE_NAMES.filter((name) => site.host(name).pid() !== null)) {
      runs.push(...await readRuns(site, node, this.#first.since));
    }
    const listed = JSON.stringify(runs);
    const strays = runs.filter(({ node, startedAt }) => node !== this.#findHostAt(startedAt));
    promised(strays.length === 0, `the job has run on the standby: ${listed}`);
    const periods = new Set(runs.map(({ period }) => period));
    promised(periods.size === runs.length, `the job has run twice for one due time: ${listed}`);
    return `${runs.length} runs, the last on ${this.active}`;
  }

  #findHostAt(time: number): NodeName {
    const takeover = this.#takeover;
    return takeover !== null && time >= takeover.since ? takeover.node : this.#first.node;
  }

  /** Two hosts that serve at once change all the time. */
  #expectOneHost(what: string, changes: number): void {
    const expected = this.#takeover === null ? 0 : 1;
    promised(changes <= expected, `the host that answers for ${what} changed ${changes} times`);
    assert.equal(changes, expected, `the test has seen each host that answered for ${what}`);
  }

  #describeGap(answers: readonly Answer[]): string {
    return `longest gap ${seconds(longestGap(answers, this.#checkedAt))} s`;
  }
}
