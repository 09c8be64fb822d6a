/** Checks whether this host could take an address for a service. @module */
import type { AddressPort, ProbeResult } from "../../host/ports.ts";
import { formatIp, parseIp } from "../../base/ip.ts";
import type { Lack } from "../../operations/protect/host_calls.ts";

const ANOTHER = "choose an unused --address";

/** Returns null if it could. `given` is an address, with or without the length of its prefix. */
export async function checkAddress(port: AddressPort, given: string): Promise<Lack | null> {
  const bytes = parseIp(given.split("/")[0] ?? "");
  const address = bytes === null ? given : formatIp(bytes);
  const place = port.find(address);
  if (place === null) {
    const remedy = "give an interface an address in that subnet, or choose another --address";
    return { what: `no interface is in the subnet of ${address}`, remedy };
  }
  if (port.has({ address, interface: place.interface })) {
    const remedy = `remove it from the network configuration, or ${ANOTHER}`;
    return { what: `${place.interface} has ${address} already`, remedy };
  }
  const result = await new Promise<ProbeResult>((done) => port.probe({ ...place, address }, done));
  if ("failure" in result) return { what: result.failure, remedy: `check ${place.interface}` };
  if (result.holder === null) return null;
  return { what: `the host ${result.holder} uses ${address}`, remedy: ANOTHER };
}
