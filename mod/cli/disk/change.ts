/**
 * Changes the file that describes a replicated disk, and waits until the nodes have applied the
 * change.
 *
 * @module
 */
import {
  diskPath,
  parseDisk,
  printDisk,
  type ReplicatedDisk,
} from "../../base/cluster/replicated_disk.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { DiskStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { readTreeFile, untilUndisturbed, writeTreeFile } from "../client/tree_file.ts";

const LOOK_MS = 500;

/** The description of a disk, and the version of the file that stores it. */
export interface StoredDisk {
  readonly disk: ReplicatedDisk;
  readonly version: number;
}

/**
 * Reads a disk's description with a quorum read. Throws if the disk does not exist or its
 * description is damaged.
 */
export async function storedDisk(cli: Cli, name: string): Promise<StoredDisk> {
  const { text, version } = await readTreeFile(cli, diskPath(name));
  if (version === 0) throw new ProblemError("storage.no-disk", `there is no disk "${name}"`);
  const disk = parseDisk(encodeText(text));
  if (disk !== null) return { disk, version };
  throw new ProblemError("storage.no-disk", `the file ${diskPath(name)} cannot be read`);
}

/**
 * Updates the file that describes a disk. The callback `change` returns the new description, or
 * throws to refuse the update.
 */
export async function changeDisk(
  cli: Cli,
  name: string,
  change: (disk: ReplicatedDisk) => ReplicatedDisk,
  reason: string,
): Promise<ReplicatedDisk> {
  return await untilUndisturbed(async () => {
    const { disk, version } = await storedDisk(cli, name);
    const next = change(disk);
    const what = { bytes: printDisk(next), version, reason: `disk ${name}: ${reason}` };
    await writeTreeFile(cli, diskPath(name), what);
    return next;
  });
}

/**
 * Waits until a disk reaches a given state, and reports the progress of copying. Throws a
 * ProblemError if a node reports a failure, and `node.timeout` if the wait times out.
 */
export async function untilDisk(
  cli: Cli,
  name: string,
  isDone: (disk: ReplicatedDisk, status: DiskStatus | undefined) => boolean,
): Promise<void> {
  const end = performance.now() + cli.waitMs;
  for (;;) {
    const { disk } = await storedDisk(cli, name);
    const { disks = [] } = await cli.client.get<StatusDocument>("/v1/status");
    if (isDone(disk, disks.find((each) => each.name === name))) return;
    const [fault] = Object.entries(disk.faults);
    if (fault !== undefined) {
      throw new ProblemError("storage.copy-unready", `${fault[0]}: ${fault[1]}`);
    }
    if (performance.now() >= end || cli.io.signal.aborted) {
      const why = `the operation is continuing in the background; see pentad disk show ${name}`;
      throw new ProblemError("node.timeout", why);
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}
