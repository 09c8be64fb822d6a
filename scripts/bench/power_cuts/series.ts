/**
 * Cuts the power of the node that runs the service, again and again. The two nodes take turns, so
 * the service is never moved back, and from the second cut on the victim is also the manager.
 *
 * @module
 */
import { timingOf } from "../../../mod/base/timing.ts";
import type { LabNode } from "../../../tests/lab/lab_node.ts";
import { pause } from "../../../tests/support/local_cluster.ts";
import { row } from "../machine_limits.ts";
import { describe, type Outage, phasesIn, printOutages, titleOf } from "../outages.ts";
import { Power } from "./power.ts";
import type { Rig } from "./rig.ts";
import { LOOK_MS } from "./service.ts";

/** Interval between requests to the API, each of which takes processor time from a node. */
const ASK_MS = 400;
/** A pair that has not recovered after this long never will. */
const LIMIT_MS = 180_000;
/** A node that is still silent this long after the last boot is not starting, but hung. */
const HUNG_MS = 40_000;
/** How often the log is read before a takeover counts as not logged. */
const LOG_TRIES = 10;
/** How many of the last events of each node are printed when something unexpected happens. */
const EVENTS_SHOWN = 25;

export class Series {
  readonly #rig: Rig;
  readonly #power: Power;
  readonly #signal: AbortSignal;
  readonly #outages: Outage[] = [];
  /** The number of the service's latest run that has been accounted for. */
  #run = 1;
  #resets = 0;
  #restarts = 0;

  constructor(rig: Rig, signal: AbortSignal) {
    this.#rig = rig;
    this.#power = new Power(rig.nodes, signal);
    this.#signal = signal;
  }

  /** Makes all cuts, and prints the result of each. */
  async run(): Promise<void> {
    const { part } = this.#rig;
    for (let count = 1; count <= part.deaths; count++) {
      const [from, work] = [performance.now(), this.#workSeconds()];
      await this.#calm();
      const { owner } = this.#rig.roles();
      const outage = await this.#cut();
      const seconds = (performance.now() - from) / 1000;
      const cost = `${seconds.toFixed(1)} s, ${(this.#workSeconds() - work).toFixed(1)} s of CPU`;
      row(`${titleOf(part)}, cut ${count} (${owner.name})`, `${describe(outage)}; cycle ${cost}`);
    }
  }

  /** Prints the results so far. Throws if two runs of the service wrote at the same time. */
  async report(): Promise<void> {
    const { part, service } = this.#rig;
    const outages = this.#outages;
    printOutages(`${titleOf(part)}, ${outages.length} power cuts`, outages);
    const byProof = Map.groupBy(outages, ({ phases }) => /proof=([\w-]+)/.exec(phases)?.[1]);
    const counts = [...byProof].map(([proof, { length }]) => `${proof ?? "not logged"} ${length}`);
    row("  takeovers by proof", counts.join(", "));
    row("  false alarms", `${this.#resets} resets, ${this.#restarts} starts of the service`);
    row("  no two instances wrote at the same time", await service.assertAlone());
  }

  /** Waits until the pair is ready for a cut, and has been so for the calm period. */
  async #calm(): Promise<void> {
    const rig = this.#rig;
    const { leaseMs, beatMs } = timingOf(rig.part.profile);
    // For one lease after a node has released the witness vote, its slot on the witness does not
    // show that it is idle, which can delay the proof of its death.
    const calmMs = rig.part.proof === "disk" ? 0 : leaseMs + 2 * beatMs;
    await this.#until("the pair is ready", ASK_MS, async () => {
      await this.#noteRestarts();
      await this.#endHang();
      if (!await rig.isReady()) return false;
      // The random part lets the cut fall anywhere between two heartbeats.
      await pause(calmMs + Math.random() * 2 * beatMs);
      if (!await rig.isReady()) return false;
      await pause(Math.random() * beatMs);
      return this.#power.reset().length === 0 && rig.service.latest()?.number === this.#run;
    });
  }

  /** Cuts the owner's power, measures until the service writes again, and boots the owner. */
  async #cut(): Promise<Outage> {
    const { service } = this.#rig;
    const { owner, heir } = this.#rig.roles();
    const resets = this.#resets;
    const at = await this.#power.cut(owner);
    await this.#until("the service writes again", LOOK_MS, async () => {
      // A survivor that was reset may be unable to continue alone.
      if (this.#resets > resets && owner.host.pid() === null) await this.#power.restore(owner);
      return service.latest()?.number !== this.#run;
    });
    const ms = performance.now() - at;
    this.#run++;
    const outage = { ms, phases: await this.#phases(heir) };
    this.#outages.push(outage);
    await this.#power.restore(owner);
    return outage;
  }

  /** The manager logs the phases once the service is reported as running. */
  async #phases(heir: LabNode): Promise<string> {
    for (let tries = 0; tries < LOG_TRIES; tries++) {
      const phases = phasesIn(await heir.events());
      if (phases !== null) return phases;
      await pause(ASK_MS);
    }
    await this.#tell("the takeover was not logged");
    return "not logged";
  }

  /** Polls `done`; meanwhile, counts and boots hosts that are reset. */
  async #until(what: string, everyMs: number, done: () => Promise<boolean>): Promise<void> {
    const end = performance.now() + LIMIT_MS;
    while (!await done()) {
      this.#signal.throwIfAborted();
      for (const node of this.#power.reset()) {
        this.#resets++;
        await this.#tell(`false alarm: ${node.name} was reset`);
        await this.#power.restore(node);
      }
      if (performance.now() > end) {
        await this.#tell("the pair is stuck");
        throw new Error(`${what}: not within ${LIMIT_MS / 1000} s`);
      }
      await pause(everyMs);
    }
  }

  /** Switches a hung host off, so that it is counted and booted like one that was reset. */
  async #endHang(): Promise<void> {
    if (this.#power.steadyMs < HUNG_MS) return;
    const node = await this.#rig.silentNode();
    if (node === null || node.host.pid() === null) return;
    row(titleOf(this.#rig.part), `${node.name} hangs, and is switched off`);
    await node.host.cut();
  }

  async #noteRestarts(): Promise<void> {
    const latest = this.#rig.service.latest();
    if (latest === null || latest.number === this.#run) return;
    this.#restarts += latest.number - this.#run;
    this.#run = latest.number;
    await this.#tell(`false alarm: the service started on ${latest.host} without a cut`);
  }

  /** Prints an incident, and the nodes' last events to the standard error. */
  async #tell(incident: string): Promise<void> {
    row(titleOf(this.#rig.part), incident);
    for (const node of this.#rig.nodes) {
      const log = node.host.pid() === null ? node.log() : await node.events();
      console.error(log.trimEnd().split("\n").slice(-EVENTS_SHOWN).join("\n"));
    }
  }

  #workSeconds(): number {
    const { hosts } = this.#rig.lab;
    return hosts.reduce((sum, host) => sum + host.workSeconds(), this.#power.endedSeconds);
  }
}
