/** Refusals for which the command line knows a better remedy than the general one of their code. */
import assert from "node:assert/strict";
import { ProblemError, PROBLEMS } from "../../../mod/base/problem/problem.ts";
import { Client } from "../../../mod/cli/client/client.ts";
import { problemText } from "../../../mod/cli/output/problem.ts";
import { cli, type Ran, withDaemon } from "../world.ts";

function remedyOf(ran: Ran, code: keyof typeof PROBLEMS): string {
  assert.deepEqual([ran.code, ran.out], [PROBLEMS[code].exit, ""], ran.err);
  const parts = /^error: .+\n {2}why {4}.+\n {2}fix {4}(.+)\n {2}code {3}(.+)\n$/m.exec(ran.err);
  assert.equal(parts?.[2], code, ran.err);
  return parts?.[1] ?? "";
}

Deno.test("a missing argument that names something existing points to the command that lists it", async () => {
  const table = [
    ["config undo", "config history"],
    ["config undo last", "config history"],
    ["config show", "config history"],
    ["config diff 0x1", "config history"],
    ["config get", "config ls"],
    ["config member promote", "node list"],
    ["node drain", "node list"],
    ["node maintenance", "node list"],
    ["node fence-device remove", "node fence-device show"],
    ["ha stop", "ha list"],
    ["ha migrate", "ha list"],
    ["ha migrate vm:1", "node list"],
    ["ha rules remove", "ha rules list"],
    ["disk grow", "disk list"],
    ["database remove", "database list"],
    ["notify test", "notify list"],
    ["join ticket revoke", "join ticket list"],
    ["witness remove", "witness list"],
  ] as const;
  await withDaemon(async ({ cli }) => {
    for (const [line, list] of table) {
      const remedy = remedyOf(await cli(line.split(" ")), "cli.usage");
      assert.match(remedy, new RegExp(`^run pentad ${list} to find `), line);
      const help = await cli([...list.split(" "), "--help"]);
      assert.ok(help.out.startsWith(`Usage: pentad ${list}`), list);
    }
    // No list has a name that the user is about to make up, or a size.
    for (const line of ["ha add", "ha rules add", "disk add", "disk grow a", "node rename nodeA"]) {
      assert.equal(remedyOf(await cli(line.split(" ")), "cli.usage"), PROBLEMS["cli.usage"].remedy);
    }
    const { remedy } = JSON.parse((await cli(["config", "undo", "--json"])).err);
    assert.match(remedy, /^run pentad config history /);
  });
});

Deno.test("if the user named the socket, the remedy is first to check its path", async () => {
  await withDaemon(async ({ directory }) => {
    for (const path of [`${directory}/none`, directory]) {
      // Reads, streams and changes each connect in their own way.
      for (const words of [["status"], ["events"], ["ha", "arm"]]) {
        const typed = await cli([...words, "--socket", path]);
        assert.match(remedyOf(typed, "node.unreachable"), /^check the path in --socket; .*start/);
        const set = await cli(words, { env: { PENTAD_SOCKET: path } });
        assert.match(remedyOf(set, "node.unreachable"), /^check the path in PENTAD_SOCKET; /);
      }
    }
    const addresses = { links: ["127.0.0.1:5405"], peer: "127.0.0.1:5406" };
    const settings = { name: "nodeA", ...addresses, state: directory, mount: "off" };
    const { out } = await cli(["check", "--settings", "s.json", "--socket", `${directory}/none`], {
      files: { "s.json": JSON.stringify(settings) },
      env: { HOME: directory },
    });
    assert.match(out, /"s.json" is valid/);
    assert.match(out, /none" does not exist.*fix: check the path in --socket; /);
    const client = new Client({ kind: "socket", path: `${directory}/none` }, () => {});
    const error = await client.get("/v1/status").catch((error) => error);
    assert.ok(error instanceof ProblemError);
    assert.match(problemText(error.problem, "text"), /fix {4}start it /);
  });
});

Deno.test("if nothing answers over TCP, the remedy is first to check the address", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const serving = (async () => {
    for await (const connection of listener) connection.close();
  })();
  try {
    const [url, env] = [`http://127.0.0.1:${listener.addr.port}`, { PENTAD_TOKEN: "secret" }];
    const typed = await cli(["status", "--api", url], { env });
    assert.match(remedyOf(typed, "node.unreachable"), /^check the address in --api; /);
    const set = await cli(["status"], { env: { ...env, PENTAD_API: url } });
    assert.match(remedyOf(set, "node.unreachable"), /^check the address in PENTAD_API; /);
  } finally {
    listener.close();
    await serving;
  }
});
