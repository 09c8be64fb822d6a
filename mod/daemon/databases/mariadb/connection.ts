/**
 * A session with MariaDB over its Unix socket, in the text protocol. Unlike the program `mariadb`,
 * it can stay open for months, and it tells errors apart by their numbers.
 *
 * @module
 */
import { concat, encodeText } from "../../../base/codec/bytes.ts";
import type { Millis } from "../../../base/time.ts";

const HANDSHAKE_MS: Millis = 10_000;
const ANSWER_BYTES_MAX = 4 * 1024 ** 2;
const READ_BYTES = 16 * 1024;
/** PROTOCOL_41, SECURE_CONNECTION, MULTI_STATEMENTS, MULTI_RESULTS and PLUGIN_AUTH. */
const CAPABILITIES = [0x00, 0x82, 0x0b, 0x00];
const UTF8MB4 = 45;
const PLUGIN = "mysql_native_password";
const [COM_QUIT, COM_QUERY] = [1, 3];
const [OK, NULL, EOF, ERROR] = [0x00, 0xfb, 0xfe, 0xff];
const MORE_RESULTS = 8;
/** The first bytes that announce a longer integer, and its size. */
const INTEGER_BYTES: Readonly<Record<number, number>> = { 0xfc: 2, 0xfd: 3, 0xfe: 8 };

/** MariaDB's numbers of the errors that the daemon acts on. */
export const ERRORS = {
  poolFull: 1040,
  denied: 1045,
  noGrants: 1141,
  noTable: 1146,
  lockTimeout: 1205,
  killed: 1927,
} as const;

/** An error that the server sent. */
export class MariaDbError extends Error {
  constructor(readonly errno: number, text: string) {
    super(`mariadb: ERROR ${errno}: ${text.slice(0, 200)}`);
  }
}

export function hasErrno(error: unknown, errno: number): boolean {
  return error instanceof MariaDbError && error.errno === errno;
}

/** Values by the names of their columns. NULL is empty. */
export type Fields = ReadonlyMap<string, string>;

export interface Account {
  readonly user: string;
  readonly password: string;
}

export class Connection {
  readonly #socket: Deno.Conn;
  #unread: Uint8Array = new Uint8Array(0);
  #answerBytes = 0;

  private constructor(socket: Deno.Conn) {
    this.#socket = socket;
  }

