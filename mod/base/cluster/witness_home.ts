/**
 * The location of a witness that is not a shared disk: a witness server (`pentad witness serve`) on
 * a third host, a folder on a NAS, or a bucket. The cluster stores it in {@link WITNESS_FILE}, and
 * each node opens it like a disk.
 *
 * @module
 */
import { TREE_FILES } from "../stored/tree_files.ts";

/** The file below `/etc/pve` that stores the witness's location and credentials. */
export const WITNESS_FILE = TREE_FILES.witness.path;

/** A witness server (`pentad witness serve`) on another host. */
export interface ServerHome {
  readonly kind: "server";
  /** The server's address, as `HOST:PORT`. */
  readonly address: string;
  /**
   * Identifies the storage area (volume) that the witness server keeps for this cluster: 32 hex
   * digits.
   */
  readonly id: string;
  /** The shared key that encrypts the connection: 64 hex digits. */
  readonly secret: string;
}

/** A folder that every node can reach at the same path. */
export interface FolderHome {
  readonly kind: "folder";
  readonly path: string;
}

/** A bucket in an S3-compatible object store that supports conditional writes. */
export interface BucketHome {
  readonly kind: "s3";
  /** The store's URL, for example `https://s3.eu-central-1.amazonaws.com`. */
  readonly endpoint: string;
  readonly region: string;
  readonly bucket: string;
  /** Name of the object in the bucket. */
  readonly object: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Set if the store expects the ETag in `If-Match` without its quotes. */
  readonly unquotedEtag?: true;
}

export type WitnessHome = ServerHome | FolderHome | BucketHome;

/**
 * Returns the witness's name as shown to users, which is also the path that the storage core opens.
 * It contains no secret.
 */
export function homeName(home: WitnessHome): string {
  switch (home.kind) {
    case "server":
      return `witness:${home.address}/${home.id}`;
    case "folder":
      return home.path;
    case "s3":
      return `s3://${home.bucket}/${home.object}`;
  }
}

const FORMAT = `pentad.witness-home/${TREE_FILES.witness.version}`;
/** Maximum length of {@link WITNESS_FILE} in characters. */
const TEXT_MAX = 8192;
const HEX_ID = /^[0-9a-f]{32}$/;
const HEX_SECRET = /^[0-9a-f]{64}$/;

/** Formats a witness's location as the contents of {@link WITNESS_FILE}. */
export function printHome(home: WitnessHome): string {
  return `${JSON.stringify({ format: FORMAT, ...home }, null, 2)}\n`;
}

/**
 * Parses the text that {@link printHome} writes; tolerates a byte order mark, which some editors
 * add. If the text is invalid, returns what is wrong with it.
 */
export function parseHome(text: string): WitnessHome | { readonly fault: string } {
  if (text.length > TEXT_MAX) return { fault: `it is longer than ${TEXT_MAX} characters` };
  let value: unknown;
  try {
    value = JSON.parse(text.replace(/^\uFEFF/, ""));
  } catch {
    return { fault: "it is not JSON" };
  }
  if (typeof value !== "object" || value === null) return { fault: "it is not a JSON object" };
  const { format, ...home } = value as Record<string, unknown>;
  if (format !== FORMAT) return { fault: `"format" is not "${FORMAT}"` };
  return homeFault(home) ?? (home as unknown as WitnessHome);
}

function homeFault(home: Readonly<Record<string, unknown>>): { readonly fault: string } | null {
  const lacks = (names: readonly string[]) => {
    const name = names.find((each) => typeof home[each] !== "string" || home[each] === "");
    return name === undefined ? null : { fault: `"${name}" is missing` };
  };
  switch (home["kind"]) {
    case "server": {
      const lack = lacks(["address", "id", "secret"]);
      if (lack !== null) return lack;
      const sound = HEX_ID.test(String(home["id"])) && HEX_SECRET.test(String(home["secret"]));
      return sound ? null : { fault: '"id" or "secret" is incomplete' };
    }
    case "folder": {
      const lack = lacks(["path"]);
      return lack ??
        (String(home["path"]).startsWith("/") ? null : { fault: '"path" must be absolute' });
    }
    case "s3":
      return lacks(["endpoint", "region", "bucket", "object", "accessKeyId", "secretAccessKey"]);
    default:
      return { fault: '"kind" must be server, folder or s3' };
  }
}
