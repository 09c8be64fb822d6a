/**
 * One simulated host: its parts, the daemon that runs on it, and the ways in which both can die.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../base/time.ts";
import type { DatabasePort, GatePort, Ports } from "../../host/ports.ts";
import { HostAddresses } from "./addresses.ts";
import { SimAddresses } from "./agent.ts";
import { openBootNotes } from "./boot_notes.ts";
import { HostClock, SimClock } from "./clock.ts";
import { DatabaseStore } from "./database.ts";
import { SimDatabase } from "./database_port.ts";
import type { SimDisks } from "../disks/disk.ts";
import { SimDiskPort } from "../disks/disk_port.ts";
import { SimGuests } from "./guest.ts";
import { HostKeeper } from "./keeper.ts";
import { Incarnation } from "./incarnation.ts";
import type { ResourceId } from "../../base/id.ts";
import type { Obstacle } from "../../ha/mod.ts";
import { HostInspection } from "./inspection.ts";
import { HostLinks } from "./links.ts";
import { HostLoad, SimLoad } from "./load.ts";
import { SimFence, type SimPower } from "./power.ts";
import { type ProbeMode, SimProbes } from "./probes.ts";
import type { SimNetwork } from "../network/network.ts";
import { draw, type Range } from "../options.ts";
import type { HostProcesses, SimPlant } from "../plant.ts";
import { SimProcesses } from "./process.ts";
import { SimTcp, type TcpWorld } from "../network/tcp.ts";
import { SimUdp, type UdpSockets } from "../network/udp.ts";
import { HostWatchdog, SimWatchdog } from "./watchdog.ts";
import { Happening, type World } from "../world.ts";

/** Why a daemon or its host went down. */
export type HostEnd = "crash" | "stop" | "power" | "watchdog" | "shutdown";

/** The parts of the simulated world that all hosts share; `SimSite` implements them. */
export interface Surroundings {
  readonly world: World;
  readonly network: SimNetwork;
  readonly udp: UdpSockets;
  readonly tcp: TcpWorld;
  readonly disks: SimDisks;
  readonly plant: SimPlant;
  readonly power: SimPower;
}

