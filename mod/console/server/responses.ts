/** The responses of the console's server: their headers, compression and errors. @module */
import { problemOf, problemResponse } from "../../api/http/problem_json.ts";
import { isProblemCode, ProblemError } from "../../base/problem/problem.ts";

/** Every response has these. The page can load and run nothing but its own files. */
export const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  "Content-Security-Policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; "),
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Cache-Control": "no-store",
};

/** A shorter body fits into one packet anyway. */
const COMPRESSED_BYTES_MIN = 1024;

/** A whole response that can be sent many times, and is compressed at most once. */
export class Reply {
  readonly #bytes: Uint8Array<ArrayBuffer>;
  readonly #status: number;
  readonly #headers: Readonly<Record<string, string>>;
  #compressed: Promise<Uint8Array<ArrayBuffer>> | null = null;

  constructor(bytes: Uint8Array, status: number, headers: Readonly<Record<string, string>>) {
    this.#bytes = new Uint8Array(bytes);
    this.#status = status;
    this.#headers = headers;
  }

  async responseTo(request: Request): Promise<Response> {
    const compresses = this.#bytes.length >= COMPRESSED_BYTES_MIN &&
      /\bgzip\b(?!;\s*q=0(?![.\d]*[1-9]))/.test(request.headers.get("Accept-Encoding") ?? "");
    const body = compresses ? await (this.#compressed ??= gzip(this.#bytes)) : this.#bytes;
    const headers = {
      ...this.#headers,
      ...(compresses && { "Content-Encoding": "gzip" }),
      "Content-Length": String(body.length),
    };
    return new Response(body.length === 0 ? null : body, { status: this.#status, headers });
  }
}

function gzip(bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>> {
  return new Response(new Blob([bytes]).stream().pipeThrough(new CompressionStream("gzip")))
    .bytes();
}

export class TooManyAttempts extends ProblemError {
  readonly seconds: number;

  constructor(waitMs: number) {
    const seconds = Math.ceil(waitMs / 1000);
    super("console.too-many-attempts", `the next attempt is allowed in ${seconds} s`);
    this.seconds = seconds;
  }
}

/** The response for anything that was thrown. */
export function errorResponse(error: unknown): Response {
  const response = problemResponse(problemOf(error), "");
  if (error instanceof TooManyAttempts) response.headers.set("Retry-After", String(error.seconds));
  return response;
}

/** The error that a response of the API reports. */
export async function refusalIn(response: Response): Promise<ProblemError> {
  const { code, why } = Object(await response.json().catch(() => null));
  return typeof code === "string" && isProblemCode(code)
    ? new ProblemError(code, String(why))
    : new ProblemError("node.strange-answer", `the daemon answered ${response.status}`);
}
