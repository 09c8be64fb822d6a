/**
 * Measures how busy the host is, from /proc (proc(5)). A missing or malformed file counts as 0: the
 * numbers only rank nodes, and a node must not fail because a number is missing.
 *
 * @module
 */
import type { HostSample, HostSizes, LoadPort } from "../../ports.ts";
import type { ResourceMeter } from "../process/usage.ts";
import type { FreeSpace } from "../fs/free_space.ts";
import { polledText } from "../fs/polled.ts";

/**
 * Interval between measurements of resource usage; each measurement reads files for every process.
 */
const SIZES_MS = 60_000;

/** Options for measuring the host's load. */
export interface LoadOptions {
  /** The directory to read from: `/proc`, except in tests. */
  readonly proc: string;
  /** How many processors share the load average. */
  readonly processors: number;
  /**
   * Measures each resource's memory and CPU usage; without it, load samples do not include these
   * figures.
   */
  readonly meter?: Pick<ResourceMeter, "measure">;
}

/** Measures the host's load. */
export class LinuxLoadPort implements LoadPort {
  readonly #options: LoadOptions;
  readonly #space: Pick<FreeSpace, "isLow"> | null;
  #ticks: CpuTicks | null = null;
  #sizes: HostSizes | null = null;
  #sizedAt = -Infinity;

  /** `space` reports whether the state directory is low on disk space. */
  constructor(space: Pick<FreeSpace, "isLow"> | null = null, options: LoadOptions = {
    proc: "/proc",
    processors: navigator.hardwareConcurrency,
  }) {
    this.#space = space;
    this.#options = options;
  }

  sample(done: (sample: HostSample) => void): void {
    const sample = {
      load: loadOf(this.#read("loadavg"), this.#options.processors),
      memory: memoryOf(this.#read("meminfo")),
      ioDelay: this.#ioDelay(),
      lowSpace: this.#space?.isLow ?? false,
      ...(this.#sizes && { sizes: this.#sizes }),
    };
    this.#sizes = null;
    this.#measure();
    queueMicrotask(() => done(sample));
  }

  /**
   * Starts measuring each resource's memory and CPU usage if a measurement is due. The next load
   * sample contains the results.
   */
  #measure(): void {
    const { meter, processors: cores } = this.#options;
    const now = performance.now();
    if (meter === undefined || now - this.#sizedAt < SIZES_MS) return;
    this.#sizedAt = now;
    const text = this.#read("meminfo");
    const memory = totalMemoryOf(text);
    if (memory === 0) return;
    const usedMemory = Math.round(memory * memoryOf(text));
    meter.measure(now).then((resources) => {
      this.#sizes = { memory, cores, usedMemory, resources };
    }, () => {
      // Ignore the error: the next measurement tries again, and usage figures only help to choose a
      // better node.
    });
  }

  /**
   * Returns the share of time that was spent waiting for I/O: from pressure stall information if
   * the kernel has it, otherwise from iowait since the last sample.
   */
  #ioDelay(): number {
    const pressure = pressureOf(this.#read("pressure/io"));
    if (pressure !== null) return pressure;
    const before = this.#ticks;
    this.#ticks = ticksOf(this.#read("stat"));
    if (before === null || this.#ticks === null) return 0;
    const total = this.#ticks.total - before.total;
    return total > 0 ? fraction((this.#ticks.waiting - before.waiting) / total) : 0;
  }

  #read(name: string): string {
    return polledText(`${this.#options.proc}/${name}`) ?? "";
  }
}

/** Processor time since boot, in jiffies, summed over all processors. */
interface CpuTicks {
  readonly total: number;
  readonly waiting: number;
}

/**
 * Returns the one-minute load average from /proc/loadavg, divided by the number of processors and
 * capped at 1.
 */
export function loadOf(text: string, processors: number): number {
  const average = Number(/^(\d+(?:\.\d+)?) /.exec(text)?.[1] ?? 0);
  return fraction(average / Math.max(1, processors));
}

/** Returns the share of memory in use, from /proc/meminfo: 1 − MemAvailable / MemTotal. */
export function memoryOf(text: string): number {
  const total = Number(/^MemTotal: +(\d+) kB$/m.exec(text)?.[1] ?? 0);
  const available = /^MemAvailable: +(\d+) kB$/m.exec(text)?.[1];
  return total > 0 && available !== undefined ? fraction(1 - Number(available) / total) : 0;
}

/** Returns the host's total memory in bytes, from /proc/meminfo; 0 if it is not listed there. */
export function totalMemoryOf(text: string): number {
  return 1024 * Number(/^MemTotal: +(\d+) kB$/m.exec(text)?.[1] ?? 0);
}

/**
 * Returns the share of the last 10 s in which at least one process waited for I/O, from
 * `some avg10` in /proc/pressure/io; null if there is no such value.
 */
export function pressureOf(text: string): number | null {
  const percent = /^some avg10=(\d+(?:\.\d+)?) /m.exec(text)?.[1];
  return percent === undefined ? null : fraction(Number(percent) / 100);
}

/**
 * Parses the `cpu` line of /proc/stat. Its fields are: user nice system idle iowait irq softirq
 * steal.
 */
function ticksOf(text: string): CpuTicks | null {
  const line = /^cpu +(\d+(?: \d+){4,9})$/m.exec(text)?.[1];
  if (line === undefined) return null;
  const fields = line.split(" ").slice(0, 8).map(Number);
  return { total: fields.reduce((sum, each) => sum + each, 0), waiting: fields[4] ?? 0 };
}

function fraction(value: number): number {
  return Number.isFinite(value) ? Math.min(1, Math.max(0, value)) : 0;
}
