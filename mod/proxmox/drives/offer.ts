/**
 * Offers a pair the storage `pentad`, once. Each host that has the plugin lists its working thin
 * pools in one file of the tree, which in the end only records that the offer was made. Pure.
 *
 * @module
 */
import { STORAGE_TYPE } from "../../base/volumes/volume.ts";
import {
  buildAddCommand,
  findPoolKind,
  PLAIN_TYPES,
  type Storage,
  THIN_POOL,
} from "../../base/proxmox/storages.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";

export const OFFER_FILE = TREE_FILES.storageOffer.path;
export const OFFERED = "offered\n";
/** The installer's pools. */
const USUAL_POOLS = ["pve/data", "rpool/data"];

export interface OfferFacts {
  readonly node: string;
  readonly members: readonly string[];
  readonly storages: ReadonlyMap<string, Storage>;
  /** The storages that work on this host. */
  readonly active: readonly string[];
}

/** Returns the file's next text; null if it stays. */
export function updateOffer(
  text: string,
  { node, members, storages, active }: OfferFacts,
): string | null {
  if (text === OFFERED) return null;
  const all = [...storages.values()];
  if (all.some(({ id, type }) => [id, type].includes(STORAGE_TYPE))) return OFFERED;
  const added = all.filter(({ id, type, poolKind }) =>
    type === PLAIN_TYPES[poolKind] && active.includes(id)
  )
    .map(({ thinPool }) => `${node} ${thinPool}`).filter((line) =>
      !text.split("\n").includes(line)
    );
  return members.length === 2 && added.length > 0 ? `${text}${added.join("\n")}\n` : null;
}

/** Returns the command that this node has to run now; null if there is none. */
export function planOffer(text: string, facts: OfferFacts): readonly string[] | null {
  const [first, second, third] = facts.members.toSorted();
  if (facts.node !== first || third !== undefined || updateOffer(text, facts) !== null) return null;
  const lines = text.split("\n");
  const pool = [...USUAL_POOLS, ...lines.map((line) => line.split(" ")[1] ?? "")].find((each) =>
    THIN_POOL.test(each) && [first, second].every((node) => lines.includes(`${node} ${each}`))
  );
  if (pool === undefined) return null;
  const kind = findPoolKind(pool, facts.storages);
  return buildAddCommand({ id: STORAGE_TYPE, pool, kind }, facts.members);
}
