/** One volume as this node sees it: its two records, its mapping and DRBD's state. @module */
import {
  ALREADY_WRITER,
  PROMOTION,
  type ReplicatedDisk,
} from "../../base/cluster/replicated_disk.ts";
import {
  MINORS_FOLDER,
  nameDevice,
  parseVolume,
  printVolume,
  type Volume,
  volumePath,
} from "../../base/volumes/volume.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { GuestPlace } from "../../base/proxmox/drives.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { offThread, removePath } from "../../host/linux/fs/off_thread.ts";
import { deviceOf } from "../../operations/disks/stored.ts";
import { type DrbdState, QUORUM_GRACE_MS, type VolumeView } from "../../storage/mod.ts";
import { run } from "../copies/programs.ts";
import type { ReplicatedDisks } from "../copies/service.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";
import { type Extent, Mapping, type MappingFacts } from "./mappings.ts";
import { poll } from "../../host/waiting.ts";
import { isBase } from "../../base/volumes/labels.ts";
import { findMigrant, type VolumeOwners } from "../../base/volumes/owners.ts";

/** How long a request waits for the other node. Proxmox VE aborts some of them after a minute. */
export const PEER_MS = 25_000;
const LOOK_MS = 20;

export interface VolumeParts extends TreeParts {
  readonly copies: Pick<ReplicatedDisks, "records" | "helper" | "settle" | "labels">;
  readonly owners: VolumeOwners;
}

export class LocalVolume {
  readonly parts: VolumeParts;
  readonly diskName: string;
  readonly mapping: Mapping;
  /** The latest record that this node has applied. */
  record: Volume;
  /** The ID of the snapshot that a request on this node is taking. */
  taking: string | null = null;
  #quorateAt = performance.now();

  constructor(parts: VolumeParts, diskName: string, record: Volume) {
    this.parts = parts;
    this.diskName = diskName;
    this.record = record;
    this.mapping = new Mapping(nameDevice(record));
  }

  get self(): string {
    return this.parts.copies.records.self;
  }

  get owner(): GuestPlace | null {
    return this.parts.owners.find(this.record, this.self);
  }

  /** The guests that may have the volume open, on either node. */
  get vmids(): readonly number[] {
    const owners = this.parts.owners.list(this.record.name).map(({ vmid }) => vmid);
    return [...new Set(owners.concat(findMigrant(this.record) ?? []))];
  }

  /** True if the other node has a current copy and one of the volume's guests, and may be alive. */
  get isContested(): boolean {
    const { copies, owners } = this.parts;
    const peer = copies.records.read(this.diskName).disk?.current.find((node) =>
      node !== this.self
    );
    return peer !== undefined && owners.hasOwnerOn(this.record, peer) && !this.#isDead(peer);
  }

  get isSoleOwner(): boolean {
    return this.parts.copies.records.store.isSoleOwner(this.diskName);
  }

  get hasCopy(): boolean {
    return this.parts.copies.records.read(this.diskName).disk?.nodes.includes(this.self) === true;
  }

  /** Throws unless this node has a copy. */
  get disk(): ReplicatedDisk {
    const { disk } = this.parts.copies.records.read(this.diskName);
    if (disk?.nodes.includes(this.self)) return disk;
    throw this.unready(`${this.self} has no copy`);
  }

  get peer(): string {
    return this.disk.nodes.find((node) => node !== this.self) ?? "";
  }

  /** The device of this node's copy. */
  get place(): string {
    return this.disk.devices[this.self] ?? "";
  }

  /** The part of DRBD's device that the guest sees. */
  get extent(): Extent {
    const { bytes, name } = this.record;
    return { device: deviceOf(this.disk), bytes, isReadOnly: isBase(name) };
  }

  get drbd(): DrbdState | null {
    return this.parts.copies.records.states.of(this.diskName);
  }

  /** Returns the mapping through which a snapshot is read. */
  mapSnapshot(name: string): Mapping {
    return new Mapping(nameDevice(this.record), name);
  }

  /** Also notes the present state, so the upkeep calls this every second. */
  hadQuorumLately(isQuorate = this.parts.runtime.node.config.view().quorate): boolean {
    const now = performance.now();
    // The other node can claim nothing from a sole owner until both have a majority again.
    if (isQuorate || this.isSoleOwner) this.#quorateAt = now;
    return now - this.#quorateAt < QUORUM_GRACE_MS;
  }

