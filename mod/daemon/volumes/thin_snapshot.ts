/** A snapshot of this host's copy of a volume, in its thin pool. @module */
import { formatBytes } from "../../base/size.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import { LVM_FUNCTION, mustLvm } from "../copies/programs.ts";
import {
  CHECK_THIN_DELTA,
  FIELD_FUNCTION,
  FIND_RANGES,
} from "../copies/scheduled/thin_transfer.ts";
import { listPools, type ThinPool, whyPoolUnfit } from "../copies/thin_pools.ts";
import type { Extent } from "./mappings.ts";

const MEASURE = `${FIND_RANGES}
echo "$ranges" | awk '$1 == "data" { sum += $3 } END { printf "%.0f", sum }'`;

/**
 * This may outlive its daemon. The lock then keeps a second run waiting, and the open device keeps
 * this node the writer, so nothing is written after the guest has started.
 */
const WRITE_BACK = `exec 7> "/run/lock/$(basename $old)" 8< $device
flock 7
${FIND_RANGES}
echo "$ranges" | while read -r what from length; do
  case $what in
    data) dd if=$new of=$device bs=1M status=none conv=notrunc,nocreat skip=$from seek=$from \\
      count=$length iflag=direct,skip_bytes,count_bytes oflag=direct,seek_bytes ;;
    none) blkdiscard -f -o $from -l $length $device 2> /dev/null ||
      blkdiscard -f -z -o $from -l $length $device ;;
  esac
done
sync $device`;

export class ThinSnapshot {
  readonly #origin: string;
  readonly #path: string;

  constructor(origin: string, id: string) {
    this.#origin = origin;
    this.#path = `${origin}_${id}`;
  }

  async exists(): Promise<boolean> {
    return (await listPools()).some(({ volumes }) => volumes.includes(this.#path));
  }

  async take(): Promise<void> {
    const pool = await this.#findPool();
    if (pool.volumes.includes(this.#path)) return;
    const why = whyPoolUnfit(pool);
    if (why !== null) throw new Error(why);
    const name = this.#path.slice(this.#path.lastIndexOf("/") + 1);
    await mustLvm("lvcreate", "--snapshot", "--permission", "r", "--name", name, this.#origin);
  }

  async remove(): Promise<void> {
    if (await this.exists()) await mustLvm("lvremove", "--yes", this.#path);
  }

  /** Returns its device. */
  async open(): Promise<string> {
    await mustLvm("lvchange", "--activate", "y", "--ignoreactivationskip", this.#path);
    return this.#path;
  }

  /**
   * Throws if writing it back would fail. Blocks are overwritten in place, unless a later snapshot
   * shares them (`isShared`).
   */
  async checkWriteBack(extent: Extent, isShared: boolean): Promise<void> {
    const needed = Number(await this.#runScript(MEASURE, extent));
    const { name, free, percent } = await this.#findPool();
    if (percent < 100 && (!isShared || needed < free)) return;
    throw new Error(
      `the thin pool ${name} has no room for ${formatBytes(needed)}; extend it with lvextend`,
    );
  }

  /** Writes the blocks in which the copy differs from the snapshot to `extent`. */
  async writeBack(extent: Extent): Promise<void> {
    await this.open();
    await this.#runScript(WRITE_BACK, extent);
  }

  async #findPool(): Promise<ThinPool> {
    const pool = (await listPools()).find(({ volumes }) => volumes.includes(this.#origin));
    if (pool === undefined) throw new Error(`${this.#origin} is not in a thin pool`);
    return pool;
  }

  async #runScript(body: string, { device, bytes }: Extent): Promise<string> {
    const head = "set -e; old=$1 new=$2 device=$3 size=$4";
    const script = [head, LVM_FUNCTION, FIELD_FUNCTION, CHECK_THIN_DELTA, body].join("\n");
    const command = ["sh", "-c", script, "sh", this.#origin, this.#path, device, String(bytes)];
    const { code, out, err } = await outputOf(command, { env: { LC_ALL: "C" } });
    if (code !== 0) {
      throw new Error(err.trim().split("\n").at(-1) || `a script exited with ${code}`);
    }
    return out;
  }
}
