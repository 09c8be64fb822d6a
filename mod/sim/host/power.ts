/**
 * Switches the power of simulated hosts, as requested through the `fence_sim` fence agent. Each
 * host has a management board with the host's name, and outlets `HOST.1` and `HOST.2` for its two
 * power supplies. The host loses power when its board switches it off, or when both outlets are
 * off. The board cannot switch the host on while both outlets are off.
 *
 * @module
 */
import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../base/time.ts";
import type { FenceCall, FencePort, OperationResult } from "../../host/ports.ts";
import type { Incarnation } from "./incarnation.ts";
import { draw, type Range } from "../options.ts";
import type { World } from "../world.ts";

/** How a power switch behaves. */
export const SWITCH_MODES = [
  "works",
  "slow",
  /** The switch never answers. */
  "hangs",
  /** The switch cannot be reached. */
  "lost",
  /**
   * A management board without a power supply of its own: it cannot be reached while its host is
   * off.
   */
  "shares",
  /** The switch carries out commands but reports failure. */
  "denies",
  /** The switch reports success but does nothing. */
  "idles",
  /** The switch controls no host, and always reports that the power is off. */
  "vacant",
] as const;
export type SwitchMode = typeof SWITCH_MODES[number];

/** Returns the configuration section that defines a simulated fence device for `node`. */
export function switchSection(node: string, plug = node, level = 1): string {
  const about = `\tnode ${node}\n\tagent fence_sim\n\tlevel ${level}\n\tparams plug=${plug}\n`;
  return `fence: ${plug}\n${about}`;
}

/** A host as its power switch sees it. */
interface Powered {
  readonly powered: boolean;
  powerCut(rebootMs: Millis | null): void;
  powerOn(): void;
}

/** The power outlets of each host. */
const OUTLETS = [1, 2] as const;
const ANSWER_MS: Range = [5, 60];
const SLOW_MS: Range = [1000, 4000];

/** All power switches of a simulation. */
export class SimPower {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #hostOf: (name: string) => Powered | undefined;
  readonly #modes = new Map<string, SwitchMode>();
  /** Power outlets that are switched off. */
  readonly #cut = new Set<string>();

  constructor(world: World, hostOf: (name: string) => Powered | undefined) {
    this.#world = world;
    this.#prng = world.prng("power");
    this.#hostOf = hostOf;
  }

  set(plug: string, mode: SwitchMode): void {
    this.#modes.set(plug, mode);
  }

  /** Repairs all switches and turns all outlets on. */
  heal(): void {
    this.#modes.clear();
    this.#cut.clear();
  }

  /** True if at least one power outlet of the host is on. */
  feeds(name: string): boolean {
    return OUTLETS.some((outlet) => !this.#cut.has(`${name}.${outlet}`));
  }

  /** Simulates one invocation of the fence agent, which takes some time. */
  run(call: FenceCall, done: (result: OperationResult) => void): void {
    const parameters = new Map(
      call.input.split("\n").map((line) => {
        const at = line.indexOf("=");
        return [line.slice(0, at), line.slice(at + 1)];
      }),
    );
    const [plug = "", action = ""] = [parameters.get("plug"), parameters.get("action")];
    const mode = this.#modes.get(plug) ?? "works";
    if (mode === "hangs") {
      const why = `it did not finish in ${call.timeoutMs} ms`;
      const late = { status: null, failure: { absent: false, why }, output: "" };
      return void this.#world.after(call.timeoutMs, () => done(late));
    }
    const delay = draw(this.#prng, mode === "slow" ? SLOW_MS : ANSWER_MS);
    this.#world.after(delay, () => done(this.#answer({ plug, action, mode })));
  }

  #answer(ask: { plug: string; action: string; mode: SwitchMode }): OperationResult {
    const { plug, action, mode } = ask;
    const [name = "", outlet] = plug.split(".");
    const host = this.#hostOf(name);
    if (host === undefined) return ended(1, "no such plug");
    if (mode === "lost" || (mode === "shares" && !host.powered)) {
      return ended(1, "Unable to connect");
    }
    if (action === "status") {
      const isOn = outlet === undefined ? host.powered : !this.#cut.has(plug);
      return ended(isOn && mode !== "vacant" ? 0 : 2, "");
    }
    if (mode !== "idles" && mode !== "vacant") this.#turn(host, { name, plug, outlet, action });
    return mode === "denies" ? ended(1, "it timed out") : ended(0, "");
  }

  #turn(
    host: Powered,
    { name, plug, outlet, action }: {
      readonly name: string;
      readonly plug: string;
      readonly outlet: string | undefined;
      readonly action: string;
    },
  ): void {
    if (action === "on") {
      this.#cut.delete(plug);
      host.powerOn();
      return;
    }
    if (outlet !== undefined) this.#cut.add(plug);
    if (outlet === undefined || !this.feeds(name)) host.powerCut(null);
  }
}

function ended(status: number, output: string): OperationResult {
  return { status, failure: null, output };
}

/** Lets one daemon process call fence agents. */
export class SimFence implements FencePort {
  readonly #power: SimPower;
  readonly #incarnation: Incarnation;

  constructor(power: SimPower, incarnation: Incarnation) {
    this.#power = power;
    this.#incarnation = incarnation;
  }

  run(call: FenceCall, done: (result: OperationResult) => void): void {
    if (!this.#incarnation.act()) return;
    // The fence agent keeps running even if the daemon dies.
    this.#power.run(call, (result) => this.#incarnation.deliver(() => done(result)));
  }
}
