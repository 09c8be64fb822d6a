/**
 * Connects the command line to a daemon: HTTP over its Unix socket, or over TCP with a token.
 *
 * @module
 */
import { SOCKET_PATH_BYTES_MAX } from "../../base/address.ts";
import { type ProblemCode, ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import { fetchWithSystemTrust } from "../../host/linux/net/trust_store.ts";
import { withRemedy } from "../remedy.ts";
import { Silence } from "./idle_timeout.ts";
import { getOver, type Head, type SocketAnswer } from "./socket_get.ts";

/** Default path of the daemon's socket. */
export const SOCKET_PATH = "/run/pentad/api.sock";
/** Path of the read-only API socket, for the user group that the `readers` setting names. */
const READERS_PATH = "/run/pentad-readers/api.sock";

/**
 * Returns the path of the daemon's main socket, or of its read-only socket if that is the only one
 * that this user can access.
 */
export function usualSocket(): string {
  return !canReach(SOCKET_PATH) && canReach(READERS_PATH) ? READERS_PATH : SOCKET_PATH;
}

function canReach(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    // The socket is missing, or this user may not enter its directory; the error from a later
    // request will show which is the case.
    return false;
  }
}
/**
 * The host in the URLs of requests over a Unix socket. It is an IP address because a host name
 * would be looked up first: with the network down, every command would wait for name servers.
 */
const SOCKET_ORIGIN = "http://127.0.0.1";
/**
 * Time limit for a read request. A read does not wait for other nodes, so a longer delay means that
 * the daemon is hung.
 */
export const READ_LIMIT_MS = 10_000;

/**
 * Idle timeout of a stream. An idle daemon sends a keepalive every 15 s; if three
 * are missed, the daemon is hung.
 */
const STREAM_LIMIT_MS = 45_000;

/**
 * How to reach a daemon. `givenIn` is the option or environment variable in which the user named
 * the socket or address; it is absent for the default socket.
 */
export type Target =
  | { readonly kind: "socket"; readonly path: string; readonly givenIn?: string }
  | { readonly kind: "tcp"; readonly url: string; readonly token: string; readonly givenIn: string }
  /** The files of a stopped node, which are read because no daemon is running. */
  | { readonly kind: "files"; readonly path: string; readonly open: OpenFiles };

/** Opens the files of a stopped node. The result answers requests as the API would. */
export type OpenFiles = (path: string) => Promise<{
  /** Reasons why the files may lack the node's latest changes. */
  readonly faults: readonly string[];
  /** The cluster's timing profile, if the files name one. */
  readonly profile?: string | null;
  fetch(request: Request): Promise<Response>;
  close(): void;
}>;

/** The optional parts of a request. */
export interface RequestOptions {
  /** The request body, which is sent as JSON. */
  readonly json?: unknown;
  readonly body?: Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Time limit for the request in milliseconds; defaults to the limit for read requests. */
  readonly limitMs?: number;
}

/** A successful answer. */
export type Answer = SocketAnswer;

/**
 * The connection to one daemon. Its methods throw a ProblemError if the daemon refuses a request or
 * does not answer.
 */
export class Client {
  readonly #target: Target;
  readonly #warn: (line: string) => void;
  /** The command that is running, such as `ha set exec:web`, for the history. */
  readonly #command: string | null;
  #http: Deno.HttpClient | null = null;
  #files: ReturnType<OpenFiles> | null = null;

  /** `warn` prints a warning for the user. */
  constructor(target: Target, warn: (line: string) => void, command: string | null = null) {
    this.#command = command;
    this.#target = target;
    this.#warn = warn;
  }

