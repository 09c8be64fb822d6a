/** What runs on one host: the daemon, Proxmox VE's programs, the guest, and its keeper. @module */
import type { Millis } from "../../../../mod/base/time.ts";
import type { Device } from "./device.ts";
import { Qemu, type Writers } from "./qemu.ts";
import { type Host, type VolumeIndex, VOLUMES } from "./stage.ts";
import { attempt, join, Refusal, type Task, TaskGroup, waitUntil } from "./tasks.ts";
import { type Request, VolumeService } from "./volume_service.ts";

const [LEASE_MS, TAKEOVER_MS, WATCHDOG_MS, BOOT_MS] = [8000, 12_000, 20_000, 5000];
/** How long the plugin waits for a daemon. */
const CONNECT_MS = 10_000;

export class PveNode {
  readonly host: Host;
  readonly devices: readonly Device[];
  /** The programs that start or migrate the guest. A cleanup ends them. */
  readonly programs: TaskGroup;
  readonly #writers: Writers;
  #services: readonly VolumeService[] = [];
  #renewedAt = 0;
  qemu: Qemu | null = null;
  hasTicket = false;
  /** True from the order to kill the guest until the cleanup is complete. */
  mustClean = false;
  /** How often a fault or the keeper has ended the guest here. */
  losses = 0;

  constructor(host: Host, devices: readonly Device[], writers: Writers) {
    this.host = host;
    this.devices = devices;
    this.#writers = writers;
    this.programs = new TaskGroup(host.stage.world);
    host.isGivenUp = () => this.isGivenUp;
    host.onTree = () => this.#services.forEach((service) => service.look());
    this.#startDaemon();
  }

  get isReady(): boolean {
    return this.host.isQuorate && !this.mustClean && !this.isGivenUp;
  }

  get isGivenUp(): boolean {
    return this.host.stage.world.now - this.#renewedAt > TAKEOVER_MS;
  }

  /** Calls the storage plugin for one volume after the other. */
  *call(request: Request, volumes: readonly VolumeIndex[] = VOLUMES): Task {
    for (const index of volumes) {
      if (!(yield* waitUntil(() => this.host.hasDaemon, CONNECT_MS))) throw new Refusal();
      const service = this.#services[index];
      const isIncoming = request === "activate" && this.hasTicket;
      if (service !== undefined) yield* join(service.call(isIncoming ? "incoming" : request));
    }
  }

  *startGuest(isIncoming: boolean): Task {
    yield* this.call("activate");
    yield 10 * this.host.stage.drawDelay();
    this.qemu = new Qemu(this.host, this.devices, this.#writers);
    if (!isIncoming) this.qemu.resume();
  }

  /** `qm stop`. */
  *stopGuest(): Task {
    yield 10 * this.host.stage.drawDelay();
    this.qemu?.kill();
    yield* this.call("deactivate");
  }

  /** A program that opens a volume for a while, and never deactivates it. */
  *stray(device: Device, lastsMs: Millis): Task {
    yield* this.call("activate", [device.volume.index]);
    if (device.mapping === "none") return;
    const user = {};
    device.users.add(user);
    yield lastsMs;
    device.users.delete(user);
  }

  *suffer(fault: keyof Host["faults"], lastsMs: Millis): Task {
    const { host } = this;
    host.faults[fault]++;
    if (!host.hasDaemon) host.daemon.kill();
    if (fault === "power") {
      host.boots++;
      host.kernel.kill();
      this.programs.kill();
      this.killGuest();
      this.qemu = null;
      this.hasTicket = false;
      for (const device of this.devices) device.powerOff();
    }
    yield lastsMs;
    const hadDaemon = host.hasDaemon;
    host.faults[fault]--;
    if (!hadDaemon && host.hasDaemon) this.#startDaemon();
  }

  killGuest(): void {
    this.losses++;
    this.qemu?.kill();
  }

  /** Cleans up on request, and when the lease ends; if the guest `lingers`, only some time later. */
  *keep(lingers: boolean): Task {
    const { host, host: { stage } } = this;
    for (let cleanedFor = -1;; yield 250) {
      if (stage.world.now - this.#renewedAt > LEASE_MS && cleanedFor !== this.#renewedAt) {
        cleanedFor = this.#renewedAt;
        this.mustClean = true;
        if (lingers) {
          if (this.qemu !== null) this.qemu.lingers = true;
          yield* waitUntil(() => host.isQuorate);
          yield stage.prng.between(0, 10_000);
        }
      }
      if (this.mustClean) {
        const job = host.kernel.spawn(this.#cleanUp());
        if (!(yield* waitUntil(() => job.outcome !== null, WATCHDOG_MS))) {
          stage.count(host.name, "watchdog resets");
          yield* this.suffer("power", BOOT_MS);
        }
        this.mustClean = false;
      }
      if (host.isQuorate) this.#renewedAt = stage.world.now;
    }
  }

  /** Follows `mod/proxmox/storage/release_commands.ts`. */
  *#cleanUp(): Task {
    this.host.stage.say(this.host.name, "cleanup");
    this.programs.kill();
    this.hasTicket = false;
    for (const device of this.devices) {
      if (device.mapping === "held") yield* attempt(device.change("failed"));
    }
    this.killGuest();
    yield* waitUntil(() => this.qemu?.isWaiting !== true);
    for (const device of this.devices) yield* device.remove(1000);
    for (const device of this.devices) yield* device.demote();
  }

  #startDaemon(): void {
    this.#services = this.devices.map((device) => new VolumeService(device, () => this.qemu));
  }
}
