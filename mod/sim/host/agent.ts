/** Simulates the responses of resource agents, and the IP addresses on each host. @module */
import type {
  AddressPort,
  AddressSpec,
  AddressState,
  LinkState,
  Operation,
  OperationResult,
  ProbeResult,
  Renewal,
} from "../../host/ports.ts";
import { ENGINE_SCRIPT } from "../../ha/agents/container/engine.ts";
import type { HostAddresses } from "./addresses.ts";
import type { Incarnation } from "./incarnation.ts";
import type { HostLinks } from "./links.ts";
import type { Proc } from "./proc.ts";
import type { World } from "../world.ts";
import { DATABASE_COMMAND } from "../../base/cluster/replicated_database.ts";
import { ProbeHistory, PROBES } from "../../base/probe_history.ts";
import { instant } from "../../base/time.ts";
import { roleOf } from "../../ha/agents/disk/drbd.ts";
import { DATABASE_ANSWERS } from "../../base/databases/database_events.ts";

/** Time from the change of a link until the daemon learns of it. */
const NOTICE_MS = 1;
const METADATA = `<resource-agent name="Dummy"><parameters/><actions>
<action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s"/></actions></resource-agent>`;
const UNIT = "LoadState=loaded\nUnitFileState=disabled\n";
const ACTIVE = "ActiveState=active\nSubState=running\n";
const INACTIVE = "ActiveState=inactive\nSubState=dead\n";
/** Name suffix of simulated agents that reject their parameters. */
const WRONG = "/Wrong";
/** Name suffix of simulated agents that cannot stop a running resource. */
const STUCK = "/Stuck";
/** Name suffix of simulated agents that do not know whether a resource is running. */
const UNSURE = "/Unsure";
/** Exit statuses of OCF agents. */
const CONFIGURED = 6;
const NOT_RUNNING = 7;
/** The container engine's output for the containers of a running resource. */
const CONTAINERS = JSON.stringify([{ Name: "simulated", State: { Running: true } }]);

/**
 * The result of an agent's operation. `proc` is the resource's process, if it is running; `fails`
 * makes a start fail, and `error` is what `pct` then prints.
 */
export function answerOf(
  { command, role, environment }: Operation,
  { proc, fails, error }: {
    readonly proc: Proc | null;
    readonly fails: boolean;
    readonly error: string | null;
  },
): OperationResult {
  const [program = "", word = ""] = command;
  // A built-in agent is a shell script, so its operation is not the second word.
  const action = environment.OCF_RESKEY_CRM_meta_name ?? word;
  const ended = (status: number, output = "") => ({ status, failure: null, output });
  if (program === "qm") {
    return { status: null, failure: { absent: true, why: "there is none" }, output: "" };
  }
  if (program === "pct" && error !== null) return ended(1, error);
  if (program === "lxc-info") return ended(0, proc === null ? "STOPPED" : "RUNNING");
  if (program === DATABASE_COMMAND) {
    // Every simulated instance is current, but only the one with the resource is the writer.
    if (action === "monitor" && proc?.sick) return ended(DATABASE_ANSWERS.silent);
    const isFollower = ["find", "monitor"].includes(action) && proc === null;
    return ended(isFollower ? DATABASE_ANSWERS.no : DATABASE_ANSWERS.yes);
  }
  if (command.join() === roleOf(command.at(-1) ?? "").join()) {
    return ended(0, proc === null ? "Secondary" : "Primary");
  }
  if (command[3] === ENGINE_SCRIPT && role !== "start") {
    return ended(0, command[4] === "list" ? (proc === null ? "" : CONTAINERS) : "simulated");
  }
  if (program === "systemctl" && role === "look") {
    const units = command.slice(command.indexOf("--") + 1);
    return ended(0, units.map(() => UNIT + (proc === null ? INACTIVE : ACTIVE)).join("\n"));
  }
  if (action === "meta-data") return ended(0, METADATA);
  if (role === "start") return ended(program.endsWith(WRONG) ? CONFIGURED : fails ? 1 : 0);
  if (action === "stop" && program.endsWith(STUCK) && proc !== null) return ended(1, "it is busy");
  if (action !== "monitor") return ended(0);
  if (program.endsWith(UNSURE)) return ended(1, "the server is not responding");
  if (proc === null) return ended(NOT_RUNNING);
  if (proc.sick !== null) return ended(1, proc.sick);
  return ended(0);
}

