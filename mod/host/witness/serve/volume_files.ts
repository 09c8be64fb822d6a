/**
 * The state directory of a witness server. Each volume has two files, which are always replaced as
 * a whole:
 *
 * - `ID.json`: the owner of the volume and its secret. Other commands create and remove it too.
 * - `ID.volume`: its content. Only the server writes it, and it is missing until the first write.
 *
 * A volume exists as long as its `ID.json` does.
 *
 * @module
 */
import { lchownSync } from "node:fs";
import { OTHER_FILES } from "../../../base/stored/other_files.ts";
import { bytesDurable, syncDirectory } from "../../linux/fs/atomic_write.ts";
import { infoAt, smallText } from "../../linux/fs/files.ts";
import { parseVolume, printVolume, type Volume, VOLUME_TEXT_MAX } from "../volume.ts";

/** The cluster to which a volume belongs. */
export interface Claim {
  /** Id of the cluster: 32 hex digits. */
  readonly cluster: string;
  readonly name: string;
  /** The name of the node that sent the claim. */
  readonly node: string;
  /** The address from which the claim came. */
  readonly address: string;
  /** The time of the claim (RFC 3339). */
  readonly at: string;
}

/** The contents of `ID.json`. */
export interface VolumeRecord {
  /** Id of the volume: 32 hex digits. */
  readonly id: string;
  /** 64 hex digits: the ticket's secret until the volume is claimed, then the cluster's own. */
  readonly secret: string;
  /** The secret of the used ticket; null until the volume is claimed. */
  readonly spent: string | null;
  /** When the ticket was created (RFC 3339). */
  readonly made: string;
  /** When the ticket expires (RFC 3339). */
  readonly until: string;
  readonly claim: Claim | null;
  /**
   * The highest revision that a node saw before the volume was restored from an older copy; 0 if it
   * was never restored.
   */
  readonly lost: number;
}

const FORM = `pentad.witness/${OTHER_FILES.witnessVolumes.version}`;
const RECORD_BYTES_MAX = 16 * 1024;
const SERVER_LOCK = "server.lock";
const RECORD_NAME = /^([0-9a-f]{32})\.json$/;

/** Reads and writes the state directory of a witness server. */
export class VolumeFiles {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** The ids of all volumes, sorted. */
  ids(): string[] {
    return [...Deno.readDirSync(this.folder)]
      .flatMap(({ name }) => RECORD_NAME.exec(name)?.[1] ?? []).sort();
  }

