/** Refusals: four lines on standard error, nothing on standard output, and the right exit code. */
import assert from "node:assert/strict";
import manifest from "../../../deno.json" with { type: "json" };
import { type ProblemCode, ProblemError, PROBLEMS } from "../../../mod/base/problem/problem.ts";
import { Client, unreachable } from "../../../mod/cli/client/client.ts";
import { unreadable } from "../../../mod/cli/io.ts";
import { problemText, wantsJson } from "../../../mod/cli/output/problem.ts";
import { cli, type Ran, withDaemon } from "../world.ts";

function refused(ran: Ran, code: ProblemCode, why?: RegExp, fix?: RegExp): void {
  const { title, remedy, exit } = PROBLEMS[code];
  assert.equal(ran.code, exit, ran.err);
  assert.equal(ran.out, "");
  const lines = ran.err.trimEnd().split("\n").slice(-4);
  assert.equal(lines[0], `error: ${title}`);
  assert.match(lines[1] ?? "", /^ {2}why {4}\S/);
  if (fix) assert.match(lines[2] ?? "", fix);
  else assert.equal(lines[2], `  fix    ${remedy}`);
  assert.equal(lines[3], `  code   ${code}`);
  if (why) assert.match(lines[1] ?? "", why);
}

Deno.test("a usage error exits with 2, with one suggestion if there is a close match", async () => {
  const table: [string[], RegExp][] = [
    [["stauts"], /unknown command "stauts", did you mean "status"\?$/],
    [["config", "sett", "a"], /unknown command "sett", did you mean "set"\?$/],
    [["ha", "move", "web"], /unknown command "move", did you mean "relocate"\?$/],
    [["node", "move", "nodeB"], /unknown command "move"$/],
    [["status", "--jsn"], /unknown option "--jsn", did you mean "--json"\?$/],
    [["status", "-o", "tabel"], /choices are table, plain, json; did you mean "table"\?$/],
    [["init", "x", "--profile", "FAST"], /did you mean "fast"\?$/],
    [["completion", "bsh"], /value "bsh" is invalid .*; did you mean "bash"\?$/],
    [["events", "--stream", "heart"], /choices are heartbeat, config, ha, storage, join, node$/],
    [["help", "confg"], /unknown command "confg", did you mean "config"\?$/],
    [["help", "ha", "xyz"], /unknown command "xyz"$/],
    [["init"], /missing required argument "name"/],
    [["config", "get", "a", "b"], /too many arguments/],
    [["config", "history", "--limit", "0"], /whole number from 1 to 10000/],
    [["config", "set", "f", "x", "--expect", "abc"], /whole number/],
    [["config", "set", "f", "x", "--request", "ABC"], /16 lower-case hex digits/],
    [["status", "--wait", "1e3"], /number of seconds from 1 to 86400/],
    [["join"], /specify a member .*--ticket -/],
    [["ha", "add", "exec:web", "--state", "on"], /choices are started, stopped/],
    [["node", "maintenance", "nodeB", "yes"], /choices are on, off/],
    [["join", "--", "-oProxyCommand=x"], /is not in the form \[root@\]HOST/],
    [["join", "root@-x"], /is not in the form \[root@\]HOST/],
    [["join", "a b"], /is not in the form \[root@\]HOST/],
    [["join", "h:99999"], /is not in the form \[root@\]HOST/],
    [["join", "h", "--ticket", "t"], /omit HOST/],
    [["witness", "install", "--ticket", "--dry-run"], /--ticket cannot be used with/],
    [["status", "--socket", ""], /socket path is empty/],
  ];
  for (const [args, why] of table) refused(await cli(args), "cli.usage", why);
  const both = await cli(["config", "set", "f", "x", "--file", "f"]);
  refused(both, "cli.usage", /not both/);
  refused(await cli(["config", "set", "f"]), "cli.usage", /no content/);
  refused(await cli(["config", "set", "f", "--file", "no"]), "cli.usage", /"no" does not exist/);
});

Deno.test("a noun without a verb prints its help on standard error, and exits with 2", async () => {
  for (const words of [[], ["config"], ["ha"], ["join", "ticket"]]) {
    const ran = await cli(words);
    assert.equal(ran.code, 2);
    assert.equal(ran.out, "");
    assert.match(ran.err, /^Usage: pentad/);
  }
});

