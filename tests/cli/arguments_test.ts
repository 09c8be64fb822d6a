/** Arguments reach the program as bytes, so these tests start it through a shell. */
import assert from "node:assert/strict";
import { pentad } from "../support/pentad_command.ts";

/** Runs `config set` without a daemon; `name` is a format for printf(1). */
async function set(name: string): Promise<{ code: number; err: string }> {
  const script = `exec "$@" config set --socket /nonexistent/api.sock "$(printf '${name}')" text`;
  const args = ["-c", script, "sh", ...pentad()];
  const { code, stderr } = await new Deno.Command("sh", { args }).output();
  return { code, err: new TextDecoder().decode(stderr) };
}

Deno.test("an argument that is not UTF-8 is refused, but a real U+FFFD is not", async () => {
  const latin = await set("l\\344tin");
  assert.equal(latin.code, 2);
  assert.match(latin.err, /the argument "l\ufffdtin" is not valid UTF-8/);
  assert.match((await set("l\\357\\277\\275tin")).err, /node\.unreachable/);
});
