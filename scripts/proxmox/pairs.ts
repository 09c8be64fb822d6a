/** The twins on the hosts: writes through them, waits for them, and checks them. @module */
import { poll, sleep } from "../../mod/host/waiting.ts";
import { awaitSides, type Cluster, mapSides } from "./cluster.ts";
import { removeGuests } from "./fixtures.ts";
import { awaitGuests, type Guest, type Guests, listGuests } from "./guests.ts";
import { takeInventory } from "./inventory.ts";
import { checkCopies, compareTwins } from "./judge.ts";
import { observe, volumeOf } from "./observation.ts";
import { describePair, listDependents, type Pair, SPARE_PAIR } from "./situation.ts";
import type { RunState } from "./state.ts";
import { canCount, count, listCurrentDrives, writeToDisks } from "./writes.ts";

/** pentad deletes in the background, and a mounted file system may write between two reads. */
const PATIENCE = { limitMs: 30_000, everyMs: 1000 };
const COUNT_EVERY_MS = 1000;

export interface Difference {
  /** Undefined if it belongs to no pair. */
  readonly pair?: number | undefined;
  readonly text: string;
}

export class Pairs {
  readonly cluster: Cluster;
  readonly state: RunState;
  /** The guests as they were last seen. */
  guests: Guests = new Map();

  constructor(cluster: Cluster, state: RunState) {
    this.cluster = cluster;
    this.state = state;
  }

  async refresh(): Promise<void> {
    this.guests = await listGuests(this.cluster);
  }

  find(number: number, guests = this.guests) {
    return mapSides((side) => guests.get(this.cluster.vmid(number, side)));
  }

  list(): Pair[] {
    const { owned, spoiled } = this.state;
    return owned.filter((number) => !spoiled.includes(number)).flatMap((number) => {
      const { reference, candidate } = this.find(number);
      return reference && candidate
        ? [describePair(number, { reference, candidate }, [...this.guests.values()])]
        : [];
    });
  }

  /** Lists the pairs that need a volume of this one. */
  listDependents(number: number): number[] {
    const guests = listDependents(this.cluster.vmid(number, "reference"), [
      ...this.guests.values(),
    ]);
    return this.state.owned.filter((each) =>
      guests.some((guest) => guest === this.find(each).reference)
    );
  }

  /** Only the candidate joins HA, because the reference could run nowhere else. */
  async addToHa({ guests: { candidate: { id, vmid, node } }, isInHa }: Pair): Promise<void> {
    if (!isInHa) await this.cluster.host(node).must(`ha-manager add ${id} --state started`);
    await awaitGuests(this.cluster, (guests) => {
      const ha = guests.get(vmid)?.ha;
      return ha?.state === "started" && ha.covered ? undefined : `HA has not taken charge of ${id}`;
    });
  }

  /** Writes the same data through both twins. */
  async write({ guests }: Pair): Promise<void> {
    const { cluster, state } = this;
    const { candidate } = await awaitSides((side) =>
      writeToDisks(cluster.host(guests[side].node), guests[side], state.history.length)
    );
    for (const [volume, content] of Object.entries(candidate)) {
      state.ledger[volume] = { ...state.ledger[volume], ...content };
      state.confirmedWrites++;
    }
  }

  /** Forgets the writes that a command has discarded. The reference still shows which must remain. */
  rewind(number: number): void {
    const { candidate } = this.find(number);
    for (const drive of candidate ? listCurrentDrives(candidate, /./) : []) {
      delete this.state.ledger[volumeOf(drive)];
    }
    delete this.state.counters[number];
  }

