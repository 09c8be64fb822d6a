/** A guest's process, which reads and writes its volumes, and checks what they answer. @module */
import { draw, type Range } from "../../../../mod/sim/options.ts";
import type { Device } from "./device.ts";
import type { Host } from "./stage.ts";
import { Refusal, type Task, waitUntil } from "./tasks.ts";

const REQUEST_MS: Range = [10, 900];
/** A cleanup fails a guest's requests a moment before it kills the guest. */
const KILL_MS = 3000;
const ONE_WRITER = "at most one guest's writes are confirmed";

/** Shared by all processes of a guest. */
export interface Writers {
  /** When the youngest process was started that has had a write confirmed. */
  youngest: number;
}

export class Qemu {
  /** True if the run delays its kill on purpose. Losing its volumes is then what must happen. */
  lingers = false;
  readonly #host: Host;
  readonly #devices: readonly Device[];
  readonly #writers: Writers;
  readonly #startedAt: number;
  readonly #waiting = new Set<Device>();
  /** For each volume, how many confirmed writes the guest knows of. */
  #memory: number[];
  #state: "halted" | "running" | "killed" = "halted";
  isTpmBlocked = false;

  /** Opens the volumes. The guest does not run yet. */
  constructor(host: Host, devices: readonly Device[], writers: Writers) {
    if (devices.some(({ mapping }) => mapping !== "active" && mapping !== "standby")) {
      throw new Refusal();
    }
    this.#host = host;
    this.#devices = devices;
    this.#writers = writers;
    this.#startedAt = host.stage.world.now;
    this.#memory = devices.map(({ volume }) => volume.confirmed);
    for (const device of devices) {
      device.users.add(this);
      host.kernel.spawn(this.#use(device));
    }
  }

  get isRunning(): boolean {
    return this.#state === "running";
  }

  get isKilled(): boolean {
    return this.#state === "killed";
  }

  /** True while a request is unanswered. Until then, a killed process cannot end. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  resume(): void {
    if (!this.isKilled) this.#state = "running";
  }

  *halt(): Task {
    if (!this.isKilled) this.#state = "halted";
    yield* waitUntil(() => !this.isWaiting);
  }

  /** Takes over the memory. A TPM's emulator writes its state at once. */
  receive(source: Qemu, hasTpm: boolean): void {
    this.#memory = [...source.#memory];
    const [device] = this.#devices;
    if (hasTpm && device !== undefined) this.#host.kernel.spawn(this.#storeTpm(device));
  }

  kill(): void {
    if (!this.isKilled) this.#host.stage.say(this.#host.name, "QEMU is killed");
    this.#state = "killed";
    if (!this.isWaiting) { for (const { users } of this.#devices) users.delete(this); }
  }

  *#storeTpm(device: Device): Task {
    if (this.isKilled) return;
    this.isTpmBlocked = true;
    yield* this.#request(device);
    this.isTpmBlocked = false;
  }

  *#use(device: Device): Task {
    while (!this.isKilled) {
      if (this.isRunning && !this.isTpmBlocked) yield* this.#request(device);
      yield draw(this.#host.stage.prng, REQUEST_MS);
    }
  }

  *#request(device: Device): Task {
    const { stage } = this.#host;
    this.#waiting.add(device);
    yield* waitUntil(() => device.mapping !== "held");
    if (device.mapping === "active") yield* this.#write(device);
    else if (device.mapping === "standby") {
      stage.fail("no guest reads old data", `it uses ${device.name} past DRBD`);
    } else {
      stage.world.after(KILL_MS, () => {
        if (this.isRunning && !this.lingers) {
          stage.fail("no guest runs on without its volume", device.name);
        }
      });
    }
    this.#waiting.delete(device);
    if (this.isKilled) this.kill();
  }

  *#write(device: Device): Task {
    const { drbd, name, volume, volume: { pair, index }, host: { stage } } = device;
    device.isWriting = true;
    yield* waitUntil(() => !drbd.isFrozen);
    pair.write(drbd);
    yield* waitUntil(() => drbd.pending.length === 0);
    device.isWriting = false;
    if (pair.missingOn(drbd).size > 0) stage.fail("no guest reads old data", `${name} is old`);
    if (this.#writers.youngest > this.#startedAt) {
      stage.fail(ONE_WRITER, `${name} confirms a write of a guest that has been replaced`);
    }
    if (this.#memory[index] !== volume.confirmed) {
      stage.fail(ONE_WRITER, `${name} confirms a write of a guest that has missed another one's`);
    }
    this.#writers.youngest = this.#startedAt;
    this.#memory[index] = ++volume.confirmed;
  }
}
