/**
 * The committed metadata of a thin pool. It stays in this process, which outlives the hosts. The
 * metadata device gets only a key to it, so the volumes travel with the disk, and end with it.
 *
 * @module
 */
import { type Blocks, KernelError } from "./blocks.ts";

const SUPERBLOCK_BYTES = 4096;
/** The kernel's superblock has this number at this offset. The key follows it. */
const [MAGIC, MAGIC_AT, KEY_AT, KEY_BYTES] = [27_022_010, 32, 40, 36];

/** A chunk that a snapshot has ever shared is copied by the next write, as in the kernel. */
export interface Chunk {
  readonly physical: number;
  readonly isShared: boolean;
}

/** The chunks of each thin volume, by their positions in it. */
export type Volumes = Map<number, Map<number, Chunk>>;

export class ThinMetadata {
  static readonly #byKey = new Map<string, ThinMetadata>();
  readonly chunkBytes: number;
  chunkCount: number;
  transaction = 0;
  readonly volumes: Volumes = new Map();
  /** What `reserve_metadata_snap` has kept. It outlasts a power cut. */
  reserved: Volumes | null = null;
  /** How many volumes use each physical chunk. Free chunks are absent. */
  readonly users = new Map<number, number>();

  constructor(chunkBytes: number, chunkCount: number) {
    this.chunkBytes = chunkBytes;
    this.chunkCount = chunkCount;
  }

  /** Returns null for a blank device, and throws if it holds anything else. */
  static readFrom(device: Blocks): ThinMetadata | null {
    const block = new Uint8Array(SUPERBLOCK_BYTES);
    device.read(0, block);
    if (block.every((byte) => byte === 0)) return null;

    const key = new TextDecoder().decode(block.subarray(KEY_AT, KEY_AT + KEY_BYTES));
    const metadata = this.#byKey.get(key);
    if (metadata === undefined) throw new KernelError("ENOTBLK");
    return metadata;
  }

  makeSuperblock(): Uint8Array {
    const [block, key] = [new Uint8Array(SUPERBLOCK_BYTES), crypto.randomUUID()];
    new DataView(block.buffer).setUint32(MAGIC_AT, MAGIC, true);
    block.set(new TextEncoder().encode(key), KEY_AT);
    ThinMetadata.#byKey.set(key, this);
    return block;
  }

  find(id: number): Map<number, Chunk> {
    const volume = this.volumes.get(id);
    if (volume === undefined) throw new KernelError("ENODATA");
    return volume;
  }

  /** Creates an empty volume, or a snapshot of `origin`. */
  create(id: number, origin?: number): void {
    if (this.volumes.has(id)) throw new KernelError("EEXIST");
    const chunks = origin === undefined ? new Map<number, Chunk>() : this.find(origin);

    this.volumes.set(id, new Map());
    for (const [position, { physical }] of chunks) {
      const shared = { physical, isShared: true };
      chunks.set(position, shared);
      this.map(id, position, shared);
    }
  }

  delete(id: number): void {
    for (const position of this.find(id).keys()) this.unmap(id, position);
    this.volumes.delete(id);
  }

  map(id: number, position: number, chunk: Chunk): void {
    this.unmap(id, position);
    this.find(id).set(position, chunk);
    this.users.set(chunk.physical, (this.users.get(chunk.physical) ?? 0) + 1);
  }

  unmap(id: number, position: number): void {
    const volume = this.find(id);
    const chunk = volume.get(position);
    if (chunk === undefined) return;

    volume.delete(position);
    const others = (this.users.get(chunk.physical) ?? 0) - 1;
    if (others === 0) this.users.delete(chunk.physical);
    else this.users.set(chunk.physical, others);
  }
}
