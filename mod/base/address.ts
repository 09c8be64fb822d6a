/** Network addresses as users write them: `HOST:PORT`, IPv6 as `[ADDRESS]:PORT`. @module */
import { parseIp } from "./ip.ts";

/**
 * Maximum length of a socket's path: sockaddr_un.sun_path holds 108 bytes, including the
 * terminating zero (unix(7)).
 */
export const SOCKET_PATH_BYTES_MAX = 107;

/** A host and a port. */
export interface Address {
  readonly hostname: string;
  readonly port: number;
}

/** Maximum length of a host name (RFC 1035 section 2.3.4). */
const HOST_CHARACTERS_MAX = 253;

/** Parses an address; null if it is invalid. Port 0 is valid only with `anyPort`. */
export function parseAddress(text: string, anyPort = false): Address | null {
  const match =
    /^(?:\[([0-9A-Fa-f:.]{2,45})\]|([A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?)):(\d{1,5})$/
      .exec(text);
  if (match === null) return null;
  const hostname = match[1] ?? match[2] ?? "";
  const port = Number(match[3]);
  if (hostname.length > HOST_CHARACTERS_MAX || port > 0xffff || (port === 0 && !anyPort)) {
    return null;
  }
  if (match[1] !== undefined) return parseIp(hostname) === null ? null : { hostname, port };
  // A host made up of only digits and dots must be a valid IPv4 address: "1.2.3" or "300.1.1.1" is
  // a typo, not a host name.
  return /^[\d.]+$/.test(hostname) && !isIpv4(hostname) ? null : { hostname, port };
}

/**
 * True if a host, with or without brackets, is a wildcard address, in any notation: a
 * node can listen on it, but no other node can connect to it.
 */
export function isWildcard(host: string): boolean {
  return /^\[?[0:.]+\]?$/.test(host);
}

/** The host of `HOST:PORT`; the whole text if it is no such address. */
export function hostOf(address: string): string {
  return parseAddress(address)?.hostname ?? address;
}

/** Returns a host as it is written before a colon: an IPv6 address in brackets. */
export function formatHost(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

function isIpv4(text: string): boolean {
  const parts = text.split(".");
  return parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) <= 255);
}
