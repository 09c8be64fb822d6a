/** Simulates the responses of resource agents, and the IP addresses on each host. @module */
import type {
  AddressPort,
  AddressSpec,
  Operation,
  OperationResult,
  ProbeResult,
} from "../../host/ports.ts";
import { ENGINE_SCRIPT } from "../../ha/agents/container/engine.ts";
import type { Incarnation } from "./incarnation.ts";
import type { HostProcesses } from "../plant.ts";
import type { Proc } from "./proc.ts";
import type { World } from "../world.ts";

const PROBE_MS = 300;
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
const CONFIGURED = 6;
/** The container engine's output for the containers of a running resource. */
const CONTAINERS = JSON.stringify([{ Name: "simulated", State: { Running: true } }]);

/**
 * The result of an agent's operation. `proc` is the resource's process, if it is running; `fails`
 * makes a start fail.
 */
export function answerOf(
  { command, role }: Operation,
  { proc, fails }: { readonly proc: Proc | null; readonly fails: boolean },
): OperationResult {
  const [program = "", action = ""] = command;
  const ended = (status: number, output = "") => ({ status, failure: null, output });
  if (program === "qm") {
    return { status: null, failure: { absent: true, why: "there is none" }, output: "" };
  }
  if (program === "lxc-info") return ended(0, proc === null ? "STOPPED" : "RUNNING");
  if (command[3] === ENGINE_SCRIPT && role !== "start") {
    return ended(0, command[4] === "list" ? (proc === null ? "" : CONTAINERS) : "simulated");
  }
  if (program === "systemctl" && role === "look") {
    return ended(0, UNIT + (proc === null ? INACTIVE : ACTIVE));
  }
  if (action === "meta-data") return ended(0, METADATA);
  if (role === "start") return ended(program.endsWith(WRONG) ? CONFIGURED : fails ? 1 : 0);
  if (action === "stop" && program.endsWith(STUCK) && proc !== null) return ended(1, "it is busy");
  if (action !== "monitor") return ended(0);
  if (program.endsWith(UNSURE)) return ended(1, "the server is not responding");
  return proc === null ? ended(7) : ended(proc.sick === null ? 0 : 1, proc.sick ?? "");
}

/**
 * A host's IP addresses. An address is present as long as the resource that owns it is on the host.
 */
export class SimAddresses implements AddressPort {
  readonly #world: World;
  readonly #processes: HostProcesses;
  readonly #incarnation: Incarnation;

  constructor(world: World, processes: HostProcesses, incarnation: Incarnation) {
    this.#world = world;
    this.#processes = processes;
    this.#incarnation = incarnation;
  }

  find(): { interface: string; prefix: number } {
    return { interface: "eth0", prefix: 24 };
  }

  look({ address }: AddressSpec): true | { present: boolean; why: string } {
    const mark = `"address":"${address}"`;
    const held = this.#processes.all().some(({ note }) => note?.includes(mark) === true);
    return held || { present: false, why: `"eth0" has no ${address}` };
  }

  probe(_spec: AddressSpec, done: (result: ProbeResult) => void): void {
    if (!this.#incarnation.act()) return;
    this.#world.after(PROBE_MS, () => this.#incarnation.deliver(() => done({ holder: null })));
  }

  add(): string | null {
    return this.#incarnation.act() ? null : "The daemon is dead";
  }

  remove(): string | null {
    return null;
  }

  announce(): void {
    this.#incarnation.act();
  }
}