  /** Keeps the candidate counting, wherever it runs, until `signal` aborts. */
  async keepCounting({ number, guests }: Pair, signal: AbortSignal): Promise<Difference[]> {
    const found: Difference[] = [];
    let guest = guests.candidate;
    while (canCount(guests.candidate) && await sleep(COUNT_EVERY_MS, signal)) {
      try {
        found.push(...await this.#count(number, guest));
      } catch {
        // A write without an answer is not confirmed. The check afterwards insists on one.
        if (signal.aborted) break;
        guest = (await listGuests(this.cluster).catch(() => null))?.get(guest.vmid) ?? guest;
      }
    }
    return found;
  }

  /** Waits until HA has done what was requested, or has given up. */
  async settle(numbers: readonly number[], target?: string): Promise<void> {
    const whyNot = (number: number, guests: Guests) => {
      const { reference, candidate } = this.find(number, guests);
      // A listing misses a definition that is just moving to the other node's directory.
      if (target && reference && !candidate) return `the twin of ${reference.id} has no definition`;
      if (candidate?.ha === undefined || candidate.ha.state === "error") return undefined;
      const { id, node, ha, isBusy, isRunning, failedTasks } = candidate;
      if (!isBusy && isRunning === reference?.isRunning && node === (target ?? node)) {
        return undefined;
      }
      return `${id} is ${ha.state} on ${node}, and ${isRunning ? "runs" : "does not run"}. ${
        failedTasks[0] ?? ""
      }`;
    };
    this.guests = await awaitGuests(
      this.cluster,
      (guests) => numbers.map((number) => whyNot(number, guests)).find(Boolean),
    );
  }

  /** Returns the differences that last. Without `areTwins`, it checks the candidates alone. */
  async check(numbers: readonly number[], { areTwins = true } = {}): Promise<Difference[]> {
    const lost: Difference[] = [];
    for (const number of numbers) {
      const { candidate } = this.find(number);
      if (candidate && canCount(candidate)) lost.push(...await this.#count(number, candidate));
    }

    let found: Difference[] = [];
    await poll(async () => {
      if (found.length > 0) await this.refresh();
      found = await this.#compare(numbers, areTwins);
      return found.length === 0;
    }, PATIENCE);
    this.state.leftovers.push(
      ...found.filter(({ pair }) => pair === undefined).map(({ text }) => text),
    );
    return [
      ...lost,
      ...found.map(({ pair, text }) => ({
        pair,
        text: pair === undefined ? `left over: ${text}` : text,
      })),
    ];
  }

  /** Removes the spoiled pairs, and those that depend on them. Returns what is left. */
  async removeSpoiled(): Promise<string[]> {
    const { cluster, state } = this;
    if (state.spoiled.length === 0) return [];
    await this.refresh();
    state.spoiled = [
      ...new Set(state.spoiled.flatMap((each) => [each, ...this.listDependents(each)])),
    ];
    const vmids = state.spoiled.flatMap((each) =>
      Object.values(mapSides((side) => cluster.vmid(each, side)))
    );
    const left = await removeGuests(cluster, vmids);

    state.backups = state.backups.filter(({ number }) => !state.spoiled.includes(number));
    if (left.length === 0) {
      for (const number of state.spoiled.splice(0)) this.#release(number);
    }
    await this.#compare([], false);
    return left;
  }

  /** Frees a pair's number for new guests. */
  #release(number: number): void {
    const { state } = this;
    if (number === SPARE_PAIR) return;
    state.owned = state.owned.filter((each) => each !== number);
    state.backups = state.backups.map((each) =>
      each.number === number ? { ...each, isOrphan: true } : each
    );
    delete state.counters[number];
  }

  async #count(pair: number, guest: Guest): Promise<Difference[]> {
    const { counters } = this.state;
    const last = counters[pair] ?? 0;
    const next = await count(this.cluster.host(guest.node), guest);
    counters[pair] = next;
    this.state.confirmedWrites++;
    return next > last
      ? []
      : [{ pair, text: `${guest.id} has LOST confirmed writes: it counted ${next} after ${last}` }];
  }

  async #compare(numbers: readonly number[], areTwins: boolean): Promise<Difference[]> {
    const { cluster, state } = this;
    const { volumes, leftovers } = await takeInventory(cluster);
    // A name that is gone may be given to another volume.
    state.ledger = Object.fromEntries(
      Object.entries(state.ledger).filter(([id]) => volumes.some((each) => each.id === id)),
    );
    state.spares = volumes.filter(({ vmid }) => vmid === cluster.vmid(SPARE_PAIR, "reference"))
      .map(({ id }) => id.slice(id.lastIndexOf("-") + 1));

    const nodes = cluster.hosts.map(({ name }) => name);
    const found: Difference[] = leftovers.filter((each) => !state.leftovers.includes(each)).map((
      text,
    ) => ({ text }));
    for (const pair of numbers) {
      const twins = await awaitSides((side) =>
        observe(cluster, { vmid: cluster.vmid(pair, side), guest: this.find(pair)[side] }, volumes)
      );
      const texts = [
        ...checkCopies(twins.candidate, nodes, state.ledger),
        ...areTwins ? compareTwins(twins) : [],
      ];
      found.push(...texts.map((text) => ({ pair, text })));
      if (Object.values(twins).every((each) => !each.guest && each.volumes.length === 0)) {
        this.#release(pair);
      }
    }
    return found;
  }
}
