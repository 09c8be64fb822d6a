/**
 * Parses the arguments of `pentad storage witness set`: shared disks, or another location for the
 * witness.
 *
 * @module
 */
import type { WitnessPlace } from "../../../api/node/storage_node.ts";
import { decodeText } from "../../../base/codec/bytes.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Io } from "../../io.ts";

/** The prefix of every ticket that `pentad witness ticket` prints. */
const TICKET = "pentad-witness-";
const BUCKET = "s3://";
const KEYS = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"] as const;

/** Maximum length of a ticket in bytes; longer input is not a ticket. */
const TICKET_BYTES_MAX = 8192;

/**
 * The inputs needed to locate a witness: options for a bucket, and the environment and standard
 * input of the command.
 */
export interface BucketOptions {
  readonly stdin: Io["stdin"];
  readonly env: (name: string) => string | undefined;
  readonly endpoint?: string;
  readonly region: string;
}

/** Returns the location that the arguments name; null if they name shared disks. */
export async function placeOf(
  words: readonly string[],
  bucket: BucketOptions,
): Promise<WitnessPlace | null> {
  const [word = "", more] = words;
  if (word === "-" && more === undefined) {
    const text = decodeText(await bucket.stdin(TICKET_BYTES_MAX) ?? new Uint8Array(0)) ?? "";
    // Remove whitespace from the pasted witness ticket: a mail program may have added line breaks.
    return { kind: "ticket", ticket: text.replace(/\s+/g, "") };
  }
  if (word.startsWith(TICKET)) {
    // Join the arguments: line wrapping in a mail program or terminal may have split the pasted
    // witness ticket into several words.
    return { kind: "ticket", ticket: words.join("") };
  }
  if (more !== undefined) return null;
  if (word.startsWith(BUCKET)) return bucketOf(word, bucket);
  if (!word.startsWith("/")) return null;
  const found = await Deno.stat(word).catch(() => null);
  return found?.isDirectory === true
    ? { kind: "folder", path: word.replace(/(.)\/+$/, "$1") }
    : null;
}

function bucketOf(word: string, { endpoint, region, env }: BucketOptions): WitnessPlace {
  const [name = "", ...path] = word.slice(BUCKET.length).split("/");
  const object = path.join("/");
  if (name === "" || object === "") {
    throw new ProblemError("cli.usage", `"${word}" is not s3://BUCKET/OBJECT`);
  }
  const [accessKeyId = "", secretAccessKey = ""] = KEYS.map((key) => env(key) ?? "");
  if (accessKeyId === "" || secretAccessKey === "") {
    throw new ProblemError("cli.usage", `a bucket needs ${KEYS.join(" and ")} in the environment`);
  }
  return {
    ...{ kind: "s3", region, bucket: name, object, accessKeyId, secretAccessKey },
    endpoint: endpoint ?? `https://s3.${region}.amazonaws.com`,
  };
}
