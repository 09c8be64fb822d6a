/**
 * The two threads that pentad has besides its node's thread, with nothing in them but what they
 * exist for (`baseline_node.ts`). The runtime's SQLite blocks its thread, and a client can keep an
 * HTTP server busy, so neither may run on the thread that sends heartbeats.
 *
 * @module
 */
import { collectGarbage } from "../../../mod/host/linux/system/garbage.ts";

/** The first message to a thread: what it is to be, and the path of its socket or database. */
export interface Role {
  readonly role: "api" | "database";
  readonly path: string;
}

/** The parts of a dedicated Worker's global scope that are used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent) => void) | null;
  postMessage(message: unknown): void;
}

const scope = globalThis as unknown as WorkerScope;

/** Passes each further message to `handle`, except null, which asks for a garbage collection. */
function listen<T>(handle: (message: T) => void): void {
  scope.onmessage = ({ data }) => data === null ? collectGarbage() : handle(data);
}

/**
 * Sends the bodies of requests to the node's thread, which answers with the number of them that it
 * has stored. Like pentad, it batches the requests of one turn if others are already waiting.
 */
async function serve(path: string): Promise<void> {
  const { Hono } = await import("hono");
  const waiting: (() => void)[] = [];
  const gathered: Uint8Array[] = [];
  listen((count: number) => waiting.splice(0, count).forEach((done) => done()));
  const app = new Hono().put("/", async ({ req }) => {
    const body = await req.raw.bytes();
    await new Promise<void>((done) => {
      if (waiting.push(done) === 1) scope.postMessage([body]);
      else if (gathered.push(body) === 1) setImmediate(() => scope.postMessage(gathered.splice(0)));
    });
    return new Response(null, { status: 201 });
  });
  Deno.serve({ path, onListen: () => console.log("ready") }, app.fetch);
}

/** Stores each message as rows of `rowBytes` bytes, in one transaction. */
async function store(path: string): Promise<void> {
  const { DatabaseSync } = await import("node:sqlite");
  const database = new DatabaseSync(path);
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; CREATE TABLE file (data)");
  const put = database.prepare("INSERT INTO file VALUES (?)");
  listen(({ bytes, rowBytes }: { bytes: Uint8Array; rowBytes: number }) => {
    database.exec("BEGIN");
    for (let at = 0; at < bytes.length; at += rowBytes) put.run(bytes.subarray(at, at + rowBytes));
    database.exec("COMMIT");
  });
}

scope.onmessage = ({ data: { role, path } }: MessageEvent<Role>) =>
  role === "api" ? serve(path) : store(path);
