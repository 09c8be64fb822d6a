/** Responses over a Unix socket are either read completely or refused. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { answerOf, getOver } from "../../../mod/cli/client/socket_get.ts";

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function text(part: Uint8Array): string {
  return new TextDecoder().decode(part);
}

function chunked(parts: readonly string[]): string {
  const sizes = parts.map((each) => `${bytes(each).length.toString(16)}\r\n${each}\r\n`);
  return `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${sizes.join("")}0\r\n\r\n`;
}

Deno.test("a response has a status, case-insensitive headers, and a body of the given length", () => {
  const answer = answerOf(
    bytes('HTTP/1.1 409 Conflict\r\neTag: "7"\r\nContent-Length: 2\r\n\r\nab'),
  );
  assert.equal(answer.status, 409);
  assert.equal(answer.headers.get("ETag"), '"7"');
  assert.equal(answer.headers.get("Content-Type"), null);
  assert.equal(text(answer.bytes), "ab");
  assert.equal(answerOf(bytes("HTTP/1.1 204 No Content\r\n\r\n")).bytes.length, 0);
});

Deno.test("a chunked body is reassembled, and every truncated response is refused", async () => {
  const words = fc.array(fc.string({ minLength: 1, unit: "grapheme" }), { maxLength: 5 });
  await fc.assert(fc.property(words, (parts) => {
    const whole = bytes(chunked(parts));
    assert.equal(text(answerOf(whole).bytes), parts.join(""));
    // The line after the last chunk has no content.
    for (let end = 0; end < whole.length - 2; end++) {
      assert.throws(() => answerOf(whole.subarray(0, end)), /is incomplete$/);
    }
  }));
  const short = bytes("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab");
  assert.throws(() => answerOf(short), /is incomplete$/);
  assert.throws(() => answerOf(bytes("SSH-2.0-OpenSSH\r\n\r\n")), /not an HTTP status line/);
});

Deno.test("responses from the runtime's own server are parsed, chunked or not", async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-get-" });
  const path = `${folder}/socket`;
  const big = "x".repeat(300_000);
  const server = Deno.serve({ path, onListen: () => {} }, (request) => {
    const { pathname, search } = new URL(request.url);
    if (pathname === "/one") return new Response(big, { headers: { Asked: search } });
    const parts = [request.headers.get("Accept") ?? "", big, "end"].map(bytes);
    return new Response(ReadableStream.from(parts));
  });
  try {
    for (
      const [target, expected] of [["/one?a=1", big], ["/many", `text/plain${big}end`]] as const
    ) {
      using connection = await Deno.connect({ transport: "unix", path });
      const answer = await getOver(connection, target, { Accept: "text/plain" });
      assert.equal(answer.status, 200);
      assert.equal(text(answer.bytes), expected);
      if (target !== "/many") assert.equal(answer.headers.get("asked"), "?a=1");
    }
  } finally {
    await server.shutdown();
    Deno.removeSync(folder, { recursive: true });
  }
});
