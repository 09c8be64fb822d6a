/**
 * The data of a scheduled copy on one host, and its snapshots: a btrfs subvolume, and a directory next
 * to it.
 *
 * ```
 * /srv/shop                                      the data
 * /srv/.pentad/shop-1766428800000/1-14/data      a complete snapshot
 *                                 1-15.part/…    one that is being created or received
 *                                 not-taken-over-2026-12-22T180311/data       data that was set aside
 *                                 not-taken-over-2026-12-22T180311-1-9/data   a snapshot that was
 * ```
 *
 * @module
 */
import {
  type HeldSnapshot,
  isSnapshotId,
  type ScheduledCopy,
  snapshotFolder,
  type SnapshotId,
} from "../../../base/cluster/scheduled_copy.ts";
import { folderOf } from "../../../host/linux/fs/files.ts";
import {
  type CopyVolume,
  keptName,
  runScript,
  type ShellPrefix,
  type TransferScripts,
  type VolumeState,
} from "./volume.ts";

/**
 * Maximum number of snapshots to offer as the base of an incremental transfer; more would only make
 * the command line longer.
 */
const BASES_MAX = 16;

export class Subvolume implements CopyVolume {
  readonly kind = "a btrfs subvolume";
  readonly #path: string;
  readonly #folder: string;
  readonly #shell: ShellPrefix;

  constructor(name: string, copy: Pick<ScheduledCopy, "path" | "since">, shell: ShellPrefix) {
    this.#path = copy.path;
    this.#folder = snapshotFolder(name, copy);
    this.#shell = shell;
  }

  get place(): string {
    return this.#folder;
  }

  get resetCommand(): string {
    return `mkdir -p ${this.#folder}`;
  }

