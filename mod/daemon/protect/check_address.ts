/** Checks whether this host could take an address for a service. @module */
import type { AddressPort, Ports, ProbeResult } from "../../host/ports.ts";
import { formatIp, parseIp } from "../../base/ip.ts";
import { resourceId } from "../../base/id.ts";
import type { IpAction } from "../../ha/agents/action.ts";
import { checkProvider } from "../../ha/agents/ip/provider.ts";
import { readAction } from "../../ha/kinds.ts";
import type { AddressRequest, Lack } from "../../operations/protect/host_calls.ts";

const ANOTHER = "choose an unused --address";

/** Checks the address, and then its provider. */
export async function checkAddressRequest(
  ports: Pick<Ports, "address" | "process">,
  { name, node, properties }: AddressRequest,
): Promise<Lack | null> {
  const action = readAction({ kind: "ip", name }, new Map(Object.entries(properties)));
  if (typeof action === "string") return { what: action, remedy: "correct that option" };
  const { address, provider, ...options } = action as IpAction;
  const lack = await checkAddress(ports.address, address, options);
  if (lack !== null || provider === undefined) return lack;
  const target = { id: resourceId(`ip:${name}`), node, address, provider };
  const failure = await new Promise((done) => checkProvider(ports.process, target, done));
  if (failure === null) return null;
  return {
    what: `the provider step fails: ${failure}`,
    remedy: "check its program and its credentials",
  };
}

/** Returns null if it could. `given` is an address, with or without the length of its prefix. */
export async function checkAddress(
  port: AddressPort,
  given: string,
  { interface: name = null, probe = true }: Partial<IpAction> = {},
): Promise<Lack | null> {
  const bytes = parseIp(given.split("/")[0] ?? "");
  const address = bytes === null ? given : formatIp(bytes);
  if (name !== null && port.link(name) === "missing") {
    return {
      what: `the interface ${name} is missing`,
      remedy: "give the right one that name, or choose another --interface",
    };
  }
  const place = name === null
    ? port.find(address)
    : { interface: name, prefix: 8 * (bytes?.length ?? 0) };
  if (place === null) {
    const remedy = "give an interface an address in that subnet, or choose another --address; " +
      "if a provider routes the address, add --interface and --provider";
    return { what: `no interface is in the subnet of ${address}`, remedy };
  }
  if (port.has({ address, interface: place.interface })) {
    const remedy = `remove it from the network configuration, or ${ANOTHER}`;
    return { what: `${place.interface} has ${address} already`, remedy };
  }
  if (!probe) return null;
  const result = await new Promise<ProbeResult>((done) => port.probe({ ...place, address }, done));
  if ("failure" in result) return { what: result.failure, remedy: `check ${place.interface}` };
  if (result.holder === null) return null;
  return { what: `the host ${result.holder} uses ${address}`, remedy: ANOTHER };
}
