/**
 * Decodes captured messages and removes what must not leave the node: file contents and keys.
 * Paths, sizes and everything else in the messages are kept as sent.
 *
 * @module
 */
import { decode, encode, type Schema, struct } from "../base/codec/schema.ts";
import { decodeEntry, encodeEntry, type Entry, MESSAGE } from "../config/wire/messages.ts";
import { CHECKS_FRAME } from "../ha/checks/wire.ts";
import { USAGE } from "../ha/load/usage_wire.ts";
import { NEWS, TRANSFER_NEWS } from "../ha/migration_wire.ts";
import { GATES } from "../ha/gate/reports.ts";
import { EXPIRING } from "../ha/node/expiring_addresses.ts";
import { UPTIMES } from "../ha/node/uptimes.ts";
import { RESTARTS } from "../ha/policy/restarts.ts";
import { READINESS } from "../ha/readiness/wire.ts";
import { TROUBLE } from "../ha/trouble_wire.ts";
import { FAILURE, REPORT } from "../ha/wire.ts";
import { PLAIN_PACKET } from "../heartbeat/wire.ts";
import { ANSWER, HELLO } from "../join/wire.ts";
import { DISK_MESSAGE } from "./disk_call.ts";
import type { Exchange } from "./exchange.ts";

/**
 * The layouts of all messages, by name. A layout's index in this list is stored in capture files,
 * so new ones may only be added at the end.
 */
export const LAYOUTS = {
  unknown: struct({}) as Schema<unknown>,
  heartbeat: PLAIN_PACKET as Schema<unknown>,
  config: MESSAGE as Schema<unknown>,
  "ha-report": REPORT as Schema<unknown>,
  "ha-moves": NEWS as Schema<unknown>,
  "ha-failure": FAILURE as Schema<unknown>,
  storage: DISK_MESSAGE as Schema<unknown>,
  "join-hello": HELLO as Schema<unknown>,
  "join-answer": ANSWER as Schema<unknown>,
  "ha-trouble": TROUBLE as Schema<unknown>,
  "ha-readiness": READINESS as Schema<unknown>,
  "ha-checks": CHECKS_FRAME as Schema<unknown>,
  "ha-restarts": RESTARTS as Schema<unknown>,
  "ha-usage": USAGE as Schema<unknown>,
  "ha-transfers": TRANSFER_NEWS as Schema<unknown>,
  "ha-expiring": EXPIRING as Schema<unknown>,
  "ha-uptimes": UPTIMES as Schema<unknown>,
  "ha-gates": GATES as Schema<unknown>,
} as const;
export type Layout = keyof typeof LAYOUTS;

type Value = Readonly<Record<string, unknown>>;

/** A message that is ready to be shown. */
export interface Decoded {
  readonly layout: Layout;
  readonly value: Value;
  /** The encoded message as it was sent, except that file contents and keys are zeroed. */
  readonly bytes: Uint8Array;
}

/** Decodes a message. A message that cannot be decoded gets the layout `unknown` and no bytes. */
export function decoded({ form, bytes }: Exchange): Decoded {
  const layout = form === "ha" ? HA_LAYOUTS[bytes[0] ?? 0] ?? "unknown" : form;
  const value = layout === "unknown" ? null : decode(LAYOUTS[layout], bytes) as Value | null;
  if (value === null) return { layout: "unknown", value: {}, bytes: new Uint8Array(0) };
  const clean = layout === "config" ? cleanMessage(value) : blanked(value) as Value;
  const hasSecrets = layout === "config" || layout === "join-answer";
  return { layout, value: clean, bytes: hasSecrets ? encode(LAYOUTS[layout], clean) : bytes };
}

/** The layouts of the messages between the HA cores, by their first byte. */
export const HA_LAYOUTS: Readonly<Record<number, Layout>> = {
  1: "ha-report",
  2: "ha-moves",
  3: "ha-failure",
  4: "ha-trouble",
  6: "ha-readiness",
  7: "ha-checks",
  8: "ha-restarts",
  9: "ha-usage",
  12: "ha-transfers",
  21: "ha-uptimes",
  90: "ha-expiring",
  89: "ha-gates",
};

/**
 * Zeroes the file contents and keys in a Raft message. The log entries in an append message have
 * their own encoding, so each is decoded, zeroed and encoded again.
 */
function cleanMessage(message: Value): Value {
  if (message["kind"] !== "append") return blanked(message) as Value;
  const entries = message["entries"] as readonly { term: number; body: Uint8Array }[];
  return {
    ...message,
    entries: entries.map(({ term, body }) => {
      const entry = decodeEntry(body);
      const clean = entry === null
        ? new Uint8Array(body.length)
        : encodeEntry(blanked(entry) as Entry);
      return { term, body: clean };
    }),
  };
}

/** Replaces all byte arrays with zeros, because in messages they hold file contents and keys. */
function blanked(value: unknown): unknown {
  if (value instanceof Uint8Array) return new Uint8Array(value.length);
  if (Array.isArray(value)) return value.map(blanked);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, blanked(each)]));
}