  async look(): Promise<VolumeState> {
    const said = await this.#run(`
      if [ -d ${this.#folder} ]; then
        echo set-up
        for each in ${this.#folder}/[1-9]*/data; do [ ! -d "$each" ] || echo "has \${each%/data}"; done
      fi
      if [ -L ${this.#path} ]; then echo other
      elif flag=$(btrfs property get -ts ${this.#path} ro 2>/dev/null); then
        echo "$flag"
        shown=$(btrfs subvolume show ${this.#path})
        echo "$shown" | awk '$1 == "UUID:" { print "uuid " $2; exit }'
        [ -n "$(find ${this.#path} ! -type d -print -quit 2>/dev/null)" ] || echo empty
      elif [ -n "$(find ${this.#path} -maxdepth 1 ! -type d 2>/dev/null | head -n 1)" ] ||
        [ -n "$(find ${this.#path} -mindepth 1 -maxdepth 1 2>/dev/null | head -n 1)" ]
      then echo other
      fi`);
    const lines = said.split("\n");
    const snapshots = lines.filter((line) => line.startsWith("has "))
      .map((line) => line.slice(line.lastIndexOf("/") + 1)).filter(isSnapshotId);
    const data = lines.includes("ro=true")
      ? "read-only"
      : lines.includes("ro=false")
      ? "writable"
      : lines.includes("other")
      ? "other"
      : "none";
    const identity = /^uuid (\S+)$/m.exec(said)?.[1] ?? "";
    const isEmpty = lines.includes("empty");
    return { isSetUp: lines.includes("set-up"), data, identity, isEmpty, snapshots };
  }

  async checkHost(): Promise<void> {
    const parent = folderOf(this.#path);
    await this.#run(`
      command -v btrfs > /dev/null || { echo "btrfs is missing: install btrfs-progs" >&2; exit 1; }
      [ -d ${parent} ] || { echo "there is no directory ${parent}" >&2; exit 1; }
      [ "$(stat -f -c %T ${parent})" = btrfs ] ||
        { echo "${parent} is not on a btrfs file system" >&2; exit 1; }
      ! mountpoint -q ${this.#path} ||
        { echo "${this.#path} is a mount point, and cannot be moved" >&2; exit 1; }`);
  }

  async setUp(): Promise<void> {
    await this.checkHost();
    await this.#run(`mkdir -p -m 700 ${this.#folder}`);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    await this.#run(`btrfs property set -ts ${this.#path} ro ${isReadOnly}`);
  }

  /**
   * Takes a snapshot. Throws an Error if the data contains a nested subvolume, because a snapshot
   * would not include it.
   */
  async take({ id, at }: HeldSnapshot): Promise<void> {
    await this.clean();
    const [inner] = (await this.#run(`btrfs subvolume list -o ${this.#path}`)).split("\n");
    if (inner !== "") {
      throw new Error(`"${this.#path}" contains a nested subvolume: ${inner?.split(" path ")[1]}`);
    }
    await this.#run(`
      mkdir ${this.#folder}/${id}.part
      btrfs subvolume snapshot -r ${this.#path} ${this.#folder}/${id}.part/data`);
    await this.complete({ id, at });
  }

  async complete({ id, at }: HeldSnapshot): Promise<void> {
    await this.#run(`
      cd ${this.#folder}
      echo ${at} > ${id}.part/at
      btrfs filesystem sync .
      # An administrator who deletes a snapshot leaves its directory behind.
      [ -d ${id}/data ] || rm -f ${id}/at
      mv -T ${id}.part ${id}
      btrfs filesystem sync .`);
  }

  async timeOf(id: SnapshotId): Promise<number> {
    const at = Number(await this.#run(`cat ${this.#folder}/${id}/at`));
    return Number.isSafeInteger(at) && at > 0 ? at : 0;
  }

  async restore(id: SnapshotId): Promise<void> {
    await this.#run(`
      [ ! -d ${this.#path} ] || rmdir ${this.#path}
      btrfs subvolume snapshot ${this.#folder}/${id}/data ${this.#path}
      btrfs filesystem sync ${this.#folder}`);
  }

  async discard(): Promise<void> {
    await this.#run(`btrfs subvolume delete -c ${this.#path}`);
  }

  async keepData(at: Date): Promise<string> {
    const kept = this.#keptAt(at);
    await this.#run(`
      mkdir -p ${kept}
      # btrfs moves no read-only subvolume to another directory.
      btrfs property set -ts ${this.#path} ro false
      mv -T ${this.#path} ${kept}/data
      btrfs property set -ts ${kept}/data ro true`);
    return `${kept}/data`;
  }

  async keepSnapshot(id: SnapshotId, at: Date): Promise<string> {
    const kept = `${this.#keptAt(at)}-${id}`;
    await this.#run(`mv -T ${this.#folder}/${id} ${kept}`);
    return `${kept}/data`;
  }

  async remove(ids: readonly SnapshotId[]): Promise<void> {
    for (const id of ids) {
      await this.#run(`
        btrfs subvolume delete ${this.#folder}/${id}/data
        rm -rf ${this.#folder}/${id}`);
    }
  }

  async clean(): Promise<void> {
    await this.#run(`
      for each in ${this.#folder}/*.part; do
        [ -d "$each" ] || continue
        for data in "$each"/*/; do [ ! -d "$data" ] || btrfs subvolume delete "$data"; done
        rm -rf "$each"
      done`);
  }

  scripts(id: SnapshotId, bases: readonly SnapshotId[]): TransferScripts {
    const folder = this.#folder;
    return {
      send: `
        cd ${folder} && [ -d ${id}/data ] || { echo "the snapshot ${id} is gone" >&2; exit 1; }
        for base in ${bases.slice(0, BASES_MAX).join(" ")}; do
          [ ! -d "$base/data" ] || { set -- -p "$base/data"; break; }
        done
        exec nice btrfs send -q "$@" ${id}/data`,
      receive: `mkdir ${folder}/${id}.part && cd ${folder}/${id}.part && btrfs receive -q -C .`,
    };
  }

  #keptAt(at: Date): string {
    return `${this.#folder}/${keptName(at)}`;
  }

  #run(script: string): Promise<string> {
    return runScript(this.#shell, script);
  }
}