  /** Adds what is in memory to the facts about the mapping. */
  view(facts: MappingFacts, isOverdue = false): VolumeView {
    const { self, record: { claim }, parts: { copies } } = this;
    const { isPrimary = false, isPeerPrimary = false, isReached = false } = this.drbd ?? {};
    const owner = this.owner?.node ?? null;
    const isCurrent = copies.records.read(this.diskName).disk?.current.includes(self) === true;
    return {
      ...facts,
      self,
      claim,
      owner,
      isOwnerDead: this.#isDead(owner),
      isQuorate: this.hadQuorumLately(),
      isCurrent,
      isPrimary,
      isPeerPrimary,
      isReached,
      isOverdue,
    };
  }

  #isDead(node: string | null): boolean {
    const { runtime } = this.parts;
    const member = runtime.spec.members.find(({ name }) => name === node);
    return member === undefined || runtime.node.ha.isDead(member.id);
  }

  /** `change` may be called again with a newer record, and returns null to change nothing. */
  async edit(reason: string, change: (record: Volume) => Partial<Volume> | null): Promise<void> {
    const edit = (bytes: Uint8Array) => {
      const record = parseVolume(bytes);
      const changed = record && change(record);
      return record && changed && printVolume({ ...record, ...changed });
    };
    const path = volumePath(this.diskName);
    await editFile(this.parts, { path, edit, reason: `volume ${this.record.name}: ${reason}` });
  }

  /** Returns null once this node is the writer; otherwise why it is not, which may pass. */
  async promote(): Promise<string | null> {
    if (this.drbd === null) return this.disk.faults[this.self] ?? "its copy is not set up yet";
    const { code } = await run(this.parts.copies.helper, PROMOTION, this.diskName);
    if (code !== 0 && code !== ALREADY_WRITER) return `the copy on ${this.self} is not current`;
    inMemory(MINORS_FOLDER, (folder) => {
      Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
      Deno.writeTextFileSync(`${folder}/${nameDevice(this.record)}`, `${this.disk.minor}\n`);
    });
    const promotion = await run("drbdsetup", "primary", String(this.disk.minor));
    if (promotion.code === 0) return null;
    return this.isContested && !this.drbd?.isReached
      ? `a guest on ${this.peer} may be using it, and that copy is not connected`
      : promotion.said;
  }

  async demote(): Promise<void> {
    const minor = this.drbd?.minor ?? null;
    if (minor !== null && (await run("drbdsetup", "secondary", String(minor))).code !== 0) return;
    await removePath(`${MINORS_FOLDER}/${nameDevice(this.record)}`);
  }

  /** Returns false if the volume is in use here. */
  async release(): Promise<boolean> {
    if (!await this.mapping.remove()) return false;
    await this.demote();
    return true;
  }

  /** True if the copies on `nodes` have every write. Asks DRBD, because its events may lag. */
  async isInSync(nodes = this.disk.nodes): Promise<boolean> {
    const overview = await offThread("/proc/drbd", Deno.readTextFile);
    const states = new RegExp(`^ *${this.disk.minor}: .* ds:(\\w+)/(\\w+)`, "m");
    const [, own, other] = states.exec(overview) ?? [];
    return nodes.every((node) =>
      this.disk.current.includes(node) && (node === this.self ? own : other) === "UpToDate"
    );
  }

  /** Throws unless the copies on `nodes` have every write. `purpose` names what needs them. */
  async expectInSync(purpose: string, nodes = this.disk.nodes): Promise<void> {
    if (await this.isInSync(nodes)) return;
    throw this.unready(`${purpose} needs a current copy on ${nodes.join(" and on ")}`);
  }

  /** Throws if the volume has lost this label since a request has named it. */
  expectLabel(label: string): void {
    if (this.parts.copies.labels.findDisk(label) === this.diskName) return;
    throw new ProblemError("storage.no-volume", `"${label}" has just been renamed or deleted`);
  }

  unready(why: string): ProblemError {
    return new ProblemError("storage.volume-unready", `${this.record.name}: ${why}`);
  }

  busy(why: string): ProblemError {
    return new ProblemError("storage.volume-busy", `${this.record.name}: ${why}`);
  }
}

/** Waits for a condition on what is in memory; returns false if the time has run out. */
export async function waitUntil(isMet: () => boolean, limitMs = PEER_MS): Promise<boolean> {
  return await poll(isMet, { limitMs, everyMs: LOOK_MS });
}
