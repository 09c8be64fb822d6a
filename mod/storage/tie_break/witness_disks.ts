/**
 * Selects the witness disks. The cluster spec names one disk. The label of that disk, and of every
 * disk that was formatted together with it, lists the whole group. So all nodes know the same disks
 * in the same order, whatever their settings say and whichever disks answer.
 *
 * @module
 */

/** The witness disks, which decide the tie-break. */
export interface Panel {
  /** Uuids of the witness disks, in the order in which all nodes claim them. */
  readonly order: readonly string[];
  /** The number of disks that a node must win to hold the vote: a strict majority. */
  readonly needed: number;
}

/**
 * A disk's UUID and, from its label, the UUIDs of the disks that decide the tie-break together with
 * it.
 */
export interface KnownLabel {
  readonly uuid: string;
  readonly group: readonly string[];
}

/**
 * Returns the witness disks, given the disk `named` in the cluster spec; if `named` is null, the
 * known disk with the lowest uuid takes its place. Returns null if none of them has been seen yet,
 * or if their labels contradict each other. An even number of disks could split evenly, leaving no
 * majority, so in that case the named disk alone decides.
 */
export function panelOf(named: string | null, labels: readonly KnownLabel[]): Panel | null {
  const uuids = labels.map(({ uuid }) => uuid).sort();
  const wanted = named ?? uuids[0];
  if (wanted === undefined) return null;
  const groups = labels.flatMap(({ uuid, group }) => {
    if (uuid === wanted) return [group.length === 0 ? [uuid] : [...group]];
    return group.includes(wanted) ? [[...group]] : [];
  }).map((group) => group.sort());
  const [order] = groups;
  if (order === undefined) return null;
  if (groups.some((group) => group.join() !== order.join())) return null;
  const seated = order.length % 2 === 0 ? [wanted] : order;
  return { order: seated, needed: Math.floor(seated.length / 2) + 1 };
}
