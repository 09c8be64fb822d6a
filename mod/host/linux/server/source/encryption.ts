/** Finds out which of a source's file systems are encrypted. @module */
import {
  type EncryptionFinding,
  hasEncryptedData,
} from "../../../../base/replication/storage_traits.ts";
import { safeText } from "../../../../base/text/safe_text.ts";
import { type HostReader, StorageStack } from "../../disk/storage_stack.ts";
import { confine, type Machine } from "./machine.ts";
import { type FileLayout, findExcept, listExcluded } from "./machine_facts.ts";

const DETAIL_CHARACTERS_MAX = 300;
/** Prints the flags of the first directory that fscrypt encrypts. */
const KEEP_FIRST_ENCRYPTED = ["sh", "-c", `"$@" 2> /dev/null | grep -m 1 '^[^ ]*E'`, "sh"];

/** Leaves out those that are plain. One that is encrypted is enough, so the search ends there. */
export async function surveyEncryption(
  machine: Machine,
  layout: FileLayout,
): Promise<EncryptionFinding[]> {
  const reader = readThrough(machine);
  const findings: EncryptionFinding[] = [];

  for (const mount of layout.fileSystems) {
    const { state, detail } = await new StorageStack(reader).inspectPath(mount);
    const subject = safeText(`${mount} of ${machine.name}`);
    const finding = { subject, state, detail: safeText(detail.slice(0, DETAIL_CHARACTERS_MAX)) };
    if (hasEncryptedData(finding)) return [finding];
    if (await usesFscrypt(reader, mount, listExcluded(layout, mount))) {
      return [{ subject: `a directory in ${subject}`, state: "encrypted", detail: "fscrypt" }];
    }
    if (state === "unknown") findings.push(finding);
  }
  return findings;
}

/** Only a file system that has the feature is searched. */
async function usesFscrypt(
  { run }: HostReader,
  mount: string,
  excluded: readonly string[],
): Promise<boolean> {
  const row = await run("findmnt", "-rnv", "-o", "FSTYPE,SOURCE", "--mountpoint", mount) ?? "";
  const [type, device = ""] = (row.split("\n").at(-1) ?? "").split(" ");
  if (type !== "ext4" && type !== "f2fs") return false;
  const header = type === "ext4" ? await run("dumpe2fs", "-h", "--", device) : null;
  if (header !== null && !/^Filesystem features:.*\bencrypt\b/m.test(header)) return false;

  const search = findExcept(excluded, ["-type", "d", "-exec", "lsattr", "-d", "{}", "+"]);
  return await run(...confine(mount, [...KEEP_FIRST_ENCRYPTED, ...search])) !== null;
}

function readThrough(machine: Machine): HostReader {
  const run = async (...command: readonly string[]) => {
    const { code, out } = await machine.attempt(command);
    return code === 0 ? out.trim() : null;
  };
  return {
    run,
    read: (path) => run("cat", "--", path),
    list: async (folder) => (await run("ls", "--", folder) ?? "").split("\n").filter(Boolean),
  };
}
