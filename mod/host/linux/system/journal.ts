/**
 * Sends log entries to journald: systemd.io/JOURNAL_NATIVE_PROTOCOL. Each entry has custom fields
 * that can be searched, for example with `journalctl -u pentad PENTAD_STREAM=ha`.
 *
 * @module
 */
import { concat, encodeText } from "../../../base/codec/bytes.ts";
import { Datagrams } from "../net/unix_datagram.ts";

/** The socket on which journald listens. */
export const JOURNAL_SOCKET = "/run/systemd/journal/socket";
/** Maximum number of log entries waiting to be sent; in a burst, more are dropped. */
const WAITING_MAX = 256;
/**
 * Maximum length of a field's value. A datagram can contain far more, and no message from a node
 * comes close to this limit.
 */
const VALUE_BYTES_MAX = 16 * 1024;
const NAME = /^[A-Z][A-Z0-9_]{0,63}$/;

/**
 * Fields of an entry, by name: uppercase letters, digits, underscores (systemd.journal-fields(7)).
 */
export type JournalFields = Readonly<Record<string, string>>;

/** Encodes an entry for journald. No value can add a field, whatever it contains. */
export function journalEntry(fields: JournalFields): Uint8Array {
  const named = Object.entries(fields).filter(([name]) => NAME.test(name));
  // The usual case: short single-line values. No UTF-16 unit takes more than three bytes in UTF-8.
  const plain = named.every(([, text]) => (
    3 * text.length <= VALUE_BYTES_MAX && !text.includes("\n")
  ));
  if (plain) return encodeText(named.map(([name, text]) => `${name}=${text}\n`).join(""));
  return concat(...named.flatMap(([name, text]) => {
    const value = encodeText(text).subarray(0, VALUE_BYTES_MAX);
    if (!value.includes(NEWLINE)) return [encodeText(`${name}=`), value, END];
    const length = new Uint8Array(8);
    new DataView(length.buffer).setBigUint64(0, BigInt(value.length), true);
    return [encodeText(`${name}\n`), length, value, END];
  }));
}

const NEWLINE = 0x0a;
const END = new Uint8Array([NEWLINE]);

/** Writes log entries to journald; does nothing if the host does not run journald. */
export class Journal {
  readonly #way: Datagrams;
  #dropped = 0;

  /**
   * `folder` is a private directory for the sending socket. `to` is journald's socket; if it is
   * null, nothing is sent.
   */
  constructor(folder: string, to: string | null) {
    this.#way = new Datagrams({ own: `${folder}/journal.sock`, to, waitingMax: WAITING_MAX });
  }

  write(fields: JournalFields): void {
    const told = this.#dropped === 0 ? {} : { PENTAD_DROPPED: String(this.#dropped) };
    if (this.#way.send(journalEntry({ ...fields, ...told }))) this.#dropped = 0;
    else this.#dropped++;
  }

  /** Sends the entries that are still waiting, then closes the socket. */
  async close(): Promise<void> {
    await this.#way.close();
  }
}
