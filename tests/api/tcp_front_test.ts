/**
 * Access over the network: clients without a token cannot use up the connections or block the API.
 */
import assert from "node:assert/strict";
import { serveApi } from "../../mod/api/serve.ts";
import { problem } from "../../mod/base/problem/problem.ts";
import { STRANGERS_MAX, TcpFront } from "../../mod/api/http/tcp_front.ts";
import { FakeNode } from "./fakes/fake_node.ts";

const TOKEN = "0123456789abcdef";

async function withTcp(
  body: (node: FakeNode, place: Deno.ConnectOptions) => Promise<void>,
): Promise<void> {
  const directory = Deno.makeTempDirSync();
  const node = new FakeNode();
  const api = { listen: "127.0.0.1:0", token: TOKEN };
  const server = await serveApi(node, { socket: `${directory}/s`, api, closeLimitMs: 1 });
  try {
    const [hostname = "", port] = (server.address ?? "").split(":");
    await body(node, { hostname, port: Number(port) });
  } finally {
    await server.close();
    Deno.removeSync(directory, { recursive: true });
  }
}

async function status(place: Deno.ConnectOptions, token: string): Promise<number> {
  const url = `http://${place.hostname}:${place.port}/v1/status`;
  const answer = await fetch(url, {
    headers: { Authorization: `Bearer ${token}`, Connection: "close" },
  });
  await answer.body?.cancel();
  return answer.status;
}

/** Waits until the other side has closed the connection. */
async function closed(connection: Deno.Conn): Promise<void> {
  const buffer = new Uint8Array(1024);
  while (await connection.read(buffer).catch(() => null) !== null);
}

Deno.test("the oldest unauthenticated connections are closed, and a client with the token is served", async () => {
  await withTcp(async (_node, place) => {
    const held: Deno.Conn[] = [];
    for (let at = 0; at < 2 * STRANGERS_MAX; at++) held.push(await Deno.connect(place));
    assert.equal(await status(place, TOKEN), 200);
    await Promise.all(held.slice(0, STRANGERS_MAX).map(closed));
    for (const connection of held) connection.close();
  });
});

Deno.test("a wrong token is logged with its sender, but without the token itself", async () => {
  await withTcp(async (node, place) => {
    assert.equal(await status(place, "a guess of somebody"), 401);
    const told = node.lines.map(({ text }) => text);
    assert.deepEqual(told, ["the API received an invalid token from 127.0.0.1"]);
    assert.equal(await status(place, TOKEN), 200);
  });
});

Deno.test("a request header that is too slow or too long closes the connection", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const front = new TcpFront({
    ...{ listener, headMs: 1, inner: () => "/nowhere", tell: () => {} },
    refusal: () => problem("api.unauthorized", "nobody gets in"),
  });
  try {
    const { port } = listener.addr;
    const slow = await Deno.connect({ port });
    await slow.write(new TextEncoder().encode("GET / HTTP/1.1\r\nX: "));
    await closed(slow);
    slow.close();
    const long = await Deno.connect({ port });
    await long.write(new Uint8Array(100_000).fill(65)).catch(() => {});
    await closed(long);
    long.close();
  } finally {
    front.close();
  }
});

Deno.test("the idle timeout applies after a response, but not while waiting for one", async () => {
  const folder = Deno.makeTempDirSync();
  const inner = Deno.listen({ transport: "unix", path: `${folder}/s` });
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const front = new TcpFront({
    ...{ listener, idleMs: 1, inner: () => `${folder}/s`, tell: () => {} },
    refusal: () => null,
  });
  try {
    const ask = async () => {
      const client = await Deno.connect({ port: listener.addr.port });
      await client.write(new TextEncoder().encode("GET / HTTP/1.1\r\n\r\n"));
      const server = await inner.accept();
      await server.read(new Uint8Array(100));
      return { client, server };
    };
    const waiting = await ask();
    const answered = await ask();
    await answered.server.write(new Uint8Array([1]));
    await closed(answered.client);
    await waiting.server.write(new Uint8Array([2]));
    const answer = new Uint8Array(1);
    assert.equal(await waiting.client.read(answer), 1);
    assert.equal(answer[0], 2);
    for (const { client, server } of [waiting, answered]) {
      client.close();
      server.close();
    }
  } finally {
    front.close();
    inner.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
