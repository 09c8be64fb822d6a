/**
 * Wire layouts as data: the encoder, the decoder and the TypeScript type are derived from one
 * description, so that they always agree.
 *
 * ```ts
 * const ECHO = struct({ node: u16, boot: hex(4), seq: u64 });
 * type Echo = Infer<typeof ECHO>;
 * ```
 *
 * Decoding never throws: it returns `null` for malformed input. Every list, text and byte string
 * has a maximum length, which is checked before memory is allocated.
 *
 * @module
 */
import { assert } from "../assert.ts";
import { encodeText, Reader, toHex, Writer } from "./bytes.ts";
import type { Slabs } from "./slabs.ts";

/**
 * The structure of the encoded bytes, for programs that read them without this module, such as the
 * Wireshark dissector.
 */
export type Shape =
  | { readonly is: "u8" | "u16" | "u32" | "u64" | "f64" | "bool" | "text" }
  | { readonly is: "hex"; readonly length: number }
  /**
   * A byte string. If it holds a value that is encoded with a schema, `content` describes that
   * value.
   */
  | { readonly is: "bytes"; readonly content?: Shape }
  | { readonly is: "choice"; readonly names: readonly string[] }
  | { readonly is: "list" | "option"; readonly item: Shape }
  | { readonly is: "struct"; readonly fields: readonly (readonly [string, Shape])[] }
  | {
    readonly is: "union";
    readonly cases: readonly { readonly name: string; readonly tag: number; readonly of: Shape }[];
  };

/** Describes how a value is encoded on the wire. */
export interface Schema<T> {
  readonly shape: Shape;
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
  /** For a struct only. */
  readonly fields?: Fields;
}

/** The TypeScript type that a schema describes. */
export type Infer<S> = S extends Schema<infer T> ? T : never;

export const u8: Schema<number> = {
  shape: { is: "u8" },
  write: (writer, value) => writer.u8(value),
  read: (reader) => reader.u8(),
};
export const u16: Schema<number> = {
  shape: { is: "u16" },
  write: (writer, value) => writer.u16(value),
  read: (reader) => reader.u16(),
};
export const u32: Schema<number> = {
  shape: { is: "u32" },
  write: (writer, value) => writer.u32(value),
  read: (reader) => reader.u32(),
};
/** A counter up to 2^53 − 1, in eight bytes. */
export const u64: Schema<number> = {
  shape: { is: "u64" },
  write: (writer, value) => writer.u64(value),
  read: (reader) => reader.u64(),
};
/** A finite IEEE 754 double; NaN and infinities are malformed. */
export const f64: Schema<number> = {
  shape: { is: "f64" },
  write(writer, value) {
    if (!Number.isFinite(value)) assert(false, `An f64 value is finite (got ${value})`);
    writer.f64(value);
  },
  read(reader) {
    const value = reader.f64();
    if (Number.isFinite(value)) return value;
    reader.fail();
    return 0;
  },
};
/** One byte, 0 or 1. */
export const bool: Schema<boolean> = {
  shape: { is: "bool" },
  write: (writer, value) => writer.u8(value ? 1 : 0),
  read(reader) {
    const value = reader.u8();
    if (value > 1) reader.fail();
    return value === 1;
  },
};

/** `length` bytes, as lower-case hex text. */
export function hex(length: number): Schema<string> {
  return {
    shape: { is: "hex", length },
    write(writer, value) {
      const isFit = value.length === 2 * length && writer.hex(value);
      if (!isFit) assert(false, `"${value}" is a hex string of ${length} bytes`);
    },
    read(reader) {
      const bytes = reader.bytes(length);
      return reader.ok() ? toHex(bytes) : "0".repeat(2 * length);
    },
  };
}

/** Up to `max` bytes, preceded by their length as u32. Decoding returns a view of the input. */
export function bytes(max: number): Schema<Uint8Array> {
  return {
    shape: { is: "bytes" },
    write(writer, value) {
      if (value.length > max) unfit(value.length, "bytes", max);
      writer.u32(value.length).bytes(value);
    },
    read(reader) {
      const length = reader.u32();
      if (length > max) reader.fail();
      return reader.bytes(reader.ok() ? length : 0);
    },
  };
}

