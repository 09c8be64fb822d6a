/** `pentad drill boot`, with a node that is played by the test. */
import assert from "node:assert/strict";
import { BOOT_TESTS_FILE } from "../../../mod/base/cluster/boot_tests.ts";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { booting, withMachine } from "../../operations/interrupted/drills.ts";
import { done, json, withDaemon } from "../world.ts";

Deno.test("pentad drill boot reports its own test, not the one before", async () => {
  await withDaemon(async ({ node, cli }) => {
    withMachine(node);
    let result: "worked" | "failed" = "worked";
    // The node answers only after the operation has seen that there is no new result yet.
    const resources = node.resources.bind(node);
    let looks = 0;
    node.resources = () => {
      if (openOperations(node).length > 0 && ++looks % 3 === 0) booting(node, result);
      return resources();
    };
    assert.equal(
      done(await cli(["drill", "boot", "100"])).out,
      "vm:100 worked (its copy on nodeB)\n",
    );
    result = "failed";
    const second = await cli(["drill", "boot", "vm:100", "--json"]);
    const { changed, ...found } = JSON.parse(second.out);
    assert.deepEqual([second.code, changed, found.result], [EXIT.degraded, true, "failed"]);
    const shown = await cli(["drill", "boot", "--json"]);
    assert.equal(shown.code, EXIT.degraded);
    assert.deepEqual(JSON.parse(shown.out), {
      schema: "pentad.boot-tests/1",
      nightly: null,
      results: [found],
    });
  });
});

Deno.test("pentad drill boot tests only a running machine, and a refusal changes nothing", async () => {
  await withDaemon(async ({ node, cli }) => {
    withMachine(node, "stopped");
    const boot = (...words: string[]) => cli(["drill", "boot", ...words, "--wait", "60"]);
    assert.match((await boot("100", "--nightly", "03:00")).err, /vm:100 is stopped[^]*cli\.usage/);
    assert.match((await boot("101")).err, /"vm:101" \(vm:100\)[^]*ha\.no-such-resource/);
    assert.equal((await boot("--nightly", "3")).code, EXIT.usage);
    withMachine(node);
    assert.equal((await boot("100", "--dry-run")).code, EXIT.changes);
    assert.deepEqual(node.asks, []);
  });
});

Deno.test("a boot test outlasts --wait, and cancelling it withdraws the request", async () => {
  await withDaemon(async ({ node, cli }) => {
    withMachine(node);
    const { err } = await cli(["drill", "boot", "100", "--nightly", "03:00", "--wait", "1"]);
    const [, id = ""] = /pentad operation cancel (\w+)[^]*node\.timeout/.exec(err) ??
      assert.fail(err);
    assert.notEqual(node.read(BOOT_TESTS_FILE), null);
    done(await cli(["operation", "cancel", id]));
    assert.equal(node.read(BOOT_TESTS_FILE), null);
  });
});

Deno.test("setting the time of the nightly tests again commits nothing", async () => {
  await withDaemon(async ({ node, cli }) => {
    const set = async (time: string) => {
      const { nightly, changed } = json(await cli(["drill", "boot", "--nightly", time, "--json"]));
      return [nightly, changed, node.asks.length];
    };
    assert.deepEqual(await set("off"), [null, false, 0]);
    assert.deepEqual(await set("03:00"), ["03:00", true, 1]);
    assert.deepEqual(await set("03:00"), ["03:00", false, 1]);
    assert.deepEqual(await set("off"), [null, true, 2]);
  });
});
