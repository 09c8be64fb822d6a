/**
 * The files as Proxmox VE sees them, and the counters by which it caches them. Pure.
 *
 * @module
 */
import { OBSERVED } from "../../config/fuse/virtual/version_counters.ts";
import { COROSYNC_CONF } from "../adoption/corosync_conf.ts";
import { resolveAlias } from "../ha_files/aliases.ts";
import { isUncachedView, isView, viewOf, type ViewSource } from "../ha_files/views.ts";
import type { Replica } from "./replica.ts";

/**
 * The files that Proxmox VE 8 or 9 caches. It reads a file without a counter every time, and must do
 * so with `corosync.conf`, where the reply depends on what the caller is doing.
 */
const COUNTED: ReadonlySet<string> = new Set([
  ...OBSERVED,
  "priv/wg-keys.cfg",
  "sdn/fabrics/openfabric.cfg",
  "sdn/fabrics/ospf.cfg",
  "sdn/prefix-lists.cfg",
  "sdn/route-maps.cfg",
].filter((path) => !isUncachedView(path) && path !== COROSYNC_CONF));

/** What a view is made from, besides the tree. */
export type ViewContext = () => Omit<ViewSource, "read">;

interface Rendered {
  readonly content: Uint8Array | null;
  /** The files that the content was made from, as they were then. */
  readonly sources: ReadonlyMap<string, Uint8Array | null>;
  readonly counter: number;
}

/** Reads files, with the views of `../ha_files` in place of the real ones. */
export class VisibleFiles {
  readonly #replica: Replica;
  readonly #context: ViewContext;
  readonly #counted = new Map<string, Rendered>();

  constructor(replica: Replica, context: ViewContext) {
    this.#replica = replica;
    this.#context = context;
  }

  /** Returns null if Proxmox VE sees no such file. */
  read(path: string): Uint8Array | null {
    return (COUNTED.has(path) ? this.#current(path) : this.#render(path)).content;
  }

  /** The counter of each cached file. It changes whenever {@link read} may return other content. */
  counters(): Record<string, number> {
    return Object.fromEntries(COUNTED.values().map((path) => [path, this.#counterOf(path)]));
  }

  /** Every call of Proxmox VE asks for the counters, so one failing view must not fail them all. */
  #counterOf(path: string): number {
    try {
      return this.#current(path).counter;
    } catch {
      return 0;
    }
  }

  #current(path: string): Rendered {
    const known = this.#counted.get(path);
    const isCurrent = known?.sources.entries()
      .every(([source, content]) => this.#replica.read(source) === content);
    if (known !== undefined && isCurrent) return known;
    const rendered = this.#render(path);
    this.#counted.set(path, rendered);
    return rendered;
  }

  #render(path: string): Rendered {
    const sources = new Map<string, Uint8Array | null>();
    const read = (source: string) => {
      const content = this.#replica.read(source);
      sources.set(source, content);
      return content;
    };
    const content = isView(path)
      ? viewOf(path, { ...this.#context(), read })
      : read(resolveAlias(path));
    return { content, sources, counter: this.#replica.revision };
  }
}
