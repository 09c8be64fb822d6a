/**
 * One scene on a booted site: the clients that write numbers throughout, and the checks that scenes are
 * made of. A check that leaves the scene playable records a complaint instead of throwing, because a
 * scene takes minutes, and should report all that is wrong.
 *
 * @module
 */
import {
  type Answer,
  longestGap,
  lostWrites,
  usersAnswers,
} from "../../../scripts/bench/outage/answers.ts";
import { Client } from "../../../scripts/bench/outage/client/client.ts";
import { findAddress } from "../../../scripts/lab/debian/machines.ts";
import { BROKEN } from "../../support/promised.ts";
import { Observer } from "../addresses/observer.ts";
import { GuestClient } from "./guest_client.ts";
import { countHostChanges, type DegradedState, listSetbacks, listUntruths } from "./judge.ts";
import { ADDRESSES, PLAIN_PORT, type ServiceName, SERVICES, TAKE_NUMBERS } from "./services.ts";
import { type BootedSite, findNode, NODE_NAMES, type NodeName } from "./site.ts";

const HELD_MAIN = new URL("./held_main.ts", import.meta.url).pathname;
const HELD_LIMIT_MS = 600_000;
/** A new session costs a lab host so much that an eager client would keep it overloaded. */
export const PATIENCE_MS = 5000;
/** The interval of the requests, and so the resolution of a gap. */
export const REQUEST_MS = 333;

/** The longest time without a confirmed write, in milliseconds. It is infinite for a server that stays away. */
export type ClientGaps = Partial<Record<ServiceName | "plain", number>>;

export interface StageOptions {
  readonly site: BootedSite;
  readonly services: readonly ServiceName[];
  /** The node that runs all services when the scene begins. */
  readonly active: NodeName;
  /** How often this run has played the scene before. */
  readonly round: number;
  /** Receives the progress of the scene. */
  readonly log: (text: string) => void;
}

export class Stage {
  readonly site: BootedSite;
  readonly services: readonly ServiceName[];
  readonly active: NodeName;
  readonly standby: NodeName;
  readonly round: number;
  readonly complaints: string[] = [];
  readonly gaps: ClientGaps = {};
  readonly #log: StageOptions["log"];
  readonly #clients = new Map<keyof ClientGaps, Client | GuestClient>();
  readonly #observer: Observer;

  /** Starts the clients. The caller must stop them. */
  constructor({ site, services, active, round, log }: StageOptions) {
    this.site = site;
    this.services = services;
    this.active = active;
    this.standby = active === "nodeA" ? "nodeB" : "nodeA";
    this.round = round;
    this.#log = log;

    this.#observer = new Observer(site.lab, Object.values(ADDRESSES));
    for (const name of [...services, "plain"] as const) {
      const client = this.#createClient(name);
      this.#clients.set(name, client);
      client.start();
    }
  }

  /** Lets a fault last. */
  async last(seconds: number): Promise<void> {
    const end = Date.now() + seconds * 1000;
    this.#log(`${seconds} s pass`);
    await this.site.until("the time passes", () => Date.now() >= end);
  }

