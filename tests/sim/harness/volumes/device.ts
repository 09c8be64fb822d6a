/** A volume in the kernels of both hosts: DRBD, and the mappings on top of it. @module */
import type { MappingState } from "../../../../mod/storage/mod.ts";
import { type DrbdHost, DrbdPair } from "../copies/drbd.ts";
import { HelperProcesses } from "../copies/helpers.ts";
import { DISK, eventsOf, questionOf } from "../copies/replicated_disk.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import { type Host, type NodeName, NODES, type Stage, type VolumeIndex } from "./stage.ts";
import { Refusal, type Task, waitUntil } from "./tasks.ts";

const NOTICE_MS: Range = [200, 2500];
const SYNC_MS: Range = [50, 1500];
/** How long `dmsetup remove --retry` tries. */
const REMOVE_MS = 5000;

export class SimVolume {
  readonly index: VolumeIndex;
  readonly pair: DrbdPair;
  readonly devices: Readonly<Record<NodeName, Device>>;
  /** How many writes have been confirmed to a guest. */
  confirmed = 0;

  constructor(stage: Stage, index: VolumeIndex) {
    const { hosts, prng, tasks } = stage;
    this.index = index;
    const pair = this.pair = new DrbdPair({
      names: NODES,
      canSend: () => stage.linkCuts === 0 && hosts.a.isReachable && hosts.b.isReachable,
      pickFirst: (both) => prng.pick(both) ?? both[0],
      onDamage: (what) => stage.fail("no confirmed write is lost", what),
    });
    const [a, b] = pair.hosts;
    this.devices = { a: new Device(this, hosts.a, a), b: new Device(this, hosts.b, b) };
    tasks.spawn(this.#repeat(stage, NOTICE_MS, () => pair.connect(a)));
    for (const drbd of pair.hosts) {
      tasks.spawn(this.#repeat(stage, NOTICE_MS, () => pair.notice(drbd)));
      tasks.spawn(this.#repeat(stage, SYNC_MS, () => pair.synchronize(drbd)));
    }
  }

  /** Passes DRBD's questions and changes on to the daemons. */
  settle(): void {
    for (const name of NODES) this.devices[name].report();
  }

  *#repeat({ prng }: Stage, range: Range, run: () => void): Task {
    for (;;) {
      yield draw(prng, range);
      run();
      this.settle();
    }
  }
}

export class Device {
  readonly volume: SimVolume;
  readonly host: Host;
  readonly drbd: DrbdHost;
  readonly name: string;
  readonly helpers: HelperProcesses;
  /** The processes that have the mapping open. */
  readonly users = new Set<object>();
  mapping: MappingState = "none";
  /** True while DRBD has a request, which nothing can cancel. */
  isWriting = false;
  /** DRBD's state, in the format of `drbdsetup events2`. */
  lines = "";
  onState: () => void = () => {};
  #asked = "";
  #isPeerPrimary = false;

  constructor(volume: SimVolume, host: Host, drbd: DrbdHost) {
    this.volume = volume;
    this.host = host;
    this.drbd = drbd;
    this.name = `${host.name}/${volume.index}`;
    this.helpers = new HelperProcesses(host.stage.world, this.name);
  }

  report(): void {
    const { drbd, volume: { pair } } = this;
    this.#ask();
    if (pair.reaches(drbd)) this.#isPeerPrimary = pair.peerOf(drbd).isPrimary;
    const role = !drbd.isConnected ? "Unknown" : this.#isPeerPrimary ? "Primary" : "Secondary";
    const lines = `${eventsOf(drbd, pair)}\nchange connection name:${DISK} role:${role}`;
    if (lines === this.lines) return;
    this.lines = lines;
    this.host.stage.say(this.name, lines.replace(/\s*change \S+ name:\S+/g, ""));
    this.onState();
  }

  #ask(): void {
    const { drbd, volume, volume: { pair, pair: { connections } } } = this;
    const event = questionOf(drbd, pair);
    const asked = `${connections} ${drbd.questions} ${event}`;
    if (event === null || asked === this.#asked) return;
    this.#asked = asked;
    this.helpers.start({ event, about: DISK }, (status) => {
      if (!drbd.isUp || connections !== pair.connections) return;
      if (event === "fence-peer") pair.answer(drbd, status ?? 0);
      else if (status === 0) pair.allowCopy(drbd);
      else pair.abandon(drbd);
      volume.settle();
    });
  }

  powerOff(): void {
    this.volume.pair.powerOff(this.drbd);
    this.helpers.powerOff();
    this.users.clear();
    this.mapping = "none";
    this.isWriting = false;
    this.volume.settle();
  }

  *promote(): Task<boolean> {
    yield this.host.stage.drawDelay();
    this.volume.pair.promote(this.drbd);
    this.volume.settle();
    yield* waitUntil(() => this.drbd.isPrimary || !this.drbd.isAsking, 60_000);
    return this.drbd.isPrimary;
  }

  *demote(): Task {
    yield this.host.stage.drawDelay();
    if (this.mapping !== "active") this.volume.pair.demote(this.drbd);
    this.volume.settle();
  }

  *create(state: "active" | "standby"): Task {
    yield this.host.stage.drawDelay();
    if (this.mapping !== "none") throw new Refusal();
    this.#map(state);
  }

  *change(state: "active" | "held" | "failed"): Task {
    yield this.host.stage.drawDelay();
    yield* waitUntil(() => !this.isWriting);
    if (this.mapping === "none") throw new Refusal();
    this.#map(state);
  }

  /** Returns false if the mapping stays open. */
  *remove(limitMs = REMOVE_MS): Task<boolean> {
    yield this.host.stage.drawDelay();
    if (!(yield* waitUntil(() => this.users.size === 0, limitMs))) return false;
    this.#map("none");
    return true;
  }

  #map(state: MappingState): void {
    // Only a primary's device can be opened.
    if (state === "active" && !this.drbd.isPrimary) throw new Refusal();
    if (state !== this.mapping) this.host.stage.say(this.name, `mapping ${state}`);
    this.mapping = state;
  }
}
