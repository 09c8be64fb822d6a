/**
 * The field `sole` in the record of a disk or a database. Its node may go on without the other copy
 * and without a majority, so the record's list of current copies may be out of date. No other node
 * uses its copy while the field is set. Version 0.3.0 ignores and drops it.
 *
 * @module
 */
import { isNodeName } from "../id.ts";

const GRANT_ID = /^[\w-]{1,64}$/;

/** Names the sole owner of some replicated data. */
export interface SoleGrant {
  readonly node: string;
  /** Tells this grant from all others, also from those of an earlier boot. */
  readonly id: string;
}

/** A record that can name a sole owner. */
export interface OwnableRecord {
  readonly sole?: SoleGrant | undefined;
}

/** True if a stored value is a valid grant. */
export function isSoleGrant(value: unknown): value is SoleGrant {
  const { node, id } = Object(value);
  return typeof node === "string" && isNodeName(node) && typeof id === "string" &&
    GRANT_ID.test(id);
}

/** True if `node` must not use its copy, because another node is the sole owner. */
export function isOwnedByOther({ sole }: OwnableRecord, node: string): boolean {
  return sole !== undefined && sole.node !== node;
}

/** Says why the copy on `node` cannot count as current without the sole owner's word. */
export function describeSoleOwner({ sole }: OwnableRecord, node: string): string {
  return `${sole?.node} is the sole owner, and may have written what ${node} lacks`;
}

/** True if a write takes away the grant that has kept `node` from using its copy. */
export function liftsGrant(before: OwnableRecord, after: OwnableRecord, node: string): boolean {
  return isOwnedByOther(before, node) && !isOwnedByOther(after, node);
}
