/** Several nodes on this host, which can be killed, cut off from each other, and removed. @module */
import { diskPath, makeLuns } from "./luns.ts";
import type { LocalNode, NodePlace } from "./local_node.ts";

/** Options for creating a local cluster. */
export interface LocalClusterOptions<Node extends LocalNode> {
  readonly names: readonly string[];
  /** Number of LUNs (files) that the nodes share. */
  readonly luns: number;
  /** Creates the node with this index. */
  readonly make: (place: NodePlace, at: number) => Node;
}

/**
 * Several nodes, each with its own directory and network proxy (its "cable"), and with shared LUNs
 * if requested.
 */
export class LocalCluster<Node extends LocalNode> {
  readonly folder: string;
  readonly lun: string | null;
  readonly nodes: readonly Node[];

  constructor({ names, luns: count, make }: LocalClusterOptions<Node>) {
    this.folder = Deno.makeTempDirSync({ prefix: "pentad-" });
    const luns = makeLuns(this.folder, count);
    this.lun = luns[0] ?? null;
    // Each cluster has its own addresses, so that several can run concurrently.
    const net = `127.${10 + Math.floor(Math.random() * 240)}.${Math.floor(Math.random() * 256)}`;
    this.nodes = names.map((name, at) => {
      const folder = `${this.folder}/${name}`;
      const [here, there] = [`${net}.${10 + at}`, `${net}.${110 + at}`];
      const disks = luns.map((_, place) => diskPath(folder, place));
      const node = make({ name, folder, here, there, disks }, at);
      for (const [place, lun] of luns.entries()) node.plugDisk(lun, place);
      return node;
    });
  }

  /** A node, by index. */
  node(at: number): Node {
    const node = this.nodes[at];
    if (node === undefined) throw new Error(`There is no node ${at}`);
    return node;
  }

  /** Cuts all network links between the nodes. */
  cut(): void {
    for (const node of this.nodes) node.cable.cut();
  }

  /** Restores all network links between the nodes. */
  mend(): void {
    for (const node of this.nodes) node.cable.mend();
  }

  /**
   * Kills all processes and removes all files, synchronously, so that it also works while this
   * process is exiting.
   */
  removeNow(): void {
    for (const node of this.nodes) node.killNow();
    Deno.removeSync(this.folder, { recursive: true });
  }
}
