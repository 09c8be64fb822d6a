/**
 * The layout of a shared disk, in blocks of 4096 bytes (`block.ts`).
 *
 * ```text
 * block 0           label             owner of the disk, and the disks that decide together with it
 * block 1           witness register  the vote of the disk (streams.ts, WitnessRegister)
 * block 2 to 15     distress          the latest problem of nodes whose lease ran short
 * block 16 + n      pulse slot        written only by node n: its pulse, and its poison pills
 * ```
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { type BootId, type ClusterId, MEMBERS_MAX, type NodeId } from "../../base/id.ts";
import {
  bytes,
  choice,
  f64,
  hex,
  list,
  option,
  type Schema,
  struct,
  text,
  u16,
  u32,
  u64,
} from "../../base/codec/schema.ts";
import type { LastWords, WitnessRegister } from "../../streams.ts";
import { BLOCK_BYTES, closeBlock, type Decoded, openBlock } from "./block.ts";

export const LABEL_BLOCK = 0;
export const REGISTER_BLOCK = 1;
/**
 * First block for distress messages, in which a node whose lease is about to expire reports its
 * problems. Versions of pentad without this feature never use these blocks.
 */
export const DISTRESS_BLOCK = 2;
export const SLOT_BLOCK = 16;
/**
 * Maximum size in bytes of the problem report that a node writes to the disk when its lease is
 * about to expire.
 */
export const DISTRESS_BYTES_MAX = 3900;
/** Highest node id with a pulse slot. */
export const DISK_NODE_MAX = 1023;
/** Bytes that pentad reserves at the start of a disk. */
export const AREA_BYTES = (SLOT_BLOCK + DISK_NODE_MAX + 1) * BLOCK_BYTES;
/** Maximum number of disks that may decide a tie-break together. */
export const GROUP_MAX = 7;
/**
 * Maximum number of letters (messages to other nodes) in one pulse slot: one for every other
 * member.
 */
export const MAIL_MAX = MEMBERS_MAX;

/** The label of a disk: the content of block 0. */
export interface Label {
  /** The id of this disk: 32 hex digits, generated when it was formatted. */
  readonly uuid: string;
  readonly cluster: ClusterId;
  readonly clusterName: string;
  readonly formattedBy: NodeId;
  /** When the disk was formatted, in seconds since 1970; for display only. */
  readonly formattedAt: number;
  /**
   * The disks that were formatted to decide the tie-break together, this one included; empty if
   * this disk is not part of such a group.
   */
  readonly group: readonly string[];
}

/**
 * Confirms that the owner of a pulse slot has read pulse `seq` of `node`. `boot` holds the first 4
 * bytes of that node's boot id.
 */
export interface Echo {
  readonly node: NodeId;
  readonly boot: string;
  readonly seq: number;
}

/** A poison pill: when the node `to` reads it, its incarnation `boot` must stop its resources. */
export interface Letter {
  readonly to: NodeId;
  readonly boot: BootId;
  /**
   * Sequence number of this poison pill (an order to stop all resources) among those of its sender.
   * It lets the recipient tell a new pill from one that it has already obeyed.
   */
  readonly seq: number;
}

/**
 * The value of a pulse's `cause` field when a node writes to a witness without holding its vote.
 * Such a pulse shows that the node can reach the witness, but is not a sign of life. If it counted
 * as one, nodes would have to poll the witness at every beat so as not to miss it.
 */
export const PRESENCE = "presence";

/** One node's pulse. */
export interface PulseSlot {
  readonly node: NodeId;
  readonly boot: BootId;
  readonly seq: number;
  readonly guardMarginMs: number;
  readonly diskLocks: number;
  readonly words: LastWords;
  /** Reason code of the shutdown marker. If there is no marker, it is empty or {@link PRESENCE}. */
  readonly cause: string;
  readonly echoes: readonly Echo[];
  readonly mail: readonly Letter[];
}

/**
 * A distress message: a node whose lease is about to expire describes what went wrong. It is
 * informational only, and does not affect the cluster's behaviour.
 */
export interface Distress {
  readonly boot: BootId;
  /**
   * The message text. It is encrypted, because the disk or the witness may belong to a third party.
   */
  readonly words: Uint8Array;
}

/**
 * Orders the writes to a witness register that spans several disks. Each node that wins the witness
 * vote marks its writes with a higher epoch and with its own reservation key. A register on a
 * single disk has epoch 0.
 */
export interface Ballot {
  readonly epoch: number;
  /** Reservation key of the node that holds the vote: 16 hex digits. */
  readonly key: string;
}

/** The witness register as stored on one disk. */
export interface StoredRegister {
  readonly ballot: Ballot;
  readonly register: WitnessRegister;
}

/**
 * The default ballot (the value that orders writes across several disks), for a witness register
 * that was written without one.
 */
export const NO_BALLOT: Ballot = { epoch: 0, key: "0".repeat(16) };

const LABEL_FIELDS = {
  cluster: hex(16),
  clusterName: text(63),
  formattedBy: u16,
  formattedAt: u64,
};
const LABEL = struct(LABEL_FIELDS);
const GROUP_LABEL = struct({ ...LABEL_FIELDS, group: list(hex(16), GROUP_MAX) });

const REGISTER_FIELDS = {
  version: u64,
  term: u64,
  vote: option(u16),
  subterm: u64,
  set: list(u16, MEMBERS_MAX),
  lastTerm: u64,
  lastIndex: u64,
};
const REGISTER = struct(REGISTER_FIELDS);
const GROUP_REGISTER = struct({ epoch: u64, key: hex(8), ...REGISTER_FIELDS });

