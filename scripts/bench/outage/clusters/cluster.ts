/** What the benchmark needs from each product. @module */
import { pause } from "../../../../mod/host/linux/process/process_tracker.ts";
import type { Host } from "../host.ts";

const LIMIT_MS = 180_000;

/** A cluster of one product, with one service. */
export interface Cluster {
  /** Whether clients reach the service through the floating address. If not, they try all nodes. */
  readonly hasAddress: boolean;
  /** The period of the slowest check that may notice a failure. One strikes at any moment in it. */
  readonly cycleMs: number;
  /** True if it treats a second crash on a node unlike the first, unless the service was away. */
  readonly countsCrashes?: boolean;
  /** Configures all hosts and starts them. The service need not run yet. */
  form(): Promise<void>;
  /** Starts what a node starts at boot, and waits until that no longer keeps a processor busy. */
  start(node: Host): Promise<void>;
  /** The node that serves; null, or an error, until the cluster is ready for the next failure. */
  serving(): Promise<Host | null>;
  /** Moves the service to another node, as the product's manual says. */
  move(from: Host): Promise<void>;
  /** What a node has recorded, beside the output of its daemons. */
  events?(node: Host): Promise<string>;
}

/** Calls `look` until it returns something. Errors count as nothing, but the last one is quoted. */
export async function eventually<T>(
  what: string,
  look: () => Promise<T | null | false>,
  everyMs = 250,
): Promise<T> {
  let cause = "";
  for (const end = Date.now() + LIMIT_MS; Date.now() < end; await pause(everyMs)) {
    try {
      const found = await look();
      if (found !== null && found !== false) return found;
    } catch (error) {
      cause = `\n${error}`;
    }
  }
  throw new Error(`${what}: not within ${LIMIT_MS / 1000} s${cause}`);
}

/** A power cut must not take what the set-up has written. */
export async function flushHosts(hosts: readonly Host[]): Promise<void> {
  await Promise.all(hosts.map((host) => host.run("sync", "-f", "/etc", "/var/lib")));
}
