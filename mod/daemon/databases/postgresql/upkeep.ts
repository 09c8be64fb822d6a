/** The chores in a running server that must not hold up its keeper. @module */
import type { Millis } from "../../../base/time.ts";
import type { Archive } from "./archive.ts";
import type { Client } from "./client.ts";
import type { DataState, Replication } from "./state.ts";

/** How often the chores are done that cost only a look at a file, and how often the others. */
const EVERY_MS = { cheap: 900, costly: 5000 } as const;
/** The keeper shares the connection, so it must not wait long behind a server that hangs. */
const QUERY_MS: Millis = 10_000;
const FAILURES_TOLD = 3;

/**
 * The slots that a former writer has left behind serve again if the role comes back soon. They go once
 * they hold more log than is kept anyway. Before version 16, a follower does not notice when it replays
 * the removal of rows that a logical slot needs.
 */
const DROP_SLOTS = `select pg_drop_replication_slot(slot_name) from pg_replication_slots as slot
  where pg_is_in_recovery() and not active and to_jsonb(slot)->>'synced' is distinct from 'true' and (
    slot_type = 'logical' and to_jsonb(slot)->>'conflicting' is distinct from 'false' or
    pg_last_wal_replay_lsn() - restart_lsn >
      pg_size_bytes(coalesce(current_setting('wal_keep_size', true), '1GB')))`;

export class Upkeep {
  readonly #client: Client;
  readonly #archive: Archive;
  #work: Promise<void> | null = null;
  readonly #dueAt = { cheap: 0, costly: 0, logins: 0 };
  readonly #failures = new Map<string, { readonly count: number; readonly why: string }>();

  constructor(client: Client, archive: Archive) {
    this.#client = client;
    this.#archive = archive;
  }

  /** The chores that keep failing, with the reasons. */
  get faults(): readonly (readonly [chore: string, why: string])[] {
    return [...this.#failures].filter(([, { count }]) => count >= FAILURES_TOLD)
      .map(([chore, { why }]) => [chore, why]);
  }

  /** Begins what is due in a server that has just been seen in this state. */
  begin(data: DataState, replication: Replication): void {
    const now = performance.now();
    // Just after a promotion, clients wait for the keeper, whose connection these chores share.
    if (data.isFollower) this.#dueAt.logins = now + EVERY_MS.cheap;
    if (this.#work !== null || now < this.#dueAt.cheap) return;
    const isThorough = now >= this.#dueAt.costly && (data.isFollower || now >= this.#dueAt.logins);
    if (data.isFollower && !(isThorough && replication.isStreaming)) return;
    this.#dueAt.cheap = now + EVERY_MS.cheap;
    if (isThorough) this.#dueAt.costly = now + EVERY_MS.costly;
    this.#work = this.#run(data, replication, isThorough).finally(() => this.#work = null);
  }

  /** Resolves once no chore is under way. */
  async finish(): Promise<void> {
    await this.#work;
  }

  async #run(data: DataState, replication: Replication, isThorough: boolean): Promise<void> {
    const { isFollower, position } = data;
    const { mode } = replication.archiver;
    const sql = (statements: readonly string[]) => this.#client.sql(statements, QUERY_MS);
    const areLoginsDue = performance.now() >= this.#dueAt.logins;
    this.#failures.delete(isFollower ? "logins" : "slots");
    if (isFollower) await this.#attempt("slots", () => sql([DROP_SLOTS]));
    else if (isThorough || (areLoginsDue && !this.#failures.has("logins"))) {
      await this.#attempt("logins", async () => {
        await this.#client.accounts.repairRules();
        if (isThorough) await this.#client.accounts.repairRoles(sql);
      });
    }
    if (isThorough) await this.#attempt("access", () => this.#client.checkLogin(QUERY_MS));
    await this.#attempt("archive", async () => {
      if (mode === "off") await this.#archive.forget();
      else if (isFollower && mode === "on") await this.#archive.tendFollower();
      else if (!isFollower && position) await this.#archive.tendWriter(position, data, replication);
    });
  }

  async #attempt(chore: string, work: () => Promise<unknown>): Promise<void> {
    await work().then(() => this.#failures.delete(chore), ({ message }: Error) => {
      this.#failures.set(chore, {
        count: (this.#failures.get(chore)?.count ?? 0) + 1,
        why: message,
      });
    });
  }
}