  has(id: string): boolean {
    return infoAt(this.#record(id)) !== null;
  }

  /**
   * Returns the record of a volume; null if there is no such volume. Throws if the file is damaged.
   */
  record(id: string): VolumeRecord | null {
    const path = this.#record(id);
    if (infoAt(path) === null) return null;
    const record = parseRecord(smallText(path, RECORD_BYTES_MAX));
    if (record?.id !== id) throw new Error(`"${path}" is damaged`);
    return record;
  }

  /** Returns the records of all volumes, and the ids of those whose record cannot be read. */
  records(): { readonly sound: readonly VolumeRecord[]; readonly damaged: readonly string[] } {
    const sound: VolumeRecord[] = [];
    const damaged: string[] = [];
    for (const id of this.ids()) {
      try {
        sound.push(...[this.record(id)].filter((record) => record !== null));
      } catch {
        damaged.push(id);
      }
    }
    return { sound, damaged };
  }

  /**
   * Replaces the record of a volume with the result of `change`, while holding a lock; null removes
   * the volume. Returns that result.
   */
  change<T extends VolumeRecord | null>(
    id: string,
    change: (record: VolumeRecord | null) => T,
  ): T {
    using lock = this.#open("lock");
    lock.lockSync(true);
    const before = this.record(id);
    const after = change(before);
    if (after === null) this.remove(id);
    else if (after !== before) {
      bytesDurable(this.#record(id), new TextEncoder().encode(printRecord(after)));
      this.#own(this.#record(id));
    }
    return after;
  }

  /** Removes a volume, even if its record is damaged, while holding the lock. */
  forget(id: string): void {
    using lock = this.#open("lock");
    lock.lockSync(true);
    this.remove(id);
  }

  /** Removes the files of a volume, the record first: without it the volume no longer exists. */
  remove(id: string): void {
    for (const path of [this.#record(id), this.#volume(id)]) {
      try {
        Deno.removeSync(path);
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      }
    }
    syncDirectory(this.folder);
  }

  /**
   * Returns the contents of a volume; null if it has never been written to. Throws if it is
   * damaged.
   */
  volume(id: string): Volume | null {
    const path = this.#volume(id);
    const info = infoAt(path);
    if (info === null) return null;
    const volume = info.size > VOLUME_TEXT_MAX ? null : parseVolume(Deno.readFileSync(path));
    if (volume === null) throw new Error(`"${path}" is damaged`);
    return volume;
  }

  /**
   * Replaces the contents of a volume; they are durable once the promise resolves. Only one call
   * per volume may run at a time.
   */
  async save(id: string, volume: Volume): Promise<void> {
    const path = this.#volume(id);
    const bytes = printVolume(volume);
    {
      using file = await Deno.open(`${path}.new`, {
        ...{ create: true, truncate: true, write: true, mode: 0o600 },
      });
      for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
      await file.sync();
    }
    await Deno.rename(`${path}.new`, path);
    using folder = await Deno.open(this.folder);
    await folder.sync();
  }

  /**
   * Deletes volume files that have no `ID.json`. They are left behind if a removal is interrupted,
   * or if a volume is saved after it was removed.
   */
  clear(): void {
    for (const { name } of [...Deno.readDirSync(this.folder)]) {
      const id = /^([0-9a-f]{32})\.volume(\.new)?$/.exec(name)?.[1];
      if (id !== undefined && !this.has(id)) Deno.removeSync(`${this.folder}/${name}`);
    }
  }

  /** Holds the server's lock until the returned file is closed; null if another server holds it. */
  lockServer(): Deno.FsFile | null {
    const lock = this.#open(SERVER_LOCK);
    if (lock.tryLockSync(true)) return lock;
    lock.close();
    return null;
  }

  /** Writes the server's address into the lock file. */
  announce(lock: Deno.FsFile, address: string): void {
    lock.truncateSync();
    lock.writeSync(new TextEncoder().encode(address));
  }

  /**
   * Returns the address of the running server: "" until it is listening, or null if no server is
   * running.
   */
  serverAddress(): string | null {
    const lock = this.lockServer();
    lock?.close();
    return lock === null ? smallText(`${this.folder}/${SERVER_LOCK}`, RECORD_BYTES_MAX) : null;
  }

  #record(id: string): string {
    return `${this.folder}/${id}.json`;
  }

  #volume(id: string): string {
    return `${this.folder}/${id}.volume`;
  }

  /**
   * Opens a lock file, and creates it if it is missing. Does not follow symlinks: administrative
   * commands run this code as root, and the user that the server runs as could plant a link to one
   * of root's files.
   */
  #open(name: string): Deno.FsFile {
    const path = `${this.folder}/${name}`;
    try {
      const file = Deno.openSync(path, { createNew: true, write: true, mode: 0o600 });
      this.#own(path);
      return file;
    } catch (error) {
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    }
    if (!Deno.lstatSync(path).isFile) throw new Error(`"${path}" is not a regular file; delete it`);
    return Deno.openSync(path, { write: true });
  }

  /**
   * Transfers ownership of a file that root has just created here to the owner of the directory,
   * which is the server's user. If that user has put a link in its place, only the link's owner is
   * changed.
   */
  #own(path: string): void {
    if (Deno.uid() !== 0) return;
    const { uid, gid } = Deno.statSync(this.folder);
    if (uid !== null && gid !== null && uid !== 0) lchownSync(path, uid, gid);
  }
}

function printRecord(record: VolumeRecord): string {
  return `${JSON.stringify({ form: FORM, ...record }, null, 2)}\n`;
}

/** Parses a volume's `ID.json`; null if it is not in the format that {@link printRecord} writes. */
export function parseRecord(text: string): VolumeRecord | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  const { form, id, secret, spent, made, until, claim, lost } = Object(value);
  const isHex = (each: unknown, digits: number) =>
    typeof each === "string" && each.length === digits && /^[0-9a-f]+$/.test(each);
  if (form !== FORM || !isHex(id, 32) || !isHex(secret, 64)) return null;
  if (spent !== null && !isHex(spent, 64)) return null;
  if (typeof made !== "string" || typeof until !== "string") return null;
  if (!Number.isSafeInteger(lost)) return null;
  const record = { id, secret, spent, made, until, lost };
  if (claim === null) return { ...record, claim };
  const { cluster, name, node, address, at } = Object(claim);
  if (!isHex(cluster, 32)) return null;
  if ([name, node, address, at].some((each) => typeof each !== "string")) return null;
  return { ...record, claim: { cluster, name, node, address, at } };
}
