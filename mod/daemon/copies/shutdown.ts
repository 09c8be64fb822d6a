/** Detaches and seals the copies of a host that is shutting down. @module */
import { messageOf } from "../../base/problem/message_of.ts";
import { readSmallText } from "../../host/linux/fs/off_thread.ts";
import type { CopyPlaces } from "./places.ts";
import { must } from "./programs.ts";
import type { CopyRecords } from "./records.ts";
import { deviceIn, metadataIn } from "./resource_file.ts";
import { writeSeal } from "./sealing.ts";
import { resourceFile } from "./setup.ts";

const AT_ONCE = 8;
/** A copy without a seal is merely compared, so a device that hangs must not hold up the host. */
const LIMIT_MS = 30_000;

interface ShutdownParts {
  readonly records: Pick<CopyRecords, "boot" | "seals">;
  readonly places: CopyPlaces;
  readonly say: (text: string) => void;
}

/** Needs no majority, and never rejects. Nothing may attach these copies again. */
export async function sealCopies(names: readonly string[], parts: ShutdownParts): Promise<void> {
  const left = [...names];
  const work = async () => {
    for (let name = left.pop(); name !== undefined; name = left.pop()) await sealCopy(name, parts);
  };
  const late = Promise.withResolvers<void>();
  const timer = setTimeout(() => {
    left.length = 0;
    parts.say("replicated disks: some copies were not detached in time, and will be compared");
    late.resolve();
  }, LIMIT_MS);
  await Promise.race([Promise.all(Array.from({ length: AT_ONCE }, work)), late.promise]);
  clearTimeout(timer);
}

async function sealCopy(name: string, { records, places, say }: ShutdownParts): Promise<void> {
  try {
    const text = await readSmallText(resourceFile(name)) ?? "";
    const device = deviceIn(text);
    if (device === "" || !records.seals.maySeal(name)) return;
    // This demotes a writer first, and changes nothing if a program still has the disk open.
    await must("drbdsetup", "down", name);
    await writeSeal({ name, device, metadata: metadataIn(text), places }, records.boot);
  } catch (error) {
    say(`disk ${name}: the copies will be compared after the next boot: ${messageOf(error)}`);
  }
}