/** A host's IP addresses, as one daemon sees them. A probe never finds a holder. */
export class SimAddresses implements AddressPort {
  readonly #world: World;
  readonly #addresses: HostAddresses;
  readonly #isReleased: boolean;
  readonly #links: HostLinks;
  readonly #incarnation: Incarnation;
  readonly #prepared = new Map<string, ProbeHistory>();

  constructor(
    world: World,
    parts: {
      addresses: HostAddresses;
      links: HostLinks;
      incarnation: Incarnation;
      isReleased: boolean;
    },
  ) {
    this.#world = world;
    this.#addresses = parts.addresses;
    this.#isReleased = parts.isReleased;
    this.#links = parts.links;
    this.#incarnation = parts.incarnation;
  }

  find(): { interface: string; prefix: number } | null {
    return this.link("eth0") === "missing" ? null : { interface: "eth0", prefix: 24 };
  }

  look({ address, interface: name }: AddressSpec): AddressState {
    if (!this.#addresses.has(address) || this.link(name) === "missing") {
      return { present: false, why: `"${name}" has no ${address}` };
    }
    return this.link(name) === "up" || { present: true, why: `the link on "${name}" is down` };
  }

  lookAll(specs: readonly AddressSpec[]): readonly AddressState[] {
    return specs.map((spec) => this.look(spec));
  }

  link(name: string): LinkState {
    return this.#links.state(name);
  }

  has(spec: Pick<AddressSpec, "address" | "interface">): boolean {
    const state = this.look({ ...spec, prefix: 24 });
    return state === true || state.present === true;
  }

  hardwareAddress(name: string): string | null {
    return this.link(name) === "missing" ? null : this.#links.mac(name);
  }

  watch(onChange: () => void): () => void {
    let isWatching = true;
    const deliver = () => this.#incarnation.deliver(() => isWatching && onChange());
    const unwatch = this.#links.watch(() => this.#world.after(NOTICE_MS, deliver));
    this.#incarnation.onEnd(unwatch);
    return () => {
      isWatching = false;
      unwatch();
    };
  }

  probe({ address, interface: name }: AddressSpec, done: (result: ProbeResult) => void): void {
    if (!this.#incarnation.act()) return;
    const isUp = this.link(name) === "up";
    const result = isUp ? { holder: null } : { failure: `the link on "${name}" is down` };
    const history = this.#prepared.get(address) ?? new ProbeHistory();
    this.#prepared.delete(address);
    const ms = isUp ? PROBES * history.probePauseMs(instant(this.#world.now)) : 0;
    this.#world.after(ms, () => this.#incarnation.deliver(() => done(result)));
  }

  prepareProbe({ address }: AddressSpec): () => void {
    const history = new ProbeHistory();
    const ask = () => {
      if (this.#prepared.get(address) !== history) return;
      history.onRequest(instant(this.#world.now));
      this.#world.after(history.requestPauseMs, () => this.#incarnation.deliver(ask));
    };
    this.#prepared.set(address, history);
    ask();
    return () => void this.#prepared.delete(address);
  }

  add({ address }: AddressSpec, seconds: number): string | null {
    if (!this.#incarnation.act()) return "The daemon is dead";
    this.#addresses.add(address, this.#isReleased ? Infinity : seconds);
    return null;
  }

  renew(specs: readonly AddressSpec[], seconds: number): readonly Renewal[] {
    const addresses = this.#addresses;
    if (this.#isReleased || addresses.refusesRenewals) return specs.map(() => "failed");
    const present = specs.filter(({ address }) => addresses.has(address));
    const { beforeRenewal } = addresses;
    addresses.beforeRenewal = null;
    beforeRenewal?.();
    if (!this.#incarnation.act()) return specs.map(() => "failed");
    for (const { address } of present) addresses.replace(address, seconds);
    return specs.map((spec) => present.includes(spec) ? "renewed" : "absent");
  }

  remove({ address }: Pick<AddressSpec, "address">): string | null {
    if (this.#incarnation.act()) this.#addresses.remove(address);
    return null;
  }

  announce(): void {
    if (this.#incarnation.act()) this.#links.announcements++;
  }
}
