/** The DRBD options that pentad sets, and those that may differ between disks. Pure. @module */

/** Values of DRBD options (drbd.conf(5)), by the option's name. */
export type DiskTuning = Readonly<Record<string, string>>;

/** The options that pentad's decisions rely on, by their section of drbd.conf. */
export const FIXED_OPTIONS = {
  net: {
    protocol: "C",
    "after-sb-0pri": "disconnect",
    "after-sb-1pri": "disconnect",
    "after-sb-2pri": "disconnect",
    "cram-hmac-alg": "sha256",
  },
  disk: { fencing: "resource-and-stonith", "on-io-error": "detach" },
} as const;

/**
 * The options that affect only speed or the detection of failures, by their section of drbd.conf.
 * None of them can weaken the promise that an acknowledged write is on both copies.
 */
export const TUNABLE = {
  net: [
    "connect-int",
    "csums-alg",
    "ko-count",
    "max-buffers",
    "max-epoch-size",
    "ping-int",
    "ping-timeout",
    "rcvbuf-size",
    "sndbuf-size",
    "tcp-cork",
    "timeout",
    "verify-alg",
  ],
  disk: [
    "al-extents",
    "c-delay-target",
    "c-fill-target",
    "c-max-rate",
    "c-min-rate",
    "c-plan-ahead",
    "discard-zeroes-if-aligned",
    "resync-rate",
    "rs-discard-granularity",
  ],
} as const;

/**
 * As soon as a program uses the disk, DRBD slows a resynchronization to `c-min-rate`, by default 250
 * KiB/s. That would leave a large disk without a second copy for days. Half of the maximum is half of
 * the idle rate or more on any hardware, and `c-fill-target` keeps the queue short that the program's
 * writes have to wait in. On fast hardware, the daemon replaces these rates (`storage/copies/pace.ts`).
 */
export const DEFAULT_TUNING: DiskTuning = {
  "ping-int": "2",
  "verify-alg": "crc32c",
  "c-max-rate": "200M",
  "c-min-rate": "100M",
  "c-fill-target": "1M",
};

/** Limited to values that need no quoting in DRBD's configuration files. */
const VALUE = /^[\w-]{1,24}$/;

/** Returns one of DRBD's rates in bytes per second; without a unit, it is in KiB. */
export function parseRate(value: string | undefined): number | null {
  const [, number, unit = ""] = /^(\d+)([kmg]?)/i.exec(value ?? "") ?? [];
  if (number === undefined) return null;
  return Number(number) * 1024 ** ("kmg".indexOf(unit.toLowerCase()) + 1);
}

export function isTunable(option: string, value: unknown): boolean {
  const isKnown = [...TUNABLE.net, ...TUNABLE.disk].some((each) => each === option);
  return isKnown && typeof value === "string" && VALUE.test(value);
}

export function isTuning(value: unknown): value is DiskTuning {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    Object.entries(value).every(([option, each]) => isTunable(option, each));
}
