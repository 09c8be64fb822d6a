/** The gate's BPF program, in the instruction set of RFC 9669. Pure. @module */

/** What a classifier returns. They mean the same with a filter (cls_bpf) and without one (tcx). */
export const VERDICT = { next: -1, drop: 2 } as const;

const OPCODE = {
  loadWide: 0x18,
  loadFromMemory: 0x79,
  move: 0xb7,
  jumpIfNotBelow: 0x3d,
  call: 0x85,
  exit: 0x95,
} as const;
/** With this source, a wide load yields the address of a map's value. */
const BPF_PSEUDO_MAP_VALUE = 2;
const BPF_FUNC_KTIME_GET_BOOT_NS = 125;

interface Instruction {
  readonly opcode: number;
  readonly target?: number;
  readonly source?: number;
  readonly offset?: number;
  readonly value?: number;
}

/** Returns a program that drops each packet once CLOCK_BOOTTIME has reached the number in a map. */
export function assembleGate(map: number): Uint8Array<ArrayBuffer> {
  return assemble([
    // r0 = now
    { opcode: OPCODE.call, value: BPF_FUNC_KTIME_GET_BOOT_NS },
    // r1 = deadline
    { opcode: OPCODE.loadWide, target: 1, source: BPF_PSEUDO_MAP_VALUE, value: map },
    { opcode: 0 },
    { opcode: OPCODE.loadFromMemory, target: 1, source: 1 },
    // return r0 >= r1 ? drop : next
    { opcode: OPCODE.jumpIfNotBelow, target: 0, source: 1, offset: 2 },
    { opcode: OPCODE.move, target: 0, value: VERDICT.next },
    { opcode: OPCODE.exit },
    { opcode: OPCODE.move, target: 0, value: VERDICT.drop },
    { opcode: OPCODE.exit },
  ]);
}

function assemble(instructions: readonly Instruction[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(8 * instructions.length);
  const view = new DataView(bytes.buffer);
  for (const [at, instruction] of instructions.entries()) {
    const { opcode, target = 0, source = 0, offset = 0, value = 0 } = instruction;
    bytes.set([opcode, source << 4 | target], 8 * at);
    view.setInt16(8 * at + 2, offset, true);
    view.setInt32(8 * at + 4, value, true);
  }
  return bytes;
}
