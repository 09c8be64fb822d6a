/**
 * AWS Signature Version 4 in the Authorization header, for S3: "Authenticating Requests (AWS
 * Signature Version 4)" in the Amazon S3 API Reference. Query strings are not supported, because
 * pentad's requests have none.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { hmac, sha256 } from "../../base/codec/seal.ts";

/** The request to sign. */
export interface S3Request {
  readonly method: "GET" | "PUT" | "DELETE";
  /** The path is sent unchanged: see {@link encodePath}. */
  readonly url: URL;
  /** Header names in lower case. All headers are signed. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** The credentials, and the region for which the signature is valid. */
export interface S3Signer {
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

const ALGORITHM = "AWS4-HMAC-SHA256";

/** Returns the headers to send, including the signature. `at` is the time of the request. */
export function signS3(
  { method, url, headers, body }: S3Request,
  { region, accessKeyId, secretAccessKey }: S3Signer,
  at: Date,
): Record<string, string> {
  const time = at.toISOString().replace(/[-:]|\.\d+/g, "");
  const day = time.slice(0, 8);
  const digest = toHex(sha256(body));
  const sent = { ...headers, "x-amz-content-sha256": digest, "x-amz-date": time };
  const signed = Object.entries({ ...sent, host: url.host }).sort(([a], [b]) => a < b ? -1 : 1);
  const names = signed.map(([name]) => name).join(";");
  const lines = signed.map(([name, value]) => `${name}:${value.trim().replace(/ +/g, " ")}\n`);
  const request = [method, url.pathname, "", lines.join(""), names, digest].join("\n");
  const scope = `${day}/${region}/s3/aws4_request`;
  const text = [ALGORITHM, time, scope, toHex(sha256(encodeText(request)))].join("\n");
  const key = [day, region, "s3", "aws4_request"].reduce(
    (secret, part) => hmac(secret, encodeText(part)),
    encodeText(`AWS4${secretAccessKey}`),
  );
  const signature = toHex(hmac(key, encodeText(text)));
  const authorization = `${ALGORITHM} Credential=${accessKeyId}/${scope},` +
    `SignedHeaders=${names},Signature=${signature}`;
  return { ...sent, authorization };
}

/**
 * Encodes a path as S3 requires it in the URL and in the signature: everything except RFC 3986's
 * unreserved characters and `/` is escaped.
 */
export function encodePath(path: string): string {
  const escape = (character: string) =>
    `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;
  return path.split("/").map((part) => encodeURIComponent(part).replace(/[!'()*]/g, escape))
    .join("/");
}
