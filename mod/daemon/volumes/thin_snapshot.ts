/** A snapshot of this host's copy of a volume, in its thin pool. @module */
import { formatBytes } from "../../base/size.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import {
  nameSnapshot,
  type SnapshotManager,
  type SnapshotName,
  type ThinPool,
} from "../copies/managers/manager.ts";
import { chooseManager, findPool } from "../copies/thin_pools.ts";
import type { Extent } from "./mappings.ts";

/**
 * This may outlive its daemon. The lock then keeps a second run waiting, and the open device keeps
 * this node the writer, so nothing is written after the guest has started.
 */
const LOCK = `exec 7> "/run/lock/$(basename $old)" 8< $device
flock 7`;

const WRITE_BACK = `copy() {
  dd if=$new of=$device bs=1M status=none conv=notrunc,nocreat$1 skip=$from seek=$from \\
    count=$length iflag=direct,skip_bytes,count_bytes oflag=direct,seek_bytes
}
echo "$ranges" | while read -r what from length; do
  case $what in
    data) copy ;;
    hole) copy ,sparse ;;
    none) blkdiscard -f -o $from -l $length $device 2> /dev/null ||
      blkdiscard -f -z -o $from -l $length $device ;;
  esac
done
sync -d $device`;

export class ThinSnapshot {
  readonly #name: SnapshotName;
  readonly #manager: SnapshotManager;

  constructor(origin: string, id: string) {
    this.#name = nameSnapshot(origin, id);
    this.#manager = chooseManager(origin).snapshots;
  }

  async exists(): Promise<boolean> {
    return (await this.#manager.listIds(this.#name.origin)).includes(this.#name.id);
  }

  /** The guest's writes wait meanwhile, so only a failure is worth a look for an earlier attempt. */
  static async takeAll(snapshots: readonly ThinSnapshot[]): Promise<void> {
    for (const [manager, own] of Map.groupBy(snapshots, (each) => each.#manager)) {
      await manager.take(own.map((each) => each.#name)).catch(async (error) => {
        for (const each of own) if (!await each.exists()) throw error;
      });
    }
  }

  async remove(): Promise<void> {
    if (await this.exists()) await this.#manager.remove(this.#name);
  }

  /** Returns its device. */
  async open(): Promise<string> {
    await this.#manager.open(this.#name);
    return this.#name.path;
  }

  /** Throws if writing it back would fail. `isShared`: a later snapshot has the present blocks too. */
  async checkWriteBack(extent: Extent, isShared: boolean): Promise<void> {
    const { measureScript, writesInPlace } = this.#manager;
    const needed = Number(await this.#runScript([measureScript], extent));
    const { name, free, percent, remedy } = await this.#findPool();
    if (percent < 100 && ((writesInPlace && !isShared) || needed < free)) return;
    throw new Error(`the thin pool ${name} has no room for ${formatBytes(needed)}; ${remedy}`);
  }

  /** Writes the blocks in which the copy differs from the snapshot to `extent`. */
  async writeBack(extent: Extent): Promise<void> {
    await this.open();
    await this.#runScript([LOCK, this.#manager.rangesScript, WRITE_BACK], extent);
    await this.#manager.close?.(this.#name);
  }

  async #findPool(): Promise<ThinPool> {
    const pool = await findPool(this.#name.origin);
    if (pool === undefined) throw new Error(`${this.#name.origin} is not in a thin pool`);
    return pool;
  }

  async #runScript(parts: readonly string[], { device, bytes }: Extent): Promise<string> {
    const { origin, id, path } = this.#name;
    const script = ["set -e; old=$1 new=$2 id=$3 device=$4 size=$5", ...parts].join("\n");
    const command = ["sh", "-c", script, "sh", origin, path, id, device, String(bytes)];
    const { code, out, err } = await outputOf(command, { env: { LC_ALL: "C" } });
    if (code !== 0) {
      throw new Error(err.trim().split("\n").at(-1) || `a script exited with ${code}`);
    }
    return out;
  }
}
