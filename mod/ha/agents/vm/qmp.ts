/**
 * Encodes and decodes messages of the QEMU Machine Protocol (QEMU, docs/interop/qmp-spec): one JSON
 * object per line. The guest may have compromised the QEMU process at the other end, so the size
 * and the format of everything that it sends are checked.
 *
 * @module
 */
import { concat, encodeText } from "../../../base/codec/bytes.ts";
import { isObject } from "../../../base/codec/json.ts";

/**
 * Maximum size of a line in bytes. The answers that pentad needs are a few hundred bytes at most.
 */
export const QMP_LINE_MAX = 64 * 1024;
/**
 * Maximum number of unrelated QMP messages (events, and replies to other clients) to skip while
 * waiting for a reply.
 */
export const QMP_STRAY_MAX = 256;
const WORDS_MAX = 240;

/** A message from QEMU's monitor. */
export type QmpMessage =
  | { readonly is: "greeting"; readonly version: string }
  | { readonly is: "answer"; readonly id: number; readonly value: unknown }
  | { readonly is: "error"; readonly id: number; readonly why: string }
  /** An event, or the answer to another client's command. */
  | { readonly is: "other" };

/** Encodes a command for QEMU's monitor. */
export function printQmp(
  execute: string,
  ask: { readonly id: number; readonly arguments?: Readonly<Record<string, unknown>> },
): Uint8Array {
  return encodeText(`${JSON.stringify({ execute, ...ask })}\n`);
}

/** Splits the bytes that QEMU's monitor sent into messages. */
export class QmpReader {
  #rest: Uint8Array = new Uint8Array();

  /**
   * Returns the messages that are now complete, or an error message if the received data is
   * invalid.
   */
  read(bytes: Uint8Array): readonly QmpMessage[] | string {
    const messages: QmpMessage[] = [];
    let from = 0;
    for (let at = bytes.indexOf(10); at >= 0; at = bytes.indexOf(10, from)) {
      const line = concat(this.#rest, bytes.subarray(from, at));
      this.#rest = new Uint8Array();
      from = at + 1;
      const message = line.length > QMP_LINE_MAX ? null : parse(line);
      if (message === null) return "QEMU's monitor sent an invalid message";
      messages.push(message);
      if (messages.length > QMP_STRAY_MAX) return "QEMU's monitor sent too many messages at once";
    }
    this.#rest = concat(this.#rest, bytes.subarray(from));
    return this.#rest.length > QMP_LINE_MAX
      ? "QEMU's monitor sent a line that is too long"
      : messages;
  }
}

function parse(line: Uint8Array): QmpMessage | null {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(line));
  } catch {
    return null;
  }
  if (!isObject(value)) return null;
  const { id } = value;
  if ("QMP" in value) return { is: "greeting", version: versionIn(value.QMP) };
  if (typeof id === "number" && "return" in value) {
    return { is: "answer", id, value: value.return };
  }
  if (typeof id === "number" && isObject(value.error)) {
    const { desc, class: kind } = value.error;
    const why = [desc, kind, "no reason was given"].find((each) =>
      typeof each === "string"
    ) as string;
    return { is: "error", id, why: why.slice(0, WORDS_MAX) };
  }
  return { is: "other" };
}

function versionIn(value: unknown): string {
  const qemu = isObject(value) && isObject(value.version) ? value.version.qemu : null;
  const parts = isObject(qemu) ? [qemu.major, qemu.minor, qemu.micro] : [];
  return parts.every((part) => typeof part === "number") ? parts.join(".") : "?";
}

/** Returns the virtual machine's state from the answer to `query-status`; null if there is none. */
export function statusIn(value: unknown): string | null {
  const status = isObject(value) ? value.status : null;
  return typeof status === "string" && /^[a-z-]{1,40}$/.test(status) ? status : null;
}
