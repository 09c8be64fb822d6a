/**
 * Orderly reboots of the hosts of a replicated disk. A copy that returns as it was sealed must not be
 * compared, and every other whole copy must be.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { KnownDisk } from "../../../../mod/storage/mod.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import type { CopyDaemon } from "./copy_daemon.ts";
import type { SimReplicatedDisk } from "./replicated_disk.ts";

export interface Reboot {
  readonly at: Millis;
  readonly node: number;
  readonly ms: Millis;
  /**
   * The image that replaces the copy while the host is off: one of the running host, or one from its
   * previous shutdown. Only the seal is exchanged, because the model cannot repair single blocks.
   */
  readonly image: "running" | "sealed" | null;
}

const COMPARE_MS: Millis = 1500;

export function printReboot({ at, node, ms, image }: Reboot): string {
  return `at ${(at / 1000).toFixed(2)} s: reboot node=${node} ms=${ms} image=${image}`;
}

/** What {@link Reboots} needs from the run. */
export interface RebootParts {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly disk: SimReplicatedDisk;
  readonly findDaemon: (node: SimNode) => CopyDaemon | undefined;
}

/** How a copy was left when its host went down in order. */
interface Departure {
  readonly boot: string;
  /** The number of the daemon that sealed it. */
  readonly life: number;
  readonly isExchanged: boolean;
}

export class Reboots {
  readonly #parts: RebootParts;
  readonly #departures = new Map<SimNode, readonly Departure[]>();
  #known: KnownDisk = { disk: null, version: 0 };
  readonly seen = { "trusted returns": 0, "compared returns": 0, images: 0 };

  constructor(parts: RebootParts) {
    this.#parts = parts;
    this.#compare();
  }

  strike({ node: at, ms, image }: Reboot): void {
    const { cluster, disk, findDaemon } = this.#parts;
    const node = cluster.node(at);
    const [{ runtime, host }, daemon, place] = [node, findDaemon(node), disk.places[at]];
    if (runtime === null || host.paused || daemon === undefined || place === undefined) return;
    const goDown = () => {
      if (node.runtime !== runtime) return;
      if (daemon.seal()) {
        const earlier = this.#departures.get(node) ?? [];
        if (image !== null) place.seal = image === "sealed" ? earlier.at(-1)?.boot ?? null : null;
        const departure = { boot: daemon.boot, life: host.lives, isExchanged: image !== null };
        this.#departures.set(node, [...earlier, departure]);
      }
      host.shutDown(ms);
    };
    runtime.onDrained(() => cluster.world.after(0, goDown));
    runtime.request({ request: "ha.shutdown", tag: "host", how: "reboot" });
  }

  /** Called whenever a node has applied a change. */
  observe(known: KnownDisk): void {
    const { cluster, disk } = this.#parts;
    if (known.version <= this.#known.version) return;
    const [before, after] = [this.#known.disk, known.disk];
    this.#known = known;
    if (before === null || after === null) return;
    for (const { at, drbd } of disk.places) {
      const isNewBoot = drbd.name in before.boots &&
        before.boots[drbd.name] !== after.boots[drbd.name];
      // DRBD's own UUIDs decide how much of a half-synchronized copy is overwritten.
      const isWhole = after.flaws[drbd.name] === undefined;
      if (isNewBoot && isWhole) this.#judgeReturn(cluster.node(at), before, after);
    }
  }

  #judgeReturn(node: SimNode, before: ReplicatedDisk, after: ReplicatedDisk): void {
    const { checks } = this.#parts;
    const { name, host } = node;
    const left = this.#departures.get(node)?.find(({ boot }) => boot === before.boots[name]);
    const isIntact = left?.isExchanged === false;
    const isDoubted = after.unverified.includes(name);
    this.seen[isDoubted ? "compared returns" : "trusted returns"]++;
    if (left?.isExchanged) this.seen.images++;
    if (!isIntact && !isDoubted) checks.fail("a copy that may be an image is compared", name);
    // Only the daemon that attaches a copy sees its seal.
    const isSeen = isIntact && host.lives === left.life + 1;
    if (isSeen && isDoubted && !before.unverified.includes(name)) {
      checks.fail("a reboot is not a restored image", name);
    }
  }

  #compare(): void {
    const { cluster, findDaemon } = this.#parts;
    for (const node of cluster.nodes) {
      if (node.runtime !== null && !node.host.paused) findDaemon(node)?.compare();
    }
    cluster.world.after(COMPARE_MS, () => this.#compare());
  }
}
