/** The calls of bpf(2) that a gate needs, as in linux/bpf.h. Each returns a negative errno on failure. @module */
import { HERE } from "../../ffi/abi.ts";
import { addressOf, cString, errno, openLibc, readPageBytes } from "../../ffi/libc.ts";
import { CStruct } from "../../ffi/struct.ts";

const COMMAND = {
  createMap: 0,
  loadProgram: 5,
  attach: 8,
  testRun: 10,
  openProgram: 13,
  openMap: 14,
  describe: 15,
} as const;
const BPF_MAP_TYPE_ARRAY = 2;
const BPF_PROG_TYPE_SCHED_CLS = 3;
const BPF_F_MMAPABLE = 1 << 10;
const BPF_TCX_INGRESS = 46;
const BPF_F_BEFORE = 1 << 3;
const PROT_READ_WRITE = 3;
const MAP_SHARED = 1;
const MAP_FAILED = 2n ** 64n - 1n;
const NAME_BYTES = 16;
const ETHERNET_FRAME_BYTES = 64;

/** The first fields of union bpf_attr for each command. In the first two, the name follows. */
const MAP = new CStruct({
  type: "u32",
  keyBytes: "u32",
  valueBytes: "u32",
  entries: "u32",
  flags: "u32",
  innerMap: "u32",
  numaNode: "u32",
});
const PROGRAM = new CStruct({
  type: "u32",
  count: "u32",
  instructions: "pointer",
  license: "pointer",
  logLevel: "u32",
  logBytes: "u32",
  log: "pointer",
  kernelVersion: "u32",
  flags: "u32",
});
const ATTACHMENT = new CStruct({ link: "u32", program: "u32", type: "u32", flags: "u32" });
const TEST_RUN = new CStruct({
  program: "u32",
  result: "i32",
  inBytes: "u32",
  outBytes: "u32",
  in: "pointer",
  out: "pointer",
  repeat: "u32",
  durationNs: "u32",
});
const DESCRIPTION = new CStruct({ object: "u32", bytes: "u32", info: "pointer" });
/** struct bpf_map_info has its name here. It and struct bpf_prog_info begin with a type and an ID. */
const MAP_NAME_OFFSET = 24;

const SYMBOLS = {
  // long syscall(long number, ...);
  syscall: { parameters: ["i64", "i64", "buffer", "u64"], result: "i64" },
  // void *mmap(void *addr, size_t length, int prot, int flags, int fd, off_t offset);
  mmap: { parameters: ["pointer", "usize", "i32", "i32", "i32", "i64"], result: "pointer" },
  // int munmap(void *addr, size_t length);
  munmap: { parameters: ["pointer", "usize"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

let loaded: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

function libc(): NonNullable<typeof loaded> {
  return loaded ??= openLibc(SYMBOLS);
}

/** The buffers that the last call has passed by address. This keeps them from being collected. */
const lent: Uint8Array[] = [];

function lend(buffer: Uint8Array<ArrayBuffer>): bigint {
  lent.push(buffer);
  return addressOf(buffer);
}

function call(command: keyof typeof COMMAND, attributes: Uint8Array<ArrayBuffer>): number {
  const [number, size] = [BigInt(HERE.SYS_bpf), BigInt(attributes.length)];
  const result = Number(libc().syscall(number, BigInt(COMMAND[command]), attributes, size));
  const outcome = result < 0 ? -errno() : result;
  lent.length = 0;
  return outcome;
}

function withName(fields: Uint8Array, name: string): Uint8Array<ArrayBuffer> {
  const attributes = new Uint8Array(fields.length + NAME_BYTES);
  attributes.set(fields);
  attributes.set(cString(name), fields.length);
  return attributes;
}

/** Creates a map that holds one 64-bit number, which is 0, and returns its descriptor. */
export function createCell(name: string): number {
  const shape = { type: BPF_MAP_TYPE_ARRAY, keyBytes: 4, valueBytes: 8, entries: 1 };
  return call("createMap", withName(MAP.encode({ ...shape, flags: BPF_F_MMAPABLE }), name));
}

/** The number in such a map. One store replaces it, so a program never reads half of it. */
export interface MappedCell {
  readonly value: BigUint64Array;
  unmap(): void;
}

export function mapCell(descriptor: number): MappedCell | number {
  const bytes = BigInt(readPageBytes());
  const start = libc().mmap(null, bytes, PROT_READ_WRITE, MAP_SHARED, descriptor, 0n);
  if (start === null || Deno.UnsafePointer.value(start) === MAP_FAILED) return -errno();
  const memory = Deno.UnsafePointerView.getArrayBuffer(start, BigUint64Array.BYTES_PER_ELEMENT);
  return { value: new BigUint64Array(memory), unmap: () => void libc().munmap(start, bytes) };
}

/** Loads a classifier of packets, and returns its descriptor. */
export function loadClassifier(name: string, instructions: Uint8Array<ArrayBuffer>): number {
  const fields = PROGRAM.encode({
    type: BPF_PROG_TYPE_SCHED_CLS,
    count: instructions.length / 8,
    instructions: lend(instructions),
    license: lend(cString("")),
  });
  return call("loadProgram", withName(fields, name));
}

/** Runs a classifier on an empty frame, and returns its verdict; null if that fails. */
export function tryClassifier(program: number): number | null {
  const frame = { in: lend(new Uint8Array(ETHERNET_FRAME_BYTES)), inBytes: ETHERNET_FRAME_BYTES };
  const attributes = TEST_RUN.encode({ program, ...frame });
  return call("testRun", attributes) < 0 ? null : TEST_RUN.get(attributes, "result");
}

/** Puts a classifier before all else that sees a link's incoming frames. This needs Linux 6.6. */
export function attachFirst(program: number, link: number): number {
  const place = { link, type: BPF_TCX_INGRESS, flags: BPF_F_BEFORE };
  return call("attach", ATTACHMENT.encode({ program, ...place }));
}

/** Returns a descriptor of the program or the map with this ID. */
export function openById(kind: "openProgram" | "openMap", id: number): number {
  return call(kind, new Uint8Array(Uint32Array.of(id).buffer));
}

/** Returns the ID of a program or a map, which is 0 on failure, and the name of a map. */
export function describe(object: number, kind: "program" | "map"): { id: number; name: string } {
  const info = new Uint8Array(MAP_NAME_OFFSET + NAME_BYTES);
  // The later fields of a program's description are requests for more.
  const bytes = kind === "map" ? info.length : 8;
  call("describe", DESCRIPTION.encode({ object, bytes, info: lend(info) }));
  const [name = ""] = new TextDecoder().decode(info.subarray(MAP_NAME_OFFSET)).split("\0");
  return { id: new DataView(info.buffer).getUint32(4, true), name };
}

export function closeDescriptor(descriptor: number): void {
  if (descriptor >= 0) libc().close(descriptor);
}
