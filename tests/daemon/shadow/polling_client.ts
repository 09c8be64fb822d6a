/** A client that polls a service through its address, and counts what it gets. @module */
import { pause } from "../../support/local_cluster.ts";
import type { ForeignHost } from "./foreign_hosts.ts";

const PORT = 8080;
/** The program of the service. */
export const SERVER =
  `Deno.serve({ port: ${PORT}, hostname: "0.0.0.0" }, () => new Response("ok"))`;

/**
 * Opens a new connection each time, and reports how many were served, how many were not, and the
 * longest time between two answers. A connection to a missing address may just wait until it is
 * back. But if the address leaves between a request and its answer, that answer never comes.
 */
export function clientOf(address: string): string {
  return `
let [served, failed, longest, last] = [0, 0, 0, 0];
const tell = () => Deno.writeTextFileSync("/run/polls", JSON.stringify({ served, failed, longest }));
for (;;) {
  try {
    const connection = await Deno.connect({ hostname: "${address}", port: ${PORT} });
    const patience = setTimeout(() => connection.close(), 10_000);
    await connection.write(new TextEncoder().encode("GET / HTTP/1.0\\r\\n\\r\\n"));
    if (await connection.read(new Uint8Array(9)) === null) throw new Error("no answer");
    clearTimeout(patience);
    connection.close();
    const now = performance.now();
    if (served++ > 0) longest = Math.max(longest, now - last);
    last = now;
  } catch (error) {
    if (served > 0) { failed++; console.log(String(error)); }
  }
  tell();
  await new Promise((resolve) => setTimeout(resolve, 50));
}`;
}

/** What the client has counted so far. */
export function polls(
  client: ForeignHost,
): { readonly served: number; readonly failed: number; readonly longest: number } {
  try {
    return JSON.parse(Deno.readTextFileSync(`${client.folder}/run/polls`));
  } catch {
    return { served: 0, failed: 0, longest: 0 };
  }
}

/** Waits until the client has been served a few more times. */
export async function served(client: ForeignHost): Promise<void> {
  const { served: before } = polls(client);
  while (polls(client).served < before + 10) await pause(50);
}
