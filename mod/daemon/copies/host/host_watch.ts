/**
 * Only this host can see that its pool fills up, that its next kernel lacks a module, and what lies below
 * its copies. Every node must know that, also while this host is down, so it is kept in the records of
 * its disks.
 *
 * @module
 */
import type { CopyIdentity } from "../../../base/cluster/disk_facts.ts";
import { readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { findPoolObstacle } from "../../../host/linux/pool/device_mapper.ts";
import type { CopyRecords } from "../records.ts";
import { deviceIn } from "../resource_file.ts";
import { resourceFile } from "../setup.ts";
import { findPoolUse, listPools } from "../thin_pools.ts";
import { NextBoot } from "./next_boot.ts";
import { measureCopy } from "./storage_report.ts";

export class HostWatch {
  readonly #records: CopyRecords;
  readonly #nextBoot = new NextBoot();
  /** The UUID of each disk's copy whose device this daemon has measured. */
  readonly #measured = new Map<string, string>();

  constructor(records: CopyRecords) {
    this.#records = records;
  }

  /** Brings the records of these disks up to date. */
  record(names: readonly string[]): Promise<void> {
    return this.#recordPools(names).finally(() => this.#recordNextBoot(names))
      .finally(() => this.#recordDevices(names)).finally(() => this.#recordPoolObstacle(names));
  }

  async #recordPoolObstacle(names: readonly string[]): Promise<void> {
    const pooled = names.filter((name) => this.#records.read(name).disk?.hasPool);
    if (pooled.length === 0) return;

    const poolObstacle = await findPoolObstacle() ?? undefined;
    const reason = `${this.#records.self} has checked that it can mount disks with snapshots`;
    for (const name of pooled) await this.#amend(name, { poolObstacle }, reason);
  }

  /** Measures each copy once, because an older version may have set it up, or its device may have moved. */
  async #recordDevices(names: readonly string[]): Promise<void> {
    const { self, states } = this.#records;
    for (const name of names) {
      const readUuid = () => this.#records.read(name).disk?.identities[self]?.uuid;
      const uuid = readUuid();
      const isAttached = !["", "Diskless"].includes(states.of(name)?.own ?? "");
      if (uuid === undefined || !isAttached || this.#measured.get(name) === uuid) continue;

      const device = deviceIn(await readSmallText(resourceFile(name)) ?? "");
      if (device === "") continue;
      const traits = await measureCopy(device);
      if (readUuid() !== uuid) continue;
      const isStored = await this.#amend(name, traits, `the device on ${self} was measured`);
      if (isStored) this.#measured.set(name, uuid);
    }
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
    const needsPool = names.some((name) => this.#records.read(name).disk?.hasPool);
    const lacks = await this.#nextBoot.inspect(needsPool);
    const reason = `the next kernel of ${this.#records.self} was inspected`;
    for (const name of names) await this.#amend(name, lacks, reason);
  }

  /** Returns true if the record has these facts afterwards. */
  async #amend(name: string, facts: Partial<CopyIdentity>, reason: string): Promise<boolean> {
    const { self } = this.#records;
    const { disk, version } = this.#records.read(name);
    const known = disk?.identities[self];
    if (disk === null || known === undefined) return false;

    const identity = { ...known, ...facts };
    if (JSON.stringify(identity) === JSON.stringify(known)) return true;
    const identities = { ...disk.identities, [self]: identity };
    return await this.#records.change(name, { version, disk: { ...disk, identities }, reason });
  }
}
