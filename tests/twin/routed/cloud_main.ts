/**
 * A stand-in for Hetzner Cloud's API, with one floating IP. It runs on the router, whose routes it
 * changes. Arguments: its own address, the floating one, and those of the servers 1 and 2.
 *
 * @module
 */
const [hostname = "", floating = "", ...servers] = Deno.args;
/** How often a slow action is still running when the client asks. */
const SLOW_POLLS = 8;

let mood = "well";
let holder: number | null = null;
/** The server of a request that has timed out at the gateway, and is still on its way. */
let delayed: number | null = null;
const actions: { readonly server: number; polls: number }[] = [];

function route(server: number): void {
  holder = server;
  const args = ["route", "replace", floating, "via", servers[server - 1] ?? ""];
  new Deno.Command("ip", { args }).outputSync();
}

function refuse(status: number, code: string): Response {
  return Response.json({ error: { code, message: code } }, { status });
}

function poll(id: number) {
  const action = actions[id - 1] ?? { server: 0, polls: -1 };
  if (action.polls-- === 0) route(action.server);
  return { id, status: action.polls < 0 ? "success" : "running", progress: 0 };
}

function assign(server: number): Response {
  if (mood === "delaying") {
    [mood, delayed] = ["well", server];
    return refuse(504, "timeout");
  }
  const id = actions.push({ server, polls: mood === "slow" ? SLOW_POLLS : 1 });
  return Response.json({ action: poll(id) }, { status: 201 });
}

/** Takes a mood or `deliver`, and returns the server that has the address. */
function control(order: string): Response {
  if (order === "deliver" && delayed !== null) route(delayed);
  else if (order !== "holder") mood = order;
  return Response.json(holder);
}

Deno.serve({ hostname, port: 80 }, async (request) => {
  const { pathname, searchParams } = new URL(request.url);
  const [, root, kind = "", id, , verb] = pathname.split("/");
  if (root === "control") return control(kind);
  if (mood === "down") return refuse(503, "unavailable");
  if (mood === "limiting") return refuse(429, "rate_limit_exceeded");
  if (request.method !== "GET" && request.headers.get("authorization") !== "Bearer writer") {
    return refuse(403, "token_readonly");
  }
  if (kind === "servers") return Response.json({ server: { id: Number(id) } });
  if (kind === "actions") {
    const action = poll(Number(id ?? searchParams.get("id")));
    return Response.json({ action, actions: [action] });
  }
  if (verb === "assign") return assign((await request.json()).server);
  if (verb !== undefined) return refuse(404, "not_found");
  const ip = { id: 9, name: "shop", type: "ipv4", ip: floating, server: holder, labels: {} };
  return Response.json({ floating_ip: ip, floating_ips: [ip] });
});
