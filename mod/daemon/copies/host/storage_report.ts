/** Answers the questions about this host's encryption and sectors. Changes nothing. @module */
import type { CopyIdentity } from "../../../base/cluster/disk_facts.ts";
import {
  ANYWHERE,
  decodePool,
  FILES_FOLDER,
  homeOf,
  isDevicePath,
} from "../../../base/cluster/disk_place.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import {
  type EncryptionFinding,
  type PlaceTraits,
  type StorageQuestion,
  type StorageReport,
  type StorageTraits,
  unknownBecause,
} from "../../../base/replication/storage_traits.ts";
import { StorageStack } from "../../../host/linux/disk/storage_stack.ts";
import { inspectLink } from "../../../host/linux/net/link_encryption.ts";
import { runLvm } from "../programs.ts";
import { listRooms, planVolume, roomFor, volumeBytes } from "../volumes.ts";

/** No disk can have this name. */
const PLANNED = ".planned";

export async function reportStorage(question: StorageQuestion): Promise<StorageReport> {
  const sources: EncryptionFinding[] = [];
  for (const subject of question.sources) {
    const { state, detail } = await inspectStorage(subject);
    sources.push({ subject, state, detail });
  }
  return {
    sources,
    copy: question.copy && await choosePlace(question.copy),
    link: question.link && await inspectLink(question.link.from, question.link.to),
  };
}

/** Returns the traits of a place in a disk's record, other than {@link ANYWHERE}. */
export async function inspectPlace(place: string): Promise<PlaceTraits> {
  const subject = decodePool(place) ?? place;
  const isFile = place.startsWith("/") && !isDevicePath(place);
  return { ...await inspectStorage(subject), subject, place, isFile };
}

/** Returns what the record keeps about the device that holds a copy. */
export async function measureCopy(
  device: string,
): Promise<Pick<CopyIdentity, "sectorBytes" | "isEncrypted">> {
  const { state, sectorBytes } = await new StorageStack().inspectPath(device);
  return {
    ...sectorBytes !== null && { sectorBytes },
    ...state !== "unknown" && { isEncrypted: state === "encrypted" },
  };
}

/** `name` is a path, a volume group, a thin pool or a dataset. */
async function inspectStorage(name: string): Promise<StorageTraits> {
  const stack = new StorageStack();
  if (name.startsWith("/")) return await stack.inspectPath(name);

  // A volume may come to lie on any of its group's devices.
  const [group = ""] = name.split("/");
  const { code, output } = await runLvm("vgs", "--noheadings", "-o", "pv_name", "--", group);
  if (code === 0) return await stack.inspectAll(output.trim().split(/\s+/));
  const dataset = await stack.inspectDataset(name);
  if (dataset.sectorBytes !== null) return dataset;
  return unknownBecause(`there is no volume group or dataset "${name}"`);
}

async function choosePlace(
  { place, size, prefersEncrypted }: NonNullable<StorageQuestion["copy"]>,
): Promise<PlaceTraits> {
  if (place !== ANYWHERE) return await inspectPlace(place);
  const encrypted = prefersEncrypted ? await findEncryptedPlace(size) : undefined;
  if (encrypted !== undefined) return encrypted;

  try {
    const path = await planVolume(PLANNED, place, { size, begun: "" });
    return await inspectPlace(homeOf(path, PLANNED) ?? path);
  } catch (error) {
    return { ...unknownBecause(messageOf(error)), subject: "its place", place, isFile: false };
  }
}

/**
 * Returns the encrypted one of the places among which the default chooses. If none has the room, it
 * returns the largest, so that the disk gets smaller or is refused, instead of going to a plain place.
 */
async function findEncryptedPlace(size: number): Promise<PlaceTraits | undefined> {
  const files = { name: FILES_FOLDER, roomBytes: await roomFor(FILES_FOLDER) };
  const candidates = [];
  for (const { name, roomBytes } of [...await listRooms(), files]) {
    // The group stands for its thin pools too, and takes one of them only if it must.
    const traits = await inspectPlace(name === FILES_FOLDER ? name : name.replace(/\/.*/, ""));
    if (traits.state === "encrypted") candidates.push({ traits, roomBytes });
  }

  const roomy = candidates.find(({ roomBytes }) => roomBytes >= volumeBytes(size));
  return (roomy ?? candidates.toSorted((a, b) => b.roomBytes - a.roomBytes)[0])?.traits;
}
