/**
 * Simulates the writes of resources to shared disks. Each running resource repeatedly writes its
 * token to each of its disks, over its host's path to the disk. A later start gets a higher token.
 * Once a write with a higher token has reached a disk, no write with a lower token may reach it:
 * this is what preemption on the disks guarantees for a resource that may still be running on two
 * nodes.
 *
 * @module
 */
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";

const WRITE_MS: Millis = 37;

export class Writers {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  /** The disk paths of each resource. */
  readonly #disks: ReadonlyMap<ResourceId, readonly string[]>;
  readonly #tokens = new Map<string, number>();
  readonly #newest = new Map<string, number>();
  #tokensGiven = 0;
  /** Number of writes that reached a disk. */
  written = 0;
  /** Number of writes that a disk refused or that could not reach it. */
  refused = 0;

  constructor(
    cluster: SimCluster,
    checks: Checks,
    disks: ReadonlyMap<ResourceId, readonly string[]>,
  ) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#disks = disks;
    const { plant } = cluster.site;
    plant.onChange((id, host, runs) => {
      if (runs) this.#tokens.set(`${id} ${host}`, ++this.#tokensGiven);
      else this.#tokens.delete(`${id} ${host}`);
    });
    cluster.world.after(WRITE_MS, () => this.#write());
  }

  #write(): void {
    const { site, world } = this.#cluster;
    for (const [id, paths] of this.#disks) {
      for (const host of site.plant.running().get(id) ?? []) {
        for (const path of paths) this.#writeOne(id, host, path);
      }
    }
    world.after(WRITE_MS, () => this.#write());
  }

  #writeOne(id: ResourceId, host: number, path: string): void {
    const { disks } = this.#cluster.site;
    const disk = disks.disk(path);
    const token = this.#tokens.get(`${id} ${host}`) ?? 0;
    if (disk === null) return;
    if (!disks.mayWrite(host, disk)) {
      this.refused++;
      return;
    }
    this.written++;
    const place = `${id} ${path}`;
    const newest = this.#newest.get(place) ?? 0;
    this.#newest.set(place, Math.max(newest, token));
    if (token >= newest) return;
    const { name } = this.#cluster.node(host);
    const what = `${id} on ${name} wrote to ${path} with token ${token} after token ${newest}`;
    this.#checks.fail("a preempted writer no longer writes", what);
  }
}
