/**
 * Values in the form in which Proxmox VE writes them back, so that a value that it has not changed
 * compares as equal. Each function returns null for a value that Proxmox VE would refuse or drop.
 *
 * @module
 */
import { encodeText, textLength } from "../../base/codec/bytes.ts";
import { switchOf } from "../../ha/mod.ts";
import { splitItems } from "../../base/text/words.ts";

export type Normalize = (value: string) => string | null;

const COMMENT_BYTES_MAX = 4096;
const NODE = /^[a-z\d]([a-z\d-]*[a-z\d])?(:\d+)?$/i;

/** True for the ID of a resource that Proxmox VE can manage. */
export function isProxmoxGuest(id: string): boolean {
  return /^(vm|ct):[1-9]\d+$/.test(id);
}

/** True for a name that Proxmox VE accepts for a rule or a group. */
export function isSectionName(name: string): boolean {
  return /^[a-z][\w-]+$/i.test(name);
}

export function oneOf(...words: readonly string[]): Normalize {
  return (value) => words.find((word) => word === value.toLowerCase()) ?? null;
}

export function flag(value: string): string | null {
  const isOn = switchOf(value);
  return isOn === null ? null : isOn ? "1" : "0";
}

export function count(value: string): string | null {
  return /^\d{1,15}$/.test(value) ? String(Number(value)) : null;
}

/** Proxmox VE writes no comment that Perl takes for false. */
export function comment(value: string): string | null {
  const isKept = value !== "" && value !== "0" && !value.includes("\r");
  return isKept && textLength(value) <= COMMENT_BYTES_MAX ? value : null;
}

/** Percent-encodes what Proxmox VE encodes in free text. Encoded text stays as it is. */
export function escaped(text: string): string {
  const bytes = Array.from(encodeText(text), (byte) => String.fromCharCode(byte)).join("");
  const hexOf = (char: string) => char.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0");
  return bytes.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)))
    .replace(/[^ -~]|[%:]/g, (char) => `%${hexOf(char)}`);
}

/** Nodes with priorities, such as `a:2,b`. Proxmox VE 8 writes them in any order. */
export function nodeList(value: string): string | null {
  const nodes = splitItems(value);
  if (nodes.length === 0 || !nodes.every((node) => NODE.test(node))) return null;
  return nodes.map((node) => node.replace(/:0*/, ":").replace(/:$/, "")).sort().join();
}
