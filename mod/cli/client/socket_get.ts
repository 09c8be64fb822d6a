/**
 * A GET request over a Unix socket (HTTP/1.1, RFC 9112), for commands that only read.
 *
 * Such a command makes a single request. It avoids the runtime's `fetch`, which would first load
 * its support for streams, forms and TLS, and that takes longer than the whole command.
 *
 * @module
 */
import { concat } from "../../base/codec/bytes.ts";

const READ_BYTES = 65_536;
const LINE_END = "\r\n";

/** The parts of a response other than its body. Header field names are not case-sensitive. */
export interface Head {
  readonly status: number;
  readonly headers: Pick<Headers, "get">;
}

/** A complete HTTP response, whether it reports success or an error. */
export interface SocketAnswer extends Head {
  readonly bytes: Uint8Array;
}

/**
 * Sends a GET request over a new connection, and reads the response until the daemon closes the
 * connection. Throws an Error if the response is incomplete.
 */
export async function getOver(
  connection: Pick<Deno.Conn, "read" | "write">,
  path: string,
  headers: Readonly<Record<string, string>>,
): Promise<SocketAnswer> {
  const fields = Object.entries({ Host: "127.0.0.1", Connection: "close", ...headers });
  const lines = [`GET ${path} HTTP/1.1`, ...fields.map(([name, value]) => `${name}: ${value}`)];
  const request = new TextEncoder().encode(lines.join(LINE_END) + LINE_END + LINE_END);
  for (let at = 0; at < request.length;) at += await connection.write(request.subarray(at));
  const parts: Uint8Array[] = [];
  while (true) {
    const buffer = new Uint8Array(READ_BYTES);
    const count = await connection.read(buffer);
    if (count === null) return answerOf(concat(...parts));
    parts.push(buffer.subarray(0, count));
  }
}

/**
 * Parses the bytes received on a connection as an HTTP response. Throws an Error if the response is
 * incomplete.
 */
export function answerOf(all: Uint8Array): SocketAnswer {
  const [head, start] = textBefore(all, 0, LINE_END + LINE_END);
  const [first = "", ...fields] = head.split(LINE_END);
  const status = Number(/^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(first)?.[1]);
  if (Number.isNaN(status)) throw new Error(`"${first.slice(0, 100)}" is not an HTTP status line`);
  const values = new Map(fields.map((field) => {
    const colon = field.indexOf(":");
    return [field.slice(0, colon).toLowerCase(), field.slice(colon + 1).trim()];
  }));
  const headers = { get: (name: string) => values.get(name.toLowerCase()) ?? null };
  if (headers.get("Transfer-Encoding")?.toLowerCase() === "chunked") {
    return { status, headers, bytes: withoutChunks(all, start) };
  }
  const length = Number(headers.get("Content-Length") ?? all.length - start);
  return { status, headers, bytes: part(all, start, length) };
}

/** Decodes a chunked HTTP body that begins at offset `start` (RFC 9112 section 7.1). */
function withoutChunks(all: Uint8Array, start: number): Uint8Array {
  const chunks: Uint8Array[] = [];
  for (let at = start;;) {
    const [size, begin] = textBefore(all, at, LINE_END);
    if (!/^[0-9a-f]+\s*(;|$)/i.test(size)) throw new Error(`"${size}" is not a valid chunk size`);
    const length = parseInt(size, 16);
    if (length === 0) return concat(...chunks);
    chunks.push(part(all, begin, length));
    at = begin + length + LINE_END.length;
  }
}

/**
 * Returns the text from offset `start` to the next delimiter `end`, and the offset after that
 * delimiter.
 */
function textBefore(all: Uint8Array, start: number, end: string): [text: string, next: number] {
  const last = end.charCodeAt(end.length - 1);
  for (let at = all.indexOf(last, start); at >= 0; at = all.indexOf(last, at + 1)) {
    const text = String.fromCharCode(...all.subarray(Math.max(start, at + 1 - end.length), at + 1));
    if (text !== end) continue;
    return [new TextDecoder().decode(all.subarray(start, at + 1 - end.length)), at + 1];
  }
  throw new Error("The response is incomplete");
}

function part(all: Uint8Array, start: number, length: number): Uint8Array {
  if (!(start + length <= all.length)) throw new Error("The response is incomplete");
  return all.subarray(start, start + length);
}
