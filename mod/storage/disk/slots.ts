/** Reads the pulse slots of other nodes from one disk. @module */
import { SOLE_COPY_WEIGHT } from "../../base/cluster/vitals.ts";
import { reason } from "../../base/reason.ts";
import type { StorageFact } from "../../streams.ts";
import { BLOCK_BYTES } from "../layout/block.ts";
import type { StorageContext } from "../context.ts";
import { decodePulse, type PulseSlot, slotOffset } from "../layout/layout.ts";
import type { DiskPulse, SlotRange } from "./pulse.ts";

/** The disk that is read, and the callback for each valid slot. */
export interface SlotReader {
  readonly uuid: string;
  readonly pulse: DiskPulse;
  readonly onSlot: (slot: PulseSlot) => void;
}

/**
 * Processes the other nodes' pulses in `bytes`, which were read from `range` of the disk. Blocks
 * that are damaged or belong elsewhere are skipped.
 */
export function readSlots(
  context: StorageContext,
  { uuid, pulse, onSlot }: SlotReader,
  { bytes, range }: { readonly bytes: Uint8Array; readonly range: SlotRange },
): void {
  const { fenceWaitMs, deadMs } = context.timing;
  for (const node of range.nodes) {
    const at = slotOffset(node) - range.offset;
    const slot = decodePulse(bytes.subarray(at, at + BLOCK_BYTES), { node, uuid });
    if (slot.found !== "ok") continue;
    onSlot(slot.value);
    const facts = pulse.read(slot.value, context.now(), deadMs + fenceWaitMs);
    for (const fact of facts) tellPulse(context, fact);
  }
}

function tellPulse(context: StorageContext, fact: StorageFact): void {
  context.tell(fact);
  if (fact.fact !== "storage.pulse") return;
  const node = context.name(fact.node);
  const text = `pulse: ${node}, locks=${fact.diskLocks % SOLE_COPY_WEIGHT}` +
    (fact.words === "none" ? "" : `, words=${fact.words}`);
  context.say(text, reason("storage.pulse-seen", { node }), true);
}
