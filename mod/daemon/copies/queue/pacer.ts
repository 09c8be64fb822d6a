/** Gives DRBD the options for one disk's pace, and the resource file's again afterwards. @module */
import { DEFAULT_TUNING, type DiskTuning } from "../../../base/cluster/disk_tuning.ts";
import type { ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import {
  advancePace,
  BUFFERS,
  type DrbdJob,
  type Pace,
  tuneForPace,
} from "../../../storage/mod.ts";
import { tuneForPool } from "../thin_pools.ts";
import type { QueueParts } from "./host.ts";

const DRBD_DEFAULTS = {
  "c-plan-ahead": "20",
  "resync-rate": "250K",
  "max-buffers": `${BUFFERS.least}`,
};
/** DRBD sends these to its peer with every change of any option, so only the source sets them. */
const SHARED = ["c-plan-ahead", "resync-rate"];
/** `drbdadm adjust` on either node resets the options, so they are repeated. */
const REPEAT_MS = 30_000;
/** A job fills half of the buffers, which may take an eighth of the memory. */
const MEMORY_STEP = { bytes: 8 * 1024 ** 2, buffers: 512 } as const;

export interface PaceSample {
  readonly rate: number;
  readonly isBusy: boolean;
  readonly job: DrbdJob;
}

export class Pacer {
  readonly #name: string;
  readonly #parts: QueueParts;
  #pace: Pace | null = null;
  #doing: DrbdJob["doing"] | null = null;
  #applied: DiskTuning = {};
  #repeatAt = 0;

  constructor(name: string, parts: QueueParts) {
    this.#name = name;
    this.#parts = parts;
  }

  /** The kind of job for which DRBD's options differ from the resource file; null if they do not. */
  get doing(): DrbdJob["doing"] | null {
    return this.#doing;
  }

  async advance(disk: ReplicatedDisk, { rate, isBusy, job }: PaceSample): Promise<void> {
    const { host } = this.#parts;
    this.#pace = advancePace(this.#pace, rate, isBusy);
    if (this.#pace === null) return;

    this.#doing = job.doing;
    if (host.now() >= this.#repeatAt) {
      this.#applied = {};
      this.#repeatAt = host.now() + REPEAT_MS;
    }
    const most = Math.ceil(host.memoryBytes() / MEMORY_STEP.bytes) * MEMORY_STEP.buffers;
    const pace = { ...this.#pace, buffers: Math.min(this.#pace.buffers, most) };
    await this.#apply(disk, tuneForPace(pace, disk.tuning), job.isSource ? SHARED : []);
  }

  async restore(disk: ReplicatedDisk): Promise<void> {
    this.#applied = {};
    await this.#apply(disk, {}, SHARED);
    this.#pace = null;
    this.#doing = null;
    this.#repeatAt = 0;
  }

  async #apply(disk: ReplicatedDisk, paced: DiskTuning, shared: readonly string[]): Promise<void> {
    const { host, records } = this.#parts;
    const filed = disk.identities[records.self]?.pool ? tuneForPool(disk.tuning) : disk.tuning;
    const values: DiskTuning = { ...DRBD_DEFAULTS, ...DEFAULT_TUNING, ...filed, ...paced };
    const hasChanged = (option: string) => values[option] !== this.#applied[option];
    const print = (option: string) => `--${option}=${values[option]}`;
    const rates = ["c-min-rate", ...shared];

    if (rates.some(hasChanged) || (shared.length > 0 && hasChanged("max-buffers"))) {
      await host.must("drbdsetup", "disk-options", `${disk.minor}`, ...rates.map(print));
    }
    if (hasChanged("max-buffers")) {
      await host.must("drbdadm", "--", print("max-buffers"), "net-options", this.#name);
    }
    this.#applied = values;
  }
}
