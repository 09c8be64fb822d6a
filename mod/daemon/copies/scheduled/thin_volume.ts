/**
 * The data of a scheduled copy on one host, and its snapshots: logical volumes of one thin pool.
 *
 * ```
 * /dev/vg0/shop                                the data
 * vg0/pentad-shop-1766428800000-1-14           a complete snapshot, with its time in a tag
 *                               1-15.part      one that is being created or received
 *                               not-taken-over-2026-12-22T180311
 * ```
 *
 * @module
 */
import {
  type HeldSnapshot,
  isSnapshotId,
  type ScheduledCopy,
  type SnapshotId,
} from "../../../base/cluster/scheduled_copy.ts";
import { LVM_FUNCTION } from "../programs.ts";
import { CHECK_THIN_DELTA, FULL_PERCENT, receiveScript, sendScript } from "./thin_transfer.ts";
import {
  type CopyVolume,
  keptName,
  runScript,
  type ShellPrefix,
  type TransferScripts,
  type VolumeState,
} from "./volume.ts";

/** Prefix of the tag that records the time up to which a snapshot contains all writes. */
const TIME_TAG = "pentad.at.";

export class ThinVolume implements CopyVolume {
  readonly kind = "a thin logical volume";
  readonly place: string;
  readonly #group: string;
  /** The name of the data volume, as `GROUP/VOLUME`. */
  readonly #data: string;
  readonly #prefix: string;
  readonly #shell: ShellPrefix;

  constructor(
    name: string,
    { path, since }: Pick<ScheduledCopy, "path" | "since">,
    shell: ShellPrefix,
  ) {
    const [, , group = "", data = ""] = path.split("/");
    this.place = `/dev/${group}`;
    this.#group = group;
    this.#data = `${group}/${data}`;
    this.#prefix = `${group}/pentad-${name}-${since}`;
    this.#shell = shell;
  }

  get resetCommand(): string {
    return `vgchange --addtag ${this.#prefix.slice(this.#group.length + 1)} ${this.#group}`;
  }

