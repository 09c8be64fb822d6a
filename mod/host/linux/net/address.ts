/** Converts addresses between the form that users write and the form that Deno expects. @module */
import { type Address, formatHost, parseAddress } from "../../../base/address.ts";
import { ProblemError } from "../../../base/problem/problem.ts";

/**
 * Parses an address to listen on; port 0 is allowed. Throws a ProblemError
 * (`heartbeat.bad-address`) if the text is invalid.
 */
export function listenAddress(text: string): Address {
  const address = parseAddress(text, true);
  if (address !== null) return address;
  throw new ProblemError("heartbeat.bad-address", `"${text}" is not HOST:PORT`);
}

/** Formats an address as `HOST:PORT`, with an IPv6 host in brackets. */
export function formatAddress({ hostname, port }: Address): string {
  return `${formatHost(hostname)}:${port}`;
}

/** Explains why this program cannot listen on an address; `cause` is what was thrown. */
export function unboundText(local: string, cause: unknown): string {
  return cause instanceof Deno.errors.AddrInUse
    ? `another program on this host is using "${local}"`
    : `"${local}" cannot be bound: ${String(cause)}`;
}
