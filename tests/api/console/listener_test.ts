/** The console's port: what it does with clients that are slow, silent, many or malformed. */
// deno-lint-ignore-file no-await-in-loop -- one connection at a time
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import {
  Connections,
  CONNECTIONS_MAX,
  STRANGERS_MAX,
} from "../../../mod/console/server/connections.ts";
import { listen } from "../../../mod/console/server/listener.ts";
import { makeCertificate } from "../../../mod/console/state/certificate.ts";
import { setUp } from "./world.ts";

const HOSTNAME = "127.0.0.1";
const { certificate: cert, key } = makeCertificate("test", [HOSTNAME], Date.now());

async function serve(headMs?: number) {
  const world = setUp();
  const options = { hostname: HOSTNAME, port: 0, tls: { cert, key }, ...(headMs && { headMs }) };
  const { port, close } = await listen(world.app, options);
  const connect = () => Deno.connectTls({ hostname: HOSTNAME, port, caCerts: [cert] });
  /** Sends a text, and returns all that arrives until the server closes the connection. */
  const exchange = async (text: string) => {
    const connection = await connect();
    await connection.write(encodeText(text)).catch(() => {});
    return await restOf(connection);
  };
  return { ...world, port, connect, exchange, [Symbol.asyncDispose]: close };
}

async function restOf(connection: Deno.Conn): Promise<string> {
  using _ = connection;
  const buffer = new Uint8Array(65_536);
  const read = () => connection.read(buffer).catch(() => null);
  let text = "";
  for (let count = await read(); count !== null; count = await read()) {
    text += new TextDecoder().decode(buffer.subarray(0, count));
  }
  return text;
}

Deno.test("a client that does not finish its handshake or its headers is disconnected", async () => {
  await using server = await serve(300);
  await Promise.all([
    Deno.connect({ hostname: HOSTNAME, port: server.port }).then(restOf),
    server.exchange(""),
    server.exchange("GET / HTTP/1.1\r\n"),
  ]);
});

Deno.test("malformed and oversized requests are refused without waiting for their bodies", async () => {
  await using server = await serve();
  const token = await server.logIn("alice");
  const huge = "Host: localhost\r\nContent-Length: 9000000";
  const cases = [
    ["GET / HTTP/1.1\r\nHost: other.test@localhost", 400],
    ["GET / HTTP/1.1\r\nHost: other.test", 403],
    ["GET https://localhost/ HTTP/1.1\r\nHost: localhost", 400],
    ["TRACE / HTTP/1.1\r\nHost: localhost", 400],
    [`POST /session HTTP/1.1\r\n${huge}`, 413],
    [`POST /v1/ha/resources HTTP/1.1\r\n${huge}`, 401],
    [`POST /v1/ha/resources HTTP/1.1\r\nAuthorization: Bearer ${token}\r\n${huge}`, 413],
  ] as const;
  for (const [head, status] of cases) {
    const answer = await server.exchange(`${head}\r\nConnection: close\r\n\r\n`);
    assert.equal(answer.split(" ")[1], String(status), head);
  }
  const long = `GET / HTTP/1.1\r\nHost: localhost\r\nX: ${"x".repeat(20_000)}\r\n\r\n`;
  assert.doesNotMatch(await server.exchange(long), / 200 /);
  assert.deepEqual(server.forwarded, []);
});

Deno.test("strangers displace one another, but not a connection that has shown a token", async () => {
  await using server = await serve(600_000);
  const head = `GET /session HTTP/1.1\r\nHost: localhost\r\n` +
    `Authorization: Bearer ${await server.logIn("victor")}\r\n`;
  const known = await server.connect();
  await known.write(encodeText(`${head}\r\n`));
  await known.read(new Uint8Array(1));
  const strangers: Deno.Conn[] = [];
  for (let count = 0; count <= STRANGERS_MAX; count++) {
    strangers.push(await Deno.connect({ hostname: HOSTNAME, port: server.port }));
  }
  await restOf(strangers.shift() ?? assert.fail());
  await known.write(encodeText(`${head}Connection: close\r\n\r\n`));
  assert.equal((await restOf(known)).match(/"victor"/g)?.length, 2);
  for (const each of strangers) each.close();
});

Deno.test("a stream that its client closes gives its place back", async () => {
  await using server = await serve();
  using client = Deno.createHttpClient({ caCerts: [cert] });
  const headers = { Authorization: `Bearer ${await server.logIn("victor")}` };
  const response = await fetch(`https://${HOSTNAME}:${server.port}/v1/events`, { client, headers });
  const { signal } = server.forwarded[0] ?? assert.fail();
  const ended = new Promise((resolve) => signal.addEventListener("abort", resolve));
  await response.body?.cancel();
  await ended;
});

Deno.test("Connections closes those of the busiest network, and never exceeds its limit", () => {
  const connections = new Connections();
  const closed: string[] = [];
  const add = (address: string) => {
    const connection = { address, close: () => void closed.push(address) };
    connections.add(connection);
    return connection;
  };
  add("192.0.2.1");
  for (let at = 0; at < STRANGERS_MAX + 9; at++) add(`2001:db8::${at}`);
  assert.deepEqual(closed, Array.from({ length: 10 }, (_, at) => `2001:db8::${at}`));
  for (let at = 0; at < 2 * CONNECTIONS_MAX; at++) connections.trust(add("192.0.2.2"));
  closed.length = 0;
  connections.closeAll();
  assert.equal(closed.length, CONNECTIONS_MAX);
});
