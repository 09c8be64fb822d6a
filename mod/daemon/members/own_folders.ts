/**
 * Creates the directories that the symbolic links in the mounted tree point to (`local`,
 * `qemu-server`, `lxc`), so that the definition of a new member's first guest can simply be written
 * there.
 *
 * @module
 */
import { memberOf } from "../../base/cluster/cluster.ts";
import type { Fact, Operation } from "../../streams.ts";
import type { TreeParts } from "./edit_tree_file.ts";

/**
 * Maximum number of attempts to create this node's directories under `nodes/`; the count restarts
 * when the node is renamed. An attempt fails if another member creates `nodes/` at the same moment.
 */
const TRIES_MAX = 32;
/**
 * Runtime notifications after which this node may have become able to write, or may have been
 * renamed.
 */
const NEWS: readonly Fact["fact"][] = ["config.position", "config.spec", "heartbeat.view"];

/** Creates the directories of this node once it can write, and again if it is renamed. */
export class OwnFolders {
  readonly #parts: TreeParts;
  /** The node name whose directories under `nodes/` have already been created. */
  #done: string | null = null;
  #tries = 0;
  #busy = false;

  constructor(parts: TreeParts) {
    this.#parts = parts;
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact({ fact }: Fact): void {
    if (this.#busy || !NEWS.includes(fact)) return;
    const { spec, self, node } = this.#parts.runtime;
    const name = memberOf(spec, self)?.name;
    if (name === undefined || name === this.#done || !node.config.view().quorate) return;
    this.#busy = true;
    // If this node's directories cannot be created, retry on the next relevant notification.
    this.#make(name).catch(() => false).then((made) => {
      this.#busy = false;
      this.#tries++;
      if (!made && this.#tries < TRIES_MAX) return;
      this.#done = name;
      this.#tries = 0;
    });
  }

  /** Creates the directories that are missing; returns true if all of them exist. */
  async #make(name: string): Promise<boolean> {
    const { member } = this.#parts;
    const own = `nodes/${name}`;
    const paths = ["nodes", own, `${own}/qemu-server`, `${own}/lxc`];
    const missing = paths.filter((path) => member.entry(path) === null);
    if (missing.length === 0) return true;
    const expect = missing.map((path) => ({ path, version: 0 }));
    const operations: Operation[] = missing.map((path) => ({ op: "mkdir", path }));
    const reason = "the node's own directories";
    const outcome = await member.change({ expect, operations, author: "root", reason });
    return outcome.ok;
  }
}
