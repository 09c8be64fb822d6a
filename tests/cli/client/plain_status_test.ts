/** `status` behaves the same with and without the command tree. */
import assert from "node:assert/strict";
import { plainStatus } from "../../../mod/cli/plain_status.ts";
import { cli, withDaemon } from "../world.ts";

Deno.test("only status with its usual options counts as a plain command line", () => {
  assert.deepEqual(plainStatus(["status"]), {});
  const whole = ["--socket", "/s", "status", "--json", "-q"];
  assert.deepEqual(plainStatus(whole), { socket: "/s", json: true, quiet: true });
  for (
    const words of [
      ...[[], ["--json"], ["status", "status"], ["status", "-w"], ["status", "--help"]],
      ...[["status", "--socket"], ["status", "--socket", "--json"], ["status", "--socket=/s"]],
      ...[["status", "-o", "json"], ["status", "-qw"], ["status", "--", "x"], ["ha", "status"]],
      ...[["--api", "http://h", "status"], ["--data", "/d", "status"]],
    ]
  ) assert.equal(plainStatus(words), null, words.join(" "));
});

Deno.test("status prints the same with and without the command tree", async () => {
  await withDaemon(async ({ cli }) => {
    // An option that changes nothing here, and is not a usual one.
    const treed = ["--wait", "60"];
    for (const options of [[], ["--json"], ["-q"], ["--quiet", "--json"]]) {
      const plain = await cli(["status", ...options]);
      assert.notEqual(plain.out, "");
      assert.deepEqual(plain, await cli(["status", ...options, ...treed]));
    }
  });
  for (const words of [["status", "--socket", "/nonexistent"], ["status", "--socket", ""]]) {
    assert.deepEqual(await cli(words), await cli([...words, "--wait", "60"]));
  }
});
