/**
 * Serves the API until its input ends, in a process with few file descriptors. Prints its address.
 */
import { serveApi } from "../../../mod/api/serve.ts";
import { FakeNode } from "./fake_node.ts";

// A daemon does this before it serves: for the first signal handler, the runtime opens a pipe, and
// terminates the process if it cannot.
Deno.addSignalListener("SIGTERM", () => Deno.exit(1));
const [socket = "", token = ""] = Deno.args;
const api = { listen: "127.0.0.1:0", token };
const server = await serveApi(new FakeNode(), { socket, api, lookMs: 20 });
console.log(server.address);
await new Response(Deno.stdin.readable).text();
await server.close();
