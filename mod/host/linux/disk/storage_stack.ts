/**
 * Follows a directory or a device down to the hardware, through partitions, device-mapper, arrays,
 * loop files and the file systems that have several devices. It finds out whether a layer encrypts
 * the data, and how large the sectors are. What it cannot follow is unknown, and never plain.
 *
 * @module
 */
import { basename, dirname } from "node:path";
import { findDataset, ZVOLS } from "../../../base/cluster/disk_place.ts";
import {
  combineEncryption,
  type Encryption,
  PLAIN,
  SECTOR_BYTES_MIN,
  type StorageTraits,
  unknownBecause,
} from "../../../base/replication/storage_traits.ts";
import { readableNames, readableValue } from "../fs/readable.ts";
import { resultOf } from "../system/command.ts";

/** Reads this host or another machine. Null stands for any failure. */
export interface HostReader {
  run(...command: readonly string[]): Promise<string | null>;
  /** Reads a file in /sys. */
  read(path: string): Promise<string | null>;
  /** Lists a directory in /sys; empty if there is none. */
  list(folder: string): Promise<readonly string[]>;
}

const BOUNDS = { limitMs: 20_000, bytesMax: 1024 ** 2, env: { LC_ALL: "C" } };

export const THIS_HOST: HostReader = {
  run: (...command) =>
    resultOf(command, BOUNDS).then(({ code, out }) => code === 0 ? out.trim() : null, () => null),
  read: (path) => Promise.resolve(readableValue(path)),
  list: (folder) => Promise.resolve(readableNames(folder)),
};

/** Another machine's answers are untrusted, and could describe a stack without an end. */
const LAYERS_MAX = 256;
const ENCRYPTING_FILE_SYSTEM = /^(ecryptfs|fuse\.(gocryptfs|encfs|cryfs|securefs))$/;
const MEMORY_FILE_SYSTEM = /^(tmpfs|ramfs)$/;
/** These have one device, and encrypt nothing except with fscrypt. */
const SIMPLE_FILE_SYSTEM =
  /^(ext[234]|xfs|f2fs|jfs|reiserfs|vfat|exfat|ntfs3?|fuseblk|ocfs2|gfs2)$/;
/** cryptsetup also sets up dm-verity and dm-integrity, which encrypt nothing. */
const CRYPT_UUID = /^CRYPT-(?!VERITY|INTEGRITY|SUBDEV)/;
/** Another machine stores the data of these devices. */
const NETWORK_DEVICE = /^(nbd|rbd)\d/;

export class StorageStack {
  readonly #host: HostReader;
  #layers = 0;

  constructor(host: HostReader = THIS_HOST) {
    this.#host = host;
  }

  /** A path that does not exist yet has the traits of the closest directory above it. */
  async inspectPath(path: string): Promise<StorageTraits> {
    const found = await this.#inspectExisting(path);
    if (found !== null) return found;
    if (path === "/" || path.startsWith("/dev/")) return unknownBecause(`there is no ${path}`);
    return await this.inspectPath(dirname(path));
  }

  /** Returns the traits of something that is spread over these devices or files. */
  async inspectAll(paths: readonly string[]): Promise<StorageTraits> {
    const parts: StorageTraits[] = [];
    for (const path of paths) {
      parts.push(await this.#inspectExisting(path) ?? unknownBecause(`there is no ${path}`));
    }
    if (parts.length === 0) return unknownBecause("its devices are not listed");

    const sizes = parts.flatMap(({ sectorBytes }) => sectorBytes ?? []);
    const { state, detail } = combineEncryption(parts);
    return { state, detail, sectorBytes: sizes.length < parts.length ? null : Math.max(...sizes) };
  }

  /** A zvol takes writes of 512 bytes, whatever its pool's devices have. */
  async inspectDataset(name: string): Promise<StorageTraits> {
    const cipher = await this.#host.run("zfs", "get", "-H", "-o", "value", "encryption", name);
    if (cipher === null) return unknownBecause(`zfs does not list ${name}`);
    const sectorBytes = SECTOR_BYTES_MIN;
    if (cipher !== "off") return { state: "encrypted", detail: `ZFS in ${name}`, sectorBytes };

    const table = await this.#host.run("zpool", "list", "-vHP", name.replace(/\/.*/, "")) ?? "";
    const devices = [...table.matchAll(/^\s+(\/[^\t]+)/gm)].map(([, path = ""]) => path);
    return { ...await this.inspectAll(devices), sectorBytes };
  }

  async #inspectExisting(path: string): Promise<StorageTraits | null> {
    if (++this.#layers > LAYERS_MAX) return unknownBecause("it has too many layers");
    const status = await this.#host.run("stat", "-L", "--format=%t %T %F", "--", path);
    if (status === null) return null;

    const [major = "", minor = "", type] = status.split(" ");
    if (type === "block") {
      return await this.#inspectDevice(`${parseInt(major, 16)}:${parseInt(minor, 16)}`);
    }
    const below = await this.#inspectFileSystem(path);
    if (below.state === "encrypted") return below;
    const flags = await this.#host.run(
      "lsattr",
      "-d",
      "--",
      type === "directory" ? `${path}/.` : path,
    );
    return /^\S*E/.test(flags ?? "") ? { ...below, state: "encrypted", detail: "fscrypt" } : below;
  }

