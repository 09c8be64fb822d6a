/**
 * Loads C library functions by name.
 *
 * @module
 */

/** File names of the C library on Linux: glibc, then musl. */
const LIBRARIES = ["libc.so.6", "libc.musl-x86_64.so.1", "libc.musl-aarch64.so.1"];

/** Where this thread stores errno. Each thread has its own instance of this module. */
let place: Deno.UnsafePointerView | null = null;

/** The errno from the previous call. Read it immediately, because any other call may change it. */
export function errno(): number {
  return place?.getInt32() ?? 0;
}

/** Opens the C library. Throws if no supported C library is installed. */
export function openLibc<Symbols extends Deno.ForeignLibraryInterface>(
  symbols: Symbols,
): Deno.DynamicLibrary<Symbols>["symbols"] {
  // Find errno's address before any call can fail, because looking it up afterwards could change
  // errno.
  // int *__errno_location(void);
  place ??= viewOf(load({ __errno_location: { parameters: [], result: "pointer" } }));
  return load(symbols);
}

function viewOf(
  { __errno_location: find }: { readonly __errno_location: () => Deno.PointerValue },
): Deno.UnsafePointerView {
  const at = find();
  if (at === null) throw new Error("The C library has no errno");
  return new Deno.UnsafePointerView(at);
}

function load<Symbols extends Deno.ForeignLibraryInterface>(
  symbols: Symbols,
): Deno.DynamicLibrary<Symbols>["symbols"] {
  let cause: unknown = null;
  for (const name of LIBRARIES) {
    try {
      return Deno.dlopen(name, symbols).symbols;
    } catch (error) {
      cause ??= error;
    }
  }
  throw new Error("Cannot load the C library", { cause });
}

/** Encodes a text as a C string: UTF-8, followed by a NUL. */
export function cString(text: string): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${text}\0`);
}

/** The address of a buffer, for a field of a C structure. The caller keeps the buffer alive. */
export function addressOf(buffer: BufferSource): bigint {
  return Deno.UnsafePointer.value(Deno.UnsafePointer.of(buffer));
}

let pageBytes: number | null = null;

/** Kernels for ARM may have pages of 16 or 64 KiB. */
export function readPageBytes(): number {
  // int getpagesize(void);
  return pageBytes ??= openLibc({ getpagesize: { parameters: [], result: "i32" } }).getpagesize();
}
