/** Writes on a thread of the C library, against real files and a real pipe. */
import assert from "node:assert/strict";
import { BackgroundWrite } from "../../../mod/host/ffi/background_write.ts";
import { fileLibrary, O_CLOEXEC, O_RDWR } from "../../../mod/host/ffi/file.ts";
import { cString } from "../../../mod/host/ffi/libc.ts";

const O_RDONLY = 0;
/** More than a pipe holds, even with pages of 64 KiB. */
const PIPE_OVERFLOW_BYTES = 2 * 2 ** 20;
const ignore = BackgroundWrite.of(-1) === null;

/** Runs `body` with a writer for a new file, which `make` creates. */
async function withWriter(
  { make, flags }: { make: (path: string) => unknown; flags: number },
  body: (writer: BackgroundWrite, path: string) => Promise<void>,
): Promise<void> {
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/file`;
  await make(path);
  const file = fileLibrary().open(cString(path), flags | O_CLOEXEC, 0);
  try {
    const writer = BackgroundWrite.of(file);
    assert.ok(writer !== null);
    await body(writer, path);
  } finally {
    fileLibrary().close(file);
    Deno.removeSync(folder, { recursive: true });
  }
}

function dots(path: string): Promise<void> {
  return Deno.writeTextFile(path, "........");
}

Deno.test("each background write has its own buffer, length and offset", { ignore }, async () => {
  await withWriter({ make: dots, flags: O_RDWR }, async (writer, path) => {
    for (const [text, length, at] of [["abc", 2, 5], ["xyz", 3, 1]] as const) {
      assert.ok(writer.start(new TextEncoder().encode(text), length, at));
      assert.equal(await writer.ended(), length);
    }
    assert.equal(Deno.readTextFileSync(path), ".xyz.ab.");
  });
});

Deno.test("a background write that fails has the result -1", { ignore }, async () => {
  await withWriter({ make: dots, flags: O_RDONLY }, async (writer) => {
    assert.ok(writer.start(new Uint8Array(4), 4, 0));
    assert.equal(await writer.ended(), -1);
  });
});

Deno.test("a stalled background write blocks nothing, and has no result", { ignore }, async () => {
  const make = (path: string) => new Deno.Command("mkfifo", { args: [path] }).output();
  await withWriter({ make, flags: O_RDWR }, async (writer, path) => {
    const buffer = new Uint8Array(PIPE_OVERFLOW_BYTES);
    assert.ok(writer.start(buffer, buffer.length, 0));
    using pipe = await Deno.open(path);
    const piece = new Uint8Array(4096);
    let left = buffer.length - (await pipe.read(piece) ?? 0);
    assert.equal(writer.result(), null);
    const ended = writer.ended();
    while (left > 0) left -= await pipe.read(piece) ?? left;
    assert.equal(await ended, buffer.length);
  });
});
