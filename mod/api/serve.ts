/** Serves the API on its Unix socket and, if the settings say so, on TCP. @module */
import { formatHost, parseAddress } from "../base/address.ts";
import { toHex } from "../base/codec/bytes.ts";
import { ProblemError } from "../base/problem/problem.ts";
import { TOKEN_CHARACTERS_MIN } from "../base/settings.ts";
import { accessFault, createApp } from "./app.ts";
import { HostCheck } from "./diagnosis/host_check.ts";
import type { RunningNode } from "./node/running_node.ts";
import { type Certificate, type CertificatePaths, CertificateWatch } from "./http/certificate.ts";
import { clearPlace, dropSocket, isInPlace, openTo, placeFault } from "./http/socket_place.ts";
import { privateRoom } from "./http/socket_place.ts";
import { TcpFront } from "./http/tcp_front.ts";
import { OperationRunner } from "./operations/runner.ts";
import { within } from "../host/waiting.ts";

/**
 * How long closing the server waits for requests in progress. A client that has not received its
 * response by then is cut off.
 */
const CLOSE_LIMIT_MS = 3000;

/** Address and tokens for access to the API over TCP. */
export interface ApiPlace {
  readonly listen: string;
  readonly token: string;
  /** An optional token for clients that may send read requests only. */
  readonly readToken?: string | undefined;
  /** The TLS certificate and key; without them, connections are not encrypted. */
  readonly tls?: CertificatePaths | undefined;
}

/** The sockets on which to serve the API, as configured in the settings. */
export interface ServeOptions {
  readonly socket: string;
  readonly api?: ApiPlace | null;
  /** A Unix socket, in a directory of its own, for a group with read-only access. */
  readonly readers?: { readonly socket: string; readonly group: number } | null;
  /** The command that checks this host for `/v1/check`. */
  readonly check?: readonly string[];
  readonly closeLimitMs?: number;
  /** Interval between checks of the sockets. Without it, the caller must call `look`. */
  readonly lookMs?: number;
}

