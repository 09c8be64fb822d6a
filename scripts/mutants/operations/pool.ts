/** Mutants of the pool that holds a replicated disk's snapshots. @module */
import type { Mutant } from "../mutant.ts";

const HEADER = [
  {
    name: "a pool's catalog is believed without its checksum",
    file: "host/linux/pool/header.ts",
    find: "crc32(body) === checksum",
    put: "checksum >= 0",
  },
  {
    name: "damage to a pool's catalog brings an old one back",
    file: "host/linux/pool/header.ts",
    find: "if (header.isWhole && !header.catalog.isPrepared) return",
    put: "if (!header.catalog.isPrepared) return",
  },
  {
    name: "a pool's older catalog is preferred",
    file: "host/linux/pool/header.ts",
    find: "unframe(CATALOG, first) ?? unframe(CATALOG, second)",
    put: "unframe(CATALOG, second) ?? unframe(CATALOG, first)",
  },
  {
    name: "a converted disk's old file system is taken for a plain disk",
    file: "host/linux/pool/header.ts",
    find: "if (!copies.some(hasMagic)) {",
    put: "if (!copies.every(hasMagic)) {",
  },
].map((mutant) => ({ ...mutant, shape: "tests/host/storage/pool_header_test.ts" }));

const EVERYDAY = [
  {
    name: "a demotion leaves a pool's mappings",
    file: "ha/agents/disk/drbd.ts",
    find: '"notReady"], LEAVE_POOL)',
    put: '"notReady"])',
  },
  {
    name: "a demotion waits for an opened snapshot",
    file: "base/snapshots/mappings.ts",
    find: "$dm wipe_table",
    put: ":",
  },
  {
    name: "a converted disk keeps the demotion of an older version",
    file: "ha/agents/disk/disk_driver.ts",
    find: "this.#renewRecord(spec);",
    put: "",
  },
  {
    name: "a snapshot that was closed by force passes for read",
    file: "host/linux/pool/views.ts",
    find: "await view.mustBeIntact();",
    put: "",
  },
  {
    name: "a conversion loses the first chunk",
    file: "host/linux/pool/activation.ts",
    find: "await writeAt(live, 0, await readAt(device, 0, CHUNK_BYTES));",
    put: "",
  },
  {
    name: "the volume that a restore has replaced is dropped while it is mounted",
    file: "host/linux/pool/snapshots.ts",
    find: " && id !== mounted",
    put: "",
  },
].map((mutant) => ({ ...mutant, shape: "tests/lab/pool/everyday_test.ts" }));

const TROUBLES = [
  {
    name: "the kernel formats a pool's erased metadata",
    file: "host/linux/pool/activation.ts",
    find: "superblock.getBigUint64(THIN.magicAt, true) !== THIN.magic",
    put: "false",
  },
  {
    name: "a worker's death leaves the service's volume suspended",
    file: "host/linux/pool/session.ts",
    find: 'await dmsetup("resume", "--nolockfs", nameMapping(device, "live"));',
    put: "",
  },
].map((mutant) => ({ ...mutant, shape: "tests/lab/pool/troubles_test.ts" }));

export const POOL_MUTANTS: readonly Mutant[] = [...HEADER, ...EVERYDAY, ...TROUBLES]
  .map((mutant) => ({ ...mutant, seeds: 1 }));
