/**
 * Which addresses expire with their node's lease: the evidence for the proof `expiry`. Each node
 * lists its own in every round. See "An address that the kernel takes away" in `DESIGN.md`.
 *
 * @module
 */
import { decode, encode, hex, list, struct, text, u64, u8 } from "../../base/codec/schema.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { MemberHealth } from "../../streams.ts";
import { EXPIRING_MAX } from "../agents/ip/lifetimes.ts";
import type { HaContext } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { EvidenceParts, UnguardedMarks } from "./unguarded_marks.ts";

/** The first byte of the frame. Versions that do not know it drop the frame. */
const VERSION = 90;

export const EXPIRING = struct({
  version: u8,
  boot: hex(8),
  /** Version of `ha/manager_status` that the node has applied. */
  status: u64,
  ids: list(text(100), EXPIRING_MAX),
});

interface Listed {
  readonly boot: string;
  readonly status: number;
  readonly ids: readonly string[];
}

/** True if the frame is a node's list of expiring addresses. */
export function isExpiringFrame(bytes: Uint8Array): boolean {
  return bytes[0] === VERSION;
}

/** Sends this node's list, and keeps the newest one of each node. */
export class ExpiringAddresses {
  readonly #context: HaContext;
  readonly #files: HaFiles;
  readonly #health: (node: NodeId) => MemberHealth | null;
  readonly #lists = new Map<NodeId, Listed>();
  readonly #marks: UnguardedMarks;
  #own: readonly ResourceId[] = [];
  /** Rises whenever the evidence may have changed. */
  revision = 0;

  constructor(context: HaContext, { files, marks, health }: EvidenceParts) {
    this.#marks = marks;
    this.#context = context;
    this.#files = files;
    this.#health = health;
  }

  /** True if the node's last incarnation has said that the address expires with its lease. */
  expires(node: NodeId, id: ResourceId): boolean {
    const listed = this.#current(node);
    const boot = node === this.#context.self ? this.#context.boot : this.#health(node)?.boot;
    return listed !== null && listed.boot === boot && listed.ids.includes(id);
  }

  /** Called when the driver's list has changed. */
  onOwn(ids: readonly ResourceId[]): void {
    this.#own = ids;
    this.send();
  }

  /** An empty list is not sent: the last one stays true, as long as the node is not marked. */
  send(): void {
    if (this.#own.length === 0) return;
    const { self, boot, spec } = this.#context;
    const listed = { boot, status: this.#files.statusVersion, ids: this.#own };
    this.#keep(self, listed);
    const bytes = encode(EXPIRING, { version: VERSION, ...listed });
    for (const { id } of spec.members) {
      if (id !== self) this.#context.do({ kind: "frame", to: id, bytes });
    }
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    const listed = decode(EXPIRING, bytes);
    if (listed !== null) this.#keep(from, listed);
  }

  #current(node: NodeId): Listed | null {
    const listed = this.#lists.get(node);
    return listed !== undefined && this.#marks.precede(node, listed.status) ? listed : null;
  }

  #keep(node: NodeId, listed: Listed): void {
    const known = this.#current(node);
    if (known?.boot !== listed.boot || known.ids.join() !== listed.ids.join()) this.revision++;
    this.#lists.set(node, listed);
  }
}
