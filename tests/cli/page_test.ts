/** `pentad page` on a real port: its link, its options, and TLS. */
import assert from "node:assert/strict";
import { NOT_READY, withVerdict } from "../api/fakes/verdicts.ts";
import { makeCertificate } from "../support/certificate.ts";
import { done, withDaemon, type World } from "./world.ts";

/** Runs `body` while the page is served. `ask` sends a request with the link's token. */
async function withPage(
  { cli }: World,
  words: readonly string[],
  body: (page: {
    link: URL;
    ask(path: string, init?: RequestInit & { client?: Deno.HttpClient }): Promise<Response>;
  }) => Promise<void>,
): Promise<string> {
  const [printed, end] = [Promise.withResolvers<string>(), new AbortController()];
  const given = { heard: printed.resolve, signal: end.signal };
  const run = cli(["page", "--listen", "127.0.0.1:0", ...words], given);
  try {
    const link = new URL(await Promise.race([printed.promise, run.then(({ err }) => err)]));
    const headers = { Authorization: `Bearer ${link.hash.slice(1)}` };
    await body({ link, ask: (path, init) => fetch(new URL(path, link), { headers, ...init }) });
  } finally {
    end.abort();
    await run;
  }
  return done(await run).err;
}

const STOP = { method: "PATCH", body: JSON.stringify({ state: "stopped" }) };

Deno.test("the page shows nothing without the link's token, and has no logins", async () => {
  await withDaemon(async (world) => {
    await withPage(world, [], async ({ link, ask }) => {
      assert.match(link.hash, /^#[0-9a-f]{32}$/);
      assert.match(await (await fetch(link)).text(), /<title>pentad/);
      const login = { method: "POST", body: '{"name":"root","password":"x"}' };
      const refused = await Promise.all([
        ask("/v1/status", { headers: {} }),
        ask("/v1/status", { headers: { Authorization: `Bearer ${"0".repeat(32)}` } }),
        ask("/session", login),
      ].map(async (each) => (await (await each).json()).code));
      assert.deepEqual(refused, Array(3).fill("console.link-required"));
      assert.deepEqual(await (await ask("/session")).json(), {
        schema: "pentad.session/1",
        name: null,
        role: "view",
        expires_at: null,
      });
      assert.equal((await (await ask("/v1/status")).json()).cluster.name, "prod-a");
    });
  });
});

Deno.test("the page makes changes only with --changes, and says what that amounts to", async () => {
  await withDaemon(async (world) => {
    world.node.put("ha/resources.cfg", "exec: web\n\tcommand x\n");
    await withPage(world, [], async ({ ask }) => {
      const { code } = await (await ask("/v1/ha/resources/exec:web", STOP)).json();
      assert.equal(code, "console.view-only");
    });
    const said = await withPage(world, ["--changes"], async ({ ask }) => {
      assert.equal((await (await ask("/v1/ha/resources/exec:web", STOP)).json()).wanted, "stopped");
    });
    assert.match(world.node.text("ha/resources.cfg"), /state stopped/);
    const others = ["--quiet", "--json"]
      .map((word) => withPage(world, ["--changes", word], () => Promise.resolve()));
    for (const each of [said, ...await Promise.all(others)]) {
      assert.match(each, /^warning: this link amounts to root/);
    }
  });
});

Deno.test("the page does not move a resource to a node that is not ready", async () => {
  await withDaemon(async (world) => {
    world.node.put("ha/resources.cfg", "exec: web\n\tcommand x\n");
    world.node.document = withVerdict(NOT_READY);
    await withPage(world, ["--changes"], async ({ ask }) => {
      const move = { method: "POST", body: JSON.stringify({ node: "nodeB" }) };
      const answer = await ask("/v1/ha/resources/exec:web/migrate", move);
      assert.match(await answer.text(), /nginx is missing on nodeB.*ha.not-ready/);
    });
    assert.deepEqual(world.node.asks, []);
  });
});

Deno.test("the page reports a daemon that has gone, instead of its last answer", async () => {
  await withDaemon(async (world) => {
    await withPage(world, [], async ({ ask }) => {
      await (await ask("/v1/nodes")).body?.cancel();
      await world.stop();
      assert.equal((await (await ask("/v1/status")).json()).code, "node.unreachable");
    });
  });
});

Deno.test("the page is served to other hosts only over TLS", async () => {
  await withDaemon(async (world) => {
    const { certificate, key } = await makeCertificate(world.directory, "page");
    using client = Deno.createHttpClient({ caCerts: [Deno.readTextFileSync(certificate)] });
    for (const words of [["--listen", "0.0.0.0:0"], ["--certificate", certificate]]) {
      // deno-lint-ignore no-await-in-loop -- one refusal after the other
      assert.match((await world.cli(["page", ...words])).err, /cli\.usage/);
    }
    await withPage(world, ["--certificate", certificate, "--key", key], async ({ link, ask }) => {
      assert.equal(link.protocol, "https:");
      assert.match(await (await ask("/", { client })).text(), /<title>pentad/);
      const second = await world.cli(["page", "--listen", link.host]);
      assert.match(second.err, /api\.cannot-listen/);
    });
  });
});
