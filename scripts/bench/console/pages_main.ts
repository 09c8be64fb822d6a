/** Plays open pages for some seconds: each has a connection of its own, and polls the status. @module */
import { pause } from "../../../tests/support/local_cluster.ts";

export interface Pages {
  readonly url: string;
  readonly certificate: string;
  readonly token: string;
  readonly count: number;
  readonly seconds: number;
}

const POLL_MS = 1000;
const { url, certificate, token, count, seconds }: Pages = JSON.parse(Deno.args[0] ?? "");

async function page(at: number): Promise<void> {
  using client = Deno.createHttpClient({ caCerts: [certificate] });
  const headers = { Authorization: `Bearer ${token}` };
  // Pages that polled at the same instant would share more answers than real ones do.
  await pause(at * POLL_MS / count);
  for (let poll = 0; poll < seconds; poll++) {
    const next = pause(POLL_MS);
    const response = await fetch(`${url}/v1/status?advice=true`, { client, headers });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    await next;
  }
}

console.log("polling");
await Promise.all(Array.from({ length: count }, (_, at) => page(at)));
