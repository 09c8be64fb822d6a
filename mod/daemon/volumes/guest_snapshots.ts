/**
 * The snapshots of all volumes on this node. Proxmox VE asks for one drive after the other while the
 * guest is paused, but lists them in the definition first. So the first request takes them all, and
 * the others only collect theirs.
 *
 * @module
 */
import {
  findPreparedSnapshot,
  type PreparedSnapshot,
} from "../../base/proxmox/prepared_snapshot.ts";
import { findComplete, type Snapshot } from "../../base/volumes/snapshot.ts";
import { definitionPath } from "../../ha/agents/vm/vm.ts";
import type { LocalVolume } from "./local_volume.ts";
import { Mapping } from "./mappings.ts";
import { serveCall } from "./requests.ts";
import type { VolumeGroup } from "./snapshot_edits.ts";
import { joinSnapshot, takeTogether } from "./snapshot_taking.ts";
import { deleteSnapshot, markDeleted, markLacking, removeOwnSnapshot } from "./snapshots.ts";

export interface VolumeRegistry {
  /** Lists the volumes of which this node has a copy. */
  list(): readonly LocalVolume[];
  /** Runs `job` while nothing else changes the mappings of these volumes. */
  hold(volumes: readonly LocalVolume[], job: () => Promise<void>): Promise<void>;
}

export class GuestSnapshots {
  readonly #volumes: VolumeRegistry;
  /** The attempt in which a volume got a snapshot that Proxmox VE has yet to ask for. */
  readonly #uncollected = new WeakMap<LocalVolume, string>();
  /** This node's parts in the other node's snapshots, by ID. */
  readonly #joining = new Map<string, Promise<void>>();
  /** The copy of each volume whose snapshots were last compared with the record. */
  readonly #surveyed = new WeakMap<LocalVolume, string>();
  /** The latest survey. After a start, hundreds may be due, so they run one at a time. */
  #survey = Promise.resolve();

  constructor(volumes: VolumeRegistry) {
    this.#volumes = volumes;
  }

  async take(volume: LocalVolume, name: string, isLocal: boolean): Promise<void> {
    const { attempt = "", sources = [] } = findPrepared(volume, name) ?? {};
    const isTaken = this.#uncollected.get(volume) === attempt;
    this.#uncollected.delete(volume);
    if (isTaken && findComplete(volume.record, name)) return;

    const others = this.#volumes.list().filter((each) =>
      each !== volume && sources.includes(formatSource(each)) && each.peer === volume.peer &&
      !findComplete(each.record, name)
    );
    const group: VolumeGroup = [volume, ...others];
    await this.#volumes.hold(group, async () => {
      if (!await Mapping.areInUse(group.map(({ mapping }) => mapping))) {
        for (const each of group) await serveCall(each, each.record.name, { verb: "activate" });
      }
      await takeTogether(group, name, isLocal);
    });
    for (const each of others) this.#uncollected.set(each, attempt);
  }

  /** After a failure on another storage, Proxmox VE deletes only the snapshots that it has asked for. */
  async delete(volume: LocalVolume, name: string): Promise<void> {
    await volume.parts.member.barrier();
    const snapshot = findComplete(volume.record, name);
    if (snapshot === undefined) return;
    const others = this.#listOthers(volume, snapshot).filter((each) => this.#uncollected.has(each));
    for (const each of [volume, ...others]) {
      await this.#volumes.hold([each], () => deleteSnapshot(each, name));
      this.#uncollected.delete(each);
    }
  }

  /** True if {@link settle} has something to do. */
  isPending(volume: LocalVolume): boolean {
    if (volume.record.snapshots.length === 0 || !volume.hasCopy) return false;
    return this.#findUnsurveyed(volume) !== null || listPending(volume).length > 0;
  }

  /** Does what the record asks of this node. */
  async settle(volume: LocalVolume): Promise<void> {
    for (const snapshot of listPending(volume)) {
      const { id, state, taker } = snapshot;
      if (this.#joining.has(id)) await this.#joining.get(id);
      else if (state === "deleting") await removeOwnSnapshot(volume, snapshot);
      else if (taker === volume.self) await markDeleted(volume, snapshot);
      else {
        const work = joinSnapshot([volume, ...this.#listOthers(volume, snapshot)], snapshot);
        this.#joining.set(id, work);
        await work.finally(() => this.#joining.delete(id));
      }
    }

    const copy = this.#findUnsurveyed(volume);
    if (copy === null) return;
    // A snapshot that is being taken must not wait for a survey that has nothing to find.
    if (volume.record.snapshots.some(({ state }) => state === "complete")) {
      await (this.#survey = this.#survey.catch(() => {}).then(() => markLacking(volume)));
    }
    this.#surveyed.set(volume, copy);
  }

  #listOthers(volume: LocalVolume, { id, state }: Snapshot): readonly LocalVolume[] {
    return this.#volumes.list().filter((other) =>
      other !== volume &&
      other.record.snapshots.some((each) => each.id === id && each.state === state)
    );
  }

  /** A copy that was replaced has another device, or new metadata. */
  #findUnsurveyed(volume: LocalVolume): string | null {
    const uuid = volume.disk.identities[volume.self]?.uuid;
    const isAttached = !["", "Diskless"].includes(volume.drbd?.own ?? "");
    const copy = `${volume.place} ${uuid}`;
    return uuid && isAttached && this.#surveyed.get(volume) !== copy ? copy : null;
  }
}

/** A snapshot whose request has ended without completing it is pending too: it must be deleted. */
function listPending({ self, taking, record }: LocalVolume): readonly Snapshot[] {
  return record.snapshots.filter(({ id, state, taker, awaited }) =>
    state === "taking" && taker === self
      ? id !== taking
      : state !== "complete" && awaited.includes(self)
  );
}

function findPrepared(volume: LocalVolume, name: string): PreparedSnapshot | null {
  const { owner, self, parts: { runtime } } = volume;
  const bytes = owner && runtime.node.config.read(definitionPath(self, owner.vmid, owner.kind));
  const prepared = bytes && findPreparedSnapshot(new TextDecoder().decode(bytes), name);
  return prepared?.sources.includes(formatSource(volume)) ? prepared : null;
}

function formatSource({ record }: LocalVolume): string {
  return `${record.storage}:${record.name}`;
}
