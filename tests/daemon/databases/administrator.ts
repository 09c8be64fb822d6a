/**
 * An administrator who brings the databases of a {@link Shop} back after an accident, with nothing
 * but the remedies of `pentad status`, and who checks the confirmed records before giving up a copy.
 *
 * @module
 */
import assert from "node:assert/strict";
import { notesOf } from "../../../mod/base/cluster/database_lineage.ts";
import { parseDatabase } from "../../../mod/base/cluster/replicated_database.ts";
import { type Warning, warningsOf } from "../../../mod/explain/mod.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { pause } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import type { ClusteredDatabase } from "./clustered.ts";
import { databases, LIMIT_MS, type Shop } from "./shop.ts";

const LOOK_MS = 250;
const WRITES_MIN = 3;
const WAIT = ["--wait", String(LIMIT_MS / 1000)];

/** What the cluster says about one database. */
export interface Situation {
  /** The node that has been promoted and has the address; null if there is none. */
  readonly writer: string | null;
  readonly generation: number;
  readonly current: readonly string[];
  /** The nodes that would answer a survey. */
  readonly answering: readonly string[];
  /** True if it has a writer, and the follower could take over. */
  readonly isProtected: boolean;
  /** True if pentad has given up starting it. */
  readonly isStopped: boolean;
  readonly warnings: readonly Warning[];
}

/** Waits until a condition holds for the situation of every database at once. */
export async function untilEach(
  shop: Shop,
  what: string,
  isSo: (situation: Situation, database: ClusteredDatabase) => boolean | Promise<boolean>,
): Promise<void> {
  for (const end = performance.now() + LIMIT_MS;; await pause(LOOK_MS)) {
    const late: string[] = [];
    for (const database of databases) {
      const situation = await situationOf(shop, database);
      if (situation !== null && await isSo(situation, database)) continue;
      late.push(`${database.name}: ${JSON.stringify(situation)}`);
    }
    if (late.length === 0) return;
    assert.ok(performance.now() < end, `${what}: ${late.join("\n")}`);
  }
}

/** Returns null while the third node has no majority. */
async function situationOf(shop: Shop, { name }: ClusteredDatabase): Promise<Situation | null> {
  const status = await shop.third.status();
  if (status === null || !status.quorate || !status.config.writable) return null;
  const record = parseDatabase(
    await (await shop.third.api("GET", `/v1/config/ha/databases/${name}`)).bytes(),
  );
  if (record === null) return null;
  const resources = status.resources.filter(({ id }) => id.endsWith(`:${name}`));
  const isServing = record.claim === undefined && resources.length === 2 &&
    resources.every(({ state, node }) => state === "started" && node === record.writer);
  const current = Object.keys(record.current).toSorted();
  const proven = current.filter((node) => {
    const { proven, run = proven } = notesOf(record, node);
    return proven !== undefined && (node === record.writer || run === proven);
  });
  return {
    writer: isServing ? record.writer : null,
    generation: record.generation,
    current,
    answering: Object.keys(record.instances ?? {}),
    isProtected: isServing && proven.length === 2,
    isStopped: resources.some(({ id, state }) => id === `ocf:${name}` && state === "error"),
    warnings: warningsAbout(status, name),
  };
}

function warningsAbout(status: StatusDocument, name: string): readonly Warning[] {
  return warningsOf(status).filter(({ what }) => what.startsWith(`database ${name}:`));
}

/** Looks after one database. */
export class Administrator {
  /** The remedies that the present accident has needed. */
  readonly remedies: string[] = [];
  /** Confirmed records whose loss was accepted: only the damaged copy ever had them. */
  readonly #givenUp = new Set<number>();
  /** The last record that both copies had before the accident. */
  #shared = 0;
  /** The only node whose data is undamaged; null if pentad has to go on without a choice. */
  #intact: string | null = null;
  #hasAcceptedLoss = false;
  /** How many records were confirmed when the database was first seen protected again. */
  #protectedAt: number | null = null;

  constructor(readonly shop: Shop, readonly database: ClusteredDatabase) {}

  get kept(): number {
    return this.shop.written(this.database).length - this.#givenUp.size;
  }

