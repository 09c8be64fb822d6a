/**
 * Puts a node under load: many failing resources, idle connections, clients that do not read, files
 * that are slow to parse. `load.ts` starts this program as a separate process, and passes it the
 * numbers as JSON; it exits when the load is over.
 *
 * @module
 */
import type { Load } from "./load.ts";
import { pause } from "../../tests/support/local_cluster.ts";

const FILE_BYTES = 1024 * 1024 - 1024;
const LOADED_MS = 30_000;
const ASK_MS = 20;
/** Time before a client that was cut off connects again. */
const AGAIN_MS = 5000;

/** A client of the API over its Unix socket. */
type Client = (method: string, path: string, init?: RequestInit) => Promise<number>;

function clientOf(socket: string): Client {
  const client = Deno.createHttpClient({ proxy: { transport: "unix", path: socket } });
  return async (method, path, init = {}) => {
    const response = await fetch(`http://127.0.0.1${path}`, { ...init, method, client });
    await response.arrayBuffer();
    return response.status;
  };
}

/** Writes a file of the tree, whether or not it exists. */
async function put(ask: Client, path: string, text: string): Promise<void> {
  const send = (headers: HeadersInit) => ask("PUT", `/v1/config/${path}`, { body: text, headers });
  if (await send({ "If-None-Match": "*" }) === 412) await send({ "If-Match": "*" });
}

/** Keeps idle TCP connections open. Each one that the server closes is replaced. */
function hold(port: number, connections: number, signal: AbortSignal): Promise<void>[] {
  const hold = async () => {
    while (!signal.aborted) {
      // deno-lint-ignore no-await-in-loop -- a connection is replaced only after it was closed
      const connection = await Deno.connect({ hostname: "127.0.0.1", port }).catch(() => null);
      if (connection === null) {
        // deno-lint-ignore no-await-in-loop
        await pause(ASK_MS);
        continue;
      }
      const end = () => connection.close();
      signal.addEventListener("abort", end, { once: true });
      // deno-lint-ignore no-await-in-loop
      await connection.read(new Uint8Array(1)).catch(() => null);
      signal.removeEventListener("abort", end);
      if (!signal.aborted) end();
      // deno-lint-ignore no-await-in-loop -- wait before the next attempt to connect
      if (!signal.aborted) await pause(AGAIN_MS);
    }
  };
  return Array.from({ length: connections }, hold);
}

async function load({ socket, port, resources, readers, connections }: Load): Promise<void> {
  const ask = clientOf(socket);
  const stop = new AbortController();
  const failing = Array.from(
    { length: resources },
    (_, at) => `exec: r${at}\n\tcommand /no/such\n`,
  );
  await put(ask, "ha/resources.cfg", failing.join("\n"));
  const watching = await Promise.all(Array.from({ length: readers }, async () => {
    const connection = await Deno.connect({ transport: "unix", path: socket });
    await connection.write(
      new TextEncoder().encode("GET /v1/events?routine=true HTTP/1.1\r\nHost: x\r\n\r\n"),
    );
    return connection;
  }));
  const held = hold(port, connections, stop.signal);
  const end = performance.now() + LOADED_MS;
  await put(ask, "ha/rules.cfg", `node-affinity: a\n\tcomment x${" ".repeat(FILE_BYTES)}x\n`);
  await put(ask, "datacenter.cfg", `ha: ${"{[".repeat(FILE_BYTES / 2)}\n`);
  await ask("POST", "/v1/backups", { body: "{}" });
  await put(ask, "ha/rules.cfg", "ordering: a\n\n".repeat(FILE_BYTES / 13));
  while (performance.now() < end) {
    // deno-lint-ignore no-await-in-loop -- users send one request after the other
    await ask("GET", "/v1/ha/resources");
    // deno-lint-ignore no-await-in-loop
    await ask("POST", "/v1/backups", { body: "{}" });
  }
  stop.abort();
  await Promise.all(held);
  for (const reader of watching) reader.close();
}

await load(JSON.parse(Deno.args[0] ?? ""));
