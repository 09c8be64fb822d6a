/** Makes the console's own certificate (RFC 5280), and reads any certificate. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { parseIp } from "../../base/ip.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { objectId, sequence, TAG, tagged, time } from "./der.ts";
import { nodeCrypto } from "./node_crypto.ts";

const DAY_MS = 86_400_000;
/** Apple's systems refuse a server's certificate that is valid for more than 825 days. */
const VALID_MS = 820 * DAY_MS;
/** The longest common name that RFC 5280 allows. */
const SUBJECT_CHARACTERS_MAX = 64;
const OID = {
  commonName: "2.5.4.3",
  alternativeNames: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  extendedKeyUsage: "2.5.29.37",
  serverAuthentication: "1.3.6.1.5.5.7.3.1",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
} as const;
/** The tags of the fields that a certificate identifies by their position. */
const FIELD = { version: 0xa0, extensions: 0xa3, dnsName: 0x82, ipAddress: 0x87 } as const;

/** A certificate and its private key, as PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/**
 * Makes a self-signed certificate for host names and IP addresses. It is no authority, so a thief
 * of its key cannot pose as any other site to a browser that trusts it.
 */
export function makeCertificate(subject: string, hosts: readonly string[], now: number): KeyPair {
  const { generateKeyPairSync, sign } = nodeCrypto();
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const commonName = tagged(TAG.utf8, encodeText(subject.slice(0, SUBJECT_CHARACTERS_MAX)));
  const name = sequence(tagged(TAG.set, sequence(objectId(OID.commonName), commonName)));
  const algorithm = sequence(objectId(OID.ecdsaWithSha256));
  const signed = sequence(
    tagged(FIELD.version, tagged(TAG.integer, Uint8Array.of(2))),
    // The first byte keeps the serial number positive, and its encoding minimal.
    tagged(TAG.integer, Uint8Array.of(1), crypto.getRandomValues(new Uint8Array(15))),
    algorithm,
    name,
    // A browser's clock may be behind.
    sequence(time(now - DAY_MS), time(now + VALID_MS)),
    name,
    new Uint8Array(publicKey.export({ type: "spki", format: "der" })),
    tagged(FIELD.extensions, extensionsFor(hosts)),
  );
  const signature = new Uint8Array(sign("sha256", signed, privateKey));
  const whole = sequence(signed, algorithm, tagged(TAG.bits, Uint8Array.of(0), signature));
  const lines = whole.toBase64().match(/.{1,64}/g) ?? [];
  return {
    certificate: ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----\n"].join(
      "\n",
    ),
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

function extensionsFor(hosts: readonly string[]): Uint8Array {
  const names = hosts.map((host) => {
    const ip = parseIp(host);
    return ip === null ? tagged(FIELD.dnsName, encodeText(host)) : tagged(FIELD.ipAddress, ip);
  });
  const extension = (id: string, ...items: readonly Uint8Array[]) =>
    sequence(objectId(id), tagged(TAG.octets, sequence(...items)));
  return sequence(
    extension(OID.basicConstraints),
    extension(OID.extendedKeyUsage, objectId(OID.serverAuthentication)),
    extension(OID.alternativeNames, ...names),
  );
}

/** What a browser checks in a certificate. */
export interface CertificateFacts {
  /** Its SHA-256, as browsers show it. */
  readonly fingerprint: string;
  readonly expires: number;
  covers(host: string): boolean;
}

/** Reads the first certificate in a PEM text. Throws if there is none. */
export function factsOf(pem: string): CertificateFacts {
  const { X509Certificate } = nodeCrypto();
  const certificate = new X509Certificate(pem);
  return {
    fingerprint: certificate.fingerprint256,
    expires: Date.parse(certificate.validTo),
    covers(host) {
      if (parseIp(host) !== null) return certificate.checkIP(host) !== undefined;
      // The runtime's `checkHost` knows no wildcards, and minds the case, which browsers drop.
      const names = (certificate.subjectAltName ?? "").toLowerCase().split(", ");
      const name = host.toLowerCase();
      return [name, name.replace(/^[^.]+(?=\.)/, "*")].some((each) =>
        names.includes(`dns:${each}`)
      );
    },
  };
}

/** Returns why a server could not use this pair now; null if it could. */
export function pairFault({ certificate, key }: KeyPair, now: number): string | null {
  const { createPrivateKey, X509Certificate } = nodeCrypto();
  let part = "certificate";
  try {
    const parsed = new X509Certificate(certificate);
    if (Date.parse(parsed.validTo) < now) return `the certificate expired on ${parsed.validTo}`;
    part = "key";
    const fits = parsed.checkPrivateKey(createPrivateKey(key));
    return fits ? null : "the key does not belong to the first certificate in the file";
  } catch (error) {
    return `the ${part} cannot be read as unencrypted PEM: ${messageOf(error)}`;
  }
}