/** A running API server. */
export interface ApiServer {
  /**
   * `HOST:PORT` for TCP clients; null if there is no TCP access, or if the address was not available
   * when the server started.
   */
  readonly address: string | null;
  /** Reopens missing sockets, notices a renewed certificate, and resumes open operations. */
  look(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Starts serving the API. Throws a ProblemError if another daemon is listening on the main Unix
 * socket, or if that socket cannot be created. Any other listener that cannot be opened yet is
 * retried later, so that a program that occupies its address cannot keep the node from starting.
 */
export async function serveApi(node: RunningNode, options: ServeOptions): Promise<ApiServer> {
  const { socket, api = null, readers = null, closeLimitMs = CLOSE_LIMIT_MS, lookMs } = options;
  // Without a token, anyone who can reach the port could control the cluster, so TCP access
  // requires one.
  if (api !== null && api.token.length < TOKEN_CHARACTERS_MIN) {
    const why = `"api.token" must have at least ${TOKEN_CHARACTERS_MIN} characters`;
    throw new ProblemError("api.cannot-listen", why);
  }
  await clearPlace(socket);
  const doors = new Doors(node, socket, options.check);
  let place = socket;
  try {
    doors.openLocal();
    if (readers !== null) await doors.openReaders(readers);
    if (api !== null) {
      place = api.listen;
      doors.openRemote(api);
    }
  } catch (error) {
    await doors.end();
    if (error instanceof ProblemError) throw error;
    throw placeFault(`"${place}": ${messageOf(error)}`, error);
  }
  const looking = lookMs === undefined ? undefined : setInterval(() => void doors.look(), lookMs);
  return {
    address: doors.address,
    look: () => doors.look(),
    async close() {
      clearInterval(looking);
      await doors.close(closeLimitMs);
    },
  };
}

type Handler = (request: Request, info: Deno.ServeHandlerInfo) => Response | Promise<Response>;

/** The sockets of one API server, and the requests in progress. */
class Doors {
  /**
   * `HOST:PORT` for TCP clients; null if there is no TCP access, or if the address was not available
   * when the server started.
   */
  address: string | null = null;
  readonly #node: RunningNode;
  readonly #socket: string;
  readonly #common: {
    readonly incarnation: string;
    readonly runner: OperationRunner;
    readonly hostCheck: HostCheck | null;
  };
  readonly #stopping = new AbortController();
  readonly #ending = new AbortController();
  readonly #servers = new Set<Deno.HttpServer>();
  /** Number of requests in progress. */
  #underWay = 0;
  /** Resolves once the server is closing and no request is in progress. */
  readonly #drained = Promise.withResolvers<void>();
  readonly #local: Handler;
  #readers: { readonly socket: string; readonly open: () => void } | null = null;
  /**
   * The path of the Unix socket of the HTTP server to which authenticated TCP connections are
   * forwarded.
   */
  #inner = "";
  #openInner: (() => void) | null = null;
  #front: TcpFront | null = null;
  /**
   * TCP listeners that have been replaced: they no longer accept connections, but still forward
   * those that are open.
   */
  readonly #formerFronts: TcpFront[] = [];
  /**
   * A function that opens a TCP listener if there is none yet, or if the TLS certificate was
   * renewed. Null if the API is not served over TCP.
   */
  #keepFront: (() => void) | null = null;

  constructor(node: RunningNode, socket: string, check?: readonly string[]) {
    this.#node = node;
    this.#socket = socket;
    const { signal: stopping } = this.#stopping;
    const incarnation = toHex(crypto.getRandomValues(new Uint8Array(4)));
    const hostCheck = check === undefined ? null : new HostCheck(check, stopping);
    this.#common = { incarnation, runner: new OperationRunner(node, stopping), hostCheck };
    this.#local = this.#handler(createApp(node, { ...this.#common, stopping }));
  }

  /** Opens the Unix socket for full access. */
  openLocal(): void {
    this.#open(this.#socket, this.#local);
  }

  /** Opens a Unix socket for a group with read-only access. */
  async openReaders({ socket, group }: NonNullable<ServeOptions["readers"]>): Promise<void> {
    const { signal: stopping } = this.#stopping;
    const app = createApp(this.#node, { ...this.#common, readOnly: true, stopping });
    const handler = this.#handler(app);
    const open = () => this.#open(socket, handler, group);
    this.#readers = { socket, open };
    try {
      await clearPlace(socket);
      open();
    } catch (error) {
      this.#node.note(`the API's socket "${socket}" is not open yet: ${messageOf(error)}`);
    }
  }

  /** Opens TCP access for clients with a token. */
  openRemote({ listen, token, readToken, tls }: ApiPlace): void {
    const place = parseAddress(listen, true);
    if (place === null) {
      throw new ProblemError("heartbeat.bad-address", `"${listen}" in "api.listen"`);
    }
    const { signal: stopping } = this.#stopping;
    const remote = this.#handler(
      createApp(this.#node, { ...this.#common, token, readToken, stopping }),
    );
    this.#openInner = () => {
      const inner = this.#inner = `${privateRoom(this.#socket)}/t`;
      dropSocket(inner);
      this.#serve(inner, remote, () => dropSocket(inner));
    };
    this.#openInner();
    const certificate = tls === undefined ? null : new CertificateWatch(tls);
    const host = formatHost(place.hostname);
    // If the system chose the port (port 0), reuse it when the listener is reopened after a
    // certificate renewal, because clients already know it.
    let { port } = place;
    let used: Certificate | null = null;
    this.#keepFront = () => {
      const pair = certificate?.read() ?? null;
      if (this.#front !== null && pair === used) return;
      this.#retireFront();
      const { hostname } = place;
      const listener = pair === null
        ? Deno.listen({ hostname, port })
        : Deno.listenTls({ hostname, port, ...pair });
      used = pair;
      port = (listener.addr as Deno.NetAddr).port;
      this.#front = new TcpFront({
        listener,
        inner: () => this.#inner,
        refusal: (authorization) => accessFault(authorization, { token, readToken }),
        tell: (text) => this.#node.note(text),
      });
      this.address ??= `${host}:${port}`;
    };
    try {
      this.#keepFront();
    } catch (error) {
      // Do not fail if the address is missing or in use, or the certificate cannot be read: the
      // node must keep working even if a network card is broken or not up yet, or another program
      // is using the port.
      const { AddrInUse, AddrNotAvailable } = Deno.errors;
      const isTransient = error instanceof AddrInUse || error instanceof AddrNotAvailable ||
        error instanceof ProblemError;
      if (!isTransient) throw error;
      this.#node.note(`the API is not listening on "${listen}" yet: ${messageOf(error)}`);
    }
  }

  #retireFront(): void {
    if (this.#front === null) return;
    this.#front.stop();
    this.#formerFronts.push(this.#front);
    this.#front = null;
  }

  /**
   * Recreates the API's sockets if they have been removed: without them, the daemon could not
   * receive any command, not even to stop. Any other file at their path is left alone. If one
   * socket cannot be recreated, the others are still handled, and the next check tries again.
   */
  async look(): Promise<void> {
    void this.#common.runner.look();
    const attempts = [
      () => this.#again(this.#socket, () => this.openLocal()),
      () => this.#readers && this.#again(this.#readers.socket, this.#readers.open),
      () => this.#openInner !== null && !isInPlace(this.#inner) && this.#openInner(),
      () => this.#keepFront?.(),
    ];
    for (const attempt of attempts) {
      if (this.#stopping.signal.aborted) return;
      try {
        // deno-lint-ignore no-await-in-loop -- the first attempt recreates the socket directory
        await attempt();
      } catch {
        // The socket could not be recreated; the next periodic check tries again.
      }
    }
  }

  /** Recreates a socket and its directory if they have been removed. */
  async #again(socket: string, open: () => void): Promise<void> {
    if (isInPlace(socket)) return;
    await clearPlace(socket);
    if (!this.#stopping.signal.aborted) open();
  }

  async close(limitMs: number): Promise<void> {
    this.#stopping.abort();
    this.#front?.stop();
    if (this.#underWay > 0) await within(limitMs, this.#drained.promise);
    // Wait one more turn of the event loop before closing the connections: a request counts as
    // completed as soon as its handler returns, but the response is only sent in the next turn.
    await new Promise((resolve) => setTimeout(resolve, 0));
    await this.end();
  }

  /**
   * Closes all connections immediately. Does not call shutdown() first, because after that Deno
   * could not cut off any connection.
   */
  async end(): Promise<void> {
    this.#ending.abort();
    await Promise.allSettled([...this.#servers].map((server) => server.finished));
    for (const front of [...this.#formerFronts, this.#front]) front?.close();
    if (this.#inner !== "") dropSocket(this.#inner);
  }

  /**
   * Starts serving on a Unix socket at the path `socket`. A failed attempt must leave nothing
   * behind, because {@link look} keeps retrying for as long as the daemon runs.
   */
  #open(socket: string, handler: Handler, group: number | null = null): void {
    const made = `${privateRoom(socket)}/s`;
    dropSocket(made);
    const server = this.#serve(made, handler, () => dropSocket(socket));
    try {
      openTo(made, socket, group);
    } catch (error) {
      this.#servers.delete(server);
      server.shutdown().catch(() => {});
      throw error;
    }
  }

  /**
   * Serves requests on a Unix socket. `onFallen` is called if the server fails: when no file
   * descriptor is left for a connection, Deno stops the whole server instead of dropping the
   * connection.
   */
  #serve(path: string, handler: Handler, onFallen: () => void): Deno.HttpServer {
    const { signal } = this.#ending;
    const server = Deno.serve({ path, signal, onListen() {} }, handler);
    this.#servers.add(server);
    server.finished.catch(() => {
      this.#servers.delete(server);
      if (!signal.aborted) onFallen();
    });
    return server;
  }

  #handler(app: ReturnType<typeof createApp>): Handler {
    const onEnd = () => {
      if (--this.#underWay === 0 && this.#stopping.signal.aborted) this.#drained.resolve();
    };
    return (request, { completed }) => {
      this.#underWay++;
      completed.then(onEnd, onEnd);
      return app.fetch(request);
    };
  }
}

function messageOf(error: unknown): string {
  if (error instanceof ProblemError) return error.problem.why;
  return error instanceof Error ? error.message : String(error);
}
