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
/** Maximum length of a ticket without whitespace, as the API accepts it. */
const TICKET_LENGTH_MAX = 1024;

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
    const bytes = await bucket.stdin(TICKET_BYTES_MAX);
    if (bytes === null) throw badTicket("is too long");
    const text = decodeText(bytes);
    if (text === null) throw badTicket("is not UTF-8 text");
    return ticketOf(text);
  }
  if (word.startsWith(TICKET)) {
    // Join the arguments: line wrapping in a mail program or terminal may have split the pasted
    // witness ticket into several words.
    return ticketOf(words.join(""));
  }
  if (more !== undefined) return null;
  if (word.startsWith(BUCKET)) return bucketOf(word, bucket);
  if (!word.startsWith("/")) return null;
  const found = await Deno.stat(word).catch(() => null);
  return found?.isDirectory === true
    ? { kind: "folder", path: word.replace(/(.)\/+$/, "$1") }
    : null;
}

export function ticketOf(text: string): WitnessPlace {
  // Remove whitespace from the pasted witness ticket: a mail program may have added line breaks.
  const ticket = text.replace(/\s+/g, "");
  if (ticket === "") throw badTicket("is empty");
  if (ticket.length > TICKET_LENGTH_MAX) throw badTicket("is too long");
  return { kind: "ticket", ticket };
}

function badTicket(why: string): ProblemError {
  return new ProblemError("witness.bad-ticket", `the input ${why}, so it is not a ticket`);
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
  if ((env("AWS_SESSION_TOKEN") ?? "") !== "") {
    throw new ProblemError(
      "storage.witness-unfit",
      "AWS_SESSION_TOKEN is set, so these keys are temporary, and the witness would be lost when " +
        "they expire: use a permanent access key, and unset AWS_SESSION_TOKEN",
    );
  }
  return {
    ...{ kind: "s3", region, bucket: name, object, accessKeyId, secretAccessKey },
    endpoint: endpoint ?? `https://s3.${region}.amazonaws.com`,
  };
}
