/** Clients that write numbers to the server's two databases and to its mail spool. @module */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { must, ran, until } from "../../../../scripts/lab/shell.ts";
import { promised } from "../../../support/promised.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import type { Source } from "../servers/source.ts";
import { log } from "../servers/steps.ts";

const PAUSE_MS = 400;
/** A confirmed mail may still be in the queue, whose files change their names while it is read. */
const READ_MAIL = `postqueue -f; until [ -z "$(postqueue -j)" ]; do sleep 1; done
sed -n 's/^Subject: //p' /var/mail/ann`;

export const CLIENT_PROGRAMS = ["psql", "mariadb", "curl"] as const;

interface Store {
  readonly name: string;
  write(number: number): readonly string[];
  read(): Promise<string>;
  readonly confirmed: { readonly number: number; readonly at: number }[];
}

export class Clerks {
  readonly #stores: readonly Store[];
  #next = Date.now();

  constructor(office: Source) {
    const { address } = office;
    const client = [...office.lab.network.prefix, "timeout", "30"];
    const psql = [...client, "psql", "-XAt", "-h", address, "-U", "postgres", "-c"];
    const mariadb = [...client, "mariadb", "--no-defaults", "-N", "-h", address, "-uclerk", "-e"];
    const send = `printf 'Subject: %s\\r\\n\\r\\n' "$0" | curl -sS --noproxy '*' -T - \
      --mail-from bob@office.example --mail-rcpt ann@office.example smtp://${address}`;

    this.#stores = [{
      name: "PostgreSQL",
      write: (number: number) => [...psql, `insert into ledger values (${number})`],
      read: () => must(...psql, "select n from ledger"),
    }, {
      name: "MariaDB",
      write: (number: number) => [...mariadb, `insert into shop.ledger values (${number})`],
      read: () => must(...mariadb, "select n from shop.ledger"),
    }, {
      name: "the mail spool",
      write: (number: number) => [...client, "sh", "-c", send, String(number)],
      read: () => office.run(READ_MAIL),
    }].map((store) => ({ ...store, confirmed: [] }));
  }

  /** Writes to all three for as long as `work` takes. */
  async writeDuring<Result>(work: () => Promise<Result>): Promise<Result> {
    let isOver = false;
    const writing = this.#stores.map(async ({ name, write, confirmed }) => {
      while (!isOver) {
        const number = this.#next++;
        const { code, err } = await ran(write(number));
        if (code === 0) confirmed.push({ number, at: Date.now() });
        else log(`${name} refuses a write: ${err.trim()}`);
        await delay(PAUSE_MS);
      }
    });

    try {
      return await work();
    } finally {
      isOver = true;
      await Promise.all(writing);
    }
  }

  /** Forgets the writes that a return to this snapshot has given up, so that no later one owes them. */
  forgetSince(takenAt: number): void {
    for (const { confirmed } of this.#stores) {
      confirmed.length = confirmed.filter(({ at }) => at < takenAt).length;
    }
  }

  /** Waits until each has confirmed so many further writes, which must be under way. */
  async untilConfirmed(count: number): Promise<void> {
    const goals = this.#stores.map(({ confirmed }) => confirmed.length + count);
    for (const [at, { name, confirmed }] of this.#stores.entries()) {
      await until(
        `${name} confirms writes`,
        BEGIN_SECONDS,
        () => confirmed.length >= (goals[at] ?? 0),
      );
    }
  }

  /**
   * Checks that each has every write that it confirmed before a snapshot, and lacks its last one, which
   * came later. Returns a line for the log.
   */
  async expectStateOf(takenAt: number): Promise<string> {
    const counts = [];
    for (const { name, read, confirmed } of this.#stores) {
      let stored = new Set<number>();
      await until(`${name} answers`, BEGIN_SECONDS, async () => {
        stored = new Set((await read().catch(() => "")).split("\n").filter(Boolean).map(Number));
        return stored.size > 0;
      });

      const owed = confirmed.filter(({ at }) => at < takenAt);
      const lost = owed.filter(({ number }) => !stored.has(number));
      promised(lost.length === 0, `${name} has lost ${lost.length} of ${owed.length} writes`);
      assert.ok(owed.length > 0 && !stored.has(confirmed.at(-1)?.number ?? 0), `${name} is older`);
      counts.push(`${name} has all ${owed.length}`);
    }
    return `of the writes before the snapshot, ${counts.join(", ")}`;
  }
}
