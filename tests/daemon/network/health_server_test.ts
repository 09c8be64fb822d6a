/** The port of the health URLs, with clients that behave and clients that do not. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { CONNECTIONS_MAX, HealthServer } from "../../../mod/daemon/network/health_server.ts";

async function finish(connection: Deno.Conn, text: string): Promise<string> {
  await connection.write(encodeText(text));
  return (await new Response(connection.readable).text()).split(" ")[1] ?? "nothing";
}

Deno.test("the health port answers from the present state, whatever other clients do", async () => {
  const serving = new Set(["shop", "exec:web"]);
  const server = new HealthServer((name) => serving.has(name));
  const squatter = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = squatter.addr;
  const connect = () => Deno.connect({ hostname: "127.0.0.1", port });
  server.setPort(port);
  squatter.close();
  assert.match(server.fault ?? "", /in use/);
  server.setPort(port);
  try {
    assert.equal(server.fault, null);
    const idle: Deno.Conn[] = [];
    while (idle.length < CONNECTIONS_MAX + 8) idle.push(await connect());
    const table = [
      ["GET /shop HTTP/1.1\r\nHost: a\r\n\r\n", "200"],
      ["OPTIONS /shop?a=b HTTP/1.0\n\n", "200"],
      ["HEAD /exec%3Aweb HTTP/1.0\r\n\r\n", "200"],
      ["GET /v1/status HTTP/1.0\r\n\r\n", "503"],
      ["GET /other HTTP/1.0\r\n\r\n", "503"],
      ["POST /shop HTTP/1.0\r\n\r\n", "503"],
      ["GET /shop HTTP/1.0\r\n".padEnd(4096, "x"), "503"],
    ] as const;
    for (const [text, status] of table) assert.equal(await finish(await connect(), text), status);
    const slow = await connect();
    await slow.write(encodeText("GET /shop HTTP/1.0\r\n"));
    serving.clear();
    assert.equal(await finish(slow, "\r\n"), "503");
    for (const each of idle) assert.equal(await new Response(each.readable).text(), "");
  } finally {
    server.setPort(null);
  }
});
