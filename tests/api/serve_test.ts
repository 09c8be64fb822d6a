/**
 * The API on real sockets: raw bytes from a hostile client, and the addresses on which it listens.
 */
import assert from "node:assert/strict";
import { ownerFault } from "../../mod/api/http/socket_place.ts";
import { serveApi, type ServeOptions } from "../../mod/api/serve.ts";
import { type ProblemCode, ProblemError } from "../../mod/base/problem/problem.ts";
import { FakeNode } from "./fakes/fake_node.ts";

const TOKEN = "0123456789abcdef";

async function withDirectory(body: (directory: string) => Promise<void>): Promise<void> {
  const directory = Deno.makeTempDirSync();
  try {
    await body(directory);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

async function withServer(
  body: (node: FakeNode, socket: string) => Promise<void>,
  options: Partial<ServeOptions> = {},
): Promise<void> {
  await withDirectory(async (directory) => {
    const socket = `${directory}/run/api.sock`;
    const node = new FakeNode();
    const server = await serveApi(node, { socket, ...options });
    try {
      await body(node, socket);
    } finally {
      await server.close();
    }
  });
}

/**
 * Sends raw bytes, and reads until the server closes the connection or has answered with a problem.
 */
async function raw(to: Deno.ConnectOptions | Deno.UnixConnectOptions, text: string) {
  const connection = "path" in to ? await Deno.connect(to) : await Deno.connect(to);
  const bytes = Uint8Array.from(text, (char) => char.charCodeAt(0));
  // The server may refuse the request and close before everything is written.
  const sent = connection.write(bytes).catch(() => {});
  let answer = "";
  const buffer = new Uint8Array(65536);
  while (!/"code":"[^]*\}\n/.test(answer)) {
    const count = await connection.read(buffer).catch(() => null);
    if (count === null) break;
    answer += new TextDecoder().decode(buffer.subarray(0, count));
  }
  connection.close();
  await sent;
  return { status: Number(/^HTTP\/1\.\d (\d+)/.exec(answer)?.[1]), answer };
}

function ask(line: string, more = ""): string {
  return `${line} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n${more}\r\n`;
}

async function failsWith(code: ProblemCode, why: RegExp, options: ServeOptions): Promise<void> {
  await assert.rejects(serveApi(new FakeNode(), options), (error) => {
    assert.ok(error instanceof ProblemError, String(error));
    assert.equal(error.problem.code, code);
    assert.match(error.problem.why, why);
    return true;
  });
}

Deno.test("raw path escapes are refused, not normalized", async () => {
  await withServer(async (node, path) => {
    node.put("secret", "x");
    const send = (line: string) => raw({ transport: "unix", path }, ask(line));
    for (
      const target of [
        ...[
          "../secret",
          "%2e%2e/secret",
          ".%2E/secret",
          "a/../secret",
          "./secret",
          "a%2f..%2fsecret",
        ],
        ...["%00", "a%00", "%2Fetc%2Fpasswd", "/etc/passwd", "%ff", "%c0%ae%c0%ae/x", "%ED%A0%80"],
        ...["a%0d%0aX-Evil:1", "%", "%2", "x".repeat(256), "x/".repeat(700)],
      ]
    ) {
      const { status, answer } = await send(`GET /v1/config/${target}`);
      assert.equal(status, 400, `${target} ${answer}`);
      assert.match(answer, /"code":"config\.bad-path"/, target);
      assert.doesNotMatch(answer, /^x-evil/im);
    }
    assert.match((await send("GET http://evil/v1/config/secret")).answer, /\r\nx$|\r\nx\r\n/);
  });
});

Deno.test("malformed HTTP gets a response or a closed connection, and the server survives", async () => {
  await withServer(async (node, path) => {
    const send = (text: string) => raw({ transport: "unix", path }, text);
    const table: [string, number][] = [
      [ask("TRACE /v1/status"), 405],
      [ask("BREW /v1/status"), 405],
      [ask("OPTIONS *"), 404],
      [ask("GET /v1/config/a\\b"), 404],
      [ask("GET /v1/config/\xff"), 400],
      ["nonsense\r\n\r\n", 400],
      [ask(`GET /v1/config/${"a".repeat(200_000)}`), 400],
      [ask("GET /v1/status", `X: ${"a".repeat(1_000_000)}\r\n`), 400],
      [ask("POST /v1/init", "Content-Length: -1\r\n"), 400],
      [ask("POST /v1/init", "Content-Length: 99999999999\r\n"), 413],
      ["GET /v1/livez HTTP/1.0\r\n\r\n", 404],
      ["GET /livez HTTP/1.0\r\n\r\n", 200],
    ];
    for (const [text, expected] of table) {
      const { status, answer } = await send(text);
      assert.equal(status, expected, `${text.slice(0, 60)} → ${answer.slice(0, 200)}`);
    }
    assert.equal((await send(ask("GET /v1/status"))).status, 200);
    assert.deepEqual(node.calls, []);
  });
});

Deno.test("the socket and its directory are limited to owner and group, whatever the umask", async () => {
  const before = Deno.umask(0);
  try {
    await withServer((_node, socket) => {
      assert.equal((Deno.statSync(socket).mode ?? 0) & 0o777, 0o660);
      assert.equal((Deno.statSync(socket.replace("/api.sock", "")).mode ?? 0) & 0o777, 0o750);
      assert.equal(Deno.umask(), 0);
      return Promise.resolve();
    });
  } finally {
    Deno.umask(before);
  }
});

Deno.test("a socket directory that is writable by others, or is a file, is refused", async () => {
  await withDirectory(async (directory) => {
    Deno.mkdirSync(`${directory}/open`);
    Deno.chmodSync(`${directory}/open`, 0o777);
    await failsWith("api.cannot-listen", /writable by other users/, {
      socket: `${directory}/open/s`,
    });
    Deno.chmodSync(`${directory}/open`, 0o1777);
    await (await serveApi(new FakeNode(), { socket: `${directory}/open/s` })).close();
    Deno.writeTextFileSync(`${directory}/file`, "");
    await failsWith("api.cannot-listen", /cannot be created/, { socket: `${directory}/file/s` });
    await failsWith("api.cannot-listen", /not a socket/, { socket: `${directory}/file` });
    Deno.symlinkSync("/dev/null", `${directory}/link`);
    await failsWith("api.cannot-listen", /not a socket/, { socket: `${directory}/link` });
    await failsWith("api.cannot-listen", /api\.sock/, {
      socket: `${directory}/${"x".repeat(120)}/api.sock`,
    });
  });
});

Deno.test("ownerFault() reports a directory that others own or can write to", () => {
  const own = { uid: 1000, mode: 0o40750 };
  assert.equal(ownerFault(own, 1000), null);
  assert.equal(ownerFault({ ...own, uid: 0 }, 1000), null);
  assert.equal(ownerFault({ ...own, mode: 0o41777 }, 1000), null);
  assert.match(ownerFault(own, 0) ?? "", /another user/);
  assert.match(ownerFault({ ...own, mode: 0o40772 }, 1000) ?? "", /writable by other users/);
});

Deno.test("a second daemon is refused; a dead daemon's socket is taken over", async () => {
  await withServer(async (_node, socket) => {
    await failsWith("node.already-running", /is listening/, { socket });
  });
  await withDirectory(async (directory) => {
    const socket = `${directory}/s`;
    // The listener is closed but its file stays, as after a killed daemon.
    const listener = Deno.listen({ transport: "unix", path: `${directory}/gone` });
    Deno.renameSync(`${directory}/gone`, socket);
    listener.close();
    await (await serveApi(new FakeNode(), { socket })).close();
  });
});

Deno.test("TCP is refused without a token or with an invalid address", async () => {
  await withDirectory(async (directory) => {
    const socket = `${directory}/s`;
    for (const token of ["", "short"]) {
      const api = { listen: "127.0.0.1:0", token };
      await failsWith("api.cannot-listen", /api\.token/, { socket, api });
    }
    const bad = { listen: "nowhere", token: TOKEN };
    await failsWith("heartbeat.bad-address", /nowhere/, { socket, api: bad });
  });
});

Deno.test("a TCP address that this host lacks does not block the Unix socket", async () => {
  await withDirectory(async (directory) => {
    const socket = `${directory}/s`;
    // RFC 5737: reserved for documentation, so no host has this address.
    const api = { listen: "192.0.2.1:5480", token: TOKEN };
    const server = await serveApi(new FakeNode(), { socket, api, lookMs: 10 });
    try {
      assert.equal(server.address, null);
      assert.equal((await raw({ transport: "unix", path: socket }, ask("GET /livez"))).status, 200);
    } finally {
      await server.close();
    }
  });
});

Deno.test("an occupied port or path does not block the Unix socket, and is used once free", async () => {
  await withDirectory(async (directory) => {
    const [socket, folder] = [`${directory}/s`, `${directory}/readers`];
    const taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const { port } = taken.addr;
    const listen = `127.0.0.1:${port}`;
    Deno.writeTextFileSync(folder, "somebody else's");
    const node = new FakeNode();
    const server = await serveApi(node, {
      ...{ socket, api: { listen, token: TOKEN }, lookMs: 5 },
      readers: { socket: `${folder}/s`, group: Deno.gid() ?? 0 },
    });
    try {
      assert.equal(server.address, null);
      await answers({ transport: "unix", path: socket });
      const said = (await node.eventsAfter(0, 10)).lines.map(({ text }) => text).join("\n");
      assert.match(said, new RegExp(`"${folder}/s" is not open yet: .*cannot be created`));
      assert.match(said, new RegExp(`"${listen}" yet: .*in use`));
      taken.close();
      Deno.removeSync(folder);
      await answers({ hostname: "127.0.0.1", port });
      await answers({ transport: "unix", path: `${folder}/s` });
    } finally {
      await server.close();
    }
  });
});

Deno.test("over TCP, every request needs the token, and nothing is revealed without it", async () => {
  await withDirectory(async (directory) => {
    const api = { listen: "127.0.0.1:0", token: TOKEN };
    const server = await serveApi(new FakeNode(), { socket: `${directory}/s`, api });
    try {
      const [hostname = "", port] = (server.address ?? "").split(":");
      const send = (text: string) => raw({ hostname, port: Number(port) }, text);
      for (const line of ["GET /v1/status", "GET /livez", "GET /", "DELETE /v1/status"]) {
        const { status, answer } = await send(ask(line));
        assert.equal(status, 401, line);
        assert.match(answer, /api\.unauthorized/);
        assert.doesNotMatch(answer, /nodeA|Pentad-Quorate/i);
      }
      // The request is refused before its body is read.
      const large = ask("PUT /v1/config/f", "Content-Length: 99999999\r\n");
      assert.equal((await send(large)).status, 401);
      const told = ask("GET /v1/status", `Authorization: Bearer ${TOKEN}\r\n`);
      assert.equal((await send(told)).status, 200);
    } finally {
      await server.close();
    }
  });
});

Deno.test("readers at the same position share their bytes, and each gets all of them", async () => {
  await withServer(async (node, path) => {
    for (let at = 0; at < 1000; at++) node.say(`line ${at} ${"x".repeat(100)}`);
    const read = async () => {
      const connection = await Deno.connect({ transport: "unix", path });
      await connection.write(new TextEncoder().encode(ask("GET /v1/events?follow=false")));
      return await new Response(connection.readable).text();
    };
    const answers = await Promise.all(Array.from({ length: 16 }, read));
    for (const answer of answers) {
      const lines = [...answer.matchAll(/"text":"line (\d+) x{100}"/g)].map(([, at]) => Number(at));
      assert.deepEqual(lines, Array.from({ length: 1000 }, (_, at) => at));
    }
  });
});

Deno.test("closing ends open event streams, and stalled readers do not delay it", async () => {
  await withDirectory(async (directory) => {
    const socket = `${directory}/s`;
    const node = new FakeNode();
    const server = await serveApi(node, { socket, closeLimitMs: 1 });
    const connections = await Promise.all(Array.from({ length: 8 }, async () => {
      const connection = await Deno.connect({ transport: "unix", path: socket });
      await connection.write(new TextEncoder().encode(ask("GET /v1/events")));
      // The start of the answer proves that the stream is open. After that, this client reads
      // nothing more.
      await connection.read(new Uint8Array(64));
      return connection;
    }));
    assert.equal(node.listeners, 8);
    for (let i = 0; i < 500; i++) node.say("x".repeat(1000));
    await server.close();
    for (const connection of connections) connection.close();
    assert.equal(node.listeners, 0);
  });
});

/** Waits until the API answers. */
async function answers(to: Deno.ConnectOptions | Deno.UnixConnectOptions): Promise<void> {
  const more = `Authorization: Bearer ${TOKEN}\r\n`;
  for (;;) {
    const answer = await raw(to, ask("GET /v1/status", more)).catch(() => null);
    if (answer?.status === 200) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

Deno.test("serveApi() recreates its sockets if they or their directories are removed", async () => {
  await withDirectory(async (directory) => {
    const sockets = ["run", "readers"].map((name) => `${directory}/${name}/api.sock`);
    const [socket = "", readers = ""] = sockets;
    const server = await serveApi(new FakeNode(), {
      ...{ socket, readers: { socket: readers, group: Deno.gid() ?? 0 }, lookMs: 5 },
    });
    try {
      for (const path of sockets) {
        for (const lost of [path, path.slice(0, path.lastIndexOf("/"))]) {
          Deno.removeSync(lost, { recursive: true });
          await answers({ transport: "unix", path });
          assert.equal((Deno.statSync(path).mode ?? 0) & 0o777, 0o660);
        }
      }
    } finally {
      await server.close();
    }
  });
});

Deno.test("a TCP address that appears late is used, even if other sockets have failed", async () => {
  await withDirectory(async (directory) => {
    const { listen } = Deno;
    let port = 0;
    let isThere = false;
    Deno.listen = ((options: Deno.TcpListenOptions) => {
      if (!isThere) throw new Deno.errors.AddrNotAvailable();
      const listener = listen(options);
      ({ port } = listener.addr);
      return listener;
    }) as typeof Deno.listen;
    const readers = `${directory}/readers`;
    const server = await serveApi(new FakeNode(), {
      ...{ socket: `${directory}/s`, api: { listen: "127.0.0.1:0", token: TOKEN }, lookMs: 5 },
      readers: { socket: `${readers}/s`, group: Deno.gid() ?? 0 },
    });
    try {
      Deno.removeSync(readers, { recursive: true });
      Deno.writeTextFileSync(readers, "somebody else's");
      isThere = true;
      while (port === 0) await new Promise((resolve) => setTimeout(resolve, 5));
      await answers({ hostname: "127.0.0.1", port });
    } finally {
      Deno.listen = listen;
      await server.close();
    }
  });
});
