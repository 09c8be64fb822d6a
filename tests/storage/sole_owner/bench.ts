/** Node `a` with one record, and a majority whose answers a test delays, drops or reorders. */
import assert from "node:assert/strict";
import type { OwnableRecord } from "../../../mod/base/replication/sole_owner.ts";
import { type RecordHost, RecordStore, type RequestDone } from "../../../mod/storage/mod.ts";
import type { OwnableKind } from "../../../mod/storage/sole_owner/kinds.ts";
import type { RecordWrite } from "../../../mod/storage/sole_owner/record_store.ts";

export const NAME = "data";

export class OwnerBench<R extends OwnableRecord> implements RecordHost {
  readonly self = "a";
  incarnation = "1";
  isQuorate = true;
  excludesTakeover = true;
  isRespected: boolean | null = true;
  isWriting = true;
  isRunDirectoryFull = false;
  /** False if the peer has died, whether or not the node has noticed. */
  answersBarriers = true;
  /** How many commits the node's tree lacks. */
  lag = 0;
  store: RecordStore<R>;
  /** The changes that the node has proposed, and that can still be committed. */
  readonly proposals: { readonly write: RecordWrite; done: RequestDone }[] = [];
  readonly #kind: OwnableKind<R>;
  readonly #log: Uint8Array[] = [];
  readonly #files = new Map<string, string>();
  readonly #deferred: (() => void)[] = [];

  readonly notes = {
    read: (name: string) => this.#files.get(name) ?? null,
    write: (name: string, text: string) => {
      if (!this.isRunDirectoryFull) this.#files.set(name, text);
      return !this.isRunDirectoryFull;
    },
    remove: (name: string) => void this.#files.delete(name),
  };

  readonly tree = {
    read: () => this.#log.at(-1 - this.lag) ?? null,
    stat: () => ({ version: this.#log.length - this.lag }),
    list: (folder: string) => [{ path: `${folder}/${NAME}` }],
  };

  constructor(kind: OwnableKind<R>, record: R) {
    this.#kind = kind;
    this.#log.push(kind.print(record));
    this.store = this.#open();
  }

  isWriter(): boolean {
    return this.isWriting;
  }

  get committed(): R {
    return this.#kind.parse(this.#log.at(-1) ?? new Uint8Array()) ?? assert.fail("it parses");
  }

  get view(): R {
    return this.store.read(NAME).record ?? assert.fail("it parses");
  }

  /** Commits another node's change. */
  edit(fields: Partial<R>): void {
    this.#log.push(this.#kind.print({ ...this.committed, ...fields }));
  }

  /** Returns true if the node may act on this change at once, without a majority. */
  change(fields: Partial<R>, version = this.store.read(NAME).version): boolean {
    let isDone = false;
    const change = { next: { ...this.view, ...fields }, version, reason: "" };
    this.store.change(NAME, change, (outcome) => isDone = outcome === true);
    this.tend();
    return isDone;
  }

  tend(): void {
    this.store.tendSoon();
    while (this.#deferred.length > 0) this.#deferred.shift()?.();
  }

  /** Decides on a proposal; returns the function that tells the node the outcome. */
  commit(at = 0): () => void {
    const [proposal] = this.proposals.splice(at, 1);
    const { store } = this;
    const isStored = proposal?.write.version === this.#log.length;
    if (isStored) this.#log.push(proposal.write.bytes);
    return () => store === this.store && proposal?.done(isStored);
  }

  /** Lets all proposals time out. They can still be committed. */
  timeOut(): void {
    for (const proposal of this.proposals) {
      proposal.done(null);
      proposal.done = () => {};
    }
  }

  /** Restores the majority, and commits until the node wants nothing more. */
  settle(): this {
    this.isQuorate = true;
    this.lag = 0;
    for (this.tend(); this.proposals.length > 0; this.tend()) {
      this.commit()();
      assert.ok(this.#log.length < 500, "it comes to rest");
    }
    return this;
  }

  restart(): void {
    for (const proposal of this.proposals) proposal.done = () => {};
    this.#deferred.length = 0;
    this.incarnation = String(Number(this.incarnation) + 1);
    this.store = this.#open();
  }

  reboot(): void {
    this.#files.clear();
    this.restart();
  }

  #open(): RecordStore<R> {
    return new RecordStore(this.#kind, this, {
      change: (write, done) => this.proposals.push({ write, done }),
      barrier: (done) => done((this.isQuorate && this.answersBarriers) || null),
      defer: (run) => this.#deferred.push(run),
    });
  }
}
