/** Tells the plan how much of a source the last pass will read, as `data/copy/rehearsal.ts` does. @module */
import { BUSY_S, LARGE_BYTES } from "../../data/copy/rehearsal.ts";
import { askForWriters, inBatches } from "./kernel_probes.ts";
import { confine, type Machine } from "./machine.ts";
import { type FileLayout, findExcept, listExcluded } from "./machine_facts.ts";

/** Prints `INODE:AGE:SECTORS:NAMES PATH` for each large file. */
const LIST_LARGE_FILES = [
  ...["-type", "f", "-size", `+${LARGE_BYTES - 1}c`],
  ...["(", "-mmin", `-${BUSY_S / 60}`, "-printf", "%i:recent:%b:%n %P\\0"],
  ...["-o", "-printf", "%i:old:%b:%n %P\\0", ")"],
];
const SECTOR_BYTES = 512;

/** Returns the size of the large files that have been written recently, or are open for writing. */
export async function measureBusyBytes(machine: Machine, layout: FileLayout): Promise<number> {
  const isRecent = (entry: string) => /^\d+:recent:/.test(entry);
  let bytes = 0;

  for (const mount of layout.fileSystems) {
    const enter = (command: readonly string[]) => confine(mount, command);
    const command = enter(findExcept(listExcluded(layout, mount), LIST_LARGE_FILES));
    for await (const batch of inBatches(machine.find(command, true))) {
      const open = await askForWriters(machine, enter, batch.filter((entry) => !isRecent(entry)));
      for (const entry of batch.filter(isRecent).concat(open)) bytes += readShareOfBytes(entry);
    }
  }
  return Math.ceil(bytes);
}

/** A file with several names is listed under each of them. */
function readShareOfBytes(entry: string): number {
  const [, sectors = 0, names = 1] = /^\d+:\w+:(\d{1,15}):([1-9]\d{0,9}) /.exec(entry) ?? [];
  return SECTOR_BYTES * Number(sectors) / Number(names);
}
