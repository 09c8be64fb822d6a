/**
 * Serves the console on a port. It uses `node:http`, because `Deno.serve` limits neither the number
 * of connections nor the time that a handshake or a request may take.
 *
 * @module
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { ProblemError } from "../../base/problem/problem.ts";
import type { ConsoleApp } from "./app.ts";
import { type Connection, Connections } from "./connections.ts";
import { SECURITY_HEADERS } from "./responses.ts";

/** How long a client may take for the TLS handshake, and again for the headers of a request. */
const HEAD_MS = 10_000;
const HEAD_BYTES_MAX = 16 * 1024;
/** A client that accepts no data for this long is disconnected. */
const STALL_MS = 60_000;
const IDLE_MS = 30_000;
/** A browser sends one request at a time on a connection. */
const PIPELINED_MAX = 4;
/** A host and a port, and nothing that would make them the user or the path of a URL. */
const HOST = /^([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?$/i;

export interface ListenOptions {
  /** Null for all addresses of the host, including those that it gets later. */
  readonly hostname: string | null;
  readonly port: number;
  /** As PEM; null for plain HTTP. */
  readonly tls: { readonly cert: string; readonly key: string } | null;
  readonly headMs?: number;
}

export interface Listener {
  readonly port: number;
  /** Drops all connections. */
  close(): Promise<void>;
}

interface Client extends Connection {
  /** Its requests that have not been answered completely. */
  open: number;
}

/** Throws `api.cannot-listen` if the address or the certificate cannot be used. */
export async function listen(app: ConsoleApp, options: ListenOptions): Promise<Listener> {
  try {
    return await open(app, options);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const place = `${options.hostname ?? "*"}:${options.port}`;
    throw new ProblemError("api.cannot-listen", `"${place}": ${why}`, { cause });
  }
}

async function open(app: ConsoleApp, options: ListenOptions): Promise<Listener> {
  const { hostname, port, tls, headMs = HEAD_MS } = options;
  const limits = {
    maxHeaderSize: HEAD_BYTES_MAX,
    headersTimeout: headMs,
    requestTimeout: 4 * headMs,
    keepAliveTimeout: IDLE_MS,
    connectionsCheckingInterval: headMs / 2,
  };
  const server = tls === null
    ? createServer(limits)
    : createTlsServer({ ...limits, ...tls, handshakeTimeout: headMs });
  const connections = new Connections();
  // A request has the TLS socket, not the one that was accepted, so their ends identify a client.
  const clients = new Map<string, Client>();
  server.on("connection", (socket: Socket) => {
    const ends = endsOf(socket);
    const address = (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.)/, "");
    const client = { address, open: 0, close: () => void socket.destroy() };
    clients.set(ends, client);
    socket.once("close", () => {
      if (clients.get(ends) === client) clients.delete(ends);
      connections.remove(client);
    });
    connections.add(client);
  });
  server.on("request", async (incoming: IncomingMessage, outgoing: ServerResponse) => {
    const client = clients.get(endsOf(incoming.socket));
    if (client === undefined || ++client.open > PIPELINED_MAX) {
      return void incoming.socket.destroy();
    }
    const peer = { address: client.address, trust: () => connections.trust(client) };
    const gone = new AbortController();
    outgoing.once("close", () => gone.abort());
    try {
      const request = requestOf(incoming, tls === null ? "http" : "https", gone.signal);
      const response = request === null
        ? new Response(null, { status: 400, headers: SECURITY_HEADERS })
        : await app(request, peer);
      await send(response, outgoing, gone.signal);
    } catch {
      // The client has gone, or the daemon has broken off a stream.
      outgoing.destroy();
    } finally {
      client.open--;
    }
  });
  await new Promise<void>((resolve, reject) => {
    server.on("error", reject).listen(
      { port, ...(hostname !== null && { host: hostname }) },
      resolve,
    );
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        connections.closeAll();
      }),
  };
}

function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

/** Null if the request is not one that a browser could have sent. */
function requestOf(incoming: IncomingMessage, scheme: string, signal: AbortSignal): Request | null {
  const { method = "GET", url: target = "", headers: { host = "" } } = incoming;
  if (!HOST.test(host) || !target.startsWith("/")) return null;
  try {
    const headers = Object.entries(incoming.headers).map(([name, value]) => [name, String(value)]);
    const body = method === "GET" || method === "HEAD" ? null : bodyOf(incoming);
    return new Request(`${scheme}://${host}${target}`, { method, headers, body, signal });
  } catch {
    return null;
  }
}

/** Reads only on demand, so the body of a request that is refused takes no memory. */
function bodyOf(incoming: IncomingMessage): ReadableStream<Uint8Array> {
  let chunks: AsyncIterator<Uint8Array> | undefined;
  return new ReadableStream({
    async pull(controller) {
      const next = await (chunks ??= incoming[Symbol.asyncIterator]()).next();
      if (next.done) controller.close();
      else controller.enqueue(new Uint8Array(next.value));
    },
  }, { highWaterMark: 0 });
}

async function send(response: Response, outgoing: ServerResponse, gone: AbortSignal) {
  // Otherwise the server would have to read the rest of a body that it has refused.
  if (!outgoing.req.complete) outgoing.setHeader("Connection", "close");
  outgoing.writeHead(response.status, Object.fromEntries(response.headers));
  if (!response.headers.has("Content-Length")) outgoing.flushHeaders();
  const write = (chunk: Uint8Array) => outgoing.write(chunk) ? undefined : drained(outgoing);
  await response.body?.pipeTo(new WritableStream({ write }), { signal: gone });
  outgoing.end();
}

function drained(outgoing: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => outgoing.destroy(), STALL_MS);
    const end = () => {
      clearTimeout(timer);
      outgoing.off("drain", end).off("close", end);
      resolve();
    };
    outgoing.on("drain", end).on("close", end);
  });
}
