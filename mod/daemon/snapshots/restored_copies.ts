/**
 * Tells the cluster which copies `restore --as` has left on this host. They take room until they are
 * discarded, and the user may have given the command on the other host.
 *
 * @module
 */
import { nameOf } from "../../base/cluster/cluster.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import {
  COPIES_FOLDER,
  locateCopy,
  parseRestoredCopies,
  RESTORED_COPIES_FILE,
  type RestoredCopy,
} from "../../base/recovery/copies.ts";
import { SNAPSHOTS_FOLDER } from "../../base/snapshots/summary.ts";
import type { Millis } from "../../base/time.ts";
import { OPERATIONS_INDEX, touches } from "../../base/tree_paths.ts";
import { listFolder, readSmallText } from "../../host/linux/fs/off_thread.ts";
import type { Fact } from "../../streams.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";

/** An operation makes a copy, but nothing announces its removal. */
const LOOK_MS: Millis = 3000;

export class RestoredCopies {
  readonly #parts: TreeParts;
  #published: readonly RestoredCopy[] = [];
  #looking = Promise.resolve();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(parts: TreeParts) {
    this.#parts = parts;
  }

  onFact(fact: Fact): void {
    if (fact.fact !== "config.applied") return;
    if (![OPERATIONS_INDEX, RESTORED_COPIES_FILE].some((path) => touches(fact, path))) return;
    this.#published = parse(this.#parts.runtime.node.config.read(RESTORED_COPIES_FILE));
    this.#look();
  }

  status(): readonly RestoredCopy[] {
    const { members } = this.#parts.runtime.spec;
    return this.#published.filter(({ node }) => members.some(({ name }) => name === node));
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #look(): void {
    this.#looking = this.#looking.then(async () => {
      clearTimeout(this.#timer);
      const { spec, self } = this.#parts.runtime;
      const node = nameOf(spec, self);
      const own = await listOwnCopies(node);
      const known = this.#published.filter((each) => each.node === node);
      // Without a majority, the next look tries again.
      if (JSON.stringify(own) !== JSON.stringify(known)) {
        await this.#publish(node, own).catch(() => {});
      }

      if (this.#isClosed || own.length + known.length === 0) return;
      this.#timer = setTimeout(() => this.#look(), LOOK_MS);
    }).catch(() => {});
  }

  async #publish(node: string, own: readonly RestoredCopy[]): Promise<void> {
    if (this.#isClosed || !this.#parts.runtime.node.config.view().quorate) return;
    await editFile(this.#parts, {
      path: RESTORED_COPIES_FILE,
      folder: SNAPSHOTS_FOLDER,
      edit(bytes) {
        const others = parse(bytes).filter((each) => each.node !== node);
        return encodeText(JSON.stringify([...others, ...own]));
      },
      reason: `the restored copies on ${node} have changed`,
    });
  }
}

async function listOwnCopies(node: string): Promise<readonly RestoredCopy[]> {
  const copies: RestoredCopy[] = [];
  for (const name of await listFolder(COPIES_FOLDER)) {
    const size = await readSmallText(locateCopy(name).sizeFile);
    if (size) copies.push({ name, node, bytes: Number(size) });
  }
  return copies;
}

function parse(bytes: Uint8Array | null): readonly RestoredCopy[] {
  return parseRestoredCopies(decodeText(bytes ?? new Uint8Array()) ?? "");
}
