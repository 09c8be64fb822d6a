/** Says which guest a volume belongs to, from an index of the guests' definitions. @module */
import { findGuestAt, type GuestPlace, isUnused, listDrives } from "../proxmox/drives.ts";
import { parseLabel, parseVmid } from "./labels.ts";
import type { Volume } from "./volume.ts";

type Labelled = Pick<Volume, "name" | "claim">;

interface Definition {
  readonly guest: GuestPlace;
  /** The labels of the volumes that the guest has open, or opens at its next start. */
  readonly attached: readonly string[];
  /** Those, and the labels of its unused volumes and of its snapshots' volumes. */
  readonly named: readonly string[];
}

export class VolumeOwners {
  readonly #byVmid = new Map<number, Definition>();
  readonly #byLabel = new Map<string, Set<Definition>>();

  clear(): void {
    this.#byVmid.clear();
    this.#byLabel.clear();
  }

  /** Takes note of any file in the tree; `bytes` is null if it was removed. */
  note(path: string, bytes: Uint8Array | null): void {
    const guest = findGuestAt(path);
    if (guest === null) return;
    const known = this.#byVmid.get(guest.vmid);
    // A rename may report the new path first.
    if (bytes === null && (known?.guest.node !== guest.node || known.guest.id !== guest.id)) return;
    if (known !== undefined) this.#forget(known);
    if (bytes === null) return;

    const drives = listDrives(new TextDecoder().decode(bytes));
    const inUse = drives.filter((drive) => drive.snapshot === null && !isUnused(drive));
    const definition = {
      guest,
      attached: inUse.flatMap(({ source }) => parseLabel(source) ?? []),
      named: drives.flatMap(({ source }) => parseLabel(source) ?? []),
    };
    this.#byVmid.set(guest.vmid, definition);
    for (const label of definition.named) {
      this.#byLabel.set(label, (this.#byLabel.get(label) ?? new Set<Definition>()).add(definition));
    }
  }

  /**
   * Returns the guests that attach a volume, or else those that name it at all, or else the one in
   * its label: that guest opens a fleecing image, or the target of a move, without such a line.
   */
  list(label: string): readonly GuestPlace[] {
    const naming = [...this.#byLabel.get(label) ?? []];
    const attaching = naming.filter(({ attached }) => attached.includes(label));
    const owners = attaching.length > 0 ? attaching : naming;
    if (owners.length > 0) return owners.map(({ guest }) => guest);
    const namesake = this.#byVmid.get(parseVmid(label));
    return namesake === undefined ? [] : [namesake.guest];
  }

  /** Returns the owner that counts on `node`: the one that migrates, or else preferably its own. */
  find(volume: Labelled, node: string): GuestPlace | null {
    const migrant = findMigrant(volume);
    if (migrant !== null) return this.#byVmid.get(migrant)?.guest ?? null;
    const owners = this.list(volume.name);
    return owners.find((each) => each.node === node) ?? owners[0] ?? null;
  }

  hasOwnerOn(volume: Labelled, node: string): boolean {
    return this.find(volume, node)?.node === node;
  }

  #forget(definition: Definition): void {
    this.#byVmid.delete(definition.guest.vmid);
    for (const label of definition.named) {
      const others = this.#byLabel.get(label);
      others?.delete(definition);
      if (others?.size === 0) this.#byLabel.delete(label);
    }
  }
}

/** Returns the VMID of the guest whose live migration has claimed a volume; null if none has. */
export function findMigrant({ name, claim }: Labelled): number | null {
  return claim === null || claim.phase === "wanted" ? null : claim.vmid ?? parseVmid(name);
}
