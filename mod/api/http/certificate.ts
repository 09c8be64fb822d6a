/** The TLS certificate for a listening port. It is reloaded when its files change. @module */
import { ProblemError } from "../../base/problem/problem.ts";

/** The files of a certificate, in PEM format. */
export interface CertificatePaths {
  /** The certificate, followed by those of its issuers. */
  readonly certificate: string;
  readonly key: string;
}

/** A certificate and its private key as PEM text, the form that `Deno.listenTls` expects. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** Reads a certificate; throws a ProblemError if the files cannot be used. */
export function readCertificate({ certificate, key }: CertificatePaths): Certificate {
  try {
    const pair = { cert: Deno.readTextFileSync(certificate), key: Deno.readTextFileSync(key) };
    // Opening a listener is the only way to check that the certificate and key are valid and match.
    Deno.listenTls({ hostname: "127.0.0.1", port: 0, ...pair }).close();
    return pair;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("api.cannot-listen", `certificate "${certificate}": ${why}`, {
      cause: error,
    });
  }
}

/** Detects the renewal of a certificate. */
export class CertificateWatch {
  readonly #paths: CertificatePaths;
  #seen = "";
  #newest: Certificate | null = null;

  constructor(paths: CertificatePaths) {
    this.#paths = paths;
  }

  /**
   * Returns the certificate, as a new object if its files have changed. Throws a ProblemError if
   * they cannot be used, for example because only one of them has been replaced so far; the next
   * call checks again.
   */
  read(): Certificate {
    const seen = [this.#paths.certificate, this.#paths.key].map(stampOf).join();
    if (this.#newest !== null && seen === this.#seen) return this.#newest;
    this.#newest = readCertificate(this.#paths);
    this.#seen = seen;
    return this.#newest;
  }
}

function stampOf(path: string): string {
  try {
    const { mtime, ino, size } = Deno.statSync(path);
    return `${mtime?.getTime()} ${ino} ${size}`;
  } catch {
    return "missing";
  }
}