Deno.test("every refusal by the daemon keeps its code and has its own exit code", async () => {
  await withDaemon(async ({ node, cli }) => {
    for (const code of Object.keys(PROBLEMS) as ProblemCode[]) {
      node.leave = () => Promise.reject(new ProblemError(code, "because"));
      refused(await cli(["leave"]), code, /because$/);
      const ran = await cli(["leave", "--json"]);
      const { title, remedy, exit } = PROBLEMS[code];
      assert.equal(ran.code, exit);
      assert.deepEqual(JSON.parse(ran.err), {
        ...{ schema: "pentad.problem/1", code, title, why: "because", remedy, exit },
      });
    }
  });
});

Deno.test("a missing path, resource or node exits with 9", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.put("f", "x");
    refused(await cli(["config", "get", "none"]), "config.not-found", /"none"/);
    refused(await cli(["config", "ls", "none"]), "config.not-found");
    refused(await cli(["config", "rm", "none"]), "config.not-found");
    refused(await cli(["ha", "set", "exec:none", "--state", "stopped"]), "ha.no-such-resource");
    refused(await cli(["ha", "migrate", "exec:none", "nodeB"]), "ha.no-such-resource");
    for (const id of ["..", ".", "a/b", "web", "exec:", "../../v1/leave", ""]) {
      refused(await cli(["ha", "remove", id]), "ha.no-such-resource");
    }
    for (const name of ["..", ".", "nodeZ", "a/b", ""]) {
      refused(await cli(["node", "maintenance", name]), "ha.no-such-node");
    }
    assert.equal(node.asks.length, 0);
  });
});

Deno.test("invalid paths, mismatched kinds and the root are refused", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.put("f", "x");
    node.tree.set("d", { kind: "directory", data: new Uint8Array(), version: 5 });
    for (const path of ["../f", "a/../f", "./f", "a//b", "a\nb", "x".repeat(300)]) {
      refused(await cli(["config", "get", path]), "config.bad-path");
      refused(await cli(["config", "set", path, "x"]), "config.bad-path");
    }
    refused(await cli(["config", "get", "d"]), "config.is-a-directory");
    refused(await cli(["config", "set", "d", "x"]), "config.is-a-directory");
    refused(await cli(["config", "ls", "f"]), "config.not-a-directory");
    for (const root of ["/", "//", ""]) {
      refused(await cli(["config", "rm", root]), "config.bad-path");
    }
    assert.equal(node.asks.length, 0);
  });
});

Deno.test("a version mismatch exits with 6, and no quorum with 4", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.put("f", "x");
    const stale = await cli(["config", "set", "f", "y", "--expect", "3"]);
    refused(stale, "config.version-mismatch");
    refused(await cli(["config", "set", "f", "y", "--expect", "0"]), "config.version-mismatch");
    refused(await cli(["config", "rm", "f", "--expect", "3"]), "config.version-mismatch");
    node.document.quorate = false;
    refused(await cli(["config", "set", "f", "y"]), "config.no-quorum");
    refused(await cli(["config", "get", "f", "--read", "quorum"]), "config.no-quorum");
    refused(await cli(["ha", "add", "exec:web", "--command", "x"]), "config.no-quorum");
    assert.equal(node.text("f"), "x");
    assert.equal((await cli(["config", "get", "f"])).out, "x");
  });
});

Deno.test("invalid resources and nodes that cannot run a resource are refused", async () => {
  await withDaemon(async ({ cli }) => {
    refused(await cli(["ha", "add", "vm:1"]), "ha.bad-resource");
    refused(await cli(["ha", "add", "exec:web"]), "ha.bad-resource", /"command" is missing/);
    refused(await cli(["ha", "add", "web", "--command", "x"]), "ha.bad-resource", /kind:name/);
    await cli(["ha", "add", "exec:web", "--command", "x"]);
    refused(await cli(["ha", "add", "exec:web", "--command", "x"]), "ha.exists");
    refused(await cli(["node", "confirm-dead", "nodeB"]), "ha.not-dead", /online/);
    refused(await cli(["node", "confirm-dead", "nodeB", "--yes"]), "ha.not-dead", /online/);
    refused(await cli(["join", "--ticket", "bad"]), "join.bad-ticket");
    for (const none of ["", "-"]) {
      const joined = await cli(["join", "--ticket", none], { input: "\n" });
      refused(joined, "join.bad-ticket", /the ticket is empty$/);
    }
    const endless = await cli(["join", "--ticket", "-"], { input: "x".repeat(5000) });
    refused(endless, "join.bad-ticket");
  });
});

