/** Lets the routes of disks take a volume's label. @module */
import { mayNameVolume, resolveDisk } from "../../base/volumes/labels.ts";
import type { Draft } from "../../operations/draft.ts";
import { listVolumes } from "../../operations/volumes/stored.ts";
import type { RunningNode } from "../node/running_node.ts";
import { draftOf } from "../operations/attempt.ts";

/** Returns the name of the disk that a client means. */
export async function resolveDiskName(node: RunningNode, given: string): Promise<string> {
  if (!mayNameVolume(given)) return given;
  const volumes = listVolumes(await readLatest(node)).filter(({ volume }) => !volume.remains);
  return resolveDisk(
    volumes.map(({ disk, volume }) => ({ name: disk, volume: `${volume.storage}:${volume.name}` })),
    given,
  );
}

/**
 * Returns the tree with what the other node has changed a moment ago. A node that is losing its
 * quorum answers from what it has, as it does once it has noticed.
 */
export async function readLatest(node: RunningNode): Promise<Draft> {
  if (node.stamp().quorate) await node.barrier().catch(() => {});
  return await draftOf(node);
}
