/** Joins what a node has found, but could not store, with the record as the tree has it now. Pure. @module */
import type { RequirementsRecord } from "./record.ts";

export interface UnstoredRecord {
  /** The stored record to which the node has added its findings. */
  readonly base: RequirementsRecord;
  readonly seen: RequirementsRecord;
}

/**
 * Returns the stored record with the node's findings. A part that has changed in the tree meanwhile
 * stays as it is, because the service may have moved, and the next inspection corrects it otherwise.
 */
export function mergeUnstored(
  stored: RequirementsRecord,
  { base, seen }: UnstoredRecord,
): RequirementsRecord {
  const pick = <Part>(read: (record: RequirementsRecord) => Part): Part =>
    JSON.stringify(read(stored)) === JSON.stringify(read(base)) ? read(seen) : read(stored);

  const nodes = new Set([...Object.keys(stored.hosts), ...Object.keys(seen.hosts)]);
  const findings = [...nodes].map((node) => [node, pick(({ hosts }) => hosts[node] ?? [])]);
  const footprint = pick((record) => record.footprint);
  const clients = pick((record) => record.clients);
  return {
    requirements: pick((record) => record.requirements),
    hosts: Object.fromEntries(findings),
    waived: pick((record) => record.waived),
    ...footprint && { footprint },
    ...clients && { clients },
  };
}
