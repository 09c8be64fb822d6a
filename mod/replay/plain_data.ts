/**
 * Serializes plain data to and from one line of JSON, including the values in events and effects
 * that JSON cannot represent: bytes, bigints, Maps, Sets and special numbers. Pure.
 *
 * @module
 */
import { fromHex, toHex } from "../base/codec/bytes.ts";

/** The key that marks an object as the encoding of a value that JSON cannot represent. */
const MARK = "$";

/** Returns `value` as one line. */
export function printData(value: unknown): string {
  return JSON.stringify(value, (_key, each: unknown) => {
    if (each instanceof Uint8Array) return { [MARK]: "bytes", of: toHex(each) };
    if (each instanceof Map) return { [MARK]: "map", of: [...each] };
    if (each instanceof Set) return { [MARK]: "set", of: [...each] };
    if (typeof each === "bigint") return { [MARK]: "bigint", of: String(each) };
    if (typeof each === "number" && !Number.isFinite(each)) {
      return { [MARK]: "number", of: String(each) };
    }
    return each;
  });
}

/** Reads a line that {@link printData} wrote. Throws a SyntaxError if it is damaged. */
export function parseData(line: string): unknown {
  return JSON.parse(line, (_key, each: unknown) => {
    if (typeof each !== "object" || each === null || !(MARK in each)) return each;
    const { [MARK]: kind, of } = each as { readonly [MARK]: unknown; readonly of: unknown };
    if (kind === "map") return new Map(of as [unknown, unknown][]);
    if (kind === "set") return new Set(of as unknown[]);
    if (kind === "bigint") return BigInt(String(of));
    if (kind === "number") return Number(of);
    const bytes = fromHex(String(of));
    if (kind !== "bytes" || bytes === null) {
      throw new SyntaxError(`"${kind}" is not a known data type`);
    }
    return bytes;
  });
}
