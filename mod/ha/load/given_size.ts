/** The memory and cores that a resource needs, as specified in `ha/resources.cfg`. @module */
import { parseSize } from "../../base/size.ts";

/** The memory and cores specified in a resource's definition; unspecified fields are null. */
export interface GivenSize {
  readonly memory: number | null;
  readonly cores: number | null;
}

/** Minimum value of `memory`; a smaller number is probably a size in MiB with the unit omitted. */
const MEMORY_MIN = 1024 ** 2;
const CORES_MAX = 4096;

/**
 * Reads the properties `memory` and `cores` of a resource. Calls `doubt` for a value that cannot be
 * read, which then counts as unset.
 */
export function readGivenSize(
  properties: ReadonlyMap<string, string>,
  doubt: (why: string) => void,
): GivenSize {
  const [memory, cores] = [properties.get("memory"), properties.get("cores")];
  const bytes = memory === undefined ? null : parseSize(memory);
  if (memory !== undefined && (bytes === null || bytes < MEMORY_MIN)) {
    doubt(`memory "${memory}" must be a size of at least 1M (for example, 512M or 4G)`);
  }
  const count = cores === undefined || !/^\d{1,4}(\.\d{1,3})?$/.test(cores) ? 0 : Number(cores);
  if (cores !== undefined && (count <= 0 || count > CORES_MAX)) {
    doubt(`cores "${cores}" must be a positive number up to ${CORES_MAX} (for example, 2 or 0.5)`);
  }
  return {
    memory: bytes !== null && bytes >= MEMORY_MIN ? bytes : null,
    cores: count > 0 && count <= CORES_MAX ? count : null,
  };
}