  /** Waits until each service has confirmed a write that was sent after this call. */
  async untilServed(services = this.services): Promise<void> {
    const since = Date.now();
    for (const name of services) {
      await this.site.until(`${name} confirms a write`, () => this.#hasAnswered(name, since));
    }
    this.#log(`served: ${services.join(", ")}`);
  }

  /** Records the gaps from the start of `fault` until the services have answered after its end. */
  async measure(fault: () => Promise<unknown>): Promise<void> {
    const since = Date.now();
    await fault();
    const end = Date.now();
    await this.untilServed();

    const isOn = this.site.host(this.active).pid() !== null;
    if (isOn) {
      await this.site.until("the plain server answers", () => this.#hasAnswered("plain", end));
    }
    for (const name of this.#clients.keys()) {
      const hasReturned = this.#hasAnswered(name, end);
      this.gaps[name] = hasReturned ? longestGap(this.#listConfirmed(name), since) : Infinity;
    }
  }

  /** Expects that the services come through `fault` with their processes and an open connection. */
  async expectContinuity(fault: () => Promise<unknown>): Promise<void> {
    const before = await this.listProcesses();
    const held = new Map<ServiceName, Deno.ChildProcess>();
    try {
      for (const name of this.services) {
        if (name !== "guest") held.set(name, await this.#hold(name));
      }
      await fault();
      await this.untilServed();
    } finally {
      for (const child of held.values()) await child.stdin.close();
    }

    for (const [name, { status }] of held) {
      if (!(await status).success) this.complaints.push(`${name} has lost an open connection`);
    }
    const after = await this.listProcesses();
    for (const [name, pid] of before) {
      if (after.get(name) !== pid) this.complaints.push(`${name} was stopped or restarted`);
    }
  }

  /** Expects that no host answers for a service or its address for this long. */
  async expectSilence(seconds: number): Promise<void> {
    const since = Date.now();
    await this.last(seconds);
    for (const name of this.services) {
      const hasAnswered = this.#listAnswers(name).some(({ sentAt }) => sentAt > since);
      const hasAddress = name !== "guest" &&
        this.#observer.turns(ADDRESSES[name], since).length > 0;
      if (hasAnswered || hasAddress) this.complaints.push(`${name} or its address is not silent`);
    }
  }

  /** Expects that `pentad status` on a node agrees with what the clients see. */
  async expectStatus(name: NodeName, state: DegradedState): Promise<void> {
    const { out, err } = await this.site.host(name).run("pentad status");
    this.#log(`${name} ${state}:\n${out}${err}`);

    const untruths = listUntruths(out, state, name === this.active ? this.standby : this.active);
    if (out === "") untruths.push("it prints nothing");
    this.complaints.push(...untruths.map((what) => `status on ${name} (${state}): ${what}`));
  }

  /** Returns the ID of each service's oldest process on the active host, if it has one. */
  async listProcesses(): Promise<ReadonlyMap<ServiceName, string>> {
    const listed = await this.site.run(this.active, "ps -e -o pid=,comm= --sort=start_time");
    return new Map(this.services.flatMap((name) => {
      const pid = new RegExp(`(\\d+) ${SERVICES[name].program}$`, "m").exec(listed)?.[1];
      return pid === undefined ? [] : [[name, pid] as const];
    }));
  }

  /** Kills each service on the active host with all its processes, and waits until they serve again. */
  async crashServices(): Promise<void> {
    const pids = [...(await this.listProcesses()).values()];
    const script = `children=$(ps -o pid= --ppid ${pids.join(",")} || true)
      kill -KILL ${pids.join(" ")}; kill -KILL $children || true`;
    await this.site.run(this.active, script);
    this.#log("the services are killed");
    await this.untilServed();
  }

  /** Heals the site, and checks that nothing was lost, and that no service changed hosts more often than `moves`. */
  async conclude(moves: number): Promise<void> {
    this.#log("the site heals");
    const status = await this.site.heal();
    await this.untilServed();
    for (const client of this.#clients.values()) await client.stop();

    for (const name of this.services) {
      const lost = await this.#countLost(name, findNode(status, name) ?? this.active);
      if (lost > 0) this.complaints.push(`${BROKEN}${name} has lost ${lost} writes`);

      const turns = name === "guest" ? 1 : this.#observer.turns(ADDRESSES[name], 0).length;
      const changes = Math.max(
        turns - 1,
        countHostChanges(usersAnswers(this.#listAnswers(name), false)),
      );
      if (changes > moves) {
        this.complaints.push(`the host that answers for ${name} changed ${changes} times`);
      }
    }
  }

  /** The number of writes that the services have confirmed. */
  get writes(): number {
    return this.services.flatMap((name) => this.#listAnswers(name))
      .filter(({ written }) => written !== undefined).length;
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.values()) await client.stop();
    await this.#observer.end();
  }

  #createClient(name: keyof ClientGaps): Client | GuestClient {
    if (name === "guest") return new GuestClient(this.site);

    const plain = { name: this.active, address: findAddress(this.active), port: PLAIN_PORT };
    const nodes = NODE_NAMES.map((each) => ({ name: each, address: findAddress(each) }));
    return new Client(this.site.lab.network.prefix, {
      service: name === "postgresql" ? name : "web",
      hosts: name === "plain" ? [plain] : nodes,
      floating: name === "plain" ? null : ADDRESSES[name],
      everyMs: REQUEST_MS,
      patienceMs: PATIENCE_MS,
    });
  }

  async #hold(name: ServiceName): Promise<Deno.ChildProcess> {
    const deno = [Deno.execPath(), "run", "-A", "--no-check"];
    const child = new Deno.Command("env", {
      args: [...this.site.lab.network.prefix, ...deno, HELD_MAIN, name],
      stdin: "piped",
      stdout: "piped",
      signal: AbortSignal.timeout(HELD_LIMIT_MS),
    }).spawn();
    for await (const _ of child.stdout) break;
    return child;
  }

  async #countLost(name: ServiceName, node: NodeName): Promise<number> {
    if (name === "guest") {
      const setbacks = listSetbacks(this.#listAnswers(name));
      for (const setback of setbacks) this.#log(setback);
      return setbacks.length;
    }

    const stored = await this.site.run(node, TAKE_NUMBERS[name]);
    return lostWrites(this.#listAnswers(name), new Set(stored.split("\n").map(Number)));
  }

  #listAnswers(name: keyof ClientGaps): readonly Answer[] {
    return this.#clients.get(name)?.answers ?? [];
  }

  #listConfirmed(name: keyof ClientGaps): readonly Answer[] {
    return usersAnswers(this.#listAnswers(name), name in ADDRESSES);
  }

  #hasAnswered(name: keyof ClientGaps, since: number): boolean {
    return this.#listConfirmed(name).some(({ sentAt }) => sentAt > since);
  }
}
