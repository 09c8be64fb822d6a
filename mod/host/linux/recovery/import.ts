/**
 * Turns a backup into a snapshot of a service's disk. The files first go into the host's scratch room,
 * and only the blocks in which they differ from the present ones go into the pool. So a slow or damaged
 * repository costs the service nothing, and its other snapshots keep their room.
 *
 * @module
 */
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { Descriptor } from "../data/copy/descriptor.ts";
import { dropByOrigin, findByToken } from "../pool/snapshots.ts";
import { buildSnapshot } from "../pool/views.ts";
import {
  copyPlaces,
  inspectPlace,
  mustLeadThroughDirectories,
  splitPlace,
} from "../restore/places.ts";
import { HERE } from "../../ffi/abi.ts";
import { locateFiles } from "./copies.ts";
import { fetchBackup, measureBackup } from "./fetch.ts";
import { openScratch } from "./scratch.ts";

/** The snapshot is the present state, with `places` as the backup has them. */
export async function importBackup(request: DataRequest<"import-backup">): Promise<void> {
  const { access, backup, name, root, token, places, isWhole, isServer } = request;
  if (await findByToken(root, token) !== null) return;
  await dropByOrigin(root, "import");

  const toPath = (place: string) => `/${isServer ? place.replace(/^rootfs\/?/, "") : place}`;
  const paths = isWhole ? [] : places.map(toPath);
  const size = isWhole ? request.disk : await measureBackup({ access, backup, paths });
  await using scratch = await openScratch(`${name}.import`, size);
  const target = locateFiles(scratch, isServer);
  await fetchBackup({ access, backup, target, paths, onProgress: console.log });

  using source = Descriptor.openTop(isServer ? scratch.root : target, "");
  for (const place of places) {
    const path = toPath(place);
    mustLeadThroughDirectories(source, { path, place }, "in the backup");
    const type = inspectPlace(source, splitPlace(place))?.type;
    // The host mounts each of a service's directories, and would follow a link in its place.
    if (isWhole ? type === HERE.S_IFDIR : type !== undefined) continue;
    throw new Error(`the backup has no ${isWhole ? "directory " : ""}${path}`);
  }

  console.log("making a snapshot of it");
  await buildSnapshot(root, { origin: "import", name: null, token }, (clone) => {
    using target = Descriptor.openTop(clone, "the new snapshot");
    copyPlaces({ source, target }, places.map(splitPlace));
  });
}
