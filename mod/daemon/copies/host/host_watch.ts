/**
 * Only this host can see that its pool fills up, or that its next kernel lacks DRBD. Every node must
 * warn of both, also while this host is down, so they are kept in the records of its disks.
 *
 * @module
 */
import type { CopyIdentity } from "../../../base/cluster/disk_facts.ts";
import type { CopyRecords } from "../records.ts";
import { findPoolUse, listPools } from "../thin_pools.ts";
import { NextBoot } from "./next_boot.ts";

export class HostWatch {
  readonly #records: CopyRecords;
  readonly #nextBoot = new NextBoot();

  constructor(records: CopyRecords) {
    this.#records = records;
  }

  /** Brings the records of these disks up to date. */
  record(names: readonly string[]): Promise<void> {
    return this.#recordPools(names).finally(() => this.#recordNextBoot(names));
  }

  async #recordPools(names: readonly string[]): Promise<void> {
    const { self } = this.#records;
    const findVolume = (name: string) => this.#records.read(name).disk?.devices[self] ?? "";
    const thin = names.filter((name) => this.#records.read(name).disk?.identities[self]?.pool);
    const pools = await listPools(thin.map(findVolume));

    for (const name of thin) {
      const pool = findPoolUse(pools, findVolume(name));
      if (pool) await this.#amend(name, { pool }, `the thin pool on ${self} was measured`);
    }
  }

  async #recordNextBoot(names: readonly string[]): Promise<void> {
    const unfitKernel = await this.#nextBoot.findUnfitKernel();
    const reason = `the next kernel of ${this.#records.self} was inspected`;
    for (const name of names) await this.#amend(name, { unfitKernel }, reason);
  }

  async #amend(name: string, facts: Partial<CopyIdentity>, reason: string): Promise<void> {
    const { self } = this.#records;
    const { disk, version } = this.#records.read(name);
    const known = disk?.identities[self];
    if (disk === null || known === undefined) return;

    const identity = { ...known, ...facts };
    if (JSON.stringify(identity) === JSON.stringify(known)) return;
    const identities = { ...disk.identities, [self]: identity };
    await this.#records.change(name, { version, disk: { ...disk, identities }, reason });
  }
}
