/**
 * Sends commands to a Redis server (RESP2). Unlike `redis-cli`, this tells an error from a text that
 * looks like one, and sends several commands at once, which the server then runs without a pause.
 *
 * @module
 */
import { encodeText } from "../../../base/codec/bytes.ts";
import type { Millis } from "../../../base/time.ts";

const LIMIT_MS: Millis = 5000;
const BYTES = { first: 32 * 1024, max: 16 * 1024 ** 2 } as const;
const NEWLINE = 0x0a;

/** An error that the server sent; its message starts with a code such as `BUSY`. */
export class RedisError extends Error {}

/** The server has closed the connection, as it does for CLIENT KILL. */
export class ConnectionClosed extends Error {}

export type Reply = string | null | RedisError | readonly Reply[];
export type Command = readonly string[];

/** A socket's path, or a TCP address. */
export type RedisAddress = { readonly path: string } | {
  readonly hostname: string;
  readonly port: number;
};

export class Connection {
  readonly #socket: Deno.Conn;

  private constructor(socket: Deno.Conn) {
    this.#socket = socket;
  }

  static async open(address: RedisAddress, limitMs = LIMIT_MS): Promise<Connection> {
    return new Connection(
      "path" in address
        ? await Deno.connect({ transport: "unix", path: address.path })
        : await Deno.connect({ ...address, signal: AbortSignal.timeout(limitMs) }),
    );
  }

  /** Returns the reply to each command. If it throws, the connection is unusable. */
  async exchange(commands: readonly Command[], limitMs = LIMIT_MS): Promise<readonly Reply[]> {
    let isLate = false;
    // Closing the connection is the only way to end a read that is waiting.
    const timer = setTimeout(() => {
      isLate = true;
      this.close();
    }, limitMs);
    try {
      // A server that turns a client away says why before it closes the connection.
      await this.#write(encodeText(commands.map(encoded).join(""))).catch(() => {});
      return await this.#read(commands.length);
    } catch (error) {
      if (isLate) throw new Error(`Redis did not answer within ${limitMs / 1000} s`);
      throw error instanceof Deno.errors.ConnectionReset
        ? new ConnectionClosed(error.message)
        : error;
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    this.#socket[Symbol.dispose]();
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let sent = 0; sent < bytes.length;) sent += await this.#socket.write(bytes.subarray(sent));
  }

  async #read(count: number): Promise<readonly Reply[]> {
    let bytes = new Uint8Array(BYTES.first);
    for (let length = 0; length < BYTES.max;) {
      const replies = parseReplies(bytes.subarray(0, length), count);
      if (replies !== null) return replies;
      if (length === bytes.length) bytes = new Uint8Array(bytes.buffer.transfer(2 * length));
      const read = await this.#socket.read(bytes.subarray(length));
      if (read === null) throw new ConnectionClosed("Redis closed the connection");
      length += read;
    }
    throw new Error(`Redis answered with more than ${BYTES.max} bytes`);
  }
}

/** Sends one command on a connection of its own, without a login. */
export async function askOnce(
  address: RedisAddress,
  command: Command,
  limitMs: Millis,
): Promise<Reply> {
  const connection = await Connection.open(address, limitMs);
  const [reply = null] = await connection.exchange([command], limitMs).finally(() =>
    connection.close()
  );
  return reply;
}

function encoded(words: Command): string {
  const parts = words.map((word) => `$${encodeText(word).length}\r\n${word}\r\n`);
  return `*${words.length}\r\n${parts.join("")}`;
}

/** Parses `count` replies; null if the bytes end before that. */
export function parseReplies(bytes: Uint8Array, count: number): readonly Reply[] | null {
  const decoder = new TextDecoder();
  let at = 0;
  const one = (): Reply | undefined => {
    const end = bytes.indexOf(NEWLINE, at);
    if (end < 0) return undefined;
    const line = decoder.decode(bytes.subarray(at, end - 1));
    const [kind, rest] = [line[0], line.slice(1)];
    at = end + 1;
    if (kind === "-") return new RedisError(rest);
    if (kind === "+" || kind === ":") return rest;
    if (!/^[$*]-?\d+$/.test(line)) throw new Error("The answer is not from Redis");
    if (Number(rest) < 0) return null;
    if (kind === "*") return many(Number(rest));
    at += Number(rest) + 2;
    return at > bytes.length ? undefined : decoder.decode(bytes.subarray(end + 1, at - 2));
  };
  const many = (wanted: number): Reply[] | undefined => {
    const replies: Reply[] = [];
    while (replies.length < wanted) {
      const reply = one();
      if (reply === undefined) return undefined;
      replies.push(reply);
    }
    return replies;
  };
  return many(count) ?? null;
}

/** Returns all texts in a reply, however deeply they are nested. Throws if it is an error. */
export function textsOf(reply: Reply | undefined): readonly string[] {
  if (reply instanceof RedisError) throw new RedisError(`Redis answered: ${reply.message}`);
  if (reply === null || reply === undefined) return [];
  return typeof reply === "string" ? [reply] : reply.flatMap(textsOf);
}

/** True if the reply is an error whose text starts like this. */
export function isError(reply: Reply | undefined, start: string): boolean {
  return reply instanceof RedisError && reply.message.startsWith(start);
}
