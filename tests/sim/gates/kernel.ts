/** The gates in a simulated host's kernel, for a whole server with one link. @module */
import type { ResourceId } from "../../../mod/base/id.ts";
import { type Instant, NEVER } from "../../../mod/base/time.ts";
import type { GatePort, NetworkGate } from "../../../mod/host/ports.ts";
import type { Incarnation } from "../../../mod/sim/host/incarnation.ts";
import type { Proc } from "../../../mod/sim/host/proc.ts";
import type { SimHost } from "../harness/mod.ts";

interface SimGate {
  deadline: Instant;
}

export class HostGates {
  /** If set, the kernel loads no program. */
  refuses = false;
  /** If set, the daemons that start from now on know no gates. */
  isReleased = false;
  /** Called once, between the daemon's look at a deadline and its next write. */
  beforeWrite: (() => void) | null = null;
  onWrite: () => void = () => {};
  readonly #host: SimHost;
  readonly #server: ResourceId;
  /** The files in the run directory. */
  readonly #recorded = new Map<ResourceId, SimGate>();
  /** Each run of the server has a link of its own. */
  readonly #attached = new WeakMap<Proc, Set<SimGate>>();

  constructor(host: SimHost, server: ResourceId) {
    this.#host = host;
    this.#server = server;
    host.openGates = (incarnation) => this.isReleased ? undefined : this.#open(incarnation);
  }

  /** The server's present run on this host. */
  get run(): Proc | null {
    return this.#host.processes.get(this.#server);
  }

  /** True if the server's packets pass all gates on its link, whether or not it is frozen. */
  get passes(): boolean {
    const now = this.#host.clock.now();
    return this.run !== null && this.#onLink.every(({ deadline }) => now < deadline);
  }

  get hasDeadline(): boolean {
    return this.#onLink.some(({ deadline }) => deadline !== NEVER);
  }

  get #onLink(): SimGate[] {
    return [...this.run && this.#attached.get(this.run) || []];
  }

  powerOff(): void {
    this.#recorded.clear();
  }

  #open(incarnation: Incarnation): GatePort {
    const manage = (id: ResourceId, gate: SimGate) => this.#manage(id, gate, incarnation);
    return {
      inherit: () => new Map([...this.#recorded].map(([id, gate]) => [id, manage(id, gate)])),
      forgetLost() {},
      create: (id, _links, deadline) => {
        if (this.refuses || !incarnation.act()) return "the kernel refuses";
        const gate = { deadline };
        this.#recorded.set(id, gate);
        return manage(id, gate);
      },
      isClosed: (id) => this.#host.clock.now() >= (this.#recorded.get(id)?.deadline ?? NEVER),
      listMountsBelow: () => [],
    };
  }

  #manage(id: ResourceId, gate: SimGate, incarnation: Incarnation): NetworkGate {
    const write = (until: Instant) => {
      const { beforeWrite } = this;
      this.beforeWrite = null;
      beforeWrite?.();
      if (incarnation.act()) gate.deadline = until;
      this.onWrite();
    };
    const cover = () => {
      const { run } = this;
      if (run === null || this.#onLink.includes(gate) || !incarnation.act()) return "complete";
      this.#attached.set(run, new Set([...this.#onLink, gate]));
      return "mended";
    };
    return {
      program: 1,
      get deadline() {
        return gate.deadline;
      },
      set deadline(until) {
        write(until);
      },
      cover,
      release: () => void (incarnation.act() && this.#recorded.delete(id)),
    };
  }
}
