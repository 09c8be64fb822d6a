/** The lifetimes that addresses get, whatever the lease is and however late a renewal comes. */
import assert from "node:assert/strict";
import { type ResourceId, resourceId } from "../../../mod/base/id.ts";
import { type Instant, instant, NEVER } from "../../../mod/base/time.ts";
import { ADDRESS_OVERHANG_MS } from "../../../mod/base/timing.ts";
import { EXPIRING_MAX, Lifetimes } from "../../../mod/ha/agents/ip/lifetimes.ts";
import type { AddressPort, AddressSpec, ClockPort } from "../../../mod/host/ports.ts";

const ID = resourceId("ip:web");
const SPEC = { address: "192.0.2.7", prefix: 24, interface: "eth0" };

/** A kernel that expires addresses on time, and a clock. */
class Host {
  now = 0;
  timerAt: Instant = NEVER;
  /** How long the daemon is stopped before each of its next renewals. */
  stalls: number[] = [];
  isFailing = false;
  listed: readonly ResourceId[] = [];
  readonly ends = new Map<string, number>();
  readonly lifetimes: Lifetimes;
  #fire = () => {};

  constructor() {
    const port: Partial<AddressPort> = {
      add: (spec, seconds) => this.#set(spec, seconds),
      remove: ({ address }) => (this.ends.delete(address), null),
      renew: (specs, seconds) => {
        if (this.isFailing) return specs.map(() => "failed");
        const present = specs.filter(({ address }) => (this.ends.get(address) ?? 0) > this.now);
        this.now += this.stalls.shift() ?? 0;
        for (const spec of present) this.#set(spec, seconds);
        return specs.map((spec) => present.includes(spec) ? "renewed" : "absent");
      },
    };
    const clock: Partial<ClockPort> = {
      now: () => instant(this.now),
      timer: (fire) => {
        this.#fire = fire;
        return { set: (at) => void (this.timerAt = at) };
      },
    };
    this.lifetimes = new Lifetimes(port as AddressPort, clock as ClockPort);
    this.lifetimes.onChange = (ids) => this.listed = ids;
  }

  get end(): number | undefined {
    return this.ends.get(SPEC.address);
  }

  ring(): void {
    this.now = this.timerAt;
    this.#fire();
  }

  #set({ address }: AddressSpec, seconds: number): null {
    assert.ok(seconds >= 1 && seconds === Math.floor(seconds), `${seconds} s`);
    this.ends.set(address, this.now + 1000 * seconds);
    return null;
  }
}

function holding(leaseMs: number): Host {
  const host = new Host();
  host.lifetimes.follow(instant(leaseMs));
  assert.equal(host.lifetimes.add(ID, SPEC), null);
  assert.deepEqual(host.listed, [ID]);
  return host;
}

Deno.test("an address lasts as long as the lease, and hardly longer", () => {
  for (let leaseMs = 780; leaseMs <= 10_000; leaseMs += 37) {
    const host = holding(leaseMs);
    if (host.timerAt !== NEVER) {
      assert.ok(host.timerAt < (host.end ?? 0), `${leaseMs} ms`);
      host.ring();
    }
    const overMs = (host.end ?? 0) - leaseMs;
    assert.ok(overMs >= 0 && overMs <= ADDRESS_OVERHANG_MS, `${leaseMs} ms: ${overMs} ms over`);
    assert.equal(host.timerAt, NEVER);
  }
});

Deno.test("a delayed renewal is corrected, or its address is removed", () => {
  const table: [readonly number[], number | undefined][] = [
    [[200], 11_200],
    [[3000], 11_000],
    [[3000, 3000], 11_000],
    [[1000, 1000, 1000], undefined],
    [[9500], undefined],
    // The address has expired meanwhile, and the renewal has created it again.
    [[60_000], undefined],
  ];
  for (const [stalls, end] of table) {
    const host = holding(10_000);
    host.now = 1000;
    host.stalls = [...stalls];
    host.lifetimes.follow(instant(11_000));
    assert.equal(host.end, end, stalls.join());
  }
});

Deno.test("an address is listed only once it has a lifetime", () => {
  const host = holding(10_000);
  host.lifetimes.follow(NEVER);
  assert.deepEqual([host.end, host.listed], [Infinity, []]);
  host.isFailing = true;
  host.lifetimes.follow(instant(10_000));
  assert.deepEqual([host.end, host.listed], [Infinity, []]);
  host.isFailing = false;
  host.ring();
  assert.deepEqual([host.end, host.listed], [10_200, [ID]]);
});

Deno.test("an inherited address is left alone until there is a lease, and is not brought back", () => {
  for (const [now, end, listed] of [[1000, 11_000, [ID]], [6000, 5000, []]] as const) {
    const host = new Host();
    host.ends.set(SPEC.address, 5000);
    host.lifetimes.adopt(ID, SPEC);
    assert.deepEqual([host.end, host.listed], [5000, []]);
    host.now = now;
    host.lifetimes.follow(instant(now + 10_000));
    assert.deepEqual([host.end, host.listed], [end, listed]);
  }
});

Deno.test("addresses beyond the limit are permanent, and are not listed", () => {
  const host = holding(10_000);
  for (let at = 1; at <= EXPIRING_MAX; at++) {
    host.lifetimes.add(resourceId(`ip:n${at}`), { ...SPEC, address: `10.0.0.${at}` });
  }
  assert.equal(host.listed.length, EXPIRING_MAX);
  assert.equal(host.ends.get(`10.0.0.${EXPIRING_MAX}`), Infinity);
});

Deno.test("a missing address is owned only until the end of the last lease that renewed it", () => {
  const host = holding(10_000);
  host.ends.clear();
  host.now = 2000;
  host.lifetimes.follow(instant(12_000));
  assert.equal(host.lifetimes.isOwned(ID), true);
  host.now = 10_000;
  assert.equal(host.lifetimes.isOwned(ID), false);
  const next = new Host();
  next.lifetimes.adopt(ID, SPEC);
  next.lifetimes.follow(instant(10_000));
  assert.equal(next.lifetimes.isOwned(ID), false, "it went before this daemon had a lease");
});
