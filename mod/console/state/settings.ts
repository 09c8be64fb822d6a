/** `priv/console.json`: how the console is served. While the file exists, it is on. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { parseJson } from "../../base/codec/json.ts";

/** Not the port of `pentad page`, so that both can run on one host. */
export const DEFAULT_PORT = 8845;
/** `all`: every address of a host, including floating ones. `peer`: its address in the cluster. */
export const LISTEN_CHOICES = ["all", "peer"] as const;

export interface ConsoleSettings {
  readonly port: number;
  readonly listen: typeof LISTEN_CHOICES[number];
  /**
   * The certificate and its issuers, as PEM. All nodes have the same one, so a browser notices
   * nothing when a floating address moves.
   */
  readonly certificate: string;
  readonly key: string;
  /** True if pentad made the certificate, and may therefore replace it. */
  readonly own: boolean;
  /** The names and addresses that the administrator wants in pentad's own certificate. */
  readonly names: readonly string[];
}

/** Null if the file is missing or invalid. */
export function parseSettings(bytes: Uint8Array | null): ConsoleSettings | null {
  const { port, listen, certificate, key, own, names } = fieldsIn(bytes);
  const place = LISTEN_CHOICES.find((each) => each === listen);
  if (typeof port !== "number" || place === undefined) return null;
  if (typeof certificate !== "string" || typeof key !== "string") return null;
  return {
    port,
    listen: place,
    certificate,
    key,
    own: own === true,
    names: Array.isArray(names) ? names.map(String) : [],
  };
}

/** The fields of a JSON object; none if the bytes are anything else. */
export function fieldsIn(bytes: Uint8Array | null): Readonly<Record<string, unknown>> {
  return Object(parseJson((bytes && decodeText(bytes)) ?? ""));
}
