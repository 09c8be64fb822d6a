/** Shows block devices as files of a FUSE mount, so that loop devices can be put on them. @module */
import { openSync } from "node:fs";
import { HERE } from "../../../../mod/host/ffi/abi.ts";
import { FuseDevice, MNT_DETACH, unmount } from "../../../../mod/host/ffi/fuse_device.ts";
import { pause } from "../../../../mod/host/linux/process/process_tracker.ts";
import { type Blocks, KernelError, MustWait } from "./blocks.ts";

const OPCODES = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  flush: 25,
  init: 26,
  interrupt: 36,
  batchForget: 42,
  fallocate: 43,
} as const;
const UNANSWERED: readonly number[] = [OPCODES.forget, OPCODES.interrupt, OPCODES.batchForget];
const [REQUEST_HEAD, REPLY_HEAD, WRITE_HEAD] = [40, 16, 40];
const TRANSFER_MAX = 1024 ** 2;
const BURST_MAX = 256;
const ROOT = 1;
const [FUSE_BIG_WRITES, FUSE_MAX_PAGES, FOPEN_DIRECT_IO] = [1 << 5, 1 << 22, 1];
const FALLOC_FL_PUNCH_HOLE = 2;
const NOTHING = new Uint8Array();

/** A file is named by its node's number. */
export class BlockFiles {
  readonly #folder: string;
  readonly #device: FuseDevice;
  readonly #files = new Map<number, Blocks>();
  readonly #waiting: Uint8Array[] = [];

  private constructor(device: FuseDevice, folder: string) {
    this.#device = device;
    this.#folder = folder;
  }

  /** The mount is detached from `target` at once, so that it ends with this process. */
  static async mount(target: string): Promise<BlockFiles> {
    const device = FuseDevice.open("/dev/fuse", TRANSFER_MAX + 4096);
    if (typeof device === "number") throw new Error(`/dev/fuse: error ${device}`);
    const data = "rootmode=40000,user_id=0,group_id=0";
    const errno = device.mount({ source: "mapper", target, type: "fuse", flags: 0n, data });
    if (errno !== 0) throw new Error(`mount: error ${errno}`);

    const files = new BlockFiles(device, `/proc/${Deno.pid}/fd/${openSync(target, HERE.O_PATH)}`);
    void files.#serve();
    await unmount(target, MNT_DETACH);
    return files;
  }

  /** Returns the path of a new file. */
  add(blocks: Blocks): string {
    const node = ROOT + 1 + this.#files.size;
    this.#files.set(node, blocks);
    return `${this.#folder}/${node}`;
  }

  /** Tries the requests again that had to wait. */
  retry(): void {
    for (const request of this.#waiting.splice(0)) this.#answer(request);
  }

  async #serve(): Promise<never> {
    for (let count = 1;; count++) {
      const result = this.#device.read();
      if (result.got === "error") throw new Error(`/dev/fuse: error ${result.errno}`);
      if (result.got === "request") this.#answer(result.bytes);
      else await this.#device.wait();
      // A steady stream of requests must not keep the commands waiting.
      if (count % BURST_MAX === 0) await pause(0);
    }
  }

  #answer(request: Uint8Array): void {
    const head = new DataView(request.buffer, request.byteOffset);
    const opcode = head.getUint32(4, true);
    if (UNANSWERED.includes(opcode)) return;

    let [body, errno]: [Uint8Array, number] = [NOTHING, 0];
    try {
      body = this.#perform(opcode, head.getUint32(16, true), request.subarray(REQUEST_HEAD));
    } catch (error) {
      if (error instanceof MustWait) return void this.#waiting.push(request);
      if (!(error instanceof KernelError)) throw error;
      errno = error.errno;
    }

    const reply = pack(REPLY_HEAD + body.length, { 0: REPLY_HEAD + body.length, 4: -errno });
    reply.set(request.subarray(8, 16), 8);
    reply.set(body, REPLY_HEAD);
    this.#device.write(reply);
  }

  #perform(opcode: number, node: number, body: Uint8Array): Uint8Array {
    const fields = new DataView(body.buffer, body.byteOffset, body.length);
    const readLong = (at: number) => Number(fields.getBigUint64(at, true));
    switch (opcode) {
      case OPCODES.init:
        // These are the protocol's version, the flags, and the largest write in bytes and in pages.
        return pack(64, {
          0: 7,
          4: 28,
          12: FUSE_BIG_WRITES | FUSE_MAX_PAGES,
          20: TRANSFER_MAX,
          28: TRANSFER_MAX / 4096,
        });
      case OPCODES.lookup: {
        const found = parseInt(new TextDecoder().decode(body));
        return this.#describe(found, pack(128, { 0: found }));
      }
      case OPCODES.getattr:
        return this.#describe(node, pack(104));
      case OPCODES.statfs:
        return pack(80, { 40: 4096, 44: 255, 48: 4096 });
      case OPCODES.open:
        return pack(16, { 8: FOPEN_DIRECT_IO });
      case OPCODES.read: {
        const [blocks, offset] = [this.#find(node), readLong(8)];
        const length = Math.min(fields.getUint32(16, true), blocks.bytes - offset);
        const data = new Uint8Array(Math.max(0, length));
        blocks.read(offset, data);
        return data;
      }
      case OPCODES.write:
        this.#find(node).write(readLong(8), body.subarray(WRITE_HEAD));
        return pack(8, { 0: body.length - WRITE_HEAD });
      case OPCODES.fsync:
        this.#find(node).flush();
        return NOTHING;
      case OPCODES.fallocate: {
        const blocks = this.#find(node);
        const isDiscard = (fields.getUint32(24, true) & FALLOC_FL_PUNCH_HOLE) !== 0;
        if (!isDiscard || blocks.discard === undefined) throw new KernelError("EOPNOTSUPP");
        blocks.discard(readLong(8), readLong(16));
        return NOTHING;
      }
      case OPCODES.flush:
      case OPCODES.release:
        return NOTHING;
      default:
        throw new KernelError("ENOSYS");
    }
  }

  /** Puts a node's number, size, mode and link count into the attributes that end a reply. */
  #describe(node: number, reply: Uint8Array): Uint8Array {
    const [bytes, mode] = node === ROOT ? [0, 0o40700] : [this.#find(node).bytes, 0o100600];
    const size = { 8: bytes % 2 ** 32, 12: Math.floor(bytes / 2 ** 32) };
    const attributes = pack(88, { 0: node, ...size, 60: mode, 64: 1 });
    reply.set(attributes, reply.length - attributes.length);
    return reply;
  }

  #find(node: number): Blocks {
    const blocks = this.#files.get(node);
    if (blocks === undefined) throw new KernelError("ENOENT");
    return blocks;
  }
}

/** Returns a structure of zeros with these 32-bit fields, by their offsets. */
function pack(
  bytes: number,
  fields: Readonly<Record<number, number>> = {},
): Uint8Array<ArrayBuffer> {
  const view = new DataView(new ArrayBuffer(bytes));
  for (const [at, value] of Object.entries(fields)) view.setInt32(Number(at), value, true);
  return new Uint8Array(view.buffer);
}