  static async open(path: string, account: Account): Promise<Connection> {
    const connection = new Connection(await Deno.connect({ transport: "unix", path }));
    try {
      await limitWait(connection.#logIn(account), HANDSHAKE_MS);
      return connection;
    } catch (error) {
      connection.#socket.close();
      throw error;
    }
  }

  /** True if the server greets or refuses a new connection. */
  static async answers(path: string): Promise<boolean> {
    try {
      using socket = await Deno.connect({ transport: "unix", path });
      await limitWait(socket.read(new Uint8Array(1)), HANDSHAKE_MS);
      return true;
    } catch (error) {
      // So many clients are waiting that the socket's queue is full.
      return error instanceof Deno.errors.WouldBlock;
    }
  }

  /** Returns the rows of all statements. Calls must not overlap. */
  async query(statements: string): Promise<readonly Fields[]> {
    await this.#send(0, concat(Uint8Array.of(COM_QUERY), encodeText(statements)));
    const rows: Fields[] = [];
    while (await this.#readResult(rows) & MORE_RESULTS);
    return rows;
  }

  /** Says goodbye first, because the server logs a warning otherwise. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#send(0, Uint8Array.of(COM_QUIT)).catch(() => {});
    this.#socket[Symbol.dispose]();
  }

  async #logIn({ user, password }: Account): Promise<void> {
    const greeting = await this.#receive();
    // The challenge comes in two parts, after the version and the session's number.
    const at = greeting.indexOf(0, 1) + 5;
    const challenge = concat(greeting.subarray(at, at + 8), greeting.subarray(at + 27, at + 39));
    const once = await sha1(encodeText(password));
    const mask = await sha1(concat(challenge, await sha1(once)));
    const proof = once.map((byte, index) => byte ^ (mask[index] ?? 0));
    const head = new Uint8Array(32);
    head.set([...CAPABILITIES, 0, 0, 0, 1, UTF8MB4]);
    const name = encodeText(`${user}\0`);
    await this.#send(
      1,
      concat(head, name, Uint8Array.of(proof.length), proof, encodeText(`${PLUGIN}\0`)),
    );
    const [kind] = await this.#receive();
    if (kind !== OK) throw new MariaDbError(ERRORS.denied, `${user} does not use ${PLUGIN}`);
  }

  /** Appends the rows of one statement; returns the low byte of the server's status. */
  async #readResult(rows: Fields[]): Promise<number> {
    const head = await this.#receive();
    if (head[0] === OK) return head[readInteger(head, readInteger(head, 1).end).end] ?? 0;
    const names: string[] = [];
    let packet: Uint8Array;
    while (!isEof(packet = await this.#receive())) names.push(readTexts(packet, 5)[4] ?? "");
    while (!isEof(packet = await this.#receive())) {
      const values = readTexts(packet, names.length);
      rows.push(new Map(names.map((name, at) => [name, values[at] ?? ""])));
    }
    return packet[3] ?? 0;
  }

  async #send(sequence: number, payload: Uint8Array): Promise<void> {
    const { length } = payload;
    const bytes = concat(Uint8Array.of(length, length >> 8, length >> 16, sequence), payload);
    this.#answerBytes = 0;
    for (let at = 0; at < bytes.length;) at += await this.#socket.write(bytes.subarray(at));
  }

  async #receive(): Promise<Uint8Array> {
    const packet = await this.#read(readLittleEndian((await this.#read(4)).subarray(0, 3)));
    if (packet[0] !== ERROR) return packet;
    const text = new TextDecoder().decode(packet.subarray(3)).replace(/^#\w{5}/, "");
    throw new MariaDbError(readLittleEndian(packet.subarray(1, 3)), text);
  }

  async #read(length: number): Promise<Uint8Array> {
    if ((this.#answerBytes += length) > ANSWER_BYTES_MAX) {
      throw new Error(`MariaDB answered with more than ${ANSWER_BYTES_MAX} bytes`);
    }
    while (this.#unread.length < length) {
      const chunk = new Uint8Array(READ_BYTES);
      const count = await this.#socket.read(chunk);
      if (count === null) throw new Error("MariaDB closed the connection");
      this.#unread = concat(this.#unread, chunk.subarray(0, count));
    }
    const bytes = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(length);
    return bytes;
  }
}

/** Returns true if `work` has ended in time, in whichever way. Otherwise it goes on. */
export async function endsWithin(work: Promise<unknown>, limitMs: Millis): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => resolve(false), limitMs);
  work.then(() => resolve(true), () => resolve(true));
  return await promise.finally(() => clearTimeout(timer));
}

export async function limitWait<T>(work: Promise<T>, limitMs: Millis): Promise<T> {
  if (await endsWithin(work, limitMs)) return await work;
  throw new Error(`MariaDB did not answer within ${limitMs / 1000} s`);
}

/** Returns a password as the server stores it. */
export async function hashPassword(password: string): Promise<string> {
  return `*${(await sha1(await sha1(encodeText(password)))).toHex().toUpperCase()}`;
}

/** Returns a string literal, for a session without NO_BACKSLASH_ESCAPES. */
export function quoteText(text: string): string {
  return `'${text.replace(/['\\]/g, "$&$&")}'`;
}

async function sha1(bytes: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await crypto.subtle.digest("SHA-1", bytes.slice()));
}

function isEof(packet: Uint8Array): boolean {
  return packet[0] === EOF && packet.length < 9;
}

function readLittleEndian(bytes: Uint8Array): number {
  return bytes.reduceRight((value, byte) => value * 256 + byte, 0);
}

function readInteger(packet: Uint8Array, at: number): { value: number; end: number } {
  const first = packet[at] ?? 0;
  const end = at + 1 + (INTEGER_BYTES[first] ?? 0);
  return { value: first < NULL ? first : readLittleEndian(packet.subarray(at + 1, end)), end };
}

function readTexts(packet: Uint8Array, count: number): string[] {
  const decoder = new TextDecoder();
  let at = 0;
  return Array.from({ length: count }, () => {
    const { value: length, end } = readInteger(packet, at);
    at = end + length;
    return decoder.decode(packet.subarray(end, at));
  });
}
