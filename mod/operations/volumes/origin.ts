/** Finds the snapshot of which a new volume is to be a clone. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { findComplete, listHolders } from "../../base/volumes/snapshot.ts";
import type { CloneOrigin } from "../../base/volumes/volume.ts";
import { diskIn } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import { requireVolume } from "./identity.ts";

/** What a new volume starts with. */
export interface InitialContent {
  readonly bytes: number;
  readonly diskBytes: number;
  /** The nodes that can provide it themselves. */
  readonly holders: readonly string[];
  readonly origin?: CloneOrigin;
}

/** Throws unless one of the nodes that are `present` has the snapshot. */
export function findOrigin(
  files: Draft,
  wanted: { readonly storage: string; readonly volume: string; readonly snapshot: string },
  present: readonly string[],
): InitialContent {
  const { disk, volume } = requireVolume(files, wanted.volume);
  const snapshot = findComplete(volume, wanted.snapshot);
  const title = `snapshot "${wanted.snapshot}" of ${wanted.storage}:${volume.name}`;
  if (snapshot === undefined || volume.storage !== wanted.storage) {
    throw new ProblemError("storage.no-volume", `there is no ${title}`);
  }

  const { current, devices, size } = diskIn(files, disk);
  const holders = listHolders(snapshot, current).filter((node) => present.includes(node));
  if (holders.length === 0) {
    throw new ProblemError("storage.volume-unready", `no host that is up has the ${title}`);
  }

  const places = Object.entries(devices).filter(([node]) => holders.includes(node));
  return {
    bytes: snapshot.bytes,
    // A clone's device is as large as its origin's, which a rollback does not shrink.
    diskBytes: Math.max(size ?? 0, snapshot.bytes),
    holders,
    origin: { snapshot: snapshot.id, places: Object.fromEntries(places) },
  };
}
