/**
 * One fault, from a pair that is protected to the power cut that stands for the old writer's
 * watchdog. Clients write to both hosts throughout.
 *
 * @module
 */
import assert from "node:assert/strict";
import { spoken } from "../../../mod/ha/files/resources.ts";
import type { ResourceId } from "../../../mod/base/id.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import type { EventLine } from "../../../mod/node/view.ts";
import { until } from "../../../scripts/lab/shell.ts";
import type { Observer } from "../addresses/observer.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import type { Machines } from "../machines.ts";
import { ADDRESS } from "../replace/customer.ts";
import { inflict, type LabFault, thaw } from "./faults.ts";
import { DISK, type Writers } from "./writers.ts";

/** How many writes the heir confirms in each stage, while its predecessor is watched. */
const WATCHED_WRITES = 6;
const ADDRESS_ID = "ip:shop";
const PROOF = "ha.replication-proof";
/** Ends when the two copies of the disk have met again. */
const UNTIL_HANDSHAKE = `timeout ${BEGIN_SECONDS} sh -c '
  until dmesg | grep -q "drbd.*Handshake successful"; do sleep 0.5; done'`;

export interface RoundParts {
  readonly machines: Machines;
  /** The index of the machine that has all writers. */
  readonly at: number;
  readonly clients: readonly Writers[];
  readonly observer: Observer;
}

export interface Outcome {
  /** A line for each store, and one for the address. */
  readonly lines: readonly string[];
  /** The guarantees that did not hold. */
  readonly broken: readonly string[];
}

export class Round {
  readonly #fault: LabFault;
  readonly #parts: RoundParts;
  readonly #victim: LabNode;
  readonly #heir: LabNode;
  /** When the fault began, in milliseconds since 1970. */
  #since = Infinity;
  /** The stores whose old writer still ran after its heir had confirmed writes. */
  readonly #survivors = new Set<Writers>();

  constructor(fault: LabFault, parts: RoundParts) {
    this.#fault = fault;
    this.#parts = parts;
    this.#victim = parts.machines.node(parts.at);
    this.#heir = parts.machines.node(1 - parts.at);
  }