  async close(): Promise<void> {
    this.#http?.close();
    // Close the stopped node's files. If opening them failed, a request has already reported that.
    (await this.#files?.catch(() => null))?.close();
  }

  /** Sends one request and reads the whole answer. */
  async send(method: string, path: string, ask: RequestOptions = {}): Promise<Answer> {
    const limitMs = ask.limitMs ?? READ_LIMIT_MS;
    const signal = AbortSignal.timeout(limitMs);
    try {
      const answer = this.#target.kind === "socket" && method === "GET"
        ? await this.#get(this.#target.path, path, { ask, signal })
        : await wholeOf(await this.#fetch(method, path, { ask, signal }));
      if (answer.status >= 200 && answer.status < 300) return answer;
      throw problemIn(answer, answer.bytes);
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      if (!signal.aborted) throw brokenOff(this.#where(), error);
      throw new ProblemError("node.timeout", `no answer within ${limitMs / 1000} s`, {
        cause: error,
      });
    }
  }

  /**
   * Requests a JSON document. Its structure is not validated, because the server is pentad itself.
   */
  async get<T>(path: string, ask: RequestOptions = {}): Promise<T> {
    return parse<T>((await this.send("GET", path, ask)).bytes);
  }

  /**
   * Sends a change and returns the answer as JSON, with `changed` if the daemon says so. Ctrl-C
   * terminates this command but does not cancel the change, so the user is then told that the change
   * may still take effect.
   */
  async change<T>(method: string, path: string, ask: RequestOptions): Promise<T> {
    const onInterrupt = () => {
      this.#warn("interrupted: the daemon has received the request, which may still take effect");
      Deno.removeSignalListener("SIGINT", onInterrupt);
      // Re-raise SIGINT, so that the shell can see that this command was interrupted.
      Deno.kill(Deno.pid, "SIGINT");
    };
    Deno.addSignalListener("SIGINT", onInterrupt);
    try {
      const { bytes, headers } = await this.send(method, path, ask);
      const changed = headers.get("Pentad-Changed");
      const answer = parse<T>(bytes);
      return changed === null
        ? answer
        : { ...answer, changed: Object(answer).changed ?? changed === "true" };
    } finally {
      Deno.removeSignalListener("SIGINT", onInterrupt);
    }
  }

  /**
   * Requests a streaming answer, and returns its bytes as they arrive, until `signal` aborts. An
   * idle daemon still sends keepalives, but a hung daemon does not, so the stream fails after
   * `limitMs` without data.
   */
  async stream(
    path: string,
    signal: AbortSignal,
    limitMs = STREAM_LIMIT_MS,
  ): Promise<ReadableStream<Uint8Array>> {
    const silence = new Silence(limitMs);
    const either = AbortSignal.any([signal, silence.signal]);
    try {
      const response = await this.#fetch("GET", path, { ask: {}, signal: either });
      if (!response.ok) throw problemIn(response, new Uint8Array(await response.arrayBuffer()));
      return (response.body ?? new ReadableStream()).pipeThrough(silence.watch());
    } catch (error) {
      silence.end();
      if (silence.signal.aborted) throw silence.signal.reason;
      throw error;
    }
  }

  /** Sends a request on behalf of another client, and returns the response whatever its status. */
  forward(
    method: string,
    path: string,
    options: { ask: RequestOptions; signal: AbortSignal },
  ): Promise<Response> {
    return this.#fetch(method, path, options);
  }

  async #get(
    socket: string,
    path: string,
    { ask, signal }: { ask: RequestOptions; signal: AbortSignal },
  ): Promise<Answer> {
    const connection = await Deno.connect({ transport: "unix", path: socket }).catch((error) => {
      throw this.#unreachable(error);
    });
    const stop = () => connection.close();
    signal.addEventListener("abort", stop);
    try {
      return await getOver(connection, path, ask.headers ?? {});
    } finally {
      signal.removeEventListener("abort", stop);
      if (!signal.aborted) connection.close();
    }
  }

  async #fetch(
    method: string,
    path: string,
    { ask, signal }: { ask: RequestOptions; signal: AbortSignal },
  ): Promise<Response> {
    const headers = new Headers(ask.headers);
    const { json, body } = ask;
    if (method !== "GET" && this.#command !== null && !headers.has("Pentad-Command")) {
      headers.set("Pentad-Command", this.#command);
    }
    if (json !== undefined) headers.set("Content-Type", "application/json");
    const base = this.#target.kind === "tcp" ? this.#target.url : SOCKET_ORIGIN;
    if (this.#target.kind === "tcp") headers.set("Authorization", `Bearer ${this.#target.token}`);
    const content = json !== undefined ? JSON.stringify(json) : body && new Uint8Array(body);
    const init = { method, headers, signal, ...(content === undefined ? {} : { body: content }) };
    if (this.#target.kind === "files") {
      this.#files ??= this.#target.open(this.#target.path);
      return await (await this.#files).fetch(new Request(`${base}${path}`, init));
    }
    if (this.#target.kind === "socket") {
      const { path } = this.#target;
      this.#http ??= Deno.createHttpClient({ proxy: { transport: "unix", path } });
    }
    try {
      return await fetchWithSystemTrust(`${base}${path}`, {
        ...init,
        ...(this.#http === null ? {} : { client: this.#http }),
      });
    } catch (error) {
      if (signal.aborted) throw error;
      throw this.#unreachable(error);
    }
  }

  #unreachable(error: unknown): ProblemError {
    const why = this.#target.kind === "socket" ? whyNoSocket(this.#target.path) : null;
    const remedy = remedyFor(this.#target);
    if (why === null) return unreachable(this.#where(), error, remedy);
    const failure = new ProblemError("node.unreachable", `${this.#where()} ${why}`, {
      cause: error,
    });
    return withRemedy(failure, remedy);
  }

  #where(): string {
    return this.#target.kind === "tcp" ? `"${this.#target.url}"` : `"${this.#target.path}"`;
  }
}

/**
 * Removes slashes at both ends of a path: `config ls` and shell completion append a slash to
 * directory names.
 */
export function folderPath(path: string): string {
  return path.replace(/^\/+|\/+$/g, "");
}

/** The URL path of a file or directory in the tree; each name is escaped. */
export function configAddress(path: string): string {
  const names = path.replace(/^\/+/, "").split("/");
  for (const name of names) {
    // A URL with `.` or `..` would be normalized before it is sent, and would then mean another
    // path.
    if (name === "." || name === "..") {
      throw new ProblemError("config.bad-path", `"${name}" is not a valid name`);
    }
  }
  const below = names.map(encodeURIComponent).join("/");
  return below === "" ? "/v1/config" : `/v1/config/${below}`;
}

/**
 * Why no daemon can be listening at a path; null if the system's error will say it. connect(2)
 * refuses a file of any other type with the same error as a socket that nobody listens on.
 */
function whyNoSocket(path: string): string | null {
  if (new TextEncoder().encode(path).length > SOCKET_PATH_BYTES_MAX) {
    return `is too long for the path of a socket (at most ${SOCKET_PATH_BYTES_MAX} bytes)`;
  }
  try {
    const { isSocket, isFile, isDirectory } = Deno.statSync(path);
    if (isSocket) return null;
    const kind = isFile ? "a regular file" : isDirectory ? "a directory" : "a device or a FIFO";
    return `is ${kind}, not a socket`;
  } catch (error) {
    return error instanceof Deno.errors.NotADirectory
      ? "does not exist: a part of that path is not a directory"
      : null;
  }
}

/**
 * The remedy if no daemon answers where the user said that it would: a mistake in that path or
 * address is likelier than a stopped daemon. Undefined if the user named none.
 */
function remedyFor(target: Target): string | undefined {
  if (target.kind === "files" || target.givenIn === undefined) return undefined;
  return target.kind === "socket"
    ? `check the path in ${target.givenIn}; if it is right, start the daemon (systemctl start ` +
      "pentad, or pentad daemon)"
    : `check the address in ${target.givenIn}; if it is right, run pentad check on that host, ` +
      "and compare api.listen in its settings";
}

/** Why the daemon cannot be reached, derived from the system's error message (errno(3)). */
export function unreachable(where: string, error: unknown, remedy?: string): ProblemError {
  const said = error instanceof Error ? `${error.message} ${String(error.cause ?? "")}` : "";
  if (/permission denied|os error 13\b/i.test(said)) {
    return new ProblemError("node.denied", `${where} is not accessible to this user`, {
      cause: error,
    });
  }
  const why = /no such file|os error 2\b/i.test(said)
    ? "does not exist"
    : /connection refused|os error 111\b/i.test(said)
    ? "refuses connections: no daemon is listening there"
    : /peer certificate/i.test(said)
    ? "has a certificate that this host does not trust"
    : /corrupt message/i.test(said)
    ? "does not use TLS: use http://, or check the port"
    : /dns error/i.test(said)
    ? "has a host name that cannot be resolved"
    : "does not answer";
  const failure = new ProblemError("node.unreachable", `${where} ${why}`, { cause: error });
  return withRemedy(failure, remedy);
}

function brokenOff(where: string, cause: unknown): ProblemError {
  return new ProblemError(
    "node.unreachable",
    `${where} closed the connection in the middle of its response`,
    { cause },
  );
}

function parse<T>(bytes: Uint8Array): T {
  try {
    return JSON.parse(new TextDecoder().decode(bytes)) as T;
  } catch (error) {
    throw new ProblemError("node.strange-answer", "the response is not JSON", { cause: error });
  }
}

async function wholeOf(response: Response): Promise<Answer> {
  const { status, headers } = response;
  return { status, headers, bytes: new Uint8Array(await response.arrayBuffer()) };
}

function problemIn({ status, headers }: Head, bytes: Uint8Array): ProblemError {
  const text = new TextDecoder().decode(bytes);
  const named = headers.get("Pentad-Problem");
  if (text === "" && named !== null && Object.hasOwn(PROBLEMS, named)) {
    return new ProblemError(named as ProblemCode, `the daemon answered ${status}`);
  }
  try {
    const { code, why } = JSON.parse(text) as { code?: unknown; why?: unknown };
    if (typeof code === "string" && Object.hasOwn(PROBLEMS, code)) {
      return new ProblemError(code as ProblemCode, String(why));
    }
    return new ProblemError(
      "node.strange-answer",
      `the daemon returned status ${status} with the unknown code "${code}"`,
    );
  } catch {
    return new ProblemError("node.strange-answer", `${status}: ${text.slice(0, 200)}`);
  }
}