const PULSE_FIELDS = {
  boot: hex(8),
  seq: u64,
  guardMarginMs: u32,
  diskLocks: f64,
  words: choice(["none", "clean-stop", "self-fenced"]),
  cause: text(63),
  echoes: list(struct({ node: u16, boot: hex(4), seq: u64 }), MEMBERS_MAX),
};
const PULSE = struct(PULSE_FIELDS);
const MAIL_PULSE = struct({
  ...PULSE_FIELDS,
  mail: list(struct({ to: u16, boot: hex(8), seq: u64 }), MAIL_MAX),
});

const DISTRESS = struct({ boot: hex(8), words: bytes(DISTRESS_BYTES_MAX) });

const LABELS = { label: LABEL as Schema<unknown>, "label of a group": GROUP_LABEL };
const REGISTERS = { register: REGISTER as Schema<unknown>, "register of a group": GROUP_REGISTER };
const PULSES = { pulse: PULSE as Schema<unknown>, "pulse with mail": MAIL_PULSE };

/** Byte offset of a node's pulse slot. */
export function slotOffset(node: number): number {
  assert(node >= 1 && node <= DISK_NODE_MAX, `Node id ${node} has a pulse slot`);
  return (SLOT_BLOCK + node) * BLOCK_BYTES;
}

/** Encodes the label as a block. */
export function encodeLabel(label: Label): Uint8Array {
  const place = { number: 0, uuid: label.uuid };
  if (label.group.length === 0) {
    return closeBlock(place, "label", { schema: LABEL, value: label });
  }
  return closeBlock(place, "label of a group", { schema: GROUP_LABEL, value: label });
}

/** Decodes the label of a disk, which is block 0. */
export function decodeLabel(block: Uint8Array): Decoded<Label> {
  const opened = openBlock({ number: 0, uuid: null }, LABELS, block);
  if (opened.found !== "ok") return opened;
  const { body, uuid } = opened.value;
  const label = { group: [], ...body as Partial<Label>, uuid } as unknown as Label;
  if (label.formattedBy === 0) {
    return { found: "damaged", why: "the label contains the invalid node id 0" };
  }
  const { group } = label;
  const alone = group.length === 0;
  if (!alone && (!group.includes(uuid) || new Set(group).size !== group.length)) {
    return { found: "damaged", why: "the label names a group that does not include this disk" };
  }
  return { found: "ok", value: label };
}

/** Encodes the witness register as a block of the disk `uuid`. */
export function encodeRegister(
  register: WitnessRegister,
  uuid: string,
  ballot: Ballot = NO_BALLOT,
): Uint8Array {
  const place = { number: 0, uuid };
  if (ballot.epoch === 0) {
    return closeBlock(place, "register", { schema: REGISTER, value: register });
  }
  const value = { ...ballot, ...register };
  return closeBlock(place, "register of a group", { schema: GROUP_REGISTER, value });
}

/**
 * Decodes the witness register of the disk `uuid`, together with its ballot (the value that orders
 * writes across several disks).
 */
export function decodeStored(block: Uint8Array, uuid: string): Decoded<StoredRegister> {
  const opened = openBlock({ number: 0, uuid }, REGISTERS, block);
  if (opened.found !== "ok") return opened;
  const { epoch = NO_BALLOT.epoch, key = NO_BALLOT.key, ...register } = opened.value.body as
    & Partial<Ballot>
    & WitnessRegister;
  return { found: "ok", value: { ballot: { epoch, key }, register } };
}

/** Encodes a pulse as a block of the disk `uuid`. */
export function encodePulse(slot: PulseSlot, uuid: string): Uint8Array {
  const guardMarginMs = Math.min(Math.max(Math.floor(slot.guardMarginMs), 0), 0xffffffff);
  const place = { number: slot.node, uuid };
  const value = { ...slot, guardMarginMs };
  if (slot.mail.length === 0) return closeBlock(place, "pulse", { schema: PULSE, value });
  return closeBlock(place, "pulse with mail", { schema: MAIL_PULSE, value });
}

/** Decodes the slot of `node` on the disk `uuid`; null accepts any disk. */
export function decodePulse(
  block: Uint8Array,
  place: { readonly node: NodeId; readonly uuid: string | null },
): Decoded<PulseSlot> {
  const opened = openBlock({ number: place.node, uuid: place.uuid }, PULSES, block);
  if (opened.found !== "ok") return opened;
  const body = opened.value.body as Partial<PulseSlot>;
  return { found: "ok", value: { mail: [], ...body, node: place.node } as unknown as PulseSlot };
}

/**
 * Byte offset of the block to which a node writes its problem report when its lease is about to
 * expire. The block is chosen by node id modulo the number of such blocks, so nodes can share one;
 * the newest report then overwrites the older one.
 */
export function distressOffset(node: number): number {
  return (DISTRESS_BLOCK + node % (SLOT_BLOCK - DISTRESS_BLOCK)) * BLOCK_BYTES;
}

/**
 * Encodes the problem report that `node` leaves when its lease is about to expire, as a block of
 * the disk `uuid`.
 */
export function encodeDistress(node: NodeId, uuid: string, value: Distress): Uint8Array {
  return closeBlock({ number: node, uuid }, "distress", { schema: DISTRESS, value });
}

/**
 * Decodes the problem report that `node` left on the disk `uuid` when its lease was about to
 * expire.
 */
export function decodeDistress(block: Uint8Array, node: NodeId, uuid: string): Decoded<Distress> {
  const opened = openBlock({ number: node, uuid }, { distress: DISTRESS }, block);
  if (opened.found !== "ok") return opened;
  return { found: "ok", value: opened.value.body as Distress };
}
