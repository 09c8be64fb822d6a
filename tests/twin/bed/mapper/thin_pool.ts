/** The target `thin-pool`. A power cut loses the chunks that it has mapped since the last flush. @module */
import { type Blocks, KernelError, MustWait, splitRange } from "./blocks.ts";
import { type Chunk, ThinMetadata } from "./thin_metadata.ts";

/** This is the kernel's default for `no_space_timeout`. */
const NO_SPACE_TIMEOUT_MS = 60_000;
const METADATA_BLOCK = 4096;
/** A leaf of the kernel's B-tree is half full after appends. */
const MAPPINGS_PER_BLOCK = 126;
const FIXED_METADATA_BLOCKS = 10;
const ID_MAX = 2 ** 24 - 1;

export interface PoolTable {
  readonly metadata: Blocks;
  readonly data: Blocks;
  readonly chunkBytes: number;
  readonly chunkCount: number;
  readonly features: readonly string[];
}

/** A volume that a mapping uses. */
export interface VolumeUser {
  readonly id: number;
  readonly isSuspended: boolean;
}

export class ThinPool {
  readonly #metadata: ThinMetadata;
  #table: PoolTable;
  /** The chunks that are not committed yet, by volume and position. */
  readonly #pending = new Map<number, Map<number, Chunk>>();
  readonly #taken = new Set<number>();
  #cursor = 0;
  #fullSince: number | null = null;

