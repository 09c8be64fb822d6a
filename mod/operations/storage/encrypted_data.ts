/** Tells from the records whether replicated data is encrypted at rest. Pure. @module */
import { hasEncryptedData } from "../../base/replication/storage_traits.ts";
import { PROTECTED_FILE } from "../../base/tree_paths.ts";
import { readDisk } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import { parsePlans } from "../protect/plan.ts";

/** A disk's hosts report that themselves. For a database, it is what `protect` has found. */
export function isEncryptedData(files: Draft, kind: "disk" | "database", name: string): boolean {
  if (kind === "disk") {
    const identities = Object.values(readDisk(files, name)?.identities ?? {});
    return identities.some(({ isEncrypted }) => isEncrypted === true);
  }
  const plan = parsePlans(files.text(PROTECTED_FILE))?.find(({ service }) => service.name === name);
  return plan?.service.encryption?.some(hasEncryptedData) === true;
}
