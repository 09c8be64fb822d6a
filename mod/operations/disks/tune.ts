/** `disk tune`: sets how fast a replicated disk is resynchronized. Pure. @module */
import * as z from "zod";
import type { DiskTuning } from "../../base/cluster/disk_tuning.ts";
import { parseSize } from "../../base/size.ts";
import { operation } from "../operation.ts";
import { diskIn, diskName, usage, writeDisk } from "./stored.ts";

const KIB = 1024;
/** The rates that DRBD accepts, in KiB a second. */
const RATE = { min: 250, max: 4 * KIB ** 2 } as const;

/** Sizes a second, such as `50M`. */
interface ResyncRates {
  readonly min_rate?: string | undefined;
  readonly max_rate?: string | undefined;
}

export const DISK_TUNE = operation({
  name: "disk tune",
  method: "POST",
  path: "/v1/disks/{name}/tune",
  summary: "Sets how fast a disk is resynchronized and compared",
  input: () => ({
    name: diskName(),
    min_rate: z.string().max(64).optional().meta({
      description: "The rate a second while the disk is in use, such as 20M",
    }),
    max_rate: z.string().max(64).optional().meta({ description: "The rate while it is idle" }),
  }),
  result: () => z.strictObject({ tuning: z.record(z.string(), z.string()) }),
  problems: ["storage.no-disk", "cli.usage"],
  subject: ({ name }) => name,
  locks: () => [],
  begin({ name, ...rates }, { files, note }) {
    const disk = diskIn(files, name);
    const tuning = withRates(disk.tuning, rates);
    if (JSON.stringify(tuning) !== JSON.stringify(disk.tuning)) {
      writeDisk(files, name, { ...disk, tuning });
    }
    const { "c-max-rate": most, "c-min-rate": busy } = tuning;
    note(
      `${name} resynchronizes at ${
        most ? `up to ${most} a second` : "the speed of the hardware"
      }, ` +
        `and ${busy ? `at up to ${busy} a second` : "yields"} while it is in use`,
    );
    return { result: { tuning }, did: "new rates of resynchronization" };
  },
});

/** Returns the tuning with these rates. Throws if there is none, or one is invalid. */
export function withRates(
  tuning: DiskTuning,
  { min_rate: minRate, max_rate: maxRate }: ResyncRates,
): DiskTuning {
  if (minRate === undefined && maxRate === undefined) {
    throw usage("specify --min-rate or --max-rate, such as --min-rate 20M");
  }
  return {
    ...tuning,
    ...(minRate !== undefined && { "c-min-rate": rateOf(minRate) }),
    ...(maxRate !== undefined && { "c-max-rate": rateOf(maxRate) }),
  };
}

function rateOf(text: string): string {
  const kib = Math.round((parseSize(text) ?? 0) / KIB);
  if (kib < RATE.min || kib > RATE.max) throw usage(`"${text}" is not a rate between 250K and 4G`);
  return kib % KIB === 0 ? `${kib / KIB}M` : `${kib}K`;
}
