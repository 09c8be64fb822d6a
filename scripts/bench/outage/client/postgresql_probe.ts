/**
 * Inserts a new number into PostgreSQL with each request. It reconnects as eagerly as a client can,
 * so that the outage is the cluster's, and not that of a timeout. A session that hangs stays open,
 * because its write may still be confirmed.
 *
 * @module
 */
import { connect, type Report, type Target } from "./probe.ts";

const PORT = 5432;
const PROTOCOL_VERSION = 0x30000;
/** Followers refuse every write, which must not fill their logs. */
const STARTUP = "user\0client\0database\0postgres\0log_min_messages\0panic\0\0";
const PATIENCE_MAX_MS = 1000;
const HEADER_BYTES = 5;
const ENCODER = new TextEncoder();

/** Begins above the numbers of every earlier client. */
let nextNumber = Date.now() * 1000;

/** The frontend's side of the protocol, for a user who needs no password. */
export class Session {
  readonly #connection: Deno.TcpConn;
  readonly #buffer = new Uint8Array(8192);
  #filled = 0;
  isOpen = false;

  constructor(connection: Deno.TcpConn) {
    this.#connection = connection;
  }

  async open(): Promise<void> {
    const message = ENCODER.encode(`LLLLVVVV${STARTUP}`);
    new DataView(message.buffer).setUint32(0, message.length);
    new DataView(message.buffer).setUint32(4, PROTOCOL_VERSION);
    this.isOpen = await this.#exchange(message);
  }

  /** Returns whether the server has confirmed the statement. */
  query(statement: string): Promise<boolean> {
    const message = ENCODER.encode(`QLLLL${statement}\0`);
    new DataView(message.buffer).setUint32(1, message.length - 1);
    return this.#exchange(message);
  }

  close(): void {
    this.#connection.close();
  }

  /** Reads up to ReadyForQuery. A warning comes with a commit that no follower has confirmed. */
  async #exchange(message: Uint8Array): Promise<boolean> {
    await this.#connection.write(message);
    for (let isGood = true;;) {
      const type = await this.#nextType();
      if (type === "Z") return isGood;
      if (type === "E" || type === "N") isGood = false;
    }
  }

  async #nextType(): Promise<string> {
    await this.#fill(HEADER_BYTES);
    const type = String.fromCharCode(this.#buffer[0] ?? 0);
    const length = 1 + new DataView(this.#buffer.buffer).getUint32(1);
    await this.#fill(length);
    this.#buffer.copyWithin(0, length, this.#filled);
    this.#filled -= length;
    return type;
  }

  async #fill(length: number): Promise<void> {
    while (this.#filled < length) {
      const count = await this.#connection.read(this.#buffer.subarray(this.#filled));
      if (!count) throw new Error("The server has closed the connection");
      this.#filled += count;
    }
  }
}

/** The sessions with one host, or with the floating address. */
export class PostgresqlProbe {
  readonly #target: Target;
  readonly #report: Report;
  readonly #patienceMs: number;
  /** When each session that waits for the server began to wait. */
  readonly #waiting = new Map<Session, number>();
  #idle: Session | null = null;

  /** A second session is opened once the first has hung for `patienceMs`. */
  constructor(target: Target, report: Report, patienceMs: number) {
    this.#target = target;
    this.#report = report;
    this.#patienceMs = patienceMs;
  }

  send(): void {
    const session = this.#idle;
    this.#idle = null;
    if (session !== null) this.#write(session);
    else if (this.#needsSession()) this.#connect();
  }

  /** The patience doubles with each session that hangs, so that a blocked server is not flooded. */
  #needsSession(): boolean {
    const most = Math.max(PATIENCE_MAX_MS, this.#patienceMs);
    const patience = Math.min(most, this.#patienceMs * 2 ** (this.#waiting.size - 1));
    return Date.now() - Math.max(0, ...this.#waiting.values()) >= patience;
  }

  async #connect(): Promise<void> {
    const connection = await connect(this.#target, PORT).catch(() => null);
    if (connection === null) return;
    // All attempts that have waited for ARP succeed together.
    if (this.#idle !== null || !this.#needsSession()) return connection.close();
    await this.#write(new Session(connection));
  }

  async #write(session: Session): Promise<void> {
    const [written, sentAt] = [nextNumber++, Date.now()];
    this.#waiting.set(session, sentAt);
    try {
      if (!session.isOpen) await session.open();
      if (await session.query(`INSERT INTO written VALUES (${written})`)) {
        this.#report({ source: this.#target.name, sentAt, at: Date.now(), written });
      }
      this.#idle?.close();
      this.#idle = session;
    } catch {
      // A write that fails leaves a gap between the answers, which is all that is measured.
      session.close();
    } finally {
      this.#waiting.delete(session);
    }
  }
}