export class SimHost {
  readonly index: number;
  readonly name: string;
  readonly clock: HostClock;
  /** The database, and how a daemon opens it. Both may be replaced before the first boot. */
  store: DatabaseStore;
  openDatabase = (incarnation: Incarnation): DatabasePort =>
    new SimDatabase(this.store, incarnation);
  readonly watchdog: HostWatchdog;
  readonly keeper: HostKeeper;
  readonly processes: HostProcesses;
  readonly links = new HostLinks();
  readonly addresses: HostAddresses;
  /** If set, the daemons that start from now on give addresses no lifetime, like released ones. */
  isReleased = false;
  /** What the probes of health checks do here, by the name of the check. */
  readonly probes = new Map<string, ProbeMode>();
  /** Gives a daemon the network gates of this host; without it, the kernel has none. */
  openGates: ((incarnation: Incarnation) => GatePort | undefined) | null = null;
  readonly inspection = new HostInspection();
  readonly notes = new Map<string, string>();
  /** Called after a daemon has died, before its ports are closed. */
  onDaemonGone: () => void = nothing;
  /**
   * Called after the daemon has exited. If `how` is `power`, `watchdog` or `shutdown`, the host is
   * down too.
   */
  onEnd: (how: HostEnd) => void = nothing;
  /** Called when the host has been powered on; must start a daemon. */
  onUp: () => void = nothing;
  readonly #site: Surroundings;
  readonly #prng: Prng;
  readonly load: HostLoad;
  readonly #resume = new Happening(() => {
    this.#paused = { ...this.#paused, to: this.#site.world.now };
    this.#incarnation?.resume();
  });
  readonly #reboot = new Happening(() => this.powerOn());
  #incarnation: Incarnation | null = null;
  #paused: { readonly from: Millis; readonly to: Millis } = { from: -Infinity, to: -Infinity };
  #lives = 0;
  #boots = 0;
  #powered = false;

  constructor(
    site: Surroundings,
    parts: { index: number; name: string; links: readonly string[] },
  ) {
    const { world } = site;
    const { index, name } = parts;
    this.#site = site;
    this.index = index;
    this.name = name;
    this.#prng = world.prng(`host ${name}`);
    this.clock = new HostClock(world, name);
    this.store = new DatabaseStore(world, name);
    this.load = new HostLoad(world, name);
    this.processes = site.plant.addHost(index, name);
    const { clock, processes } = this;
    this.keeper = new HostKeeper(world, { name, clock, processes });
    this.addresses = new HostAddresses(world, { name, clock, processes });
    this.addresses.onRemoved = () => this.links.notify();
    const reset = () => this.#reset();
    this.watchdog = new HostWatchdog(world, { name, clock, reset });
    site.network.addHost(index, parts.links);
    this.#power();
  }

  /** True while the operating system is running. */
  get powered(): boolean {
    return this.#powered;
  }

  /** True while a daemon is alive, even if it is paused. */
  get alive(): boolean {
    return this.#incarnation?.alive ?? false;
  }

  get paused(): boolean {
    return this.#incarnation?.paused ?? false;
  }

  /**
   * The start and end of the most recent period in which the daemon was paused and then resumed.
   */
  get lastPause(): { readonly from: Millis; readonly to: Millis } {
    return this.#paused;
  }

  /** Starts a new daemon; powers the host on first if it is off. */
  boot(): Ports {
    assert(!this.alive, `Host "${this.name}" runs one daemon at a time`);
    if (!this.#powered) this.#power();
    const incarnation = new Incarnation(++this.#lives);
    this.#incarnation = incarnation;
    const { world, disks, tcp, udp } = this.#site;
    world.note("boot", this.index);
    const prng = world.prng(`daemon ${this.name} ${incarnation.number}`);
    const { clock, keeper, processes, addresses, links, isReleased } = this;
    const random = prng.split();
    incarnation.onEnd(() => this.onDaemonGone());
    return {
      clock: new SimClock(world, { host: clock, incarnation, prng: prng.split() }),
      random: { bytes: (length) => random.bytes(length) },
      udp: new SimUdp(udp, this.index, incarnation),
      tcp: new SimTcp(tcp, this.index, incarnation),
      database: this.openDatabase(incarnation),
      disk: new SimDiskPort(disks, this.index, incarnation),
      watchdog: new SimWatchdog(this.watchdog, incarnation),
      process: new SimProcesses(world, {
        incarnation,
        clock,
        keeper,
        processes,
        prng: prng.split(),
      }),
      address: new SimAddresses(world, { addresses, links, incarnation, isReleased }),
      gate: this.openGates?.(incarnation),
      guest: new SimGuests(world, { processes, plant: this.#site.plant, incarnation }),
      inspection: this.inspection,
      notes: openBootNotes(this.notes, incarnation),
      fence: new SimFence(this.#site.power, incarnation),
      check: new SimProbes(world, this.probes, incarnation),
      load: new SimLoad(world, {
        ...{ host: this.load, incarnation, running: () => processes.list() },
      }),
    };
  }

  /**
   * Takes away something that a resource needs here: the host reports the obstacle, and every start
   * fails. Null puts it back.
   */
  spoil(id: ResourceId, obstacle: Obstacle | null): void {
    if (obstacle === null) this.inspection.obstacles.delete(id);
    else this.inspection.obstacles.set(id, obstacle);
    this.processes.refuse(id, obstacle !== null, obstacle?.what);
  }

  /** Returns a function that runs a callback in the current daemon, after a random delay. */
  delayedDelivery(delayMs: Range): (run: () => void) => void {
    const incarnation = this.#incarnation;
    assert(incarnation !== null && incarnation.alive, `A daemon is alive on host "${this.name}"`);
    const { world } = this.#site;
    return (run) => {
      world.after(draw(this.#prng, delayMs), () => incarnation.deliver(run));
    };
  }

  /** The newest daemon; null if none was ever started. */
  get daemon(): Incarnation | null {
    return this.#incarnation;
  }

  /** Number of daemons that have been started on this host so far. */
  get lives(): number {
    return this.#lives;
  }

  /** How many times the host has been powered on. */
  get boots(): number {
    return this.#boots;
  }

  /** Identifies the current boot of this host: 8 hex digits. */
  get hostBoot(): string {
    return (this.index * 2 ** 24 + this.#boots).toString(16).padStart(8, "0");
  }

  /** Kills only the daemon. The keeper, the resources and the watchdog keep running. */
  crashDaemon(): void {
    if (this.#endIncarnation()) this.onEnd("crash");
  }

  /** Stops the daemon on purpose, for a restart; another one starts soon afterwards. */
  stopDaemon(): void {
    if (this.#endIncarnation()) this.onEnd("stop");
  }

  /**
   * Cuts the power: everything dies at once, and only durable data remains. The host comes back
   * after `rebootMs` (random by default), or, if that is null, only with {@link powerOn}, even if
   * it was already off and about to boot.
   */
  powerCut(rebootMs: Millis | null = this.#drawReboot()): void {
    if (rebootMs === null) this.#site.world.cancel(this.#reboot);
    if (this.#off(rebootMs)) this.onEnd("power");
  }

  /**
   * Shuts the operating system down in an orderly way, regardless of what is still running. The
   * host boots again after `rebootMs` or, if that is null, only with {@link powerOn}.
   */
  shutDown(rebootMs: Millis | null = this.#drawReboot()): void {
    if (this.#off(rebootMs)) this.onEnd("shutdown");
  }

  /**
   * Powers the host on and calls {@link onUp}, which must start a daemon. Does nothing while both
   * of the host's power outlets are off.
   */
  powerOn(): void {
    if (this.#powered || !this.#site.power.feeds(this.name)) return;
    this.#power();
    this.onUp();
  }

  /**
   * Pauses the daemon: SIGSTOP now, and SIGCONT after `ms`. Does not shorten a pause in progress.
   */
  pauseDaemon(ms: Millis): void {
    if (!this.alive) return;
    const { world } = this.#site;
    const until = world.now + ms;
    if (!this.paused) this.#paused = { from: world.now, to: -Infinity };
    this.#incarnation?.pause();
    if (!this.#resume.scheduled || this.#resume.at < until) world.move(this.#resume, until);
  }

  /** Makes the host hang: daemon and keeper stop working, but the resources keep running. */
  hang(ms: Millis): void {
    this.pauseDaemon(ms);
    this.keeper.hang(ms);
  }

  /**
   * Lets the daemon make `calls` more calls to the host interfaces (`host/ports.ts`), and kills it
   * at the next call, before that call takes effect.
   */
  crashDaemonAfter(calls: number): void {
    this.#incarnation?.endAfter(calls, () => this.crashDaemon());
  }

  /**
   * Lets the daemon make `calls` more calls to the host interfaces (`host/ports.ts`), and cuts the
   * host's power at the next call, before that call takes effect.
   */
  powerCutAfter(calls: number, rebootMs: Millis | null = this.#drawReboot()): void {
    this.#incarnation?.endAfter(calls, () => this.powerCut(rebootMs));
  }

  #reset(): void {
    if (this.#off(this.#drawReboot())) this.onEnd("watchdog");
  }

  #off(rebootMs: Millis | null): boolean {
    if (!this.#powered) return false;
    const { world, disks, tcp } = this.#site;
    this.#powered = false;
    world.note("off", this.index);
    // Cut the network first: if the daemon exited first, the host's operating system would still
    // close the connections, which a host without power cannot do.
    tcp.powerOff(this.index);
    disks.powerOff(this.index);
    this.watchdog.powerOff();
    this.#endIncarnation();
    this.processes.powerOff();
    this.addresses.powerOff();
    this.keeper.powerOff();
    this.notes.clear();
    world.move(this.#reboot, rebootMs === null ? Infinity : world.now + rebootMs);
    return true;
  }

  #power(): void {
    const { world, tcp } = this.#site;
    world.cancel(this.#reboot);
    this.#powered = true;
    this.#boots++;
    this.clock.restart();
    tcp.powerOn(this.index);
  }

  #endIncarnation(): boolean {
    const incarnation = this.#incarnation;
    if (incarnation === null || !incarnation.alive) return false;
    this.#site.world.cancel(this.#resume);
    incarnation.end();
    this.watchdog.close();
    this.#site.world.note("end", this.index);
    return true;
  }

  #drawReboot(): Millis {
    return draw(this.#prng, this.#site.world.options.rebootMs);
  }
}

function nothing(): void {
  // Does nothing, because no listener is set by default.
}
