/**
 * OpenSSH host keys: the output of `ssh-keyscan`, known_hosts files, and the fingerprints that
 * users compare. Formats: sshd(8) "SSH_KNOWN_HOSTS FILE FORMAT", RFC 4716 section 4 for what the
 * fingerprint covers (here with SHA-256, as ssh-keygen(1) prints it).
 *
 * @module
 */
import { sha256 } from "../base/codec/seal.ts";
import { TREE_FILES } from "../base/stored/tree_files.ts";

/** The cluster's known_hosts file in the replicated tree. */
export const KNOWN_HOSTS = TREE_FILES.knownHosts.path;
/**
 * Maximum size of a known_hosts file in bytes; the file for a 64-node cluster has about 200 lines.
 */
export const KNOWN_HOSTS_BYTES_MAX = 256 * 1024;
/** Maximum length of a key in base64: enough for an RSA key of 16,384 bits. */
const BLOB_CHARACTERS_MAX = 4096;

/** Maximum number of names and addresses of one host. */
export const HOST_NAMES_MAX = 32;

/** Accepted SSH key types, in the order in which they are shown to users. */
export const KEY_TYPES = [
  "ssh-ed25519",
  "ecdsa-sha2-nistp256",
  "ecdsa-sha2-nistp384",
  "ecdsa-sha2-nistp521",
  "ssh-rsa",
] as const;
/** One of the accepted SSH key types. */
export type KeyType = typeof KEY_TYPES[number];

/** An SSH public key, as it appears in known_hosts and authorized_keys. */
export interface PublicKey {
  readonly type: KeyType;
  /** The key in SSH wire format (RFC 4253 section 6.6), base64-encoded. */
  readonly blob: string;
}

/** Parses an SSH public key from its type and base64 data; null if it is invalid. */
export function publicKey(type: string | undefined, blob: string | undefined): PublicKey | null {
  const known = KEY_TYPES.find((each) => each === type);
  if (known === undefined || blob === undefined) return null;
  const bytes = blob.length > BLOB_CHARACTERS_MAX ? null : fromBase64(blob);
  if (bytes === null || bytes.length < 4 + known.length) return null;
  // The encoded key begins with its own type name, which must match the declared key type.
  const length = new DataView(bytes.buffer).getUint32(0);
  const named = new TextDecoder().decode(bytes.subarray(4, 4 + length));
  return length === known.length && named === known ? { type: known, blob } : null;
}

/** Keys in the output of `ssh-keyscan`, without duplicates, in the order of {@link KEY_TYPES}. */
export function readHostKeys(text: string): readonly PublicKey[] {
  const found = new Map<string, PublicKey>();
  for (const line of text.slice(0, KNOWN_HOSTS_BYTES_MAX).split("\n")) {
    const [, type, blob] = line.trim().split(/\s+/);
    const key = line.startsWith("#") ? null : publicKey(type, blob);
    if (key !== null) found.set(key.blob, key);
  }
  return [...found.values()].sort((a, b) => KEY_TYPES.indexOf(a.type) - KEY_TYPES.indexOf(b.type));
}

/** Returns a key's fingerprint as OpenSSH prints it: `SHA256:` and the hash in unpadded base64. */
export function fingerprintOf({ blob }: PublicKey): string {
  const hash = sha256(fromBase64(blob) ?? new Uint8Array(0));
  return `SHA256:${btoa(String.fromCharCode(...hash)).replaceAll("=", "")}`;
}

/** Formats a known_hosts line from a host's names and one of its keys. */
export function knownHostsLine(names: readonly string[], { type, blob }: PublicKey): string {
  return `${names.join(",")} ${type} ${blob}`;
}

/** True if a known_hosts file has this key for this name or address. */
export function isKnownKey(text: string, name: string, { type, blob }: PublicKey): boolean {
  return linesOf(text).some((line) => {
    const [names = "", ...key] = line.split(/\s+/);
    return names.split(",").includes(name) && key[0] === type && key[1] === blob;
  });
}

/**
 * Returns the known_hosts file `text` with the keys of the host `names` replaced by `keys`. Lines
 * for other hosts, hashed names and comments are kept. Null if nothing would change.
 */
export function withHost(
  text: string,
  names: readonly string[],
  keys: readonly PublicKey[],
): string | null {
  const wanted = keys.map((key) => knownHostsLine(names, key));
  const kept = withoutNames(text, names);
  const lines = [...kept, ...wanted];
  const next = lines.length === 0 ? "" : `${lines.join("\n")}\n`;
  return sameLines(text, next) ? null : next;
}

/**
 * Returns the known_hosts file with the names of the host `node` replaced by `names`; null if
 * nothing would change.
 */
export function withNames(text: string, node: string, names: readonly string[]): string | null {
  const next = linesOf(text).map((line) => {
    const [first = "", ...rest] = line.split(" ");
    const ours = !line.startsWith("#") && first.split(",").includes(node);
    return ours ? [names.join(","), ...rest].join(" ") : line;
  });
  return sameLines(text, next.join("\n")) ? null : `${next.join("\n")}\n`;
}

/** Removes the given host names from a known_hosts file, dropping lines that have no name left. */
function withoutNames(text: string, names: readonly string[]): string[] {
  const gone = new Set(names);
  return linesOf(text).flatMap((line) => {
    const [first = "", ...rest] = line.split(" ");
    if (line.startsWith("#") || first.startsWith("@") || first.startsWith("|")) return [line];
    const left = first.split(",").filter((name) => !gone.has(name));
    return left.length === 0 ? [] : [[left.join(","), ...rest].join(" ")];
  });
}

function sameLines(a: string, b: string): boolean {
  const sorted = (text: string) => linesOf(text).sort().join("\n");
  return sorted(a) === sorted(b);
}

function linesOf(text: string): string[] {
  return text.split("\n").map((line) => line.trim()).filter((line) => line !== "");
}

function fromBase64(text: string): Uint8Array<ArrayBuffer> | null {
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text)) return null;
  try {
    return Uint8Array.from(atob(text), (char) => char.charCodeAt(0));
  } catch {
    return null;
  }
}

/**
 * The host in `HOST:PORT` or `[HOST]:PORT`; an address without a port, even IPv6, is returned as
 * is.
 */
function hostOf(address: string): string {
  const [, inside, plain] = /^\[(.*)\](?::\d+)?$|^([^:]*):\d+$/.exec(address) ?? [];
  return inside ?? plain ?? address;
}

/**
 * The names by which ssh(1) may address a node: its name and its addresses, each given as
 * `HOST:PORT` or `HOST`.
 */
export function namesOf(node: string, addresses: readonly string[]): readonly string[] {
  return [...new Set([node, ...addresses.map(hostOf)])].slice(0, HOST_NAMES_MAX);
}
