/** `volume rename`: changes a volume's label, and nothing on any host. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { isBase } from "../../base/volumes/labels.ts";
import { findMigrant } from "../../base/volumes/owners.ts";
import {
  nameDevice,
  printVolume,
  type Volume,
  VOLUME_NAME,
  volumePath,
} from "../../base/volumes/volume.ts";
import { operation } from "../operation.ts";
import { requireFreeLabel, requireLabels, requireVolume, retireIdentity } from "./identity.ts";

export const VOLUME_RENAME = operation({
  name: "volume rename",
  method: "POST",
  path: "/v1/volumes/{name}/rename",
  summary: "Gives a volume another name; one that starts with base- makes it read-only",
  input: () => ({ name: z.string().regex(VOLUME_NAME), to: z.string().regex(VOLUME_NAME) }),
  result: () => z.strictObject({ disk: z.string() }),
  problems: [
    "storage.disk-exists",
    "storage.no-volume",
    "storage.volume-busy",
    "storage.volume-unready",
  ],
  subject: ({ name }) => name,
  locks: ({ name, to }) => [`disk ${name}`, `disk ${to}`],
  begin({ name, to }, cluster) {
    const { files } = cluster;
    const { disk, volume } = requireVolume(files, name);
    const obstacle = findObstacle(volume, to);
    if (obstacle !== null) throw new ProblemError("storage.volume-busy", `${name}: ${obstacle}`);
    requireFreeLabel(files, to);
    requireLabels(cluster, "renaming a volume");

    retireIdentity(files, disk);
    files.write(volumePath(disk), printVolume({ ...volume, name: to, device: nameDevice(volume) }));
    return { result: { disk }, did: `it is now ${to}` };
  },
});

function findObstacle(volume: Volume, to: string): string | null {
  if (isBase(volume.name)) return "it belongs to a template";
  if (findMigrant(volume) !== null) return "its guest is migrating";
  const snapshot = volume.snapshots.find(({ state }) => state === "complete");
  return snapshot && isBase(to) ? `a template cannot keep its snapshot "${snapshot.name}"` : null;
}