  /** Leaves the old writer without power. With `isControl`, it removes every fence there by hand. */
  async play({ isControl = false } = {}): Promise<Outcome> {
    const { clients } = this.#parts;
    try {
      await this.#untilReady();
      await this.#takeOver();
      if (isControl) await this.#unfence();
      else if (this.#fault.cut !== "power") await this.#heal();
      await this.#victim.host.cut();
      await untilWritten(this.#heir, clients);
    } finally {
      await Promise.all(clients.map((client) => client.stop()));
      await this.#parts.machines.lab.network.unblock();
    }
    return await this.#judge();
  }

  /** DRBD promotes no copy while it is connected to a writer. */
  get #early(): readonly Writers[] {
    const isConnected = this.#fault.cut === "nothing";
    return this.#parts.clients.filter(({ store }) => store !== DISK || !isConnected);
  }

  async #untilReady(): Promise<void> {
    const { clients } = this.#parts;
    for (const { host } of [this.#victim, this.#heir]) {
      for (const client of clients) client.add(host);
    }
    await untilWritten(this.#victim, clients);
    const limit = timingOf("standard").addressGoneMs / 1000 + 0.1;
    await this.#heir.until(
      "no takeover would wait for the watchdog",
      ({ resources }) =>
        resources.every(({ node, protection }) =>
          node === this.#victim.name && (protection?.outage_s ?? Infinity) < limit
        ),
      BEGIN_SECONDS,
    );
  }

  async #takeOver(): Promise<void> {
    const { clients, machines } = this.#parts;
    const { cut, signal, isLate } = this.#fault;
    this.#since = Date.now();
    await inflict(this.#fault, machines.lab.network, this.#victim);
    await untilWritten(this.#heir, this.#early, 1);
    await until("the heir answers for the address", BEGIN_SECONDS, () => {
      return this.#turns().some(({ host }) => host === this.#heir.name);
    });
    if (cut === "power") return;
    // The first client of each store is stuck in a write by now.
    for (const client of clients) client.add(this.#victim.host);
    await untilWritten(this.#heir, this.#early);
    for (const client of this.#early) {
      if (await client.isWriter(this.#victim.host)) this.#survivors.add(client);
      else assert.ok(signal === undefined || isLate, `the old ${client.store.id} still runs`);
    }
  }

  /** Lets the old writer meet its heir, and then lets its daemon resume. */
  async #heal(): Promise<void> {
    const { cut, signal } = this.#fault;
    if (cut !== "nothing") {
      await this.#heir.host.must("dmesg --clear");
      await this.#parts.machines.lab.network.unblock();
      await this.#heir.host.must(UNTIL_HANDSHAKE);
      await untilWritten(this.#heir, this.#early);
    }
    if (signal === "KILL") return;
    if (signal === "STOP") await thaw(this.#victim);
    await this.#victim.until(
      "the old writer knows of its heir",
      ({ quorate, resources }) =>
        quorate && resources.some(({ id, node }) => id === ADDRESS_ID && node === this.#heir.name),
      BEGIN_SECONDS,
    );
    await untilWritten(this.#heir, this.#early);
  }

  async #unfence(): Promise<void> {
    const { clients } = this.#parts;
    await this.#victim.host.must(`ip address add ${ADDRESS}/24 dev eth1`);
    for (const { store } of clients) await this.#victim.host.must(store.unfence);
    await untilWritten(this.#victim, clients);
  }

  async #judge(): Promise<Outcome> {
    const [lines, broken]: [string[], string[]] = [[], []];
    const events = await eventsSince(this.#heir, this.#since);
    for (const client of this.#parts.clients) {
      const { id } = client.store;
      const [old, next] = [this.#victim, this.#heir].map(({ host }) =>
        client.confirmedOn(host, this.#since).map(({ confirmedAt }) => confirmedAt)
      );
      assert.equal(proofIn(events, id), PROOF, `a takeover of ${id} that waits tests nothing`);
      lines.push([
        `${id}: ${PROOF}`,
        this.#handOver(old?.at(-1), next?.at(0)),
        ...this.#survivors.has(client) ? ["the old writer still ran"] : [],
        `${client.confirmed.length} writes in all`,
      ].join(", "));
      broken.push(...await client.broken(this.#heir.host, this.#since));
    }
    const turns = this.#turns();
    const [old, next] = [this.#victim, this.#heir].map(({ name }) =>
      turns.find(({ host }) => host === name)
    );
    // The address follows the promotion, and a slow one outlasts the wait for the watchdog.
    const proof = proofIn(events, ADDRESS_ID);
    lines.push(`${ADDRESS_ID}: ${proof}, ${this.#handOver(old?.to, next?.from)}`);
    if (turns.slice(0, -1).some(({ host }) => host === this.#heir.name)) {
      broken.push(`${ADDRESS_ID}: both hosts answered, in ${turns.length} turns`);
    }
    return { lines, broken };
  }

  #turns(): ReturnType<Observer["turns"]> {
    return this.#parts.observer.turns(ADDRESS, this.#since);
  }

  #handOver(last = this.#since, first = NaN): string {
    const [to, from] = [last, first].map((at) => ((at - this.#since) / 1000).toFixed(1));
    return `${this.#victim.name} until ${to} s, ${this.#heir.name} from ${from} s`;
  }
}

async function untilWritten(
  { host }: LabNode,
  clients: readonly Writers[],
  count = WATCHED_WRITES,
): Promise<void> {
  const since = Date.now();
  for (const client of clients) {
    await until(
      `${host.name} confirms writes to ${client.store.id}`,
      BEGIN_SECONDS,
      () => client.confirmedOn(host, since).length >= count,
    );
  }
}

async function eventsSince(node: LabNode, since: number): Promise<readonly EventLine[]> {
  const text = await (await node.api("GET", "/v1/events?follow=false", undefined, 60)).text();
  return Array.from(
    text.matchAll(/^data: (\{.*)$/gm),
    ([, json = ""]): EventLine => JSON.parse(json),
  )
    .filter(({ at }) => Date.parse(at) >= since);
}

/** Returns the code of the reason with which the manager has decided the takeover. */
function proofIn(events: readonly EventLine[], id: string): string {
  const decision = `takeover: ${spoken(id as ResourceId)}, reason=node_fail`;
  return events.find(({ text }) => text.startsWith(decision))?.code ?? "no takeover";
}
