/** A simulated cluster with an address, and the invariants about who answers for it. @module */
import { type ResourceId, resourceId } from "../../../../mod/base/id.ts";
import { withReason } from "../../../../mod/base/reason.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { type Timing, timingOf } from "../../../../mod/base/timing.ts";
import type { Saying } from "../../../../mod/streams.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import { Checks } from "../../../../mod/sim/checks.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { CALM } from "../../../../mod/sim/options.ts";
import type { AddressPlan } from "./plan.ts";

const ADDRESS = resourceId("ip:10.9.0.1");
const [SECOND, WEB] = [resourceId("ip:10.9.0.2"), resourceId("exec:web")];
/** Covers reboots, the wait for a watchdog, and the retries of a resource in `error`. */
const SETTLE_MS: Millis = 400_000;

const LAYOUTS: Readonly<Record<AddressPlan["layout"], readonly ResourceId[]>> = {
  alone: [ADDRESS],
  two: [ADDRESS, SECOND],
  follows: [WEB, ADDRESS],
  bound: [ADDRESS, WEB],
};

/** The cluster of one run. A simulated probe finds nothing, so the proof has no second barrier. */
export class AddressStage {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly admin: Admin;
  /** Number of takeovers that the proof `expiry` has allowed. */
  proofs = 0;
  /** Why the address must stay where it is; null while it may go. */
  stillness: string | null = null;
  readonly #layout: AddressPlan["layout"];
  readonly #hear: ((line: string) => void) | undefined;
  /** When the address last started on each host. */
  readonly #startedAt = new Map<number, Millis>();

  constructor({ seed, shape, layout }: AddressPlan, hear?: (line: string) => void) {
    this.#layout = layout;
    this.#hear = hear;
    this.cluster = new SimCluster(seed, {
      shape,
      options: { ...CALM, rebootMs: [2000, 6000] },
      events: {
        onFact: (node, fact) => this.checks.onFact(node, fact),
        onSaying: (node, saying) => this.#onSaying(node, saying),
        onLife: ({ name }, what) => this.tell(`${name} host ${what}`),
      },
    });
    this.checks = new Checks(this.cluster);
    this.admin = new Admin(this.cluster);
    this.cluster.site.plant.onChange((id, host, runs, how) => {
      this.tell(`${this.cluster.node(host).name} ${id} ${runs ? "runs" : `is gone: ${how}`}`);
      if (id !== ADDRESS) return;
      if (runs) this.#startedAt.set(host, this.cluster.world.now);
      if (runs) this.#checkAlone(addressOf(id));
      else if (this.stillness !== null) this.checks.fail(this.stillness, `${id} is gone: ${how}`);
    });
    for (const { host } of this.cluster.nodes) {
      host.addresses.onRevived = (address) => this.#checkAlone(address);
      // A daemon that is stopped in the middle of a step sends that step's keepalive late.
      host.watchdog.onPet = () => {};
    }
  }

  /** The timing of the profile that is in force. */
  get timing(): Timing {
    const runtime = this.cluster.nodes.find((node) => node.runtime !== null)?.runtime;
    return timingOf((runtime ?? this.cluster).spec.profile);
  }

  /** Boots the cluster, and defines the resources. */
  begin(): void {
    const layout = this.#layout;
    const ids = LAYOUTS[layout];
    this.cluster.bootAll();
    const group = `resource-affinity: front\n\tresources ${ids}\n\taffinity positive\n\n` +
      `ordering: front-order\n\tresources ${ids}\n\tstrict 1\n`;
    const follows = `resource-affinity: front\n\tresources ${ADDRESS}\n\tfollows ${WEB}\n`;
    if (layout !== "alone") {
      this.admin.write(RULES_FILE, layout === "follows" ? follows : group);
      this.await(
        "the rules are written",
        SETTLE_MS,
        () => this.cluster.nodes.every(({ runtime }) => runtime?.node.config.stat(RULES_FILE)),
      );
    }
    for (const id of ids) {
      this.admin.set(id, id === WEB && layout === "follows" ? { instances: "all" } : {});
    }
    this.admin.apply();
  }

  /** The node that answers for the address; null if there is none. */
  holder(): SimNode | null {
    return this.cluster.nodes.find(({ host }) => host.addresses.has(addressOf(ADDRESS))) ?? null;
  }

  /** Waits until HA is armed, all nodes are online and everything runs; returns the holder. */
  settle(): SimNode | null {
    const isSettled = ({ runtime, host }: SimNode) => {
      const { mode, guard, nodes = [], resources = [] } = runtime?.node.ha.view() ?? {};
      return !host.paused && mode === "armed" && guard?.held === true && resources.length > 0 &&
        nodes.every(({ state }) => state === "online") &&
        resources.every(({ state }) => state === "started");
    };
    this.await(
      "a healed cluster comes to rest",
      SETTLE_MS,
      () => this.holder() !== null && this.cluster.nodes.every(isSettled),
    );
    return this.checks.violations.length === 0 ? this.holder() : null;
  }

  /** Gives an order to the manager, and waits until `node` knows the mode. */
  turn(verb: "arm" | "disarm", node: SimNode): void {
    this.tell(`> ${verb}`);
    const hasTurned = () => (node.runtime?.node.ha.view().mode === "disarmed") === (verb !== "arm");
    // The manager refuses to disarm while a resource is moving.
    for (let tries = 0; tries < 10 && !hasTurned(); tries++) {
      this.admin.order(verb);
      this.#waitFor(this.timing.deadMs, hasTurned);
    }
  }

  await(promise: string, limitMs: Millis, isKept: () => boolean): void {
    if (!this.#waitFor(limitMs, isKept)) this.checks.fail(promise, `not within ${limitMs} ms`);
  }

  wait(ms: Millis): void {
    const { world } = this.cluster;
    world.runUntil(world.now + ms);
  }

  tell(line: string): void {
    this.#hear?.(`${(this.cluster.world.now / 1000).toFixed(3).padStart(8)} ${line}`);
  }

  #waitFor(limitMs: Millis, isDone: () => boolean): boolean {
    const end = this.cluster.world.now + limitMs;
    while (!isDone() && this.cluster.world.now < end) this.wait(this.timing.beatMs / 2);
    return isDone();
  }

  #checkAlone(address: string): void {
    const names = this.cluster.nodes.filter(({ host }) => host.addresses.has(address))
      .map(({ name }) => name);
    if (names.length > 1) this.checks.fail("one host answers for an address", names.join(" and "));
  }

  #onSaying({ name }: SimNode, { stream, text, routine, because }: Saying): void {
    if (stream !== "ha" || routine || text.startsWith("ha_state:")) return;
    this.tell(`${name} ${withReason(text, because)}`);
    if (because?.code !== "ha.address-expired") return;
    this.proofs++;
    if (this.#layout === "bound") this.checks.fail("a group waits for its slowest member", text);
    // The time that the probe takes must not be what keeps the two hosts apart.
    const holder = this.holder();
    if (holder === null || holder.name !== because.args.node) return;
    const heldMs = this.cluster.world.now - (this.#startedAt.get(holder.host.index) ?? 0);
    if (heldMs > this.timing.leaseMs) {
      this.checks.fail("an address that is proven gone is gone", text);
    }
  }
}

function addressOf(id: ResourceId): string {
  return id.slice("ip:".length);
}
