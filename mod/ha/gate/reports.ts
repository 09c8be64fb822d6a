/**
 * What each node says about its gates: the evidence for the proof `gate`. See "How the manager
 * knows" in `DESIGN.md`.
 *
 * @module
 */
import { decode, encode, hex, list, struct, text, u64, u8 } from "../../base/codec/schema.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { HaContext } from "../context.ts";
import type { Definitions } from "../files/resources.ts";
import type { EvidenceParts } from "../node/unguarded_marks.ts";
import type { GateState } from "./gate_driver.ts";

/** The first byte of the frame. Versions that do not know it drop the frame. */
const VERSION = 89;
/** A node reports no more gates than this, and the other resources wait for its watchdog. */
const GATES_MAX = 2000;
const FLAW_MAX = 120;

export const GATES = struct({
  version: u8,
  boot: hex(8),
  /** Version of `ha/manager_status` that the node has applied. */
  status: u64,
  gates: list(struct({ id: text(100), definition: u64, flaw: text(4 * FLAW_MAX) }), GATES_MAX),
});

interface GateReport {
  readonly boot: string;
  readonly status: number;
  readonly gates: ReadonlyMap<string, { readonly definition: number; readonly flaw: string }>;
}

/** What the manager asks about gates. */
export interface GateEvidence {
  /** True if the node's last incarnation knows gates. */
  isReporting(node: NodeId): boolean;
  /** Returns why the manager must not count on a gate; empty if it may, null if it is not known. */
  flawOf(node: NodeId, id: ResourceId): string | null;
}

export function isGatesFrame(bytes: Uint8Array): boolean {
  return bytes[0] === VERSION;
}

/** Sends this node's report, and keeps the newest one of each node. */
export class GateReports implements GateEvidence {
  readonly #context: HaContext;
  readonly #parts: EvidenceParts;
  readonly #reports = new Map<NodeId, GateReport>();
  #own: readonly GateState[] = [];
  #asked: { readonly definitions: Definitions; readonly isUsed: boolean } | null = null;
  /** Rises whenever the evidence may have changed. */
  revision = 0;

  constructor(context: HaContext, parts: EvidenceParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** True if a definition asks for a gate. */
  get isUsed(): boolean {
    const { definitions } = this.#parts.files;
    if (this.#asked?.definitions !== definitions) {
      const isUsed = definitions.resources.values().some(({ hasGate }) => hasGate);
      this.#asked = { definitions, isUsed };
    }
    return this.#asked.isUsed;
  }

  isReporting(node: NodeId): boolean {
    const boot = node === this.#context.self ? this.#context.boot : this.#parts.health(node)?.boot;
    return this.#reports.has(node) && this.#reports.get(node)?.boot === boot;
  }

  flawOf(node: NodeId, id: ResourceId): string | null {
    const report = this.#reports.get(node);
    if (report === undefined || !this.isReporting(node)) return null;
    if (!this.#parts.marks.precede(node, report.status)) return null;
    const gate = report.gates.get(id);
    return gate?.definition === this.#versionOf(id) ? gate.flaw : null;
  }

  /** Called when the driver's list has changed. */
  onOwn(gates: readonly GateState[]): void {
    this.#own = gates.slice(0, GATES_MAX);
    this.send();
  }

  /** Called when changes of the tree have been applied, which may have outdated the last report. */
  onApplied(): void {
    const { self } = this.#context;
    const isOutdated = this.#own.some(({ id }) => this.flawOf(self, id) === null);
    if (isOutdated || !this.isReporting(self)) this.send();
  }

  send(): void {
    if (!this.isUsed) return;
    const { self, boot, spec } = this.#context;
    const gates = this.#own.map(({ id, flaw }) => {
      return { id, definition: this.#versionOf(id), flaw: flaw.slice(0, FLAW_MAX) };
    });
    const status = this.#parts.files.statusVersion;
    const bytes = encode(GATES, { version: VERSION, boot, status, gates });

    for (const { id } of spec.members) {
      if (id === self) this.onFrame(self, bytes);
      else this.#context.do({ kind: "frame", to: id, bytes });
    }
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const frame = decode(GATES, bytes);
    if (frame === null) return;
    const report = { ...frame, gates: new Map(frame.gates.map((each) => [each.id, each])) };
    const known = this.#reports.get(from);
    if (known === undefined || printReport(known) !== printReport(report)) this.revision++;
    this.#reports.set(from, report);
  }

  /** Versions are positions in the log, so this changes whenever one of the two files does. */
  #versionOf(id: ResourceId): number {
    const { resourcesVersion, machines } = this.#parts.files;
    return Math.max(resourcesVersion, machines.of(id)?.version ?? 0);
  }
}

function printReport({ boot, status, gates }: GateReport): string {
  return JSON.stringify([boot, status, [...gates.values()]]);
}
