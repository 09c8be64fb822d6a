/** The jobs that this host no longer starts by itself. A host that was away still gives them back. @module */
import { readSmallText, removePath, writeDurably } from "../../host/linux/fs/off_thread.ts";
import { holdTrigger, isEnabled, isHeld, releaseTrigger } from "../../host/linux/jobs/triggers.ts";
import { classifySource } from "../../base/jobs/source.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { guardService, permitService } from "../../host/linux/jobs/service_guard.ts";

/** Finding a timer's service takes a program, and an edit may name another service. */
const GUARD_CHECK_MS = 20_000;

interface Entry {
  /** True if this host started the job by itself before; for a timer, if any host did. */
  readonly wasEnabled: boolean;
}

export class Ledger {
  readonly #path: string;
  /** The jobs whose data this daemon last saw here. It is not stored, as a host that is off sees no move. */
  readonly #hosted = new Set<string>();
  readonly #guardCheckAt = new Map<string, number>();
  #entries: ReadonlyMap<string, Entry> | null = null;

  constructor(stateDirectory: string) {
    this.#path = `${stateDirectory}/${STATE_FILES.jobs.path}`;
  }

  async read(): Promise<ReadonlyMap<string, Entry>> {
    return this.#entries ??= new Map(JSON.parse(await readSmallText(this.#path) || "[]"));
  }

  /** `hasData` is undefined while the service runs nowhere. Returns true if the job was not held. */
  async hold(
    source: string,
    hasData: boolean | undefined,
    wasEnabledElsewhere = false,
  ): Promise<boolean> {
    const isTimer = classifySource(source) === "timer";
    if (hasData) this.#hosted.add(source);
    if (hasData === false) this.#hosted.delete(source);

    const known = (await this.read()).get(source)?.wasEnabled;
    const wasEnabled = (isTimer && wasEnabledElsewhere) || (known ?? await isEnabled(source));
    if (wasEnabled !== known) await this.#write([...await this.read(), [source, { wasEnabled }]]);

    if (isTimer) await this.#guardService(source, hasData === true);
    const isFree = !await isHeld(source);
    if (isFree) await holdTrigger(source);
    else if (classifySource(source) === "table") await this.#renewGuard(source);
    return isFree;
  }

  /** Gives the job back if this host is its heir. Otherwise it stays off, with or without pentad. */
  async release(source: string, isHeir = this.#hosted.has(source)): Promise<void> {
    const entries = await this.read();
    if (isHeir) await releaseTrigger(source, entries.get(source)?.wasEnabled ?? false);
    await permitService(source, false);

    await this.#write([...entries].filter(([each]) => each !== source));
    this.#hosted.delete(source);
    this.#guardCheckAt.delete(source);
  }

  /** Ends the permits, because a stopped daemon would not see the data leave. */
  async revokePermits(): Promise<void> {
    await Promise.all([...this.#hosted].map((source) => permitService(source, false)));
  }

  async #guardService(timer: string, isPermitted: boolean): Promise<void> {
    await permitService(timer, isPermitted);
    if (this.#claimGuardCheck(timer)) await guardService(timer);
  }

  /** Version 0.3.0 added its line to packaged files too. After a failure, the old guard still holds. */
  async #renewGuard(table: string): Promise<void> {
    if (this.#claimGuardCheck(table)) await holdTrigger(table).catch(() => {});
  }

  #claimGuardCheck(source: string): boolean {
    if (performance.now() < (this.#guardCheckAt.get(source) ?? 0)) return false;
    this.#guardCheckAt.set(source, performance.now() + GUARD_CHECK_MS);
    return true;
  }

  async #write(list: readonly (readonly [string, Entry])[]): Promise<void> {
    const entries = new Map(list);
    if (entries.size === 0) await removePath(this.#path);
    else await writeDurably(this.#path, JSON.stringify([...entries]));
    this.#entries = entries;
  }
}
