/** Finds out what a plan must know about a tree before it is copied. @module */
import type { TreeMeasures } from "../../../../base/shell/data_verbs.ts";
import { HERE } from "../../../ffi/abi.ts";
import { nullIfAbsent } from "../../fs/off_thread.ts";
import { openDirectory } from "../../fs/resolver.ts";
import { Descriptor } from "./descriptor.ts";
import { type FileStatus, listTree, parseListing, SELF } from "./listing.ts";
import { BUSY_S, timeLastCopy } from "./rehearsal.ts";

/** The last copy of less than this is too short to be worth a rehearsal. */
const REHEARSED = { files: 5000, busyBytes: 10e6 };

/** A directory that does not exist has nothing. */
export async function measureTree(path: string): Promise<TreeMeasures> {
  const tally = new Tally();
  using handle = await openDirectory(path).catch(nullIfAbsent);
  if (handle === null) return tally.sumUp(0);

  const openTop = () => Descriptor.openTop(handle.pinned, handle.path);
  using top = openTop();
  tally.addTree(top);
  if (!tally.isLarge) return tally.sumUp(0);

  // Only a second walk finds the caches as warm as the last copy will.
  using again = openTop();
  return tally.sumUp(timeLastCopy(again));
}

class Tally {
  readonly #busySince = Date.now() / 1000 - BUSY_S;
  readonly #users = new Set<number>();
  readonly #groups = new Set<number>();
  #files = 0;
  #bytes = 0;
  #busyBytes = 0;
  #flaggedFiles = 0;
  #firstFlagged: string | null = null;

  get isLarge(): boolean {
    return this.#files >= REHEARSED.files || this.#busyBytes >= REHEARSED.busyBytes;
  }

  addTree(top: Descriptor): void {
    for (const { directory, listing } of listTree(top)) {
      for (const [name, status] of parseListing(listing)) {
        // A directory counts in its own listing.
        if (status.type === HERE.S_IFDIR && name !== SELF) continue;
        this.#addFile(status);
        if (status.isFlagged) this.#firstFlagged ??= directory.quote(name === SELF ? "" : name);
      }
    }
  }

  sumUp(copyMs: number): TreeMeasures {
    return {
      files: this.#files,
      bytes: Math.round(this.#bytes),
      busyBytes: Math.round(this.#busyBytes),
      copyMs,
      owners: [
        ...this.#users.values().map((id) => `user ${id}`),
        ...this.#groups.values().map((id) => `group ${id}`),
      ],
      flaggedFiles: this.#flaggedFiles,
      firstFlagged: this.#firstFlagged,
    };
  }

  #addFile(status: FileStatus): void {
    const names = status.hasOtherNames ? status.word("links") : 1;
    const bytes = 512 * Number(status.long("blocks")) / names;
    const isBusy = status.type === HERE.S_IFREG && status.long("mtime") > this.#busySince;

    this.#files++;
    this.#bytes += bytes;
    if (isBusy) this.#busyBytes += bytes;
    if (status.isFlagged) this.#flaggedFiles++;
    this.#users.add(status.word("uid"));
    this.#groups.add(status.word("gid"));
  }
}
