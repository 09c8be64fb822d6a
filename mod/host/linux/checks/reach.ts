/** Finds out whether another host answers for an address, in any way that its firewall allows. @module */
import type { Address } from "../../../base/address.ts";
import { parseIp, sameNetwork } from "../../../base/ip.ts";
import type { Millis } from "../../../base/time.ts";
import type { ReachTarget } from "../../ports.ts";
import { AddressProbe } from "../net/address_probe.ts";
import { linksByIndex, readAll } from "../net/virtual_address.ts";
import { probePing } from "./ping.ts";

const ANSWER_MS: Millis = 1000;

export async function isReachable(target: ReachTarget): Promise<boolean> {
  // A provider's network may answer ARP requests itself, wherever it sends the packets.
  if (!target.isRouted && await isNeighbour(target)) return true;
  return await answersPingOrTcp({ hostname: target.address, port: target.port }, ANSWER_MS);
}

/** A refused connection is an answer too. */
export async function answersPingOrTcp(
  { hostname, port }: Address,
  connectMs: Millis,
): Promise<boolean> {
  const ping = { kind: "ping", hosts: [hostname], interface: null } as const;
  const { answer } = await probePing(ping, ANSWER_MS, AbortSignal.timeout(ANSWER_MS));
  if (answer === "yes") return true;
  try {
    (await Deno.connect({ hostname, port, signal: AbortSignal.timeout(connectMs) })).close();
    return true;
  } catch (error) {
    return error instanceof Deno.errors.ConnectionRefused;
  }
}

async function isNeighbour({ address, prefix, interface: name }: ReachTarget): Promise<boolean> {
  const [wanted, links, all] = [parseIp(address), linksByIndex(), readAll("addresses")];
  if (wanted === null || typeof links === "number" || typeof all === "number") return false;
  // Neighbours learn the sender's address from a request, so it must not be one that moves.
  const usable = all.addresses.filter((each) =>
    !each.isResource && each.address.length === wanted.length &&
    links.get(each.index)?.neighbours && (name === null || links.get(each.index)?.name === name)
  );
  const hasOwnSubnet = name !== null && prefix !== null && prefix < 8 * wanted.length;
  const sender = usable.find((each) => sameNetwork(each.address, wanted, each.prefix)) ??
    (hasOwnSubnet ? usable[0] : undefined);
  const link = sender && links.get(sender.index);
  if (sender === undefined || link === undefined) return false;
  const probe = AddressProbe.open(link, wanted);
  if (typeof probe === "number") return false;
  return await new Promise((done) => probe.ask(sender.address, ANSWER_MS, done));
}
