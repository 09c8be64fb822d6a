/** `deno install -g` and `deno run` of main.ts by its URL, where Deno finds no deno.json. */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };
import { DemoPlace } from "./demo_place.ts";

const ROOT = new URL("../..", import.meta.url).pathname;

/** Serves the repository, as a source hosting site does. */
function serveSources(): Deno.HttpServer<Deno.NetAddr> {
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async ({ url }) => {
    const { pathname } = new URL(url);
    const type = pathname.endsWith(".json") ? "application/json" : "text/plain";
    const body = await Deno.readFile(`${ROOT}${pathname}`).catch(() => null);
    return new Response(body, { status: body ? 200 : 404, headers: { "content-type": type } });
  });
}

/** How this host reaches a registry: its certificates, and npm's settings. */
const REGISTRY = /^(SSL_CERT_|NODE_EXTRA_CA_|DENO_CERT|DENO_TLS_|NPM_CONFIG_)/i;

/**
 * A Deno cache that contains only the packages. At most, a registry is asked for their version
 * lists.
 */
async function makeCache(folder: string): Promise<string> {
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).output();
  const { npmCache } = JSON.parse(new TextDecoder().decode(stdout));
  Deno.mkdirSync(folder);
  Deno.symlinkSync(npmCache.replace(/\/npm\/.*/, "/npm"), `${folder}/npm`);
  return folder;
}

Deno.test("pentad can be installed and run from the URL of its sources", async () => {
  const place = new DemoPlace();
  const server = serveSources();
  try {
    const main = `http://127.0.0.1:${server.addr.port}/main.ts`;
    const cache = await makeCache(`${place.folder}/cache`);
    const path = `${Deno.execPath().replace(/\/[^/]*$/, "")}:/usr/bin:/bin`;
    const registry = Object.entries(Deno.env.toObject()).filter(([name]) => REGISTRY.test(name))
      .map((pair) => pair.join("="));
    const own = [`PATH=${path}`, `HOME=${place.folder}`, `DENO_DIR=${cache}`];
    const bare = ["env", "-i", ...registry, ...own];
    const run = async (...words: string[]) => {
      const { stdout, stderr } = await new Deno.Command("/usr/bin/env", {
        args: [...bare.slice(1), ...words],
        cwd: place.folder,
      }).output();
      return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    };
    const deno = Deno.execPath();
    assert.match(await run(deno, "run", "-A", main, "version"), / \(deno /);
    await run(deno, "install", "-g", "-A", "-n", "pentad", main);
    const installed = `${place.folder}/.deno/bin/pentad`;
    assert.ok((await run(installed, "version")).startsWith(`pentad ${manifest.version} `));
    // The console's page is bundled from the same URL.
    const assets = `const { consoleAssets } = await import("${new URL(
      "mod/console/assets.ts",
      main,
    )}");
      console.log(new TextDecoder().decode((await consoleAssets()).get("/console.js").bytes));`;
    assert.match(await run(deno, "eval", assets), /Equivalent command/);
    // The last check needs two daemons with their Workers and helper processes, and a service.
    await place.cutOff([...bare, `TMPDIR=${place.temporary}`, installed], 2, "SIGINT");
  } finally {
    await server.shutdown();
    place.remove();
  }
});
