/** The jobs that this host no longer starts by itself. A host that was away still gives them back. @module */
import { readSmallText, removePath, writeDurably } from "../../host/linux/fs/off_thread.ts";
import { holdTrigger, isEnabled, isHeld, releaseTrigger } from "../../host/linux/jobs/triggers.ts";
import { classifySource } from "../../base/jobs/source.ts";

interface Entry {
  readonly wasEnabled: boolean;
  /** True if the service was here last, and some host had the job enabled. */
  readonly isHeir: boolean;
}

export class Ledger {
  readonly #path: string;
  #entries: ReadonlyMap<string, Entry> | null = null;

  constructor(stateDirectory: string) {
    this.#path = `${stateDirectory}/jobs.json`;
  }

  async read(): Promise<ReadonlyMap<string, Entry>> {
    return this.#entries ??= new Map(JSON.parse(await readSmallText(this.#path) || "[]"));
  }

  /** `isHeir` is undefined while the service runs nowhere. Returns true if the job was not held. */
  async hold(source: string, isHeir: boolean | undefined): Promise<boolean> {
    const [known, isFree] = [(await this.read()).get(source), !await isHeld(source)];
    const wasEnabled = known?.wasEnabled ?? await isEnabled(source);
    const entry = { wasEnabled, isHeir: isHeir ?? known?.isHeir ?? false };
    if (entry.isHeir !== known?.isHeir) await this.#write([...await this.read(), [source, entry]]);
    if (isFree) await holdTrigger(source);
    return isFree;
  }

  async release(source: string): Promise<void> {
    const entries = await this.read();
    const { wasEnabled = false, isHeir = false } = entries.get(source) ?? {};
    // Whether a timer is enabled was never changed.
    await releaseTrigger(source, isHeir || (wasEnabled && classifySource(source) !== "timer"));
    await this.#write([...entries].filter(([each]) => each !== source));
  }

  async #write(list: readonly (readonly [string, Entry])[]): Promise<void> {
    const entries = new Map(list);
    if (entries.size === 0) await removePath(this.#path);
    else await writeDurably(this.#path, JSON.stringify([...entries]));
    this.#entries = entries;
  }
}
