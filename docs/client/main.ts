/**
 * Builds a disk, a Redis database and a group through the API, moves them, and removes them. The
 * types come from the node's own OpenAPI document; docs/reference/api.md shows how to generate them.
 *
 * `deno run -A main.ts SOCKET build NODE NODE [REDIS_PARAMS] | move NODE | remove`
 */
import createClient from "openapi-fetch";
import type { components, paths } from "./pentad.d.ts";

type Problem = components["schemas"]["Problem"];
type Operation = components["schemas"]["Operation"];
type Resource = components["schemas"]["Resource"];

const [DISK, DATABASE, GROUP] = ["files", "cache", "shop"];
const MEMBERS = ["exec:shop-app", "exec:shop-proxy"];
/** How long one step may take. */
const LIMIT_S = 300;

const [socket = "", verb, ...words] = Deno.args;
const client = Deno.createHttpClient({ proxy: { transport: "unix", path: socket } });
const api = createClient<paths>({
  baseUrl: "http://127.0.0.1",
  fetch: (request) => fetch(request, { client }),
});

/** Returns the content of a successful response; throws the problem in any other. */
async function must<T>(request: Promise<{ data?: T; error?: Problem }>): Promise<T> {
  const { data, error } = await request;
  if (data !== undefined) return data;
  throw new Error(`${error?.code}: ${error?.detail}; ${error?.remedy}`);
}

/** Reads something until it is as wanted, and returns it. */
async function until<T>(read: () => Promise<T>, isWanted: (found: T) => boolean): Promise<T> {
  const end = performance.now() + 1000 * LIMIT_S;
  for (;;) {
    const found = await read();
    if (isWanted(found)) return found;
    if (performance.now() > end) throw new Error(`Still not as wanted: ${JSON.stringify(found)}`);
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

/** Follows an operation to its end; throws unless it succeeds. */
async function follow(request: Promise<{ data?: Operation; error?: Problem }>): Promise<void> {
  const begun = await must(request);
  const { id } = begun;
  // An operation without an ID was one transaction, and has ended already.
  const { kind, status, problem } = id === null ? begun : await until(
    () => must(api.GET("/v1/operations/{id}", { params: { path: { id } } })),
    ({ ended_at }) => ended_at !== null,
  );
  if (status !== "done") throw new Error(`${kind} is ${status}: ${problem?.why}`);
}

async function untilResources(isWanted: (all: Resource[]) => boolean): Promise<void> {
  await until(async () => (await must(api.GET("/v1/ha/resources"))).resources, isWanted);
}

/** Waits until these resources are in a state; with `node`, on that node. */
async function untilAll(ids: string[], state: string, node?: string): Promise<void> {
  const isThere = (each: Resource) => each.state === state && (node ?? each.node) === each.node;
  await untilResources((all) =>
    ids.every((id) => all.some((each) => each.id === id && isThere(each)))
  );
}

function disk() {
  return must(api.GET("/v1/disks/{name}", { params: { path: { name: DISK } } }));
}

function database() {
  return must(api.GET("/v1/databases/{name}", { params: { path: { name: DATABASE } } }));
}

/** Returns the resources that stand for the disk and for the writer of the database. */
async function writers(): Promise<string[]> {
  return [(await disk()).resource, (await database()).resource].filter((id) => id !== null);
}

async function untilCopiesAreCurrent(): Promise<void> {
  await until(disk, ({ current }) => current.length === 2);
  await until(database, ({ current }) => current.length === 2);
}

async function build(nodes: string[], params?: string): Promise<void> {
  const common = { nodes, timeout_s: LIMIT_S };
  await follow(api.POST("/v1/disks", {
    body: { name: DISK, size: "4M", from: "/var/lib/pentad-disks", ...common },
  }));
  await follow(api.POST("/v1/databases", {
    body: { name: DATABASE, agent: "heartbeat:redis", params, ...common },
  }));
  for (const id of MEMBERS) {
    await must(
      api.POST("/v1/ha/resources", { body: { id, command: "sleep 86400", state: "stopped" } }),
    );
  }
  await must(api.POST("/v1/ha/groups", { body: { name: GROUP, members: MEMBERS } }));
  await setGroup("started");
  await untilAll([...await writers(), ...MEMBERS], "started");
  await untilCopiesAreCurrent();
}

async function setGroup(state: "started" | "stopped"): Promise<void> {
  const params = { path: { name: GROUP } };
  await must(api.PATCH("/v1/ha/groups/{name}", { params, body: { state } }));
}

async function move(node: string): Promise<void> {
  const body = { node };
  const ids = await writers();
  for (const id of ids) {
    await must(api.POST("/v1/ha/resources/{id}/migrate", { params: { path: { id } }, body }));
  }
  await must(api.POST("/v1/ha/groups/{name}/migrate", { params: { path: { name: GROUP } }, body }));
  await untilAll([...ids, ...MEMBERS], "started", node);
  await untilCopiesAreCurrent();
}

async function remove(): Promise<void> {
  const ids = await writers();
  await setGroup("stopped");
  for (const id of ids) {
    const params = { path: { id } };
    await must(api.PATCH("/v1/ha/resources/{id}", { params, body: { state: "stopped" } }));
  }
  await untilAll([...ids, ...MEMBERS], "stopped");
  await must(api.DELETE("/v1/ha/groups/{name}", { params: { path: { name: GROUP } } }));
  await follow(api.DELETE("/v1/databases/{name}", { params: { path: { name: DATABASE } } }));
  await must(api.DELETE("/v1/ha/resources/{id}", { params: { path: { id: `disk:${DISK}` } } }));
  await untilResources((all) => !all.some(({ id }) => [...ids, ...MEMBERS].includes(id)));
  await follow(api.DELETE("/v1/disks/{name}", { params: { path: { name: DISK } } }));
}

if (verb === "build") await build(words.slice(0, 2), words[2]);
else if (verb === "move") await move(words[0] ?? "");
else if (verb === "remove") await remove();
else throw new Error("Usage: main.ts SOCKET build NODE NODE [REDIS_PARAMS] | move NODE | remove");
