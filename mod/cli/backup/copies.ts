/** Enters and removes the copies that `restore --as` has made on this host. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { COPIES_FOLDER, type CopyParts, locateCopy } from "../../base/recovery/copies.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { readableNames } from "../../host/linux/fs/readable.ts";
import type { Cli } from "../cli.ts";

/** Returns the copy with this name; null if this host has none, or if this is not root. */
export function findCopy(name: string): CopyParts | null {
  const parts = locateCopy(name);
  return readableNames(COPIES_FOLDER).includes(name) && isThere(parts.mark) ? parts : null;
}

export async function discardCopy(cli: Cli, name: string): Promise<void> {
  cli.mustBeHere();
  if (findCopy(name) === null) {
    const names = readableNames(COPIES_FOLDER).filter(findCopy).join(", ") || "none";
    const why = `${name} is not among the copies that root has on this host: ${names}`;
    throw new ProblemError("cli.usage", why);
  }

  const { removeScratch } = await import("../../host/linux/recovery/scratch.ts");
  await removeScratch(name);
  cli.print.note(`the copy ${name} is removed`);
}