Deno.test("a settings file that cannot be opened is reported with the reason", async () => {
  const path = "/etc/pentad/settings.json";
  const daemon = (content: string | Uint8Array | Error) =>
    cli(["daemon"], { files: { [path]: content } });
  refused(await cli(["daemon"]), "settings.unreadable", /does not exist/);
  refused(await daemon(new Deno.errors.PermissionDenied()), "settings.unreadable", /this user/);
  refused(await daemon(new Uint8Array([0xff, 0xfe, 0x7b, 0])), "settings.unreadable", /UTF-8/);
  refused(await daemon("x".repeat(2_000_000)), "settings.unreadable", /longer/);
  refused(
    await daemon("{}"),
    "settings.invalid",
    /line 1: "name" must be a string, and is missing/,
  );
  refused(await daemon(""), "settings.invalid", /the file is empty/);
  assert.equal(unreadable(new Deno.errors.IsADirectory()), "is a directory");
  assert.equal(unreadable(new Error("EIO")), "cannot be read: EIO");
});

Deno.test("a --socket that is not a socket is called what it is", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    Deno.writeTextFileSync(`${directory}/file`, "");
    Deno.symlinkSync("file", `${directory}/link`);
    await new Deno.Command("mkfifo", { args: [`${directory}/fifo`] }).output();
    const cases = [
      ["file", /file" is a regular file, not a socket$/],
      ["link", /link" is a regular file, not a socket$/],
      [".", /" is a directory, not a socket$/],
      ["fifo", /fifo" is a device or a FIFO, not a socket$/],
      ["file/api.sock", /sock" does not exist: a part of that path is not a directory$/],
      ["x".repeat(120), /x" is too long for the path of a socket/],
    ] as const;
    // Reads, streams and changes each connect in their own way.
    for (const command of [["status"], ["events"], ["ha", "arm"]]) {
      for (const [name, why] of cases) {
        const ran = await cli([...command, "--socket", `${directory}/${name}`]);
        refused(ran, "node.unreachable", why, /check the path in --socket/);
      }
    }
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("a daemon that is absent, has exited or denies access gets a distinct message", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const none = await cli(["status", "--socket", `${directory}/none`]);
    refused(none, "node.unreachable", /none" does not exist$/, /check the path in --socket/);
    // Closing a listener removes its socket, so the test keeps a second name for it.
    const listener = Deno.listen({ transport: "unix", path: `${directory}/live` });
    Deno.linkSync(`${directory}/live`, `${directory}/stale`);
    listener.close();
    const stale = await cli(["status"], { env: { PENTAD_SOCKET: `${directory}/stale` } });
    refused(stale, "node.unreachable", /no daemon is listening there$/, /path in PENTAD_SOCKET/);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
  // Root can open every socket, so the test supplies the system's error message.
  const denied = new TypeError("Fetch failed", { cause: "Permission denied (os error 13)" });
  assert.equal(unreachable('"s"', denied).problem.code, "node.denied");
  for (
    const [said, why] of [
      ["Reset", /"s" does not answer/],
      ["client error (Connect): invalid peer certificate: UnknownIssuer", /does not trust/],
      [
        "client error (Connect): received corrupt message of type InvalidContentType",
        /not use TLS/,
      ],
      [
        "client error (Connect): dns error: failed to lookup address information",
        /a host name that/,
      ],
    ] as const
  ) {
    const error = new TypeError("Fetch failed", { cause: new Error(said) });
    assert.match(unreachable('"s"', error).problem.why, why);
  }
});

Deno.test("over TCP, an invalid address or token is a usage error, and the token is never shown", async () => {
  const ask = (url: string, token?: string) =>
    cli(["status", "--api", url], token === undefined ? {} : { env: { PENTAD_TOKEN: token } });
  refused(await ask("http://127.0.0.1:9"), "cli.usage", /PENTAD_TOKEN/);
  for (const token of ["", "secret\n", "secret ä"]) {
    const ran = await ask("http://127.0.0.1:9", token);
    refused(ran, "cli.usage", /PENTAD_TOKEN/);
    assert.doesNotMatch(ran.err, /secret/);
  }
  for (
    const url of ["nodeA:8080", "file:///etc", "http://", "http://a b", "http://x@h", "http://h/p"]
  ) {
    refused(await ask(url, "0123456789abcdef"), "cli.usage", /is not http:\/\/HOST:PORT/);
  }
});

/** Runs `body` with a server on a socket that answers every request with `answer`. */
async function withServer(
  answer: (request: Request) => Response | Promise<Response>,
  body: (socket: string) => Promise<void>,
): Promise<void> {
  const directory = Deno.makeTempDirSync();
  const path = `${directory}/s`;
  const server = Deno.serve({ path, onListen() {} }, answer);
  try {
    await body(path);
  } finally {
    await server.shutdown();
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("connecting to a socket needs no name lookup, so it works with all networks down", async () => {
  let host: string | null = null;
  await withServer((request) => {
    host = request.headers.get("Host");
    return Response.json({ nodes: [] });
  }, async (socket) => {
    assert.equal((await cli(["node", "list", "--socket", socket])).code, 0);
  });
  assert.equal(host, "127.0.0.1");
});

Deno.test("a response that is not from pentad is reported as such, not as a bug", async () => {
  const answers: [() => Response, RegExp][] = [
    [() => new Response("<html>", { status: 404 }), /404: <html>/],
    [() => new Response("<html>"), /not JSON/],
    [() => Response.json({ code: "toString" }, { status: 400 }), /unknown code "toString"/],
    [() => Response.json(null, { status: 500 }), /500: null/],
    [() => new Response(null, { status: 502 }), /502/],
  ];
  for (const [answer, why] of answers) {
    await withServer(answer, async (socket) => {
      refused(await cli(["status", "--socket", socket]), "node.strange-answer", why);
    });
  }
});

Deno.test("an incomplete response from another daemon version is reported as such, not as a bug", async () => {
  const other =
    /the daemon is running pentad 0\.0\.9, but this program is \d.*restart pentad.*[^]*node\.strange-answer/;
  for (
    const [version, told] of [["0.0.9", other], [manifest.version, /TypeError[^]*bug/]] as const
  ) {
    await withServer((request) => {
      return Response.json(request.url.endsWith("/v1/join/describe") ? { version } : {});
    }, async (socket) => assert.match((await cli(["status", "--socket", socket])).err, told));
  }
});

Deno.test("a truncated response counts as unreachable, and names the request to retry", async () => {
  const directory = Deno.makeTempDirSync();
  const socket = `${directory}/s`;
  const listener = Deno.listen({ transport: "unix", path: socket });
  const serving = (async () => {
    for await (const connection of listener) {
      await connection.read(new Uint8Array(4096));
      const half = "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{";
      await connection.write(new TextEncoder().encode(half));
      connection.close();
    }
  })();
  try {
    refused(await cli(["status", "--socket", socket]), "node.unreachable", /closed the connection/);
    const ran = await cli(["config", "set", "f", "x", "--expect", "1", "--socket", socket]);
    const fix = /start it .*; then retry with --request [0-9a-f]{16}, which applies/;
    refused(ran, "node.unreachable", /closed the connection/, fix);
  } finally {
    listener.close();
    await serving;
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("a hung daemon causes exit code 8 after the timeout, and names the request to retry", async () => {
  const gate = Promise.withResolvers<Response>();
  await withServer(() => gate.promise, async (socket) => {
    const client = new Client({ kind: "socket", path: socket }, () => {});
    const hung = client.change("PUT", "/v1/config/f", { limitMs: 1 });
    await assert.rejects(hung, (error) => {
      assert.ok(error instanceof ProblemError);
      assert.equal(error.problem.code, "node.timeout");
      return true;
    });
    client.close();
    gate.resolve(new Response("{}"));
  });
  await withDaemon(async ({ node, cli }) => {
    node.put("f", "x");
    const problem = { code: "config.unknown-outcome", why: "no majority answered" } as const;
    node.change = () => Promise.resolve({ ok: false, problem });
    const ran = await cli(["config", "set", "f", "y", "--request", "00000000000000aa"]);
    refused(ran, "config.unknown-outcome", /no majority/, /retry with --request 00000000000000aa,/);
  });
});

Deno.test("Ctrl-C during a change warns that it may still take effect", async () => {
  const [asked, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<Response>()];
  const answer = () => {
    asked.resolve();
    return gate.promise;
  };
  await withServer(answer, async (socket) => {
    const child = new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "-A",
        "--no-check",
        "main.ts",
        "--socket",
        socket,
        "storage",
        "witness",
        "remove",
      ],
      stdin: "null",
      stdout: "null",
      stderr: "piped",
    }).spawn();
    await asked.promise;
    child.kill("SIGINT");
    const { signal, stderr } = await child.output();
    gate.resolve(Response.json({}));
    assert.equal(signal, "SIGINT");
    assert.equal(
      new TextDecoder().decode(stderr),
      "interrupted: the daemon has received the request, which may still take effect\n",
    );
  });
});

Deno.test("events gives up on a daemon that goes silent before or during its response", async () => {
  const silent = async (client: Client) => {
    const stream = await client.stream("/v1/events", new AbortController().signal, 1);
    await new Response(stream).text();
  };
  const gate = Promise.withResolvers<Response>();
  for (const answer of [() => gate.promise, () => new Response(new ReadableStream())]) {
    await withServer(answer, async (path) => {
      const client = new Client({ kind: "socket", path }, () => {});
      await assert.rejects(silent(client), (error) => {
        assert.ok(error instanceof ProblemError, String(error));
        assert.equal(error.problem.code, "node.timeout");
        return true;
      });
      client.close();
      gate.resolve(new Response());
    });
  }
});

/** Runs a daemon that throws this error. */
async function failing(failure: Error): Promise<Ran> {
  const settings = '{"name": "nodeA", "links": ["192.0.2.1:5405"], "peer": "192.0.2.1:5406"}';
  return await cli(["daemon"], { failure, files: { "/etc/pentad/settings.json": settings } });
}

Deno.test("a refusal by the operating system is not reported as a bug in pentad", async () => {
  const denied = new Deno.errors.PermissionDenied("Permission denied: mkdir '/run/pentad'");
  const readOnly = new Error("Read-only file system (os error 30): mkdir '/var/lib/pentad'");
  refused(await failing(denied), "install.not-root", /mkdir '\/run\/pentad'$/);
  refused(await failing(readOnly), "install.read-only", /mkdir '\/var\/lib\/pentad'$/);
});

Deno.test("an internal exception exits with 70 and prints its stack, in four parts", async () => {
  const ran = await failing(new TypeError("Broken"));
  assert.equal(ran.code, 70);
  assert.match(
    ran.err,
    /^error: .*\n {2}why {4}TypeError: Broken\n {9} {4}at [^]*\n {2}code {3}bug\n$/,
  );
});

Deno.test("problemText() shows hostile text as text, and a stack on lines of its own", () => {
  const hostile = problemText({ code: "config.not-found", why: "a\x1b[2J\u202eb" }, "text");
  assert.match(hostile, /why {4}a\\x1b\[2J\\x202eb\n/);
  const stack = problemText({ code: "bug", why: "Error: x\n  at y\r" }, "text");
  assert.match(stack, /why {4}Error: x\n {11}at y\\x0d\n {2}fix/);
  assert.equal(JSON.parse(problemText({ code: "bug", why: "\x1b" }, "json")).why, "\x1b");
});

Deno.test("wantsJson() detects a request for JSON even if the other arguments are invalid", () => {
  for (const args of ["--json", "x -o json", "x --output json", "--output=json x", "-ojson"]) {
    assert.ok(wantsJson(args.split(" ")), args);
  }
  for (const args of ["", "json", "x -- --json", "-o table json", "--jsons"]) {
    assert.ok(!wantsJson(args.split(" ")), args);
  }
});
