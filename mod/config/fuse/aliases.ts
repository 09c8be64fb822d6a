/**
 * Lets a host's mount show a file of the tree under another name, because another program claims the
 * name that the tree uses. The tree itself is the same on all nodes, whatever their mounts show.
 *
 * Names are translated where they cross between the kernel and the mount: in requests, in listings
 * and in notices. Everything behind that border knows only the names of the tree.
 *
 * @module
 */
import type { Tree } from "../state/tree.ts";
import type { FuseRequest } from "./protocol/requests.ts";

/**
 * In `directory`, the name `shown` leads to the file that the tree calls `stored`. The name `stored`
 * still leads there too, unless another alias has taken it, but it is not listed.
 */
export interface FileAlias {
  /** The path of a directory other than the root. */
  readonly directory: string;
  readonly shown: string;
  readonly stored: string;
}

/** Translates between the names in the mount and the names in the tree. */
export class Aliases {
  readonly #all: readonly FileAlias[];
  readonly #tree: () => Tree;

  constructor(all: readonly FileAlias[], tree: () => Tree) {
    this.#all = all;
    this.#tree = tree;
  }

  /** Returns the kernel's request with the names that the tree uses. */
  translate(request: FuseRequest): FuseRequest {
    if (this.#all.length === 0) return request;
    switch (request.call) {
      case "lookup":
      case "create":
      case "mkdir":
      case "unlink":
      case "rmdir":
        return { ...request, name: this.#storedName(request.node, request.name) };
      case "rename":
        return {
          ...request,
          name: this.#storedName(request.node, request.name),
          to: this.#storedName(request.directory, request.to),
        };
      default:
        return request;
    }
  }

  /**
   * Returns the names in the mount that lead to a name of the tree, the listed one first. There is
   * none if an alias hides that name.
   */
  shownNames(directory: number, stored: string): readonly string[] {
    const alias = this.#find(directory, "stored", stored);
    const names = alias === undefined ? [] : [alias.shown];
    if (this.#find(directory, "shown", stored) === undefined) names.push(stored);
    return names;
  }

  #storedName(directory: number, shown: string): string {
    return this.#find(directory, "shown", shown)?.stored ?? shown;
  }

  /** Below the root, a directory's inode is also its FUSE node ID, so `directory` may be either. */
  #find(directory: number, side: "shown" | "stored", name: string): FileAlias | undefined {
    return this.#all.find((alias) =>
      alias[side] === name && this.#tree().view.pathOf(directory) === alias.directory
    );
  }
}
