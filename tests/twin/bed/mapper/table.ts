/** Reads a table of the targets `linear`, `thin-pool`, `thin` or `error`. @module */
import { type Blocks, KernelError, MustWait, SECTOR } from "./blocks.ts";
import { ThinPool } from "./thin_pool.ts";

const POOL_FEATURES = [
  "skip_block_zeroing",
  "ignore_discard",
  "no_discard_passdown",
  "error_if_no_space",
];
/** A pool's chunk is a multiple of so many sectors. */
const CHUNK_UNIT = 128;

/** A device that a table names. Only a mapping has more than its blocks. */
export interface Device extends Blocks {
  readonly table?: Table;
  readonly isSuspended?: boolean;
}

export interface Table {
  readonly text: string;
  readonly blocks: Blocks;
  /** These stay open while the table exists. */
  readonly devices: readonly Device[];
  /** The pool that it is, or whose volume it maps. */
  readonly pool?: ThinPool;
  readonly volume?: number;
  /** Runs when the table is taken into use, and may refuse. */
  activate?(): void;
  formatStatus(): string;
}

interface Line {
  readonly start: number;
  readonly bytes: number;
  readonly target: string;
  readonly words: readonly string[];
}

type OpenDevice = (name: string) => Device;

/** `former` is the table that the new one is to replace. */
export function parseTable(text: string, open: OpenDevice, former?: Table): Table {
  let end = 0;
  const lines = text.trim().split("\n").map((line): Line => {
    const [start = "", length = "", target = "", ...words] = line.trim().split(/\s+/);
    const bytes = parseCount(length) * SECTOR;
    if (parseCount(start) * SECTOR !== end || bytes === 0) throw new KernelError("EINVAL");
    end += bytes;
    return { start: end - bytes, bytes, target, words };
  });

  const only = lines.length === 1 ? lines[0] : undefined;
  if (only?.target === "error") return makeErrorTable(end);
  if (only?.target === "thin-pool") return { text, ...parsePool(only, open, former?.pool) };
  if (only?.target === "thin") return { text, ...parseThin(only, open) };
  return { text, ...parseLinear(lines, open) };
}

export function makeErrorTable(bytes: number): Table {
  const fail = () => {
    throw new KernelError("EIO");
  };
  const text = `0 ${bytes / SECTOR} error `;
  const blocks = { bytes, read: fail, write: fail, flush: fail, discard: fail };
  return { text, blocks, devices: [], formatStatus: () => text };
}

function parseCount(word: string | undefined): number {
  if (!/^\d+$/.test(word ?? "")) throw new KernelError("EINVAL");
  return Number(word);
}

function parseLinear(lines: readonly Line[], open: OpenDevice): Omit<Table, "text"> {
  const segments = lines.map(({ start, bytes, target, words }) => {
    if (target !== "linear" || words.length !== 2) throw new KernelError("EINVAL");
    const [device, from] = [open(words[0] ?? ""), parseCount(words[1]) * SECTOR];
    if (from + bytes > device.bytes) throw new KernelError("EINVAL");
    return { start, bytes, device, from };
  });
  const transfer = (way: "read" | "write") => (offset: number, buffer: Uint8Array) => {
    for (const { start, bytes, device, from } of segments) {
      const first = Math.max(offset, start);
      const end = Math.min(offset + buffer.length, start + bytes);
      if (first >= end) continue;
      device[way](from + first - start, buffer.subarray(first - offset, end - offset));
    }
  };

  const devices = segments.map(({ device }) => device);
  return {
    devices,
    blocks: {
      bytes: lines.reduce((sum, { bytes }) => sum + bytes, 0),
      read: transfer("read"),
      write: transfer("write"),
      flush: () => devices.forEach((device) => device.flush()),
    },
    formatStatus: () =>
      lines.map(({ start, bytes }) => `${start / SECTOR} ${bytes / SECTOR} linear `).join("\n"),
  };
}

function parsePool(
  { bytes, words }: Line,
  open: OpenDevice,
  former: ThinPool | undefined,
): Omit<Table, "text"> {
  const [metadataName = "", dataName = "", chunk, lowWater, count = "0", ...features] = words;
  const [metadata, data] = [open(metadataName), open(dataName)];
  const chunkBytes = parseCount(chunk) * SECTOR;
  parseCount(lowWater);
  const isValid = chunkBytes > 0 && chunkBytes % (CHUNK_UNIT * SECTOR) === 0 &&
    parseCount(count) === features.length &&
    features.every((each) => POOL_FEATURES.includes(each)) && bytes <= data.bytes;
  if (!isValid) throw new KernelError("EINVAL");

  const chunkCount = Math.floor(bytes / chunkBytes);
  const table = { metadata, data, chunkBytes, chunkCount, features };
  const pool = former ?? new ThinPool(table);
  return {
    pool,
    devices: [metadata, data],
    blocks: {
      bytes,
      read: (offset, into) => data.read(offset, into),
      write: (offset, content) => data.write(offset, content),
      flush: () => data.flush(),
    },
    activate: () => pool.resume(table),
    formatStatus: () => `0 ${bytes / SECTOR} thin-pool ${pool.formatStatus()}`,
  };
}

function parseThin({ bytes, words }: Line, open: OpenDevice): Omit<Table, "text"> {
  const [device, volume] = [open(words[0] ?? ""), parseCount(words[1])];
  const { pool, volume: otherVolume } = device.table ?? {};
  if (pool === undefined || otherVolume !== undefined || words.length !== 2) {
    throw new KernelError("EINVAL");
  }
  const blocks = pool.openVolume(volume, bytes);
  if (device.isSuspended) throw new KernelError("EINVAL");

  const enter = () => {
    if (device.isSuspended) throw new MustWait();
    return blocks;
  };
  return {
    pool,
    volume,
    devices: [device],
    blocks: {
      bytes,
      read: (offset, into) => enter().read(offset, into),
      write: (offset, content) => enter().write(offset, content),
      flush: () => enter().flush(),
      discard: (offset, length) => enter().discard?.(offset, length),
    },
    formatStatus: () => `0 ${bytes / SECTOR} thin ${pool.formatVolumeStatus(volume)}`,
  };
}