  /** Must be called while the database is protected, just before an accident. */
  expect(): void {
    this.#shared = this.shop.written(this.database).at(-1) ?? 0;
    this.#intact = null;
    this.#protectedAt = null;
    this.remedies.length = 0;
  }

  /** Lets pentad stop after this accident, provided that `status` then names this node. */
  mayFallBackOn(intact: string): void {
    this.#intact = intact;
  }

  /** Applies the next remedy; returns true once the database is protected and confirms writes. */
  async tend({ isProtected, isStopped, writer, warnings }: Situation): Promise<boolean> {
    const written = this.shop.written(this.database).length;
    this.#protectedAt = isProtected ? this.#protectedAt ?? written : null;
    if (this.#protectedAt !== null) return written >= this.#protectedAt + WRITES_MIN;
    if (isStopped) await this.#restart(warnings);
    else if (writer !== null) await this.#getFollowerBack(warnings);
    return false;
  }

  /** Checks that the writer has every confirmed record. */
  async check(): Promise<void> {
    const lost = await this.#lost();
    assert.ok(lost !== null, `${this.database.name} answers`);
    promised(lost.length === 0, `${this.database.name} has the confirmed records ${lost}`);
  }

  async #restart(warnings: readonly Warning[]): Promise<void> {
    const start = `ha start ocf:${this.database.name}`;
    // Other remedies return before their outcome, so the failure may be older than they are.
    if (this.remedies.at(-1) === start) return await this.#useIntact(warnings, "it has stopped");
    this.remedies.push(start);
    // It waits for the outcome, which the next look shows.
    await this.shop.third.cli(...start.split(" "), ...WAIT);
  }

  async #getFollowerBack(warnings: readonly Warning[]): Promise<void> {
    const remedy = commandIn(warnings, "overwrite");
    if (remedy === null || this.remedies.includes(remedy)) return;
    const lost = await this.#lost();
    if (lost === null) return;
    if (lost.length > 0) return await this.#useIntact(warnings, `it lacks ${lost}`);
    printWarnings(warnings);
    await this.shop.third.run(...remedy.split(" "));
    this.remedies.push(remedy);
  }

  /** pentad has stopped, or the writer lacks records. Either needs a reason, and a named copy. */
  async #useIntact(warnings: readonly Warning[], why: string): Promise<void> {
    const use = `database use ${this.database.name} --on ${this.#intact} --accept-loss`;
    const isNamed = commandIn(warnings, "use") === use && !this.remedies.includes(use);
    const seen = `after [${this.remedies}] ${why}; ${JSON.stringify(warnings)}`;
    promised(isNamed, `status names the copy of ${this.database.name} with the records: ${seen}`);
    printWarnings(warnings);
    await this.shop.third.run(...use.split(" "));
    this.remedies.push(use);
    this.#hasAcceptedLoss = true;
  }

  /** Returns the confirmed records that the writer lacks; null if it does not answer yet. */
  async #lost(): Promise<readonly number[] | null> {
    const { shop, database } = this;
    const written = shop.written(database);
    const read = `timeout 20 sh -c "$1" sh ${shop.addressOf(database)}`;
    const { success, stdout } = await shop.hosts.run(2, ["sh", "-c", read, "sh", database.read]);
    if (!success) return null;
    const kept = new Set(new TextDecoder().decode(stdout).split("\n").map(Number));
    const lost = written.filter((number) => !kept.has(number));
    if (this.#hasAcceptedLoss) {
      for (const number of lost) if (number > this.#shared) this.#givenUp.add(number);
      this.#hasAcceptedLoss = false;
    }
    return lost.filter((number) => !this.#givenUp.has(number));
  }
}

function printWarnings(warnings: readonly Warning[]): void {
  for (const { code, what } of warnings) {
    if (code !== "storage.database-alone") console.log(`   ! ${what}`);
  }
}

/** Returns the first `pentad database VERB` that these warnings advise for a certain node. */
function commandIn(warnings: readonly Warning[], verb: string): string | null {
  const pattern = new RegExp(`database ${verb} \\w+ --on node\\w( --accept-loss)?`);
  return pattern.exec(warnings.map(({ fix }) => fix).join("\n"))?.[0] ?? null;
}
