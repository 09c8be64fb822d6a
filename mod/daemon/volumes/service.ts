/**
 * The volumes of Proxmox VE's storages on this node: serves the plugin's requests, and does what the
 * other node asks for in their records. Does nothing in a cluster without volumes.
 *
 * @module
 */
import type { VolumeCall } from "../../api/node/volume_calls.ts";
import { parseVolume, volumeAt, volumePath, VOLUMES_FOLDER } from "../../base/volumes/volume.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { touches } from "../../base/tree_paths.ts";
import type { Fact } from "../../streams.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { isSizeUnsettled, settleSize } from "./growth.ts";
import { GuestSnapshots } from "./guest_snapshots.ts";
import { LocalVolume, type VolumeParts } from "./local_volume.ts";
import { Handover, reportProgress } from "./migration.ts";
import { hasRemains, removeRemains } from "./removal.ts";
import { serveCall } from "./requests.ts";
import { GUEST_ID } from "../../base/proxmox/drives.ts";
import { VolumeOwners } from "../../base/volumes/owners.ts";
import { OwnerFiles } from "./owner_files.ts";

const AGAIN_MS = 1000;

interface Parts extends VolumeParts {
  readonly recorder: Pick<Recorder, "write">;
}

interface Entry {
  readonly volume: LocalVolume;
  readonly handover: Handover;
  /** For whatever changes the mapping or DRBD's role. */
  readonly device: Queue;
  /** For work in the pool, which a request in the other queue may be waiting for. */
  readonly pool: Queue;
  lastFault: string;
}

