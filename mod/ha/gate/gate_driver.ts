/**
 * Keeps the gates of this host's resources. The invariants: a deadline is the end of a lease unless
 * the node is marked `unguarded`, and a renewal never opens a gate that has closed. See `DESIGN.md`.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { EPOCH, type Instant, NEVER } from "../../base/time.ts";
import type { GateLinks, NetworkGate, ProcessHealth } from "../../host/ports.ts";
import type { DriverPorts, GatedKind, StartingGate, StartSpec } from "../agents/agent_driver.ts";

/** What a node knows about one of its resources that is to have a gate. */
export interface GateState {
  readonly id: ResourceId;
  /** Why the manager must not count on its gate; empty if it may. */
  readonly flaw: string;
}

const CLOSED: ProcessHealth = { state: "failed", why: "its network gate has closed" };
const BYPASSED = "one of its links was connected without the gate; restart it";

interface Kept {
  /** Null if it could not be created. */
  readonly gate: NetworkGate | null;
  /** False once the definition no longer asks for it. */
  isWanted: boolean;
  /** As in {@link GateState}; null until the running resource has been examined. */
  flaw: string | null;
}

export class GateDriver {
  readonly #ports: DriverPorts;
  readonly #onChange: (gates: readonly GateState[]) => void;
  readonly #kept = new Map<ResourceId, Kept>();
  /** The resources on whose gates a manager may count, also for their later starts. */
  readonly #promised = new Set<ResourceId>();
  /** The end of this daemon's last lease; `NEVER` while no manager relies on it. */
  #until: Instant = EPOCH;
  #mayHaveOrphans = true;
  #told = "[]";

  constructor(ports: DriverPorts, onChange: (gates: readonly GateState[]) => void) {
    this.#ports = ports;
    this.#onChange = onChange;
    for (const [id, gate] of ports.gate?.inherit() ?? []) {
      this.#kept.set(id, { gate, isWanted: true, flaw: null });
    }
  }

  /** Called with the end of each lease. */
  follow(until: Instant): void {
    // Until this daemon has a lease, the manager may count on the reports of its predecessor.
    if (this.#until === EPOCH) this.#ports.gate?.forgetLost();
    this.#until = until;
    // A node gets a new lease only once the killed resources are gone, and their records with them.
    for (const id of this.#mayHaveOrphans ? this.#kept.keys() : []) {
      if (this.#ports.process.note(id) === null) this.end(id, !this.#isClosed(id));
    }
    this.#mayHaveOrphans = false;

    for (const id of this.#kept.keys()) this.#renew(id);
    this.#tell();
  }

  onKilled(): void {
    this.#mayHaveOrphans = true;
  }

  /** Called before a start. Returns the gate for its links, or why the start must fail. */
  begin(spec: StartSpec, kind: GatedKind): StartingGate | string | undefined {
    const { id, hasGate } = spec;
    if (!hasGate) return undefined;
    const links = kind.listLinks(spec);
    const { gate, flaw } = this.#provide(id, links);
    const isRequired = this.#promised.has(id);
    if (gate === null) return isRequired ? `cannot create its gate: ${flaw}` : undefined;

    const cover = () => {
      const coverage = gate.cover(links);
      return typeof coverage === "string" || !isRequired ? null : coverage.failure;
    };
    return { program: gate.program, isRequired, cover };
  }

  /**
   * Called after a start, and before each check. Only a spec with `hasGate` creates, closes or opens
   * one. Returns the resource's health if its gate has closed.
   */
  review(spec: StartSpec, kind: GatedKind): ProcessHealth | null {
    const { id, hasGate } = spec;
    const kept = hasGate ? this.#provide(id, kind.listLinks(spec)) : this.#kept.get(id);
    if (kept === undefined) return null;
    if (this.#isClosed(id)) return CLOSED;

    // The core must know that the report is withdrawn before the gate opens, so that takes two checks.
    if (hasGate === false && kept.flaw !== null) kept.flaw = null;
    else kept.isWanted = hasGate ?? kept.isWanted;
    this.#renew(id);
    if (kept.gate !== null && (hasGate ?? kept.isWanted) && kept.flaw !== BYPASSED) {
      kept.flaw = findFlaw(kept.gate, kind.listLinks(spec)) ?? kind.findExit(spec) ?? "";
    }
    this.#tell();
    return null;
  }

  /** Called once it is certain that no other node has run the paused resource. */
  resume(id: ResourceId): void {
    const kept = this.#kept.get(id);
    if (kept?.gate) kept.gate.deadline = kept.isWanted ? this.#until : NEVER;
    this.#tell();
  }

  /** Called when the resource has stopped, or if it `staysUp` without pentad. */
  end(id: ResourceId, staysUp: boolean): void {
    const gate = this.#kept.get(id)?.gate;
    if (gate && staysUp) gate.deadline = NEVER;
    gate?.release();
    this.#kept.delete(id);
    this.#tell();
  }

  #provide(id: ResourceId, links: GateLinks): Kept {
    const known = this.#kept.get(id);
    if (known?.gate) return known;

    const made = this.#ports.gate?.create(id, links, this.#until) ?? "its host has no gates";
    const kept: Kept = typeof made === "string"
      ? { gate: null, isWanted: true, flaw: made }
      : { gate: made, isWanted: true, flaw: null };
    this.#kept.set(id, kept);
    // The resource may be running already. The next review finds a failure again.
    kept.gate?.cover(links);
    return kept;
  }

  #renew(id: ResourceId): void {
    const kept = this.#kept.get(id);
    // Before its first lease, a daemon leaves the deadlines of its predecessor alone.
    if (!kept?.gate || this.#until === EPOCH || this.#isClosed(id)) return;
    kept.gate.deadline = kept.isWanted ? this.#until : NEVER;
  }

  #isClosed(id: ResourceId): boolean {
    return this.#ports.gate?.isClosed(id) === true;
  }

  #tell(): void {
    const gates: GateState[] = [];
    for (const [id, { gate, flaw }] of this.#kept) {
      const endsWithLease = gate !== null && gate.deadline !== NEVER &&
        gate.deadline <= this.#until;
      if (flaw === null || (flaw === "" && !endsWithLease)) continue;
      if (flaw === "") this.#promised.add(id);
      gates.push({ id, flaw });
    }

    const text = JSON.stringify(gates);
    if (text !== this.#told) this.#onChange(gates);
    this.#told = text;
  }
}

function findFlaw(gate: NetworkGate, links: GateLinks): string | null {
  const coverage = gate.cover(links);
  if (typeof coverage !== "string") return coverage.failure;
  return coverage === "mended" ? BYPASSED : null;
}
