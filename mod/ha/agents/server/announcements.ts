/**
 * Announces every address that a server has, as its kernel reports them. The quick first rounds
 * begin again whenever the server gains an address, or its frames take another way to the switch.
 *
 * The announcements leave through the uplink, so they end with it: a paused server stays silent.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { serverLinks } from "../../../base/server/boot.ts";
import { after, type Millis, NEVER } from "../../../base/time.ts";
import type {
  AddressPort,
  ClockPort,
  ContainerAddress,
  GatePort,
  TimerHandle,
} from "../../../host/ports.ts";
import { Announcer } from "../ip/announcer.ts";
import type { ServerAction } from "./server.ts";

/** Changes within this time share one look. It also limits the work that a server can cause. */
const SETTLE_MS: Millis = 100;

interface AnnouncedServer {
  readonly action: ServerAction;
  /** Addresses that another machine has answered for, which must not be taken from it. */
  readonly withheld: readonly string[];
  /** What the last look has found: each address with its MAC, and the way to the switch. */
  facts: ReadonlySet<string>;
}

/** Keeps the neighbours of this host's servers informed. */
export class ServerAnnouncements {
  readonly #port: AddressPort;
  readonly #clock: ClockPort;
  readonly #gates: Pick<GatePort, "isClosed"> | undefined;
  readonly #announcer: Announcer;
  readonly #servers = new Map<ResourceId, AnnouncedServer>();
  #watch: { readonly timer: TimerHandle; readonly end: (() => void) | undefined } | null = null;
  #isLookDue = false;

  constructor(port: AddressPort, clock: ClockPort, gates?: Pick<GatePort, "isClosed">) {
    this.#gates = gates;
    this.#port = port;
    this.#clock = clock;
    this.#announcer = new Announcer(clock);
  }

  /** Begins to announce a server, or else looks whether it has changed. */
  follow(id: ResourceId, action: ServerAction, withheld: readonly string[] = []): void {
    this.#watch ??= {
      timer: this.#clock.timer(() => this.#lookAtAll()),
      end: this.#port.containers?.watch(() => this.#onChange()),
    };
    const server = this.#servers.get(id) ?? { action, withheld, facts: new Set() };
    this.#servers.set(id, server);
    this.#look(id, server);
  }

  end(id: ResourceId): void {
    this.#announcer.end(id);
    this.#servers.delete(id);
    if (this.#servers.size > 0) return;

    this.#watch?.timer.set(NEVER);
    this.#watch?.end?.();
    this.#watch = null;
    this.#isLookDue = false;
  }

  #onChange(): void {
    if (this.#isLookDue) return;
    this.#isLookDue = true;
    this.#watch?.timer.set(after(this.#clock.now(), SETTLE_MS));
  }

  #lookAtAll(): void {
    this.#isLookDue = false;
    for (const [id, server] of this.#servers) this.#look(id, server);
  }

  #look(id: ResourceId, server: AnnouncedServer): void {
    const uplinkState = this.#port.link(serverLinks(server.action.name).uplink);
    const addresses = this.#listAddresses(server).map(({ address, mac }) => `${address} ${mac}`);
    const facts = [`${uplinkState} ${this.#port.describeBonds?.()}`, ...addresses];
    const hasNews = facts.some((fact) => !server.facts.has(fact));
    server.facts = new Set(facts);
    if (!hasNews) return;

    this.#announcer.end(id);
    // The host sends these frames itself, past the gate, and its daemon may have been stopped for long.
    const send = (times: number) => !this.#gates?.isClosed(id) && this.#send(server, times);
    this.#announcer.begin(id, send, false);
  }

  #send(server: AnnouncedServer, times: number): boolean {
    const { uplink } = serverLinks(server.action.name);
    if (this.#port.link(uplink) === "missing") return false;

    const addresses = this.#listAddresses(server);
    this.#port.containers?.announce(uplink, addresses, times);
    // The switches must learn the server's MAC before its boot has configured the address.
    const { address } = server.action;
    if (!addresses.some((each) => each.address === address)) {
      this.#port.announce({ address, prefix: 0, interface: uplink }, times);
    }
    return true;
  }

  #listAddresses({ action, withheld }: AnnouncedServer): readonly ContainerAddress[] {
    const all = this.#port.containers?.list(serverLinks(action.name).downlink) ?? [];
    return all.filter(({ address }) => !withheld.includes(address));
  }
}
