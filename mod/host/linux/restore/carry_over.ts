/**
 * A return to a snapshot is only for the service's files. This gives the snapshot's clone all else as
 * it is now: pentad's own files, such as the key to a server's source, and the directories that the
 * service has gained since.
 *
 * @module
 */
import { type DiskReturn, STAGING_FOLDER } from "../../../base/snapshots/restore_verbs.ts";
import { Descriptor } from "../data/copy/descriptor.ts";
import { parseListing, readListing, SELF } from "../data/copy/listing.ts";
import { removeChild } from "../data/remove_tree.ts";
import type { PathHandle } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";
import { copyPlaces, inspectPlace, splitPlace } from "./places.ts";

/** The kernel closes the files of a service that has just been killed in the background. */
const PATIENCE_MS = 10_000;
const POLL_MS = 200;

/**
 * The replaced volume stays mounted for a moment. A service that somebody started in that moment would
 * confirm writes that are gone after the next mount, unless the volume refuses them.
 */
export async function makeReadOnly(disk: PathHandle): Promise<void> {
  for (const end = performance.now() + PATIENCE_MS;;) {
    const { code, err } = await outputOf(["mount", "-o", "remount,ro", "--", disk.path]);
    if (code === 0) return;

    if (performance.now() > end) {
      const [complaint] = err.trim().split("\n");
      throw new Error(
        `a program still writes to the disk (${complaint}); see fuser -vm ${disk.path}`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Nothing may write to the disk meanwhile. Only what differs is written, so the clone may be full. */
export async function carryOver(
  disk: PathHandle,
  clone: PathHandle,
  { places, laterPlaces }: Pick<DiskReturn, "places" | "laterPlaces">,
): Promise<void> {
  await removeChild(clone, STAGING_FOLDER);
  using source = Descriptor.openTop(disk.pinned, disk.path);
  using target = Descriptor.openTop(clone.pinned, "the snapshot");

  const lacking = places.filter((place) => !laterPlaces.includes(place))
    .find((place) => inspectPlace(target, splitPlace(place)) === null);
  if (lacking !== undefined) throw new Error(`the snapshot lacks ${lacking}; choose a later one`);

  const others = [SELF, "lost+found", STAGING_FOLDER, ...places.map((each) => splitPlace(each)[0])];
  const own = [source, target].flatMap((top) => [...parseListing(readListing(top).listing).keys()])
    .filter((name) => !others.includes(name));
  copyPlaces({ source, target }, [...own.map((name) => [name]), ...laterPlaces.map(splitPlace)]);
}
