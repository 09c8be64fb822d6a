/** Plays a host that is asked about its storage. `tests/lab/protect/storage_test.ts` asks real ones. */
import { ANYWHERE } from "../../../mod/base/cluster/disk_place.ts";
import type {
  EncryptionState,
  StorageReport,
} from "../../../mod/base/replication/storage_traits.ts";
import type { MemberCall } from "../../../mod/operations/control/calls.ts";
import type { Answer } from "../../../mod/streams.ts";

/** Whatever is not listed is plain, and has sectors of 512 bytes. */
export interface PlayedStorage {
  /** By directory, place, or address at the other end of a link. */
  readonly encryption?: Readonly<Record<string, EncryptionState>>;
  readonly sectors?: Readonly<Record<string, number>>;
}

/** Returns null for any other call. The host has the volume groups `large` and `vault`. */
export function answerAboutStorage(
  call: MemberCall,
  { encryption = {}, sectors = {} }: PlayedStorage = {},
): Answer | null {
  if (call.kind !== "inspect-storage") return null;
  const { sources, copy, link } = call.question;
  const inspect = (subject: string) => {
    const state = encryption[subject] ?? "plain";
    return { subject, state, detail: state === "plain" ? "" : "played" };
  };

  const hasVault = copy?.prefersEncrypted && encryption.vault === "encrypted";
  const place = copy?.place !== ANYWHERE ? copy?.place ?? "" : hasVault ? "vault" : "large";
  const isFile = place.startsWith("/") && !place.startsWith("/dev/");
  const report: StorageReport = {
    sources: sources.map(inspect),
    copy: copy && { ...inspect(place), place, isFile, sectorBytes: sectors[place] ?? 512 },
    link: link && inspect(link.to),
  };
  return { outcome: "done", text: JSON.stringify(report) };
}