/** Like {@link bytes}, for bytes that hold a value encoded with the schema `content`. */
export function encoded(content: Schema<unknown>, max: number): Schema<Uint8Array> {
  return { ...bytes(max), shape: { is: "bytes", content: content.shape } };
}

/** UTF-8 text of up to `max` bytes, preceded by its length as u16. */
export function text(max: number): Schema<string> {
  assert(max <= 0xffff, "The length of a string fits in a u16");
  return {
    shape: { is: "text" },
    write(writer, value) {
      if (value.length <= max && writer.ascii(value)) return;
      const encoded = encodeText(value);
      if (encoded.length > max) unfit(encoded.length, "bytes of text", max);
      writer.u16(encoded.length).bytes(encoded);
    },
    read(reader) {
      const length = reader.u16();
      if (length > max) reader.fail();
      return reader.name(length);
    },
  };
}

/** One byte: the index of a name in `names`. New names may only be added at the end. */
export function choice<const N extends readonly string[]>(names: N): Schema<N[number]> {
  assert(names.length >= 1 && names.length <= 256, "A choice fits in one byte");
  return {
    shape: { is: "choice", names },
    write(writer, value) {
      const at = names.indexOf(value);
      if (at < 0) assert(false, `"${value}" is one of ${names.join(", ")}`);
      writer.u8(at);
    },
    read(reader) {
      const name = names[reader.u8()];
      if (name === undefined) reader.fail();
      return name ?? (names[0] as N[number]);
    },
  };
}

/** Up to `max` items, preceded by their count as u16. */
export function list<T>(item: Schema<T>, max: number): Schema<readonly T[]> {
  assert(max <= 0xffff, "The length of a list fits in a u16");
  return {
    shape: { is: "list", item: item.shape },
    write(writer, value) {
      if (value.length > max) unfit(value.length, "items", max);
      writer.u16(value.length);
      for (const each of value) item.write(writer, each);
    },
    read(reader) {
      const count = reader.u16();
      if (count > max) reader.fail();
      const items: T[] = [];
      for (let i = 0; i < count && reader.ok(); i++) items.push(item.read(reader));
      return items;
    },
  };
}

/** A nullable value: one byte that says whether it is present, followed by the value if so. */
export function option<T>(item: Schema<T>): Schema<T | null> {
  return {
    shape: { is: "option", item: item.shape },
    write(writer, value) {
      bool.write(writer, value !== null);
      if (value !== null) item.write(writer, value);
    },
    read: (reader) => bool.read(reader) ? item.read(reader) : null,
  };
}

type Fields = Readonly<Record<string, Schema<never>>>;
type Constants = Readonly<Record<string, string>>;
type StructOf<F> = { readonly [K in keyof F]: Infer<F[K]> };

/** A struct, whose fields are encoded in the order in which they are listed. */
// deno-lint-ignore no-explicit-any -- Schema<T> is invariant in T; StructOf restores the types
export function struct<F extends Readonly<Record<string, Schema<any>>>>(
  fields: F,
): Schema<StructOf<F>> {
  return structWith(fields as unknown as Fields, {}) as Schema<StructOf<F>>;
}

/** A struct whose decoded values begin with the fields of `constants`, which are not encoded. */
function structWith(fields: Fields, constants: Constants): Schema<unknown> {
  const shapes = Object.entries(fields).map(([name, { shape }]) => [name, shape] as const);
  // Most programs use few of the schemas, so each is compiled when it is first used.
  const compiled = (): Schema<unknown> => Object.assign(schema, compile(fields, constants));
  const schema: Schema<unknown> = {
    shape: { is: "struct", fields: shapes },
    write: (writer, value) => compiled().write(writer, value),
    read: (reader) => compiled().read(reader),
    fields,
  };
  return schema;
}

