/**
 * A daemon starts and stops resources only after a read barrier, which a sole owner without a majority
 * cannot pass. So its daemon leaves a boot note, with which the next one continues the same tenure of
 * the lease. The proof is in `DESIGN.md`.
 *
 * @module
 */
import type { HaContext } from "../context.ts";
import type { HaEffect } from "../events.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { Agent } from "../node/agent.ts";
import type { Guard } from "../node/lease.ts";

/** The name of that note. It has the version of the decisions, and the time of the last renewal. */
export const TENURE_NOTE = "tenure";

/** The parts of the HA core that the note describes. */
export interface TenureParts {
  readonly files: Pick<HaFiles, "statusVersion">;
  readonly lease: Guard;
  readonly agent: Pick<Agent, "ready" | "mayHaveYielded">;
}

/** Reads the note of the previous daemon, and keeps it true for the next. */
export class TenureNote {
  readonly #context: HaContext;
  readonly #parts: TenureParts;
  #text: string | null;
  #inheritedTenure: number | null = null;

  constructor(context: HaContext, parts: TenureParts, text: string | null) {
    this.#context = context;
    this.#parts = parts;
    this.#text = text;
  }

  /** True if the lease has lasted ever since an earlier daemon passed its barrier. */
  get isInherited(): boolean {
    const { held, tenure } = this.#parts.lease;
    return held && tenure === this.#inheritedTenure;
  }

  /** Judges the note. Called once, when this daemon has its tree and has reported nothing yet. */
  inherit(): void {
    const { files, lease } = this.#parts;
    const { now, timing } = this.#context;
    const [version, renewedAt = NaN] = this.#text?.split(" ").map(Number) ?? [];
    const isUnbroken = lease.held && now - renewedAt < timing.leaseMs;
    if (isUnbroken && version === files.statusVersion) this.#inheritedTenure = lease.tenure;
  }

  /** Returns the effect that updates the note, if one is due. It must precede all others of a step. */
  update(isEntitled: boolean): HaEffect | null {
    const { files, lease, agent } = this.#parts;
    if (!agent.ready) return null;

    const isValid = isEntitled && !agent.mayHaveYielded;
    const text = isValid ? `${files.statusVersion} ${lease.provenAt}` : null;
    if (text === this.#text) return null;
    this.#text = text;
    return { kind: "note-tenure", text };
  }
}
