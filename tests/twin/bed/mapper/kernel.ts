/** The device mapper of one host, from its boot to its power cut. @module */
import { must } from "../../../../scripts/lab/shell.ts";
import { type Blocks, KernelError, MustWait } from "./blocks.ts";
import type { Caller } from "./caller.ts";
import type { BlockFiles } from "./fuse.ts";
import type { Mapping } from "./mapping.ts";
import { formatDeviceNumber, parseDeviceNumber, RawDevice } from "./raw_device.ts";
import { type Device, parseTable, type Table } from "./table.ts";

/** So a halt can also come in the middle of a copy from a snapshot. */
const READS_PER_STEP = 16;

/** The host stands still after so many further steps. */
interface Countdown {
  steps: number;
  announce(step: string): void;
}

export class Kernel {
  readonly mappings = new Map<string, Mapping>();
  readonly #files: BlockFiles;
  readonly #rawDevices = new Map<number, RawDevice>();
  #countdown: Countdown | null = null;
  #isHalted = false;

  constructor(files: BlockFiles) {
    this.#files = files;
  }

  /** Lets so many steps pass. Returns the next one, or "" if the halt is cancelled first. */
  haltAfter(steps: number): Promise<string> {
    return new Promise((announce) => this.#countdown = { steps, announce });
  }

  cancelHalt(): void {
    this.#countdown?.announce("");
    this.#countdown = null;
  }

  /** Counts a step. Returns false if the host stands still before it, until its power is cut. */
  mayTake(step: string): boolean {
    if (!this.#isHalted && this.#countdown !== null && this.#countdown.steps-- === 0) {
      this.#isHalted = true;
      this.#countdown.announce(step);
    }
    return !this.#isHalted;
  }

  find(name: string): Mapping {
    const mapping = this.mappings.get(name.replace("/dev/mapper/", ""));
    if (mapping === undefined) throw new KernelError("ENXIO");
    return mapping;
  }

  /** Opens a device by its path or number. It stays open until {@link closeUnused} finds no table with it. */
  open(name: string, caller: Caller): Device {
    const number = parseDeviceNumber(caller.numberDevices(name));
    if (number === null) throw new KernelError("ENODEV");

    const mapping = [...this.mappings.values()].find(({ device }) => device.number === number);
    if (mapping !== undefined) return mapping;
    if (caller.isSecondary(number)) throw new KernelError("EROFS");
    const device = this.#rawDevices.get(number) ?? new RawDevice(number);
    this.#rawDevices.set(number, device);
    return device;
  }

  closeUnused(): void {
    for (const [number, device] of this.#rawDevices) {
      if (this.listUsers(device).length > 0) continue;
      device.close();
      this.#rawDevices.delete(number);
    }
  }

  /** Returns the mappings whose tables name a device. */
  listUsers(device: Device): Mapping[] {
    return [...this.mappings.values()].filter(({ table, loaded }) =>
      table.devices.includes(device) || loaded?.devices.includes(device)
    );
  }

  readTable(text: string, caller: Caller, former?: Table): Table {
    const table = parseTable(caller.numberDevices(text), (name) => this.open(name, caller), former);
    const [metadata] = table.devices;
    const isSecondPool = table.pool !== undefined && table.volume === undefined &&
      metadata !== undefined &&
      this.listUsers(metadata).some(({ table: { pool } }) => pool && pool !== table.pool);
    if (isSecondPool) throw new KernelError("EBUSY");
    return table;
  }

  async create(mapping: Mapping, caller: Caller): Promise<void> {
    const { name } = mapping;
    mapping.table.activate?.();
    this.mappings.set(name, mapping);
    await mapping.inTurn(async () => {
      await mapping.attach(this.#files.add(this.#watch(mapping)));
      Deno.mkdirSync(caller.resolvePath("/dev/mapper"), { recursive: true });
      const numbers = formatDeviceNumber(mapping.device.number).split(":");
      await must("mknod", caller.resolvePath(`/dev/mapper/${name}`), "b", ...numbers);
    });
  }

  resume(mapping: Mapping): Promise<void> {
    return mapping.inTurn(() => mapping.resume(() => this.#files.retry()));
  }

  remove(mapping: Mapping, caller: Caller): Promise<void> {
    return mapping.inTurn(async () => {
      if (this.find(mapping.name) !== mapping) throw new KernelError("ENXIO");
      if (this.listUsers(mapping).length > 0) throw new KernelError("EBUSY");
      await mapping.detach();
      this.mappings.delete(mapping.name);
      Deno.removeSync(caller.resolvePath(`/dev/mapper/${mapping.name}`));
    });
  }

  /** From now on, no request reaches the disk, and nothing is committed. */
  cutPower(): void {
    for (const mapping of this.mappings.values()) {
      mapping.fail();
      void mapping.close();
    }
    this.mappings.clear();
    this.closeUnused();
    this.cancelHalt();
    this.#isHalted = false;
  }

  /** Passes requests on to a mapping, unless the host stands still. Flushes and some reads are steps. */
  #watch(mapping: Mapping): Blocks {
    let reads = 0;
    const enter = (step: string | null = null) => {
      const mayGoOn = step === null ? !this.#isHalted : this.mayTake(`${step} of ${mapping.name}`);
      if (!mayGoOn) throw new MustWait();
      return mapping;
    };
    return {
      get bytes() {
        return mapping.bytes;
      },
      read: (offset, into) =>
        enter(++reads % READS_PER_STEP === 0 ? "a read" : null).read(offset, into),
      write: (offset, data) => enter().write(offset, data),
      discard: (offset, bytes) => enter().discard(offset, bytes),
      flush: () => enter("a flush").flush(),
    };
  }
}
