/** The pause of a simulated host, as one daemon sees it. @module */
import type { ResourceId } from "../../base/id.ts";
import type { PausePlan, PausePort, PauseRecord } from "../../host/ports.ts";
import type { Incarnation } from "./incarnation.ts";
import type { HostKeeper } from "./keeper.ts";

type Done = (failure: string | null) => void;

/** Passes a daemon's requests on to its keeper. */
export class SimPause implements PausePort {
  readonly begin: PausePort["begin"];
  readonly #incarnation: Incarnation;
  readonly #keeper: HostKeeper;

  constructor(parts: { incarnation: Incarnation; keeper: HostKeeper }, begin: PausePort["begin"]) {
    this.#incarnation = parts.incarnation;
    this.#keeper = parts.keeper;
    this.begin = begin;
  }

  plan(plan: PausePlan | null): void {
    if (this.#incarnation.act()) this.#keeper.plan(plan);
  }

  read(): PauseRecord | null {
    return this.#keeper.pause;
  }

  onChange(listener: () => void): void {
    this.#keeper.onPauseChange = () => this.#incarnation.deliver(listener);
  }

  resume(done: Done): void {
    if (!this.#incarnation.act()) return;
    this.#keeper.resume((failure) => this.#incarnation.deliver(() => done(failure)));
  }

  drop(id: ResourceId): void {
    if (this.#incarnation.act()) this.#keeper.drop(id);
  }

  attend(): void {
    if (this.#incarnation.act()) this.#keeper.attend();
  }

  abandon(minor: number): void {
    if (this.#incarnation.act()) this.#keeper.onAbandon(minor);
  }

  unblockKill(minors: readonly number[], _targets: unknown, done: Done): void {
    for (const minor of minors) this.abandon(minor);
    this.#incarnation.deliver(() => done(null));
  }
}