/**
 * Generates the functions of a struct as one would write them by hand. A loop over the fields would
 * be one piece of code for all structs, which the runtime cannot specialize for any of them. The
 * generated text depends only on the schema, never on data.
 */
function compile(fields: Fields, constants: Constants): Pick<Schema<unknown>, "write" | "read"> {
  const keys = Object.keys(fields).map((name) => JSON.stringify(name));
  const writes = keys.map((key, at) => `field${at}.write(writer, value[${key}]);`);
  const reads = [
    ...Object.entries(constants).map((each) => each.map((text) => JSON.stringify(text)).join(":")),
    ...keys.map((key, at) => `${key}: field${at}.read(reader)`),
  ];
  const source = `return {
    write(writer, value) { ${writes.join(" ")} },
    read: (reader) => ({ ${reads.join(", ")} }),
  };`;
  return new Function(...keys.map((_, at) => `field${at}`), source)(...Object.values(fields));
}

/** The type of a {@link union}: each case's fields, and `kind` with the case's name. */
export type UnionOf<C extends Readonly<Record<string, readonly [number, unknown]>>> = {
  [K in keyof C & string]: { readonly kind: K } & Infer<C[K][1]>;
}[keyof C & string];

/**
 * One of several structs, preceded by a one-byte tag. The tag of a removed case must never be
 * reused. The decoded value names its case in the field `named`.
 */
// deno-lint-ignore no-explicit-any -- Schema<T> is invariant in T; UnionOf restores the types
export function union<C extends Readonly<Record<string, readonly [number, Schema<any>]>>>(
  cases: C,
  named = "kind",
): Schema<UnionOf<C>> {
  const entries = Object.entries(cases) as [string, readonly [number, Schema<never>]][];
  const byName = new Map(entries.map(([name, [tag, { fields }]]) => {
    assert(fields !== undefined, "Every case of a union is a struct");
    return [name, { tag, schema: structWith(fields, { [named]: name }) }];
  }));
  const byTag = new Map([...byName.values()].map(({ tag, schema }) => [tag, schema]));
  assert(byTag.size === entries.length, "The tags of a union are unique");
  return {
    shape: {
      is: "union",
      cases: entries.map(([name, [tag, { shape }]]) => ({ name, tag, of: shape })),
    },
    write(writer, value) {
      const found = byName.get((value as Constants)[named] ?? "");
      assert(found !== undefined, "The value matches a case of the union");
      found.schema.write(writer.u8(found.tag), value);
    },
    read(reader) {
      const schema = byTag.get(reader.u8());
      if (schema !== undefined) return schema.read(reader) as UnionOf<C>;
      reader.fail();
      return { [named]: entries[0]?.[0] } as UnionOf<C>;
    },
  };
}

/**
 * Throws for a value that is too long. This is a separate function so that the message is built
 * only on failure.
 */
function unfit(length: number, what: string, max: number): never {
  assert(false, `${length} ${what} fit within the limit of ${max}`);
}

/** A buffer that has grown beyond this size is not reused. */
const SPARE_BYTES_MAX = 64 * 1024;
/** The buffer for encoding the next value; null while it is in use. */
let spare: Writer | null = null;

/** Encodes `value`, into `slabs` if they are given, and otherwise into a buffer of its own. */
export function encode<T>(schema: Schema<T>, value: T, slabs?: Slabs): Uint8Array {
  const writer = spare ?? new Writer();
  // Mark the reusable buffer as taken, so that a nested call to `encode` uses a buffer of its own,
  // and a half-written buffer is not reused if the schema throws.
  spare = null;
  schema.write(writer, value);
  const bytes = slabs?.copy(writer.lend()) ?? writer.take();
  if (writer.capacity <= SPARE_BYTES_MAX) spare = writer;
  return bytes;
}

/** Decodes `input`; null if it is not exactly one value of this schema. */
export function decode<T>(schema: Schema<T>, input: Uint8Array): T | null {
  const reader = new Reader(input);
  const value = schema.read(reader);
  return reader.done() ? value : null;
}
