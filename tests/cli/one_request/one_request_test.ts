/**
 * A command that changes a cluster sends one request other than GET or HEAD. So the daemon has all its
 * checks and steps, and no interruption of the command leaves half a change.
 */
import assert from "node:assert/strict";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { Cli } from "../../../mod/cli/cli.ts";
import { realIo } from "../../../mod/cli/io.ts";
import { buildProgram } from "../../../mod/cli/program.ts";
import { obeyCommands } from "../../operations/interrupted/manager.ts";
import { cli, done, pentad, withDaemon, type World } from "../world.ts";
import { type Change, CHANGES, EXCEPTIONS, UNCHANGING } from "./commands.ts";

/** Runs a command through a proxy, and returns the requests that may change something. */
async function requestsOf(change: Change, world: World): Promise<readonly string[]> {
  const { node, socket, directory } = world;
  const requests: string[] = [];
  const path = `${directory}/proxy.sock`;
  using client = Deno.createHttpClient({ proxy: { transport: "unix", path: socket } });
  await using _proxy = Deno.serve({ path, onListen() {} }, async (request) => {
    const { method, headers } = request;
    const { pathname, search } = new URL(request.url);
    const reads = method === "GET" || method === "HEAD";
    if (!reads) requests.push(`${method} ${pathname}`);
    const body = reads ? null : await request.arrayBuffer();
    return await fetch(`http://localhost${pathname}${search}`, { method, headers, body, client });
  });
  const last = await change.prepare?.(node, world);
  const words = [...`${change.command} ${change.words}`.trim().split(" "), "--socket", path];
  if (typeof last === "string") words.push(last);
  const others = setInterval(() => {
    obeyCommands(node);
    change.react?.(node);
  }, 5);
  try {
    const env = { PATH: `${directory}:${Deno.env.get("PATH")}` };
    done(await (change.needsProcess ? pentad(words, undefined, env) : cli(words)));
  } finally {
    clearInterval(others);
  }
  return requests;
}

for (const change of CHANGES) {
  const { command, words, when } = change;
  Deno.test(`one request: pentad ${command} ${words}${when ? ` (${when})` : ""}`, async () => {
    await withDaemon(async (world) => {
      const requests = await requestsOf(change, world);
      assert.equal(requests.length, 1, requests.join(", "));
    });
  });
}

/** The commands that do something themselves, as opposed to only having subcommands. */
function commandsBelow(parent: CommandUnknownOpts, words: readonly string[]): string[] {
  return parent.commands.flatMap((each) => {
    const own = [...words, each.name()];
    // Commander has no public way to ask this.
    const acts = each.commands.length === 0 || Reflect.get(each, "_actionHandler") !== null;
    return [...acts ? [own.join(" ")] : [], ...commandsBelow(each, own)];
  });
}

Deno.test("every command is counted, is a known exception, or changes no cluster", async () => {
  const refuse = () => Promise.reject(new Error("Nothing runs here"));
  const wiring = { daemon: refuse, disks: refuse };
  const program = await buildProgram(
    new Cli(realIo(), { ...wiring, offline: refuse, file: null, command: [] }),
  );
  const counted = new Set(CHANGES.map(({ command }) => command));
  const listed = [...counted, ...Object.values(EXCEPTIONS).flat(), ...UNCHANGING];
  assert.deepEqual(listed.toSorted(), commandsBelow(program, []).toSorted());
});
