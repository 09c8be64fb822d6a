/** Enters the outcome of a node's attempt to set up its copy in the disk's record. Pure. @module */
import { withFlaw, without } from "../../base/cluster/disk_facts.ts";
import { printDisk, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { equalBytes } from "../../base/codec/bytes.ts";
import { LostCopyError } from "./metadata.ts";
import type { SetUpCopy } from "./setup.ts";

/** True if two records ask the same of the node `self`, so that one setup serves both. */
export function isSameOrder(a: ReplicatedDisk, b: ReplicatedDisk, self: string): boolean {
  return a.devices[self] === b.devices[self] && a.size === b.size &&
    a.growth?.size === b.growth?.size &&
    a.overwritten.includes(self) === b.overwritten.includes(self) &&
    a.rejected.includes(self) === b.rejected.includes(self);
}

/** Returns the record with the outcome (`copy`) on the node `self`; null if nothing changes. */
export function settled(
  disk: ReplicatedDisk,
  { self, copy, now }: {
    readonly self: string;
    readonly copy: SetUpCopy | Error;
    readonly now: number;
  },
): ReplicatedDisk | null {
  const next = copy instanceof Error ? withError(disk, self, copy) : withCopy(disk, self, copy);
  // A node creates a new copy only if it is not on the list of current copies, and another one is.
  const isLost = copy instanceof LostCopyError && !disk.isNew;
  const last = isLost ? withFlaw(next, { node: self, flaw: "incomplete", now }) : next;
  return equalBytes(printDisk(last), printDisk(disk)) ? null : last;
}

function withError(disk: ReplicatedDisk, self: string, { message }: Error): ReplicatedDisk {
  return { ...disk, faults: { ...disk.faults, [self]: message } };
}

function withCopy(
  disk: ReplicatedDisk,
  self: string,
  { place, identity, offered, fault }: SetUpCopy,
): ReplicatedDisk {
  return {
    ...withRoom(disk, self, fault === null),
    devices: { ...disk.devices, [self]: place },
    identities: identity === null ? disk.identities : { ...disk.identities, [self]: identity },
    offered: offered === null ? disk.offered : { ...disk.offered, [self]: offered },
    faults: fault === null ? without(disk.faults, self) : { ...disk.faults, [self]: fault },
    overwritten: disk.overwritten.filter((node) => node !== self),
    relocating: disk.relocating.filter((node) => node !== self),
  };
}

/** Enters a node's answer to a request to grow. The last node with room stores the new size. */
function withRoom(disk: ReplicatedDisk, self: string, hasRoom: boolean): ReplicatedDisk {
  if (disk.growth === undefined) return disk;
  const { size, ready: before, ignoresOldCopy } = disk.growth;
  const ready = disk.nodes.filter((node) => node === self ? hasRoom : before.includes(node));
  const needed = ignoresOldCopy && disk.current.length > 0 ? disk.current : disk.nodes;
  const isAwaited = needed.some((node) => !ready.includes(node));
  if (isAwaited) return { ...disk, growth: { ...disk.growth, ready } };
  return { ...disk, size, growth: undefined };
}
