/** Tries whether another host answers at an address, and over which of this host's. @module */
import { answersPingOrTcp } from "../checks/reach.ts";
import type { Address } from "../../../base/address.ts";
import { parseIp } from "../../../base/ip.ts";
import { runBounded } from "../system/command.ts";

/** WireGuard repeats a lost handshake after five seconds. */
const CONNECT_MS = 6000;
const BOUNDS = { limitMs: 20_000, bytesMax: 4096 } as const;

/**
 * Returns the address from which this host reaches `target`; null if nothing answers. Sends nothing
 * unless the route starts at one of `sources`, so no private address is tried over a public link.
 */
export async function reachFrom(
  sources: readonly string[],
  target: Address,
): Promise<string | null> {
  const source = parseIp(target.hostname) === null ? null : await findSource(target);
  if (source === null || !sources.includes(source)) return null;
  return await answersPingOrTcp(target, CONNECT_MS) ? source : null;
}

async function findSource({ hostname }: Address): Promise<string | null> {
  const route = await runBounded(["ip", "route", "get", hostname], BOUNDS).catch(() => null);
  return / src (\S+)/.exec(route ?? "")?.[1] ?? null;
}