export class Volumes {
  readonly #parts: Parts;
  readonly #entries = new Map<string, Entry>();
  readonly #ownerFiles = new OwnerFiles();
  readonly #snapshots = new GuestSnapshots({
    list: () =>
      [...this.#entries.values()].map(({ volume }) => volume).filter(({ hasCopy }) => hasCopy),
    hold: (volumes, job) => this.#hold(volumes, job),
  });
  #timer: ReturnType<typeof setInterval> | undefined;
  #isClosed = false;

  constructor(parts: Omit<Parts, "owners">) {
    this.#parts = { ...parts, owners: new VolumeOwners() };
    parts.copies.records.isContested = (name) =>
      this.#entries.get(name)?.volume.isContested === true;
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact !== "config.applied") return;
    if (!touches(fact, VOLUMES_FOLDER) && !touches(fact, "nodes/")) return;
    const { owners, copies: { labels } } = this.#parts;
    for (const index of [labels, owners]) {
      if (fact.whole) index.clear();
      for (const { path, kind, data } of fact.changes) {
        index.note(path, kind === "file" ? data : null);
      }
    }

    const disks = fact.changes.flatMap(({ path }) => volumeAt(path) ?? []);
    for (const disk of new Set([...disks, ...fact.whole ? this.#entries.keys() : []])) {
      this.#load(disk);
    }
    this.#publishOwners();
    if (this.#entries.size > 0) queueMicrotask(() => this.look());
  }

  /** `name` is a label or, for a step of a migration, a guest such as `vm:100`. */
  async call(name: string, call: VolumeCall): Promise<void> {
    const vmid = GUEST_ID.exec(name)?.[2];
    if (call.verb === "migration" && vmid) return await this.#migrate(Number(vmid), call.phase);

    const entry = await this.#find(name, call);
    if (entry !== undefined) return await this.#serve(entry, name, call);
    if (call.verb === "deactivate" || call.verb === "delete") return;
    throw new ProblemError("storage.no-volume", `there is no volume "${name}"`);
  }

  /** Starts whatever is due. Called when a record, a guest's definition or DRBD's state changes. */
  look(): void {
    if (this.#isClosed || this.#entries.size === 0) return;
    const { quorate } = this.#parts.runtime.node.config.view();
    for (const entry of this.#entries.values()) {
      const { volume, handover, device, pool } = entry;
      const report = (error: unknown) => this.#report(entry, error);
      if (handover.isDue(volume.hadQuorumLately(quorate))) {
        device.offer(() => handover.advance().catch(report));
      }
      if (quorate && !device.isBusy && isSizeUnsettled(volume)) {
        device.run(() => settleSize(volume)).catch(report);
      }
      const isPending = volume.record.remains === null
        ? this.#snapshots.isPending(volume)
        : hasRemains(volume);
      if (quorate && isPending) pool.offer(() => this.#settlePool(volume).catch(report));
    }
  }

  /**
   * Lets go of the unused volumes, because nobody will answer a claim. In a restart the next daemon
   * will, so they stay: a guest that is starting may be about to open them.
   */
  async close({ isRestart = false } = {}): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearInterval(this.#timer);
    await Promise.allSettled([...this.#entries.values()].map(async ({ volume, device }) => {
      if (!volume.drbd?.isPrimary) return;
      const { mapping, isOpen } = await volume.mapping.inspect();
      if (!isRestart && !isOpen && !device.isBusy) await volume.release();
      // A guest must not wait for the next daemon.
      else if (mapping === "paused") await device.run(() => Promise.resolve());
    }));
  }

  /** The other node may have given the label to another volume a moment ago. */
  async #find(label: string, { verb }: VolumeCall): Promise<Entry | undefined> {
    const { member, runtime, copies: { labels } } = this.#parts;
    if (labels.findDisk(label) === null) await member.barrier();
    else if (verb !== "deactivate" && runtime.node.config.view().quorate) {
      // A volume that is active stays usable without a quorum.
      await member.barrier().catch(() => {});
    }
    return this.#entries.get(labels.findDisk(label) ?? "");
  }

  async #migrate(vmid: number, phase: "sending" | "sent"): Promise<void> {
    await this.#parts.member.barrier();
    for (const entry of [...this.#entries.values()]) {
      const { volume } = entry;
      if (volume.record.remains !== null || !volume.vmids.includes(vmid)) continue;
      await serve(entry, () => reportProgress(volume, phase, vmid));
    }
  }

  #publishOwners(): void {
    const entries = [...this.#entries.values()];
    try {
      this.#ownerFiles.update(entries.map(({ volume }) => volume));
    } catch (error) {
      for (const entry of entries) this.#report(entry, error);
    }
  }

  #serve(entry: Entry, label: string, call: VolumeCall): Promise<void> {
    const { volume } = entry;
    if (call.verb === "snapshot") {
      return this.#snapshots.take(volume, call.snapshot, call.local === true);
    }
    if (call.verb === "delete-snapshot") return this.#snapshots.delete(volume, call.snapshot);
    return serve(entry, () => serveCall(volume, label, call));
  }

  /** Takes the queues in the same order each time, so that two jobs never wait for each other. */
  #hold(volumes: readonly LocalVolume[], job: () => Promise<void>): Promise<void> {
    const entries = [...this.#entries.values()].filter(({ volume }) => volumes.includes(volume));
    return entries.reduce((inner, entry) => () => serve(entry, inner), job)();
  }

  #load(disk: string): void {
    const bytes = this.#parts.runtime.node.config.read(volumePath(disk));
    const record = bytes && parseVolume(bytes);
    const known = this.#entries.get(disk);
    if (record === null) return void this.#entries.delete(disk);
    if (known !== undefined) return void (known.volume.record = record);
    const volume = new LocalVolume(this.#parts, disk, record);
    const handover = new Handover(volume);
    this.#entries.set(disk, {
      volume,
      handover,
      device: new Queue(),
      pool: new Queue(),
      lastFault: "",
    });
    if (!this.#isClosed) this.#timer ??= setInterval(() => this.look(), AGAIN_MS);
  }

  async #settlePool(volume: LocalVolume): Promise<void> {
    // Nothing is deleted on the word of an old tree.
    await this.#parts.member.barrier();
    if (this.#entries.get(volume.diskName)?.volume !== volume) return;
    if (hasRemains(volume)) return await removeRemains(volume);
    if (volume.hasCopy) await this.#snapshots.settle(volume);
  }

  /** The work is tried again, so neither a repeated fault nor the lack of a majority is logged. */
  #report(entry: Entry, error: unknown): void {
    const text = `volume ${entry.volume.record.name}: ${messageOf(error)}`;
    if (error instanceof ProblemError || this.#isClosed || text === entry.lastFault) return;
    entry.lastFault = text;
    this.#parts.recorder.write({ stream: "storage", text, routine: false, code: null });
  }
}

async function serve({ volume, device, handover }: Entry, job: () => Promise<void>): Promise<void> {
  await device.run(job).catch((error) => {
    handover.doubt();
    throw error instanceof ProblemError ? error : volume.unready(messageOf(error));
  });
}

/** Runs jobs one at a time. */
class Queue {
  #last: Promise<unknown> = Promise.resolve();
  #length = 0;
  #hasOffer = false;

  get isBusy(): boolean {
    return this.#length > 0;
  }

  run(job: () => Promise<void>): Promise<void> {
    this.#length++;
    const result = this.#last.then(job).finally(() => this.#length--);
    this.#last = result.catch(() => {});
    return result;
  }

  /** Adds a job that never rejects, unless an offered one is still waiting. */
  offer(job: () => Promise<void>): void {
    if (this.#hasOffer) return;
    this.#hasOffer = true;
    this.run(() => {
      this.#hasOffer = false;
      return job();
    });
  }
}
