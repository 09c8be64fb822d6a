/** The datasets of ZFS in which a host can create zvols. Pure. @module */

/** Prints nothing on a host that does not use ZFS, where zfs(8) would load the module. */
export const LIST_DATASETS = `if [ -d /sys/module/zfs ] && command -v zfs > /dev/null; then
  zfs list -Hp -t filesystem,volume -o type,name,used,available,referenced,logicalreferenced
fi`;

export interface Dataset {
  readonly name: string;
  readonly used: number;
  readonly free: number;
  /** How full it is, or a dataset above it, if that is fuller. */
  readonly percent: number;
  /** The size of its own files, without compression. */
  readonly logical: number;
  readonly zvols: readonly Zvol[];
}

interface Zvol {
  readonly name: string;
  /** This includes neither snapshots nor a reservation. */
  readonly used: number;
  /** What it would use without compression. */
  readonly logical: number;
}

/** Ignores the lines that {@link LIST_DATASETS} has not printed. */
export function parseDatasets(lines: readonly string[]): readonly Dataset[] {
  const rows = lines.map((line) => line.split("\t"));
  const datasets = new Map<string, Dataset>();
  const findParent = (name = "") => name.replace(/\/?[^/]*$/, "");
  const volumes = rows.filter(([type]) => type === "volume");
  const children = Map.groupBy(volumes, ([, name]) => findParent(name));
  // A dataset is listed after its parent.
  for (const [type, name = "", ...numbers] of rows) {
    if (type !== "filesystem") continue;
    const [used = 0, free = 0, , logical = 0] = numbers.map(Number);
    const above = datasets.get(findParent(name))?.percent ?? 0;
    const percent = Math.max(above, 100 * used / (used + free));
    const zvols = (children.get(name) ?? []).map(([, name = "", , , referenced, logical]) => (
      { name, used: Number(referenced), logical: Number(logical) }
    ));
    datasets.set(name, { name, used, free, percent, logical, zvols });
  }
  return [...datasets.values()];
}