  constructor(table: PoolTable) {
    const found = ThinMetadata.readFrom(table.metadata);
    this.#metadata = found ?? new ThinMetadata(table.chunkBytes, table.chunkCount);
    if (found === null) table.metadata.write(0, this.#metadata.makeSuperblock());
    if (this.#metadata.chunkBytes !== table.chunkBytes) throw new KernelError("EINVAL");
    this.#table = table;
  }

  /** Takes a table into use. A pool can grow, but never shrink. */
  resume(table: PoolTable): void {
    if (table.chunkCount < this.#metadata.chunkCount) throw new KernelError("EINVAL");
    if (table.chunkCount > this.#metadata.chunkCount) this.#fullSince = null;
    this.#metadata.chunkCount = table.chunkCount;
    this.#table = table;
  }

  commit(): void {
    for (const [id, chunks] of this.#pending) {
      for (const [position, chunk] of chunks) this.#metadata.map(id, position, chunk);
    }
    this.#pending.clear();
    this.#taken.clear();
    if (this.#metadata.users.size < this.#metadata.chunkCount) this.#fullSince = null;
  }

  receive([verb, ...words]: readonly string[], users: readonly VolumeUser[]): void {
    const metadata = this.#metadata;
    const [first = NaN, second = NaN] = words.map(Number);
    if (verb?.startsWith("create") && !(first <= ID_MAX)) throw new KernelError("EINVAL");
    this.commit();

    switch (`${verb} ${words.length}`) {
      case "create_thin 1":
        metadata.create(first);
        break;
      case "create_snap 2":
        // The kernel accepts an origin that is being written, and then corrupts the snapshot.
        if (users.some(({ id, isSuspended }) => id === second && !isSuspended)) {
          throw new KernelError("EBUSY");
        }
        metadata.create(first, second);
        break;
      case "delete 1":
        if (users.some(({ id }) => id === first)) throw new KernelError("EBUSY");
        metadata.delete(first);
        break;
      case "set_transaction_id 2":
        if (metadata.transaction !== first) throw new KernelError("EINVAL");
        metadata.transaction = second;
        break;
      case "reserve_metadata_snap 0":
        if (metadata.reserved !== null) throw new KernelError("EBUSY");
        metadata.reserved = new Map([...metadata.volumes].map(([id, all]) => [id, new Map(all)]));
        break;
      case "release_metadata_snap 0":
        if (metadata.reserved === null) throw new KernelError("EINVAL");
        metadata.reserved = null;
        break;
      default:
        throw new KernelError("EINVAL");
    }
    this.commit();
  }

  /** The used blocks of the metadata are an estimate. */
  formatStatus(): string {
    const { transaction, users, volumes, chunkCount, reserved } = this.#metadata;
    const { metadata, features } = this.#table;
    const blocks = FIXED_METADATA_BLOCKS + volumes.size +
      Math.floor(users.size / MAPPINGS_PER_BLOCK);
    const discards = features.find((each) => /^(ignore|no)_discard/.test(each));
    return [
      transaction,
      `${blocks}/${metadata.bytes / METADATA_BLOCK}`,
      `${users.size + this.#taken.size}/${chunkCount}`,
      reserved === null ? "-" : blocks,
      this.#fullSince === null ? "rw" : "out_of_data_space",
      discards ?? "discard_passdown",
      this.#failsWhenFull ? "error_if_no_space" : "queue_if_no_space",
      "- 1024 ",
    ].join(" ");
  }

  formatVolumeStatus(id: number): string {
    const positions = [...this.#metadata.find(id).keys(), ...this.#pending.get(id)?.keys() ?? []];
    const sectors = this.#table.chunkBytes / 512;
    const last = positions.reduce((a, b) => Math.max(a, b), -1);
    return `${new Set(positions).size * sectors} ${last < 0 ? "-" : (last + 1) * sectors - 1}`;
  }

  openVolume(id: number, bytes: number): Blocks {
    this.#metadata.find(id);
    return {
      bytes,
      read: (offset, into) => this.#read(id, offset, into),
      write: (offset, data) => this.#write(id, offset, data),
      flush: () => {
        this.#table.data.flush();
        this.commit();
      },
      discard: (offset, length) => this.#discard(id, offset, length),
    };
  }

  get #failsWhenFull(): boolean {
    return this.#table.features.includes("error_if_no_space") ||
      performance.now() > (this.#fullSince ?? Infinity) + NO_SPACE_TIMEOUT_MS;
  }

  #lookUp(id: number, offset: number): Chunk | undefined {
    const position = Math.floor(offset / this.#table.chunkBytes);
    return this.#pending.get(id)?.get(position) ?? this.#metadata.find(id).get(position);
  }

  #read(id: number, offset: number, into: Uint8Array): void {
    const { data, chunkBytes } = this.#table;
    for (const [at, bytes] of splitRange(offset, into.length, chunkBytes)) {
      const piece = into.subarray(at - offset, at - offset + bytes);
      const chunk = this.#lookUp(id, at);
      if (chunk === undefined) piece.fill(0);
      else data.read(chunk.physical * chunkBytes + at % chunkBytes, piece);
    }
  }

  #write(id: number, offset: number, content: Uint8Array): void {
    const { data, chunkBytes } = this.#table;
    for (const [at, bytes] of splitRange(offset, content.length, chunkBytes)) {
      const piece = content.subarray(at - offset, at - offset + bytes);
      const chunk = this.#lookUp(id, at);
      if (chunk?.isShared === false) {
        data.write(chunk.physical * chunkBytes + at % chunkBytes, piece);
        continue;
      }

      const physical = this.#allocate();
      const whole = new Uint8Array(chunkBytes);
      const isZeroed = !this.#table.features.includes("skip_block_zeroing");
      if (chunk !== undefined || !isZeroed) {
        data.read((chunk?.physical ?? physical) * chunkBytes, whole);
      }
      whole.set(piece, at % chunkBytes);
      data.write(physical * chunkBytes, whole);

      const pending = this.#pending.get(id) ?? new Map<number, Chunk>();
      pending.set(Math.floor(at / chunkBytes), { physical, isShared: false });
      this.#pending.set(id, pending);
      this.#taken.add(physical);
    }
  }

  /** A loop device writes zeros by discarding, so a part of a chunk cannot be ignored. */
  #discard(id: number, offset: number, length: number): void {
    const { chunkBytes, features } = this.#table;
    if (features.includes("ignore_discard")) throw new KernelError("EOPNOTSUPP");
    this.commit();
    for (const [at, bytes] of splitRange(offset, length, chunkBytes)) {
      if (bytes === chunkBytes) this.#metadata.unmap(id, at / chunkBytes);
      else if (this.#lookUp(id, at) !== undefined) this.#write(id, at, new Uint8Array(bytes));
    }
    this.commit();
  }

  #allocate(): number {
    const { users, chunkCount } = this.#metadata;
    if (users.size + this.#taken.size === chunkCount) this.commit();
    if (users.size === chunkCount) {
      this.#fullSince ??= performance.now();
      throw this.#failsWhenFull ? new KernelError("ENOSPC") : new MustWait();
    }

    while (users.has(this.#cursor) || this.#taken.has(this.#cursor)) {
      this.#cursor = (this.#cursor + 1) % chunkCount;
    }
    return this.#cursor;
  }
}
