/** Access over the network with TLS, while its certificate is renewed. */
import assert from "node:assert/strict";
import { serveApi } from "../../mod/api/serve.ts";
import { makeCertificate } from "../support/certificate.ts";
import { FakeNode } from "./fakes/fake_node.ts";

const TOKEN = "0123456789abcdef";
/** So that a hang fails with a clear message. */
const LIMIT_MS = 30_000;

/**
 * The HTTP status that a client gets if it trusts only this certificate; null if it gets no
 * response.
 */
async function ask(address: string, certificate: string): Promise<number | null> {
  const client = Deno.createHttpClient({ caCerts: [Deno.readTextFileSync(certificate)] });
  try {
    const headers = { Authorization: `Bearer ${TOKEN}` };
    const signal = AbortSignal.timeout(LIMIT_MS);
    const answer = await fetch(`https://${address}/v1/status`, { client, headers, signal });
    await answer.body?.cancel();
    return answer.status;
  } catch {
    return null;
  } finally {
    client.close();
  }
}

async function untilAnswered(address: string, certificate: string): Promise<void> {
  for (const end = Date.now() + LIMIT_MS; await ask(address, certificate) !== 200;) {
    assert.ok(Date.now() < end, "nobody answers with this certificate");
  }
}

Deno.test("TLS picks up a renewed certificate, and keeps serving while only the key is new", async () => {
  const folder = Deno.makeTempDirSync();
  const [old, renewed] = [
    await makeCertificate(folder, "old"),
    await makeCertificate(folder, "new"),
  ];
  const tls = { certificate: `${folder}/used.crt`, key: `${folder}/used.key` };
  const node = new FakeNode();
  Deno.copyFileSync(old.certificate, tls.certificate);
  Deno.copyFileSync(old.key, tls.key);
  const api = { listen: "127.0.0.1:0", token: TOKEN, tls };
  const server = await serveApi(node, { socket: `${folder}/s`, api, closeLimitMs: 1, lookMs: 5 });
  try {
    const address = server.address ?? assert.fail("it listens");
    assert.equal(await ask(address, old.certificate), 200);
    assert.equal(await ask(address, renewed.certificate), null, "a stranger's certificate");
    await assert.rejects(fetch(`http://${address}/v1/status`), "nothing is answered in the clear");

    Deno.copyFileSync(renewed.key, tls.key);
    assert.equal(await ask(address, old.certificate), 200);
    Deno.copyFileSync(renewed.certificate, tls.certificate);
    await untilAnswered(address, renewed.certificate);
    assert.equal(await ask(address, old.certificate), null);
  } finally {
    await server.close();
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("an unreadable certificate does not stop the node from working", async () => {
  const folder = Deno.makeTempDirSync();
  const tls = { certificate: `${folder}/missing.crt`, key: `${folder}/missing.key` };
  const node = new FakeNode();
  const api = { listen: "127.0.0.1:0", token: TOKEN, tls };
  const server = await serveApi(node, { socket: `${folder}/s`, api, closeLimitMs: 1 });
  assert.equal(server.address, null);
  assert.match(
    node.lines.at(-1)?.text ?? "",
    /not listening .* certificate ".*missing.crt": No such file/,
  );
  await server.close();
  Deno.removeSync(folder, { recursive: true });
});

Deno.test("a port that was initially in use is also opened with TLS", async () => {
  const folder = Deno.makeTempDirSync();
  const tls = await makeCertificate(folder, "late");
  const other = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const listen = `127.0.0.1:${other.addr.port}`;
  const options = { socket: `${folder}/s`, closeLimitMs: 1, lookMs: 5 };
  const server = await serveApi(new FakeNode(), { ...options, api: { listen, token: TOKEN, tls } });
  try {
    assert.equal(server.address, null);
    other.close();
    await untilAnswered(listen, tls.certificate);
    await assert.rejects(fetch(`http://${listen}/v1/status`), "nothing is answered in the clear");
  } finally {
    await server.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
