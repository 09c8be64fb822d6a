/** What a host needs for an address: an interface with a carrier, which lacks the address. @module */
import type { Instant, Millis } from "../../../base/time.ts";
import { noCarrier } from "../../readiness/carrier.ts";
import type { Inspection } from "../../readiness/inspection.ts";
import type { Obstacle } from "../../readiness/obstacle.ts";
import type { IpAction, Provider } from "../action.ts";
import { checkProvider } from "./provider.ts";

/** Probes are repeated every few seconds during a repair, which a provider's rate limit forbids. */
const PROVIDER_PAUSE_MS: Millis = 20_000;
/** The addresses share that limit, so each further one adds a round of the regular probes. */
const TURN_MS: Millis = 30_000;

type Found = Obstacle | "unknown" | null;

export function inspectIp(action: IpAction, host: Inspection): void {
  const found = host.ask<Found>({
    key: `address ${host.subject.id}`,
    repeat: "network",
    run: (done) => done(obstacleOf(action, host)),
  });
  if (found === "unknown") host.doubts("cannot read its interfaces");
  else if (found) host.lacks(found);
  if (action.provider !== undefined) needProvider(action.address, action.provider, host);
}

function needProvider(address: string, provider: Provider, host: Inspection): void {
  const { subject: { id, routedCount = 1 }, node, ports: { process: processes, clock } } = host;
  const pauseMs = PROVIDER_PAUSE_MS + (routedCount - 1) * TURN_MS;
  const found = host.ask<{ readonly failure: string | null; readonly at?: Instant }>({
    key: `provider ${id} ${pauseMs}`,
    repeat: "regularly",
    run: (done, known) => {
      // The holder's monitor asks the provider anyway.
      if (processes.note(id) !== null) return done({ failure: null });
      if (known?.at !== undefined && clock.now() - known.at < pauseMs) return done(known);
      const target = { id, node, address, provider };
      checkProvider(processes, target, (failure) => done({ failure, at: clock.now() }));
    },
  });
  // An obstacle, so that nothing moves back to a host that has just booted before this is known.
  if (found === undefined) {
    const what = `the provider of ${address} has not answered yet`;
    host.lacks({ cause: "check-pending", what, remedy: "wait a moment" });
  } else if (found.failure !== null) {
    const what = `the provider step of ${address} fails: "${found.failure}"`;
    host.lacks({
      cause: "provider",
      what,
      remedy: "check its program, its credentials and the provider's API",
    });
  }
}

function obstacleOf(action: IpAction, { ports, subject }: Inspection): Found {
  const { address } = action;
  const name = action.interface ?? ports.address.find(address)?.interface;
  if (name === undefined) {
    return {
      cause: "interface-missing",
      what: `no interface is in the subnet of ${address}`,
      remedy: `give one an address there, or run pentad ha set ${subject.id} --interface NAME`,
    };
  }
  const link = ports.address.link(name);
  if (link === "unknown") return link;
  if (link === "missing") {
    const remedy = "create it, or give the right one that name";
    return { cause: "interface-missing", what: `the interface ${name} is missing`, remedy };
  }
  if (link === "down") return noCarrier(name);
  const isForeign = !subject.isAdopted && ports.address.has({ address, interface: name }) &&
    ports.process.note(subject.id) === null;
  if (!isForeign) return null;
  return {
    cause: "address-present",
    what: `${name} has ${address} without pentad`,
    remedy: "remove the address from the interface, and from the host's network configuration",
  };
}