  async look(): Promise<VolumeState> {
    const said = await this.#run(`
      tags=$(lv vgs --noheadings -o vg_tags ${this.#group} 2> /dev/null) || exit 0
      echo "tags $tags" | tr , ' '
      lv lvs --noheadings -o vg_name,lv_name,segtype,lv_attr ${this.#group}`);
    const [tags = [], ...rows] = said.trim().split("\n").map((line) => line.trim().split(/\s+/));
    const volumes = new Map(rows.map(([group, name, type, attributes = ""]) => {
      return [`${group}/${name}`, { type, isWritable: attributes[1] === "w", attributes }];
    }));
    const data = volumes.get(this.#data);
    // LVM may not have activated the volume at boot.
    if (data?.isWritable && data.attributes[4] !== "a") {
      await this.#run(`lv lvchange -ay -K ${this.#data}`);
    }
    return {
      ...data?.type === "thin" ? await this.#describe() : { identity: "", isEmpty: false },
      isSetUp: tags.includes(this.#prefix.slice(this.#group.length + 1)),
      data: data === undefined
        ? "none"
        : data.type !== "thin"
        ? "other"
        : data.isWritable
        ? "writable"
        : "read-only",
      snapshots: [...volumes.keys()].filter((name) => name.startsWith(`${this.#prefix}-`))
        .map((name) => name.slice(this.#prefix.length + 1)).filter(isSnapshotId),
    };
  }

  /**
   * Merging a snapshot into the volume keeps its UUID, but changes its ID in the pool. LVM reports
   * the usage only of an active volume, and never rounds it down to zero.
   */
  async #describe(): Promise<Pick<VolumeState, "identity" | "isEmpty">> {
    const said = await this.#run(
      `lv lvs --noheadings -o lv_uuid,thin_id,data_percent ${this.#data}`,
    );
    const [uuid, id, used] = said.trim().split(/\s+/);
    return { identity: `${uuid}/${id}`, isEmpty: used === "0.00" };
  }

  async checkHost(): Promise<void> {
    await this.#run(`
      command -v lvs > /dev/null || { echo "LVM is missing: install lvm2" >&2; exit 1; }
      command -v thin_delta > /dev/null ||
        { echo "thin_delta is missing: install thin-provisioning-tools" >&2; exit 1; }
      ${CHECK_THIN_DELTA}
      [ -n "$(lv lvs --noheadings -S segtype=thin-pool -o lv_name ${this.#group})" ] ||
        { echo "volume group ${this.#group} has no thin pool" >&2; exit 1; }`);
  }

  async setUp(): Promise<void> {
    await this.checkHost();
    await this.#run(
      `lv vgchange --addtag ${this.#prefix.slice(this.#group.length + 1)} ${this.#group}`,
    );
  }

  /**
   * Makes the volume read-only or writable. The kernel merely warns about writes to a read-only
   * volume that is already open, so the volume is deactivated first, which requires that no process
   * has it open.
   */
  async setReadOnly(isReadOnly: boolean): Promise<void> {
    const data = this.#data;
    await this.#run(
      isReadOnly
        ? `lv lvchange -an ${data}; lv lvchange -pr -ky ${data}`
        : `lv lvchange -kn ${data}; lv lvchange -prw ${data}; lv lvchange -ay ${data}`,
    );
  }

  async take({ id, at }: HeldSnapshot): Promise<void> {
    await this.clean();
    await this.#run(`
      set -- $(lv lvs --noheadings -o pool_lv,lv_permissions ${this.#data})
      set -- "$@" $(lv lvs --noheadings -o data_percent,metadata_percent ${this.#group}/$1)
      full=$3 what="thin pool $1"
      [ "\${4%.*}" -le "\${3%.*}" ] || full=$4 what="the metadata of thin pool $1"
      [ "$2" != writeable ] || [ "\${full%.*}" -lt ${FULL_PERCENT} ] ||
        { echo "$what is $full % full, and a snapshot could fill it" >&2; exit 1; }
      lv lvcreate -s -pr -n ${this.#part(id)} ${this.#data}`);
    await this.complete({ id, at });
  }

  async complete({ id, at }: HeldSnapshot): Promise<void> {
    const part = `${this.#group}/${this.#part(id)}`;
    await this.#run(`
      lv lvchange --addtag ${TIME_TAG}${at} ${part}
      lv lvrename ${part} ${this.#prefix}-${id}`);
  }

  async timeOf(id: SnapshotId): Promise<number> {
    const tags = await this.#run(`lv lvs --noheadings -o lv_tags ${this.#prefix}-${id}`);
    const tag = tags.trim().split(",").find((each) => each.startsWith(TIME_TAG)) ?? "";
    return Number(tag.slice(TIME_TAG.length));
  }

  async restore(id: SnapshotId): Promise<void> {
    const [, data = ""] = this.#data.split("/");
    await this.#run(`lv lvcreate -s -prw -kn -ay -n ${data} ${this.#prefix}-${id}`);
  }

  async discard(): Promise<void> {
    await this.#run(`lv lvremove -y ${this.#data}`);
  }

  async keepData(at: Date): Promise<string> {
    return await this.#keep(this.#data, keptName(at));
  }

  async keepSnapshot(id: SnapshotId, at: Date): Promise<string> {
    return await this.#keep(`${this.#prefix}-${id}`, `${keptName(at)}-${id}`);
  }

  async remove(ids: readonly SnapshotId[]): Promise<void> {
    for (const id of ids) await this.#run(`lv lvremove -y ${this.#prefix}-${id}`);
  }

  async clean(): Promise<void> {
    const left = `lv_name=~"^pentad-.*[.]part$"`;
    await this.#run(`
      for each in $(lv lvs --noheadings -S '${left}' -o vg_name,lv_name --separator / ${this.#group}); do
        case $each in ${this.#prefix}-*) lv lvremove -y "$each" ;; esac
      done`);
  }

  scripts(id: SnapshotId, bases: readonly SnapshotId[]): TransferScripts {
    const [group, prefix] = [this.#group, this.#prefix];
    return {
      send: `${LVM_FUNCTION}; ${sendScript({ group, prefix, id, bases })}`,
      receive: `${LVM_FUNCTION}; ${receiveScript({ group, prefix, part: this.#part(id) })}`,
    };
  }

  /** Renames a volume, and activates it so that an administrator can find it. */
  async #keep(volume: string, suffix: string): Promise<string> {
    const kept = `${this.#prefix}-${suffix}`;
    await this.#run(`
      lv lvrename ${volume} ${kept}
      lv lvchange -kn ${kept}
      lv lvchange -pr ${kept} 2> /dev/null || :
      lv lvchange -ay ${kept}`);
    return `/dev/${kept}`;
  }

  /** Returns the temporary volume name that a snapshot has until it is complete. */
  #part(id: SnapshotId): string {
    return `${this.#prefix.slice(this.#group.length + 1)}-${id}.part`;
  }

  #run(script: string): Promise<string> {
    return runScript(this.#shell, `${LVM_FUNCTION}; ${script}`);
  }
}