  async #inspectFileSystem(path: string): Promise<StorageTraits> {
    const columns = "FSTYPE,MAJ:MIN,SOURCE,FS-OPTIONS";
    const table = await this.#host.run("findmnt", "-rnv", "-o", columns, "--target", path);
    if (table === null) return unknownBecause(`findmnt does not list ${path}`);
    const [type = "", number = "", source = "", options = ""] = (table.split("\n").at(-1) ?? "")
      .split(" ").map(decodeEscapes);

    if (SIMPLE_FILE_SYSTEM.test(type)) return await this.#inspectDevice(number);
    if (MEMORY_FILE_SYSTEM.test(type)) return { ...PLAIN, sectorBytes: null };
    if (ENCRYPTING_FILE_SYSTEM.test(type)) {
      return { state: "encrypted", detail: type, sectorBytes: null };
    }
    if (type === "zfs") return await this.inspectDataset(source);
    if (type === "btrfs") return await this.inspectAll(await this.#listBtrfsDevices(source));

    const upper = type === "overlay" ? /(?:^|,)upperdir=([^,]+)/.exec(options)?.[1] : undefined;
    const below = upper === undefined ? null : await this.#inspectExisting(upper);
    return below ?? unknownBecause(`pentad cannot see what lies below ${type}`);
  }

  async #listBtrfsDevices(source: string): Promise<string[]> {
    const own = basename(await this.#host.run("realpath", "--", source) ?? "");
    for (const id of (await this.#host.list("/sys/fs/btrfs")).slice(0, LAYERS_MAX)) {
      const names = await this.#host.list(`/sys/fs/btrfs/${id}/devices`);
      if (names.includes(own)) return names.map((name) => `/dev/${name}`);
    }
    return [];
  }

  /** `number` is `MAJOR:MINOR`. */
  async #inspectDevice(number: string): Promise<StorageTraits> {
    const folder = await this.#findWholeDevice(`/sys/dev/block/${number}`);
    const sectorBytes = Number(await this.#host.read(`${folder}/queue/logical_block_size`)) || null;
    return { ...await this.#findEncryption(folder), sectorBytes };
  }

  async #findWholeDevice(folder: string): Promise<string> {
    return await this.#host.read(`${folder}/partition`) === null ? folder : `${folder}/..`;
  }

  /** `folder` is the directory of a whole device in /sys. */
  async #findEncryption(folder: string): Promise<Encryption> {
    if (++this.#layers > LAYERS_MAX) return unknownBecause("it has too many layers");
    const name = /^DEVNAME=(.+)$/m.exec(await this.#host.read(`${folder}/uevent`) ?? "")?.[1];
    if (name === undefined) return unknownBecause(`there is no ${folder}`);
    if (NETWORK_DEVICE.test(name)) return unknownBecause(`another machine stores ${name}`);
    if (/^zd\d/.test(name)) return await this.#inspectZvol(name);

    const mapped = name.startsWith("dm-") ? await this.#inspectMapping(folder) : null;
    if (mapped !== null) return mapped;
    const file = name.startsWith("loop") && await this.#host.read(`${folder}/loop/backing_file`);
    if (file) return await this.inspectAll([file]);

    const parts: Encryption[] = [];
    for (const below of (await this.#host.list(`${folder}/slaves`)).slice(0, LAYERS_MAX)) {
      const whole = await this.#findWholeDevice(`/sys/class/block/${below}`);
      parts.push(await this.#findEncryption(whole));
    }
    return combineEncryption(parts);
  }

  /** Returns null if a device of device-mapper only passes its data on. */
  async #inspectMapping(folder: string): Promise<Encryption | null> {
    const name = await this.#host.read(`${folder}/dm/name`) ?? "";
    const uuid = await this.#host.read(`${folder}/dm/uuid`) ?? "";
    const encrypted = { state: "encrypted", detail: `dm-crypt in /dev/mapper/${name}` } as const;
    if (CRYPT_UUID.test(uuid)) return encrypted;
    if (/^(CRYPT|LVM|mpath|part\d+)-/.test(uuid)) return null;

    // A mapping that was made by hand says what it is only in its table.
    const targets = await this.#host.run("dmsetup", "status", "--noflush", "--", name);
    if (targets === null) return unknownBecause(`dmsetup does not list ${name}`);
    return /^\d+ \d+ crypt\b/m.test(targets) ? encrypted : null;
  }

  async #inspectZvol(device: string): Promise<Encryption> {
    const link = await this.#host.run("find", ZVOLS, "-lname", `*/${device}`, "-print", "-quit");
    if (link === null || findDataset(link) === null) {
      return unknownBecause(`no link in ${ZVOLS} leads to ${device}`);
    }
    return await this.inspectDataset(link.slice(ZVOLS.length));
  }
}

/** findmnt prints a space, and each byte beyond ASCII, as `\xHH`. */
function decodeEscapes(field: string): string {
  const latin1 = field.replace(
    /\\x([\da-f]{2})/g,
    (_, digits) => String.fromCharCode(parseInt(digits, 16)),
  );
  return new TextDecoder().decode(Uint8Array.from(latin1, (each) => each.charCodeAt(0)));
}
