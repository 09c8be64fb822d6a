/** What the queue of resynchronizations and comparisons needs from the daemon and its host. @module */
import { readableText } from "../../../host/linux/fs/readable.ts";
import { readMounts } from "../../../host/linux/fuse/mountinfo.ts";
import { diskBytes } from "../growth/growth.ts";
import { must } from "../programs.ts";
import type { CopyRecords } from "../records.ts";

export const QUEUE_HOST = {
  must,
  diskBytes,
  now: (): number => performance.now(),
  memoryBytes: (): number => Deno.systemMemoryInfo().total,
  readOverview: (): string => readableText("/proc/drbd") ?? "",
  countReads: (minor: number): number =>
    parseInt(readableText(`/sys/block/drbd${minor}/stat`) ?? "0"),
  findMount: (minor: number): string | undefined =>
    readMounts().find(({ source }) => source === `/dev/drbd${minor}`)?.target,
};

export interface QueueParts {
  readonly host: typeof QUEUE_HOST;
  readonly records: Pick<CopyRecords, "self" | "states" | "read" | "change">;
  readonly say: (text: string, code: string) => void;
  readonly fail: (error: unknown) => void;
}

/** On the new connection, DRBD resynchronizes every block that either copy has marked. */
export async function reconnectDisk(name: string, host: QueueParts["host"]): Promise<void> {
  for (const verb of ["disconnect", "connect"]) await host.must("drbdadm", verb, name);
}
